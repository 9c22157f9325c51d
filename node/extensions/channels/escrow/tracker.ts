// Tracks channels for a bank or an auditor, its owner. It follows the ledger, submits openings and claims for clients
// and vendors, and gives them news of their channels. The owner decides what each change means for its money. Rules BE2
// to BE4 are in rules.ts.
//
// Limit: A bank cannot see by how much an outage has extended a deadline, and asks less and less often. So it may
// settle an abandoned channel up to an hour late. If the bank is removed, an auditor can settle the channel, which
// moves no money but proves what the bank owes.

import { toHex } from '../../../../proto/bytes.ts'
import { decodeHeader } from '../../../../proto/chain.ts'
import type { ChannelClaim } from '../../../../proto/channel/claims.ts'
import { channelDigest } from '../../../../proto/channel/terms.ts'
import type { Digest } from '../../../../proto/crypto/hash.ts'
import { MupibError } from '../../../../proto/errors.ts'
import { isoTime } from '../../../../proto/time.ts'
import { type ChannelState, type ChannelStatus, channelStates, type Refusal } from '../../../../proto/verdict.ts'
import type { RecordAnswer } from '../../../../proto/wire/client-messages.ts'
import { claimRefusal, proofRefusal } from '../../../ledger/channels.ts'
import { decidedRecords } from '../../../party/decided-records.ts'
import type { FollowedBatch, LedgerClient, VerifiedAnswer } from '../../../party/ledger-client/types.ts'
import type { LedgerQuotas } from '../../../party/ledger-shares.ts'
import type { ActorHome } from '../../../party/party-home.ts'
import type { PartyLog } from '../../../party/party-log.ts'
import { unlessAborted } from '../../../platform/runtime/interrupt.ts'
import { createLru } from '../../../platform/runtime/lru.ts'
import { type Mutex, stoppedError } from '../../../platform/runtime/mutex.ts'
import type { WriteOp } from '../../../platform/storage/database.ts'
import { ChannelNews, type ChannelNewsPage, type NewsRequest } from './news.ts'
import { ChannelRelay, type ChannelRequest, OpenClaims } from './relay.ts'
import { type ChannelStep, type EscrowChannel, learn, outagePauseMs, partiesOf, type SignedOpening } from './rules.ts'
import type { ChannelStore } from './store.ts'

/** What the tracker needs from its owner. */
export interface ChannelContext {
  readonly home: Pick<ActorHome, 'network' | 'fingerprint' | 'key'>
  readonly channels: ChannelStore
  readonly shares: LedgerQuotas
  readonly log: PartyLog
  /** The mutex of the owner's accounts. Stored channels change only while it is held. */
  readonly books: Mutex
  /** Stops the owner after an error from which it cannot continue. */
  stopOn(error: unknown): void
}

/** A channel that has moved forward. */
export interface ChannelChange extends ChannelStep {
  /** Undefined if the channel was unknown. */
  readonly before: EscrowChannel | undefined
}

/** What a bank or an auditor does with channels. */
export interface ChannelOwner {
  /**
   * Decides how to store an unknown channel that opened on the ledger, or returns undefined to ignore it. Throws if
   * that must not happen.
   */
  adopt(channel: Digest, opening: SignedOpening): EscrowChannel | undefined
  /** Writes the changes of channels together with their effects on the accounts. Called while `books` is held. */
  write(changes: readonly ChannelChange[], operations: readonly WriteOp[]): Promise<void>
}

/** A channel as shown to others. */
export interface ChannelShown extends EscrowChannel {
  /** The ledger's answers for each state that it reached. */
  readonly proofs: Readonly<Partial<Record<ChannelState, RecordAnswer>>>
}

interface Certified {
  readonly status: ChannelStatus
  readonly answer: RecordAnswer
}

/** Why the ledger did not open a channel. */
export interface OpeningRefused {
  readonly refusal: Refusal
  /** Time of the block that refused it, in milliseconds since 1970. */
  readonly time: number
}

