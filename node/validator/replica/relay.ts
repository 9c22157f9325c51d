// Rule 12 of consensus/simplex.ts: forwards votes and proposals to neighbours that do not hear their signer directly.
//
// A node subscribes to every validator that has sent it nothing while others voted. That needs no heartbeat, and it
// also finds a link that is silent but not closed. Each neighbour of a validator hears it directly, and each other node
// subscribes to it, so its messages reach everybody along any path of honest nodes. A full mesh forwards nothing, and a
// dead validator signs nothing that could be forwarded.
//
// Certificates need no subscription. Each node makes its own from the votes, and the core passes notarizations,
// nullifications and seals on to its neighbours (4d, 6, 11b). A node that is behind gets certificates from its neighbours
// (5c, 8e, 11d), and with each new link or subscription the newest votes of the validators that it does not hear.
//
// Gossipsub would not do: it sends each vote several times even in a full mesh, and has neither order nor
// back-pressure.
//
// Limit: A path counts only if its links work in both directions, and its nodes have reached the present epoch. So a hub
// with a wiped store stalls the ledger until it has caught up with the last seal.
//
// Limit: Validators notice a silent link after one or two view timeouts. Records and blocks travel by gossip or fetch,
// one hop at a time, so the view timeout of genesis has to allow for the longest path.
//
// Limit: A node learns of a distant validator only from its votes. In an idle network its status can therefore be wrong
// about that validator until the next empty block.
//
// Limit: A node gets a distant validator's message once from each neighbour. A Byzantine validator that subscribes to
// everybody thus about doubles the votes and proposals that each of its neighbours sends.
import type { Machine } from '../../../consensus/machine.ts'
import { viewOf } from '../../../consensus/state.ts'
import type { HeldVotes, Message } from '../../../consensus/types.ts'
import { leaderOf, type QuorumCertificate } from '../../../proto/chain.ts'
import { encodeSubscription, type Subscription } from '../../../proto/notices.ts'
import { createLru } from '../../platform/runtime/lru.ts'
import type { Roster } from '../roster.ts'

/**
 * A node forwards one message of each signer, kind and view, and only for so many views on either side of its own. So a
 * Byzantine signer cannot use up the share of time that honest links have at their receivers.
 */
const forwardedViews = 16
/** Enough for three votes by each of the most validators in each of those views. */
const forwardedRemembered = 16_384

/** How many views a distant validator's votes may be behind while it counts as taking part. */
const laggingViews = 2

export interface RelayPorts {
  readonly roster: Roster
  /** The view timeout of genesis, in milliseconds. */
  readonly timeoutMs: number
  machine(): Machine
  send(to: number, message: Message): void
  broadcast(message: Message): void
  /** Sends a notice to one neighbour, or to all. */
  notify(bytes: Uint8Array, to?: number): void
  /** Repeats this node's question for reports (12c). Returns false once it needs no more reports. */
  askAgain(): boolean
}

/** A vote or a proposal: what one validator has signed. */
type Signed = Exclude<Message, { type: 'certificate' }>

/** Returns whether a message is later than, or missing from, what is held of its signer. */
function isNews(held: HeldVotes | undefined, message: Signed): boolean {
  if (held?.view !== viewOf(message)) return viewOf(message) > (held?.view ?? 0)
  return message.type === 'vote' ? !held.votes.some(({ kind }) => kind === message.vote.kind) : !held.proposal
}

export class Relay {
  readonly #ports: RelayPorts
  /** When each node last sent something itself, and when something of it last came through another. By name. */
  readonly #heardAt = new Map<string, number>()
  readonly #relayedAt = new Map<string, number>()
  /** The view of that message. */
  readonly #relayedView = new Map<string, number>()
  /** The newest subscription of each neighbour, by its peer number. */
  readonly #subscriptions = new Map<number, Subscription>()
  /** When the message of each signer, kind and view was last passed on, and each subscriber got a validator's newest ones. */
  readonly #forwardedAt = createLru<string, number>(forwardedRemembered)
  /** A node that has sent nothing since this moment counts as unheard. */
  #since = performance.now()
  /** Whether a neighbour may still hold a subscription of this node. */
  #mayBeSubscribed = false
  #lastSpread: QuorumCertificate | undefined
  #timer: NodeJS.Timeout | undefined
  #isStopped = false

  constructor(ports: RelayPorts) {
    this.#ports = ports
  }

  // Whom this node hears

  /** Call this for each message, announcement and notice from a node. */
  heard(peer: number): void {
    const { roster } = this.#ports
    if (roster.isFellow(peer)) this.#heardAt.set(roster.nameOf(peer), performance.now())
  }

  /** Call this when a link comes up. The peer may have missed forwarded votes, and a change of this node's subscription. */
  linkUp(peer: number): void {
    this.heard(peer)
    for (const validator of this.#wantedBy(peer)) this.#sendNewest(validator, peer)
    this.#mayBeSubscribed = true
    this.expectAll()
  }

  /** Call this when every running validator should be sending something. Half a timeout later, this node subscribes to those that did not. */
  expectAll(): void {
    if (this.#timer || this.#isStopped) return
    const pauseMs = this.#ports.timeoutMs / 2
    const since = performance.now() - pauseMs
    this.#timer = setTimeout(() => {
      this.#timer = undefined
      this.#since = since
      this.subscribe()
      if (this.#ports.askAgain()) this.expectAll()
    }, pauseMs).unref()
  }

  #isRecent(times: ReadonlyMap<string, number>, name: string): boolean {
    return (times.get(name) ?? Number.NEGATIVE_INFINITY) >= this.#since
  }

