// Verifies each signature of a validator once. A certificate mostly repeats votes that came before it.

import { sameBallot } from '../../../consensus/state.ts'
import { toLatin1 } from '../../../proto/bytes.ts'
import {
  type Proposal,
  type QuorumCertificate,
  quorumOf,
  type Vote,
  verifyProposal,
  verifyVote,
  voteOf,
} from '../../../proto/chain.ts'
import type { Digest } from '../../../proto/crypto/hash.ts'
import { createLru } from '../../platform/runtime/lru.ts'

const signaturesRemembered = 16_384

/** What a signature was found to cover. Not the vote itself, whose signature would keep a whole frame in memory. */
type Covered = Omit<Vote, 'signature'>

/** Checks votes, certificates and proposals against the validators' keys. Never throws for bad content. */
export class SignatureVerifier {
  readonly #network: Digest
  readonly #keys: readonly Uint8Array[]
  /** Both by signature. */
  readonly #votes = createLru<string, Covered>(signaturesRemembered)
  readonly #proposed = createLru<string, Digest>(signaturesRemembered / 8)

  constructor(network: Digest, keys: readonly Uint8Array[]) {
    this.#network = network
    this.#keys = keys
  }

  /** Remembers a vote that was just signed here, since it comes back in certificates. Returns it. */
  own(vote: Vote): Vote {
    this.#remember(toLatin1(vote.signature), vote)
    return vote
  }

  vote(vote: Vote): boolean {
    const signature = toLatin1(vote.signature)
    const covered = this.#votes.get(signature)
    if (covered?.signer === vote.signer && sameBallot(covered, vote)) return true
    if (!verifyVote(this.#network, vote, this.#keys)) return false
    this.#remember(signature, vote)
    return true
  }

  #remember(signature: string, { kind, view, signer, digest, outcome }: Vote): void {
    this.#votes.set(signature, { kind, view, signer, digest, outcome })
  }

  /**
   * Returns whether a quorum of different validators signed. Decoding made sure that signers are in ascending order.
   */
  certificate(certificate: QuorumCertificate): boolean {
    const { signatures } = certificate
    let before = -1
    for (const { signer, signature } of signatures) {
      if (signer <= before || !this.vote(voteOf(certificate, signer, signature))) return false
      before = signer
    }
    return signatures.length >= quorumOf(this.#keys.length)
  }

  /** Checks the leader's signature and every certificate in the proposal. */
  proposal(proposal: Proposal): boolean {
    const { block } = proposal
    const signature = toLatin1(proposal.signature)
    if (this.#proposed.get(signature) !== block.digest) {
      if (block.header.network !== this.#network || !verifyProposal(this.#network, proposal, this.#keys)) return false
      this.#proposed.set(signature, block.digest)
    }
    const carried = [...(proposal.parentCertificate ? [proposal.parentCertificate] : []), ...proposal.nullifications]
    return carried.every(certificate => this.certificate(certificate))
  }
}
