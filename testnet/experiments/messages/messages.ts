// The messages between validators in a simulated run: who sent what to whom, and when it arrived.
import type { Message } from '../../../consensus/types.ts'
import {
  type MessageKind,
  type ReceivedMessage,
  receivedMessages,
  type SentMessage,
  sentMessages,
} from '../../../node/validator/monitoring/traffic.ts'
import type { VoteKind } from '../../../proto/chain.ts'

/** What a message of consensus says. */
export interface Content {
  readonly view: number
  /** Undefined for a proposal. */
  readonly ballot: VoteKind | undefined
  /** The block and its outcome; empty where the message names none. */
  readonly digest: string
  readonly outcome: string
  /** Of a vote: its signer's place in the list of the view's epoch. */
  readonly signer: number | undefined
}

/** One copy of a message. */
export interface Delivery {
  readonly from: string
  readonly to: string
  readonly kind: MessageKind
  readonly bytes: number
  readonly content: Content | undefined
  /** In milliseconds, as in the history. */
  readonly sentAt: number
  /** Undefined if the message was lost, or is not one of consensus. */
  readonly arrivedAt: number | undefined
}

function contentOf(message: Message): Content {
  if (message.type === 'proposal') {
    const { digest, header } = message.proposal.block
    return { view: header.view, ballot: undefined, digest, outcome: '', signer: undefined }
  }
  const { view, kind, digest, outcome } = message.type === 'vote' ? message.vote : message.certificate
  const signer = message.type === 'vote' ? message.vote.signer : undefined
  return { view, ballot: kind, signer, ...(kind === 'nullify' ? { digest: '', outcome: '' } : { digest, outcome }) }
}

/** Equal for the copies of one message on one link. */
export const copyKey = ({ from, to, content }: Pick<Delivery, 'from' | 'to' | 'content'>): string =>
  [from, to, content?.view, content?.ballot, content?.signer, content?.digest, content?.outcome].join(' ')

/** "proposal", "notarize vote", "finalize certificate", "gossip". */
export const kindText = ({ kind, content }: Pick<Delivery, 'kind' | 'content'>): string =>
  content?.ballot ? `${content.ballot} ${kind}` : kind

/** Collects what the validators in this process send and receive until it is closed, and pairs the two. */
export class MessageLog {
  readonly #sent: Omit<Delivery, 'arrivedAt'>[] = []
  readonly #received: (Pick<Delivery, 'from' | 'to' | 'content'> & { readonly at: number })[] = []
  readonly #now: () => number

  constructor(now: () => number) {
    this.#now = now
    sentMessages.subscribe(this.#onSent)
    receivedMessages.subscribe(this.#onReceived)
  }

  close(): void {
    sentMessages.unsubscribe(this.#onSent)
    receivedMessages.unsubscribe(this.#onReceived)
  }

  readonly #onSent = (published: unknown): void => {
    const { from, to: receivers, kind, bytes, message } = published as SentMessage
    const [content, sentAt] = [message && contentOf(message), this.#now()]
    for (const to of receivers) this.#sent.push({ from, to, kind, bytes, content, sentAt })
  }

  readonly #onReceived = (published: unknown): void => {
    const { from, to, message } = published as ReceivedMessage
    this.#received.push({ from, to, content: contentOf(message), at: this.#now() })
  }

  /**
   * Returns the messages in the order of sending, with times that count from `zero`. A validator sends a message again
   * after a link broke, so if fewer copies arrived than were sent, the earlier ones count as lost.
   */
  deliveries(zero: number): Delivery[] {
    const arrivals = new Map<string, number[]>()
    for (const received of this.#received) {
      const key = copyKey(received)
      if (!arrivals.get(key)?.push(received.at)) arrivals.set(key, [received.at])
    }
    const paired = this.#sent.toReversed().map(sent => {
      const times = sent.content && arrivals.get(copyKey(sent))
      const arrivedAt = times?.length && times.at(-1)! >= sent.sentAt ? times.pop()! - zero : undefined
      return { ...sent, sentAt: sent.sentAt - zero, arrivedAt }
    })
    return paired.reverse()
  }
}
