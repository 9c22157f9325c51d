// One tab at its till: checks vouchers, stores each new word before anything is delivered for it, and makes the claim.
// rules.ts keeps the books.
import { randomBytes } from 'node:crypto'
import { bytesOfHex, toHex } from '../../../../proto/bytes.ts'
import { type ChannelClaim, signClose } from '../../../../proto/channel/claims.ts'
import type { ChannelTerms } from '../../../../proto/channel/terms.ts'
import type { Digest } from '../../../../proto/crypto/hash.ts'
import type { SigningKey } from '../../../../proto/crypto/keys.ts'
import { micro, type TabPrice } from '../../../../proto/tabs/price.ts'
import { runBytes, type SignedVoucher, verifyVoucher } from '../../../../proto/tabs/voucher.ts'
import type { TabPayment, TabRefusal, TabReport } from '../../../../proto/tabs/wire.ts'
import type { FailStop } from '../../../party/fail-stop.ts'
import { stoppedError } from '../../../platform/runtime/mutex.ts'
import { atMost } from '../../../platform/runtime/timers.ts'
import type { ChannelStore, VendorClaim } from '../../channels/store.ts'
import { type OpenCall, SellerBooks } from './rules.ts'

/** A tab's row in the till's channel store. */
export interface SellerRow {
  readonly index: number
  readonly word?: string | undefined
  /** In micros. */
  readonly spent: string
  readonly isClosed: boolean
}

export const newSellerRow: SellerRow = { index: 0, spent: '0', isClosed: false }

/** Returns the books of a stored tab, for a new run. */
export function booksOf(terms: ChannelTerms, { index, word, spent, isClosed }: SellerRow): SellerBooks {
  const state = { index, word: word ? bytesOfHex(word) : undefined, spent: BigInt(spent), isClosed }
  return new SellerBooks(terms, toHex(randomBytes(runBytes)), state)
}

/** Who has ended a call or a tab. Whatever a buyer can arrange, such as the expiry, counts as the buyer's doing. */
export type Side = 'buyer' | 'seller'

/** Whoever serves a call hears from its tab through these. */
export interface CallListener {
  /** The call's maximum has risen, or will never rise again. */
  raised(isLast: boolean): void
  /** The buyer no longer reads the response. */
  left(): void
  /** The tab will close in a moment. A stream has to stop now, but its handler may still charge, and others may finish. */
  closing(by: Side): void
  /** The tab closes, or the till stops. The listener has to end the call before it returns. */
  cut(by: Side): void
}

/** A call that may run. */
export interface AdmittedCall {
  /** In micros. */
  readonly max: bigint
  readonly charged: bigint
  /** Raises the charge to this total, in micros, but not above the maximum. */
  chargeUpTo(total: bigint): void
  /** Makes the charge final. Later calls change nothing. */
  end(isCut?: boolean): void
}

export interface TabContext {
  readonly store: ChannelStore
  readonly key: SigningKey
  readonly failStop: FailStop
  /** Gets the claim that ends a tab once it is stored, or undefined if there is nothing to claim. */
  readonly onClosed: (channel: Digest, claim: ChannelClaim | undefined) => void
}

interface Running {
  readonly call: OpenCall
  readonly listener: CallListener
  ended?: ReturnType<typeof Promise.withResolvers<void>>
}

function endOf(running: Running): Promise<void> {
  running.ended ??= Promise.withResolvers<void>()
  return running.ended.promise
}

/** How long charges may stay unstored, in milliseconds. */
const saveAfterMs = 1_000
/** Charges are stored at once when their unstored sum reaches this, in micros. */
const saveAtMicros = 10n * micro
/** How long the answer to `end` waits for the handler, in milliseconds. The buyer then asks again. */
const endWaitMs = 10_000
/** How long a close waits for handlers, in milliseconds. It must fit into `channelLimits.expiryMarginMs`. */
const closeWaitMs = 5_000
/** Calls whose charges are kept for buyers who have missed them. */
const reportsMax = 1_024

export class SellerTab {
  readonly channel: Digest
  readonly terms: ChannelTerms
  readonly books: SellerBooks
  readonly #context: TabContext
  readonly #running = new Map<number, Running>()
  readonly #reports = new Map<number, TabReport>()
  #claim: ChannelClaim | undefined
  #wordStored: Promise<void> = Promise.resolve()
  #saved: Promise<void> | undefined
  /** The sum of the charges in the newest write. */
  #spentSaved: bigint
  #timer: NodeJS.Timeout | undefined
  #callsEnded: Promise<void> | undefined
  #isStopped = false

  constructor(context: TabContext, channel: Digest, terms: ChannelTerms) {
    this.channel = channel
    this.terms = terms
    this.books = booksOf(terms, context.store.tab<SellerRow>(channel)!)
    this.#context = context
    this.#spentSaved = this.books.spent
    this.#claim = context.store.progress(channel)?.claim
  }