  /** Tells the neighbours whom this node does not hear. Call this when an epoch begins, because its list has other indices. */
  subscribe(): void {
    const { roster, notify } = this.#ports
    const { number, validators } = roster.epoch
    const unheard = validators.flatMap(({ name }, index) =>
      name === roster.name || this.#isRecent(this.#heardAt, name) ? [] : [index],
    )
    if (unheard.length > 0 || this.#mayBeSubscribed) notify(encodeSubscription(number, unheard))
    this.#mayBeSubscribed = unheard.length > 0
  }

  /** Returns whether a peer's messages come only through others. Its own link, if it has one, is of no use then. */
  isDistant(peer: number): boolean {
    const name = this.#ports.roster.nameOf(peer)
    return this.#isRecent(this.#relayedAt, name) && !this.#isRecent(this.#heardAt, name)
  }

  stop(): void {
    this.#isStopped = true
    clearTimeout(this.#timer)
  }

  // What this node forwards

  /** Takes a neighbour's subscription. It gets the newest votes of each validator that it adds, at most once in half a timeout. */
  subscribed(peer: number, subscription: Subscription): void {
    const [before, now] = [this.#wantedBy(peer), performance.now()]
    if (subscription.validators.length > 0) this.#subscriptions.set(peer, subscription)
    else this.#subscriptions.delete(peer)
    for (const validator of this.#wantedBy(peer)) {
      const slot = `${validator} to ${peer}`
      const isDue = now - (this.#forwardedAt.get(slot) ?? Number.NEGATIVE_INFINITY) >= this.#ports.timeoutMs / 2
      if (before.includes(validator) || !isDue) continue
      this.#forwardedAt.set(slot, now)
      this.#sendNewest(validator, peer)
    }
  }

  /** Returns the validators of the present epoch whose messages a peer gets from this node. */
  #wantedBy(peer: number): readonly number[] {
    const { roster } = this.#ports
    const subscription = this.#subscriptions.get(peer)
    return subscription?.epoch === roster.epoch.number && roster.isFellow(peer) ? subscription.validators : []
  }

  #sendNewest(validator: number, peer: number): void {
    const { machine, send } = this.#ports
    const held = machine().heldVotes(validator)
    if (held?.proposal) send(peer, { type: 'proposal', proposal: held.proposal })
    for (const vote of held?.votes ?? []) send(peer, { type: 'vote', vote })
  }

  /** Returns the neighbours that want what a validator has signed, without the one from which it came. */
  subscribersOf(signer: number, origin: number): number[] {
    return [...this.#subscriptions.keys()].filter(peer => peer !== origin && this.#wantedBy(peer).includes(signer))
  }

  /**
   * Forwards a vote or a proposal of this epoch to its subscribers, also if the core has no use for it. Returns whether the
   * core should get it. `verify` throws unless its signatures hold, and is called before anything relies on them.
   */
  pass(origin: number, message: Signed, isWanted: boolean, verify: () => void): boolean {
    const { roster, machine, send, timeoutMs } = this.#ports
    const [view, { validators }] = [viewOf(message), roster.epoch]
    const signer = message.type === 'vote' ? message.vote.signer : leaderOf(view, validators.length)
    const subscribers = this.subscribersOf(signer, origin)
    const isDirect = roster.toCore(origin) === signer
    if ((isDirect && subscribers.length === 0) || Math.abs(view - machine().view()) > forwardedViews) return isWanted
    if (signer === roster.self) return isWanted
    const kind = message.type === 'vote' ? message.vote.kind : message.type
    const [slot, now] = [`${signer} ${kind} ${view}`, performance.now()]
    const forwardedAt = this.#forwardedAt.get(slot)
    // A signer repeats its Nullify a timeout later at the earliest (5b), and those that have lost the first one need that.
    const isRepeat = kind === 'nullify' && view >= machine().view() && now - (forwardedAt ?? now) >= timeoutMs / 2
    // The core would take a second copy of a Nullify for its signer's call for help (5c).
    if (forwardedAt !== undefined && !isRepeat) return isWanted && (isDirect || kind !== 'nullify')
    verify()
    this.#forwardedAt.set(slot, now)
    // A dead validator's last votes come again with each subscription to it, and are no sign of life.
    if (!isDirect && (isRepeat || isNews(machine().heldVotes(signer), message))) {
      this.#relayedAt.set(validators[signer]!.name, now)
      this.#relayedView.set(validators[signer]!.name, view)
    }
    // Nobody signs the list of attached nullifications, so anybody could make it long. They spread by themselves (6).
    const forwarded: Message =
      message.type === 'vote' ? message : { ...message, proposal: { ...message.proposal, nullifications: [] } }
    for (const peer of subscribers) send(peer, forwarded)
    return isWanted
  }

  /**
   * Sends the core's message to one peer. A notarization for a distant peer goes to all neighbours, whose cores pass it on
   * in turn (4d). One neighbour would not do, because it may be Byzantine.
   */
  send(to: number, message: Message): void {
    if (message.type !== 'certificate' || !this.#needsSpread(to, message.certificate)) this.#ports.send(to, message)
    else if (this.#lastSpread !== message.certificate) {
      this.#lastSpread = message.certificate
      this.#ports.broadcast(message)
    }
  }

  /** A validator that dies in the middle of a broadcast seems distant for a timeout, but votes in no later view. */
  #needsSpread(to: number, { kind, view }: QuorumCertificate): boolean {
    if (kind !== 'notarize' || !this.isDistant(to)) return false
    return this.#relayedView.get(this.#ports.roster.nameOf(to))! >= view - laggingViews
  }
}