export const refusedError = (channel: Digest, refusal: Refusal): MupibError =>
  new MupibError(refusal, `the ledger refused this for channel ${channel}: ${refusal}`, { channel })

/** Returns the error for a refused opening. If it came too late, the error names the ledger's time, which may be the cause. */
export function openingError(
  channel: Digest,
  { refusal, time }: OpeningRefused,
  { openBy }: { readonly openBy: number },
): MupibError {
  if (refusal !== 'too_late') return refusedError(channel, refusal)
  const hint =
    Date.now() < openBy
      ? `the ledger's time is ahead of this machine's clock, and never goes back: check the clocks of the validators, and of this machine`
      : 'open a new channel'
  const message = `channel ${channel} had to be open by ${isoTime(openBy)}, and the ledger's time is ${isoTime(time)}`
  return new MupibError(refusal, message, { channel, hint })
}

const channelKinds = ['channelOpen', 'channelClose'] as const

/** Most heights that are followed without writing the height. A restart follows them again. */
const heightsUnwritten = 256

export class ChannelTracker {
  readonly #context: ChannelContext
  readonly #client: LedgerClient
  readonly #owner: ChannelOwner
  readonly #relay: ChannelRelay
  readonly #claims = new OpenClaims()
  readonly #news: ChannelNews
  readonly #closing = new AbortController()
  readonly #waiting = new Map<Digest, Set<() => void>>()
  /**
   * By channel, claim form and state: the ledger's refusal, and until when (by the monotonic clock) it is repeated to
   * callers without asking the ledger.
   */
  readonly #refused = createLru<string, { readonly refusal: Refusal; readonly until: number }>(4_096)
  #reaching: { readonly height: number; readonly resolve: () => void }[] = []
  /** Height up to which everything is on disk. */
  #height: number
  #followed: number
  #following: Promise<void> = Promise.resolve()

  constructor(context: ChannelContext, client: LedgerClient, owner: ChannelOwner) {
    this.#context = context
    this.#client = client
    this.#owner = owner
    this.#relay = new ChannelRelay(context.home, client, context.shares)
    this.#height = context.channels.height()
    this.#followed = this.#height
    this.#news = new ChannelNews(context.channels, this.#height)
  }

