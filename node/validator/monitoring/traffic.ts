// What a validator sends to other nodes. It is counted for the metrics, and shown to whoever subscribes to the diagnostics
// channel in the same process, as simulations do. The connections are encrypted, so nobody outside can tell messages apart.
import { channel } from 'node:diagnostics_channel'
import type { Message } from '../../../consensus/types.ts'

/** Besides the messages of consensus: digests of pending records, notices for distant validators, records by gossip, and both halves of a fetch. */
export const messageKinds = [
  'proposal',
  'vote',
  'certificate',
  'announcement',
  'notice',
  'gossip',
  'request',
  'answer',
] as const
export type MessageKind = (typeof messageKinds)[number]

/** One message, at the moment when its sender queues it. */
export interface SentMessage {
  readonly from: string
  readonly to: readonly string[]
  readonly kind: MessageKind
  /** Of one copy, without the headers of the connection. */
  readonly bytes: number
  /** The view and the content of a message of consensus. */
  readonly view: number | undefined
  readonly message: Message | undefined
}

/** Publishes every `SentMessage`. Subscribers run inside the sender's call, and must change nothing. */
export const sentMessages = channel('mupib:validator:sent')

/** A message of consensus, at the moment when its receiver has decoded it, and before it verifies it. */
export interface ReceivedMessage {
  readonly from: string
  readonly to: string
  readonly message: Message
}

/** Publishes every `ReceivedMessage`, on the same terms. */
export const receivedMessages = channel('mupib:validator:received')

function viewOf(message: Message): number {
  if (message.type === 'proposal') return message.proposal.block.header.view
  return message.type === 'vote' ? message.vote.view : message.certificate.view
}

/** Totals since the start, in which a message counts once for each receiver. */
export type SentTotals = ReadonlyMap<MessageKind, { readonly messages: number; readonly bytes: number }>

interface Names {
  readonly name: string
  nameOf(peer: number): string
}

export class Traffic {
  readonly #totals = new Map(messageKinds.map(kind => [kind, { messages: 0, bytes: 0 }]))
  readonly #names: () => Names

  constructor(names: () => Names) {
    this.#names = names
  }

  get totals(): SentTotals {
    return this.#totals
  }

  /** Notes a message to these peers. */
  sent(peers: readonly number[], kind: MessageKind, bytes: number, message?: Message): void {
    const total = this.#totals.get(kind)!
    total.messages += peers.length
    total.bytes += peers.length * bytes
    if (!sentMessages.hasSubscribers || peers.length === 0) return
    const names = this.#names()
    const [to, view] = [peers.map(peer => names.nameOf(peer)), message && viewOf(message)]
    sentMessages.publish({ from: names.name, to, kind, bytes, view, message } satisfies SentMessage)
  }

  received(peer: number, message: Message): void {
    if (!receivedMessages.hasSubscribers) return
    const names = this.#names()
    receivedMessages.publish({ from: names.nameOf(peer), to: names.name, message } satisfies ReceivedMessage)
  }
}
