// Verifies each signature of a validator once. A certificate mostly repeats votes that came before it.

import { toLatin1 } from '../../proto/bytes.ts'
import {
  type Proposal,
  type QuorumCertificate,
  quorumOf,
  type Vote,
  verifyProposal,
  verifyVote,
  voteOf,
} from '../../proto/chain.ts'
import type { Digest } from '../../proto/hash.ts'
import { createLru } from '../lru.ts'

const signaturesRemembered = 16_384

const nameOf = ({ kind, view, signer, digest, outcome, signature }: Vote): string =>
  `${kind}${view}/${signer}/${digest}${outcome}${toLatin1(signature)}`

/** Checks votes, certificates and proposals against the validators' keys. Never throws for bad content. */
export class SignatureVerifier {
  readonly #network: Digest
  readonly #keys: readonly Uint8Array[]
  readonly #verified = createLru<string, true>(signaturesRemembered)

  constructor(network: Digest, keys: readonly Uint8Array[]) {
    this.#network = network
    this.#keys = keys
  }

  /** Remembers a vote that was just signed here, since it comes back in certificates. Returns it. */
  own(vote: Vote): Vote {
    this.#verified.set(nameOf(vote), true)
    return vote
  }

  vote(vote: Vote): boolean {
    const name = nameOf(vote)
    if (this.#verified.get(name)) return true
    if (!verifyVote(this.#network, vote, this.#keys)) return false
    this.#verified.set(name, true)
    return true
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
    const { block, signature } = proposal
    const name = `p${block.digest}${toLatin1(signature)}`
    if (!this.#verified.get(name)) {
      if (block.header.network !== this.#network || !verifyProposal(this.#network, proposal, this.#keys)) return false
      this.#verified.set(name, true)
    }
    const carried = [...(proposal.parentCertificate ? [proposal.parentCertificate] : []), ...proposal.nullifications]
    return carried.every(certificate => this.certificate(certificate))
  }
}