  /** Follows the ledger. Resolves once a height is reached. Throws whatever ends the following. */
  async resume(upTo = 0): Promise<void> {
    await new Promise<void>((resolve, reject) => {
      void this.#followedTo(upTo).then(resolve)
      this.#following = this.#follow().catch((error: unknown) => {
        reject(error)
        if (!this.#closing.signal.aborted) this.#context.stopOn(error)
      })
    })
  }

  /** Resolves once the ledger is known up to a height, or when the tracker stops. */
  #followedTo(height: number): Promise<void> {
    if (this.#followed >= height || this.#closing.signal.aborted) return Promise.resolve()
    return new Promise(resolve => this.#reaching.push({ height, resolve }))
  }

  status(): Record<string, unknown> {
    return { height: this.#followed, carrying: this.#relay.size }
  }

  /** Returns what has changed about a party's channels. Throws `rate_limited`. */
  news(party: Uint8Array, request: NewsRequest): Promise<ChannelNewsPage> {
    return this.#news.read(party, request)
  }

  /**
   * Submits an opening or a claim, and stores the status in the ledger's answer, which may be a refusal. `caller` is
   * the key of whoever asks, or empty for the owner.
   */
  async submit(request: ChannelRequest, caller = ''): Promise<VerifiedAnswer> {
    const answered = await this.#relay.submit(request, caller)
    const { channel, content } = request
    const { answer, verdict } = answered
    if (!verdict.channel) return answered
    const isNew = !('form' in content) && !this.#context.channels.file(channel)
    const file = isNew ? this.#owner.adopt(channel, content) : undefined
    await this.#learn([{ status: verdict.channel, answer }], new Map(file ? [[channel, file]] : []), [])
    return answered
  }

  /** Has the ledger open a channel. Resolves once it is open, whoever submitted the opening, or with the refusal. */
  async open(opening: SignedOpening, caller = ''): Promise<OpeningRefused | undefined> {
    const channel = channelDigest(opening.terms)
    const { promise: opened, resolve: wake } = Promise.withResolvers<void>()
    this.#waiting.getOrInsertComputed(channel, () => new Set()).add(wake)
    if (this.#context.channels.file(channel)?.status) wake()
    const submitted = this.submit({ channel, content: opening }, caller).then(({ verdict: { refusal }, time }) => {
      if (refusal !== undefined && refusal !== 'already_known') return { refusal, time }
      return opened.then(() => undefined)
    })
    try {
      const refused = await Promise.race([submitted, opened])
      if (this.#closing.signal.aborted) throw stoppedError()
      return refused ?? undefined
    } finally {
      submitted.catch(() => {})
      const waiting = this.#waiting.get(channel)
      waiting?.delete(wake)
      if (waiting?.size === 0) this.#waiting.delete(channel)
    }
  }

  /**
   * Submits a claim on an open channel, and resolves with the ledger's certified answer. Does not submit a claim that
   * is certain to be refused. Throws `not_found`, `bad_signature`, `bad_proof`, `rate_limited`, and the ledger's
   * refusal. `formerKeys` are those that the caller's key has replaced. `hungUp` ends the wait, but not the claim.
   */
  async close(
    channel: Digest,
    claim: ChannelClaim,
    caller = '',
    formerKeys: readonly string[] = [],
    hungUp?: AbortSignal,
  ): Promise<RecordAnswer> {
    const { terms, status } = this.#context.channels.file(channel) ?? {}
    if (!terms || !status)
      throw new MupibError('not_found', `the ledger has opened no channel ${channel}, as far as is known here`)
    // only the ledger can say whether a claim is late, because outages extend deadlines
    const time = claim.form === 'settle' ? Date.now() : 0
    const name = `${channel}/${claim.form}/${status.state}`
    const refusal =
      claimRefusal({ terms, status }, claim, time) ??
      this.#knownRefusal(name) ??
      proofRefusal({ channel, terms }, claim)
    if (refusal) throw refusedError(channel, refusal)
    const isVendors = claim.form !== 'settle' && [caller, ...formerKeys].includes(toHex(terms.vendor))
    const submit = async (): Promise<VerifiedAnswer> => {
      const answered = await this.submit({ channel, content: claim, isVendors }, caller)
      this.#noteRefusal(name, answered, status)
      return answered
    }
    const { answer, verdict, height } = await this.#claims.answer({ caller, channel, claim }, submit, hungUp)
    if (verdict.refusal === undefined) return answer
    // Catches up with the ledger first, so that a caller who then looks at the channel sees why the claim was refused.
    const followed = this.#followedTo(height)
    await (hungUp ? unlessAborted(hungUp, followed) : followed)
    throw refusedError(channel, verdict.refusal)
  }

  #noteRefusal(name: string, { verdict: { refusal }, time }: VerifiedAnswer, { windowEnd }: ChannelStatus): void {
    if (refusal === 'too_late') this.#refused.set(name, { refusal, until: Number.POSITIVE_INFINITY })
    if (refusal === 'too_early')
      this.#refused.set(name, { refusal, until: performance.now() + outagePauseMs(time - windowEnd) })
  }

  #knownRefusal(name: string): Refusal | undefined {
    const known = this.#refused.get(name)
    return known && performance.now() < known.until ? known.refusal : undefined
  }

  /** Throws `not_found`. */
  show(channel: Digest): ChannelShown {
    const { channels } = this.#context
    const file = channels.file(channel)
    if (!file) throw new MupibError('not_found', `no channel ${channel} is kept here`)
    const proofs: Partial<Record<ChannelState, RecordAnswer>> = {}
    for (const state of channelStates) {
      const answer = channels.proof(channel, state)
      if (answer) proofs[state] = answer
    }
    return { ...file, proofs }
  }

  /** Returns whether a channel that is kept here pays this key. */
  isVendorOf(channel: Digest, key: Uint8Array): boolean {
    const terms = this.#context.channels.file(channel)?.terms
    return terms !== undefined && toHex(terms.vendor) === toHex(key)
  }

  /** Writes what the ledger certified, each step once, together with the given operations and newly stored channels. */
  async #learn(
    certified: readonly Certified[],
    adopted: ReadonlyMap<Digest, EscrowChannel>,
    operations: readonly WriteOp[],
  ): Promise<Set<string>> {
    const parties = new Set<string>()
    await this.#context.books.run(async () => {
      const { channels, log } = this.#context
      const changes = new Map<Digest, ChannelChange>()
      const proofs: WriteOp[] = []
      for (const { status, answer } of certified) {
        const { channel } = status
        const before = channels.file(channel)
        const file = changes.get(channel)?.file ?? before ?? adopted.get(channel)
        if (!file) continue
        for (const party of partiesOf(file)) parties.add(party)
        const step = learn(file, status)
        if (step === 'contradiction') log({ kind: 'contradiction', channel, what: 'certified against what was before' })
        if (!step || step === 'contradiction') continue
        const place = { height: decodeHeader(answer.header).height, index: answer.leafIndex }
        changes.set(channel, { ...step, file: { ...step.file, place }, before })
        proofs.push(channels.putProof(channel, status.state, answer))
      }
      const rows = [...changes.values()].flatMap(({ file, before }) => channels.putFile(file, before))
      await this.#owner.write([...changes.values()], [...operations, ...rows, ...proofs])
    })
    for (const { status } of certified) for (const wake of this.#waiting.get(status.channel) ?? []) wake()
    return parties
  }

  async #follow(): Promise<void> {
    const { signal } = this.#closing
    for await (const batch of this.#client.follow(this.#height + 1, channelKinds, signal)) {
      const certified = batch.answers.flatMap(({ verdict, answer }): Certified[] =>
        verdict.channel ? [{ status: verdict.channel, answer }] : [],
      )
      const adopted = await this.#adoptUnknown(batch)
      const isStored = ({ status: { channel } }: Certified): boolean =>
        adopted.has(channel) || this.#context.channels.file(channel) !== undefined
      const relevant = certified.filter(isStored)
      let parties: Iterable<string> = []
      // after a restart, heights that were not written are followed again, which changes nothing (BE4)
      if (relevant.length > 0 || batch.height >= this.#height + heightsUnwritten) {
        parties = await this.#learn(relevant, adopted, [this.#context.channels.putHeight(batch.height)])
        this.#height = batch.height
      }
      this.#reached(batch.height, parties)
    }
  }

  #reached(height: number, parties: Iterable<string>): void {
    this.#followed = height
    this.#news.reached(height, parties)
    for (const { height: awaited, resolve } of this.#reaching) if (awaited <= height) resolve()
    this.#reaching = this.#reaching.filter(({ height: awaited }) => awaited > height)
  }

  /** Returns the channels that opened in this batch, are not stored yet, and that the owner wants to track. */
  async #adoptUnknown({ answers }: FollowedBatch): Promise<Map<Digest, EscrowChannel>> {
    const unknown = answers.filter(
      ({ verdict: { kind, channel } }) =>
        kind === 'channelOpen' && channel && this.#context.channels.file(channel.channel) === undefined,
    )
    const records = await decidedRecords(
      unknown.map(({ digest }) => digest),
      {
        client: this.#client,
        signal: this.#closing.signal,
        onMissing: ({ message }) => this.#context.log({ kind: 'channel_missing', message }),
      },
    )
    const files = records.flatMap(({ record }) => {
      if (record.kind !== 'channelOpen') return []
      const file = this.#owner.adopt(channelDigest(record.terms), record)
      return file ? [[file.channel, file] as const] : []
    })
    return new Map(files)
  }

  /** Stops following. Resolves once nothing is being written any more. */
  async stop(): Promise<void> {
    this.#closing.abort()
    this.#news.close()
    for (const waiting of this.#waiting.values()) for (const wake of waiting) wake()
    for (const { resolve } of this.#reaching) resolve()
    await this.#following
  }
}
