// Keys that a charter has retired turn Byzantine, however many they are. They serve discarded closing blocks, which have
// genuine certificates, and sign a chain of their own on the seal. They show what they sign only to nodes that have the
// seal: a quorum of an epoch's keys can fool whoever is still in that epoch (docs/concepts/guarantees.md).
import type { FinalBlock, Message } from '../../../consensus/types.ts'
import {
  type Ballot,
  createBlock,
  encodeBlock,
  type QuorumCertificate,
  signProposal,
  signVote,
} from '../../../proto/chain.ts'
import type { Epochs } from '../../../proto/charter/epochs.ts'
import { encodeFinality } from '../../../proto/finality.ts'
import { firstViewOf } from '../../../proto/views.ts'
import type { FetchRequest, FetchResponse } from '../../../proto/wire/validator-messages.ts'
import { privateKeyOf } from './network.ts'
import type { Validator, World } from './validator.ts'

/** Empty blocks on a seal, and a certificate for the last. */
interface Tail {
  readonly closing: readonly FinalBlock[]
  readonly certificate: QuorumCertificate
}

/** Returns a block on an epoch's seal, in this view, with the votes of all keys of that epoch that the next one lacks. */
function forge(epochs: Epochs, epoch: number, view: number) {
  const { network } = epochs
  const { height, digest: parent, outcome, time } = epochs.sealOf(epoch)!
  const block = createBlock({ network, height: height + 1, view, parent, parentOutcome: outcome, time: time + 1 }, [])
  const ballot: Ballot = { kind: 'finalize', view, digest: block.digest, outcome }
  const staying = epochs.at(epoch + 1)!.validators.map(({ peerId }) => peerId)
  const retired = epochs
    .at(epoch)!
    .validators.flatMap(({ peerId, publicKey }, signer) =>
      staying.includes(peerId) ? [] : { signer, key: privateKeyOf(publicKey) },
    )
  const votes = retired.map(({ signer, key }) => signVote(network, ballot, signer, key))
  const certificate = { ...ballot, signatures: votes.map(({ signer, signature }) => ({ signer, signature })) }
  const proposals = retired.map(({ key }) => ({
    block,
    signature: signProposal(network, block, key),
    parentCertificate: undefined,
    nullifications: [],
  }))
  return { closing: [{ block, outcome }], certificate, votes, proposals }
}

export class RetiredKeys {
  readonly #world: World
  /** What a validator has discarded last, by the height of their seal. */
  readonly #tails = new Map<number, Tail>()

  constructor(world: World) {
    this.#world = world
  }

  discarded(tail: Tail): void {
    const [first] = tail.closing
    if (first) this.#tails.set(first.block.header.height - 1, tail)
  }

  /** Sends a node that has just begun an epoch what the retired keys sign, for its views and for those of the last one. */
  greet(node: Validator, epochs: Epochs): void {
    const epoch = epochs.present.number - 1
    const sender = this.#world.validators.find(other => other !== node)
    for (const view of [epochs.sealOf(epoch)!.view + 1, firstViewOf(epoch + 1)]) {
      const { certificate, votes, proposals } = forge(epochs, epoch, view)
      if (!sender || votes.length === 0) return
      const messages: Message[] = [
        ...proposals.map(proposal => ({ type: 'proposal', proposal }) as const),
        ...votes.map(vote => ({ type: 'vote', vote }) as const),
        { type: 'certificate', certificate },
      ]
      for (const message of messages)
        this.#world.links.send(sender, node, () => node.replica && node.receive(sender, message))
    }
  }

  /** Returns a liar's answer. It lies only every other time, because it may be the only one that has the blocks. */
  async answer(epochs: Epochs, request: FetchRequest, honest: Promise<FetchResponse>): Promise<FetchResponse> {
    if (request.type !== 'range' || this.#world.scheduler.random.chance(0.5)) return honest
    const response = await honest
    if (response.type !== 'range') return response
    const seals = Array.from({ length: epochs.present.number }, (_, epoch) => epochs.sealOf(epoch)!)
    const ended = seals.findIndex(({ height }) => height === request.fromHeight - 1)
    const forged = ended < 0 ? undefined : forge(epochs, ended, seals[ended]!.view + 1)
    const before = forged ? [] : response.blocks
    const tail = this.#tails.get(request.fromHeight - 1 + before.length) ?? forged
    if (!tail || tail.certificate.signatures.length === 0) return response
    const { closing, certificate } = tail
    return {
      type: 'range',
      blocks: [...before, ...closing.map(({ block }) => ({ block: encodeBlock(block), records: [] }))],
      proof: { outcome: certificate.outcome, finality: encodeFinality({ steps: [], certificate }) },
    }
  }
}