  /** Admits a call, or says why not. Throws `stopped`, and the error of a failed write. */
  async begin(
    payment: TabPayment,
    ask: { readonly item: string; readonly price: TabPrice | undefined },
    listener: CallListener,
  ): Promise<AdmittedCall | TabReport> {
    const { books } = this
    const fault = payment.voucher.purpose === 'call' ? await this.#take(payment.voucher, ask.item) : 'bad_signature'
    this.#checkRunning()
    const call = fault ?? books.begin(payment, ask.price)
    if (typeof call === 'string') return this.#refusal(call)
    this.#running.set(call.number, { call, listener })
    return {
      get max() {
        return call.max
      },
      get charged() {
        return call.charged
      },
      chargeUpTo: total => {
        if (!this.#running.has(call.number)) return
        books.chargeUpTo(call, total)
        this.#saveSoon()
      },
      end: (isCut = false) => this.#end(call, isCut),
    }
  }

  /** Answers a voucher that has come to the tab's address. Throws like `begin`. */
  async hear(voucher: SignedVoucher): Promise<TabReport> {
    const { books } = this
    const { purpose, call } = voucher
    const fault = purpose === 'call' ? 'bad_signature' : await this.#take(voucher, '')
    this.#checkRunning()
    if (fault) return this.#refusal(fault)
    if (purpose === 'close') return this.close('buyer').then(() => ({}))
    if (purpose === 'resume') return books.isClosed ? this.#refusal('closed') : this.#resume(call)
    if (voucher.run !== books.run) return this.#refusal('new_run')
    const running = this.#running.get(call)
    if (purpose === 'end') return this.#endFor(call, running)
    if (!running) return {}
    if (!books.raise(running.call, voucher.max)) return this.#refusal('no_credit')
    running.listener.raised(purpose === 'last')
    return {}
  }

  /** Checks a voucher, and stores its word if that is new. Any run will do here, because a repeat changes nothing. */
  async #take(voucher: SignedVoucher, item: string): Promise<TabRefusal | undefined> {
    const { books } = this
    this.#checkRunning()
    if (!verifyVoucher(voucher, item, this.terms.client)) return 'bad_signature'
    if (voucher.index > books.index && !books.isClosed) {
      // A false word can take thousands of hashes to refute, so the buyer gets no second try.
      if (!books.takeWord(voucher)) return this.close('buyer').then(() => 'bad_word')
      this.#wordStored = this.#save().then(() => books.noteStored(voucher.index))
    }
    await this.#wordStored
    if (books.acknowledge(voucher)) this.#saveSoon()
    return undefined
  }

  #checkRunning(): void {
    if (this.#isStopped || this.#context.failStop.hasFailed) throw stoppedError()
  }

  #refusal(refusal: TabRefusal): TabReport {
    return refusal === 'new_run' ? { refusal, run: this.books.run } : { refusal }
  }

  /** Ends the calls of a buyer's earlier start, so that none of them can add to the sums that it gets now. */
  #resume(number: number): TabReport {
    const { books } = this
    books.used.addUpTo(number)
    for (const { call, listener } of this.#running.values()) if (call.number <= number) listener.left()
    return { run: books.run, books: { spent: books.spent, reserved: books.reserved, lastCall: books.used.highest } }
  }

  async #endFor(number: number, running: Running | undefined): Promise<TabReport> {
    if (running) {
      const ended = endOf(running)
      running.listener.left()
      await atMost(endWaitMs, ended)
    } else if (!this.books.used.has(number)) {
      // The request may still be on its way, and must not run after the buyer has heard that it was free.
      this.books.used.add(number)
      this.#keepReport(number, { charged: 0n })
    }
    return this.#reports.get(number) ?? { isOpen: this.#running.has(number) }
  }

  #end(call: OpenCall, isCut: boolean): void {
    const running = this.#running.get(call.number)
    if (!running) return
    this.#running.delete(call.number)
    this.books.end(call)
    this.#keepReport(call.number, { charged: call.charged, isCut })
    running.ended?.resolve()
  }

  #keepReport(number: number, report: TabReport): void {
    this.#reports.set(number, report)
    if (this.#reports.size > reportsMax) this.#reports.delete(this.#reports.keys().next().value!)
  }

  /** Ends the open calls, stores the claim, and passes it on. May be called again. */
  async close(by: Side): Promise<void> {
    if (this.#isStopped) return
    this.books.isClosed = true
    const isFirst = !this.#callsEnded
    this.#callsEnded ??= this.#endCalls(by)
    await this.#callsEnded
    if (this.#isStopped) return
    this.#claim ??= this.#claimOf()
    if (isFirst) this.#wordStored = this.#save()
    await this.#wordStored
    this.#context.onClosed(this.channel, this.#claim)
  }

  async #endCalls(by: Side): Promise<void> {
    for (const { listener } of this.#running.values()) listener.closing(by)
    await atMost(closeWaitMs, Promise.all([...this.#running.values()].map(endOf)))
    for (const { listener } of this.#running.values()) listener.cut(by)
  }

  /** Returns undefined if nothing was spent, because the ledger takes no vendor's claim at index 0. */
  #claimOf(): VendorClaim | undefined {
    const due = this.books.due()
    return due && { form: 'vendor', ...due, vendor: signClose(this.channel, 'vendor', due.index, this.#context.key) }
  }

  #saveSoon(): void {
    if (this.#isStopped) return
    // `#save` has reported a failure to the till.
    const save = (): void => void this.#save().catch(() => {})
    if (this.books.spent - this.#spentSaved >= saveAtMicros) save()
    else this.#timer ??= setTimeout(save, saveAfterMs)
  }

  #save(): Promise<void> {
    clearTimeout(this.#timer)
    this.#timer = undefined
    const { store, failStop } = this.#context
    const { index, word, spent, isClosed } = this.books
    this.#spentSaved = spent
    const row: SellerRow = { index, word: word && toHex(word), spent: String(spent), isClosed }
    const progress = this.#claim && ({ phase: 'closed', count: 0, claim: this.#claim } as const)
    this.#saved = failStop.guard(store.putTab(this.channel, row, progress, progress ? undefined : this.#claimOf()))
    return this.#saved
  }

  /** Cuts the open calls, and stores all charges. An open tab stays open for the till's next start. */
  async stop(): Promise<void> {
    for (const { listener } of this.#running.values()) listener.cut('seller')
    this.#isStopped = true
    if (this.#timer || this.books.isClosed) await this.#save()
    else await this.#saved?.catch(() => {})
  }
}
