// One tab of a wallet: opens its channel, signs vouchers once their word is stored, and has the seller close it. It never
// closes alone: below a revealed word that would cost reputation, and at the highest word the unused credit.

import { fromHex, toHex } from '../../../../proto/bytes.ts'
import { signClose } from '../../../../proto/channel/claims.ts'
import { PaywordChain } from '../../../../proto/channel/payword-chain.ts'
import { type ChannelTerms, encodeTerms, signChannel, verifyChannel } from '../../../../proto/channel/terms.ts'
import type { Digest } from '../../../../proto/crypto/hash.ts'
import { signatureBytes } from '../../../../proto/crypto/keys.ts'
import { MupibError } from '../../../../proto/errors.ts'
import { FieldReader } from '../../../../proto/field-reader.ts'
import { certificateToText } from '../../../../proto/payment/certificate-text.ts'
import { type Purpose, runBytes, signVoucher } from '../../../../proto/tabs/voucher.ts'
import { readTabReport, type TabReport } from '../../../../proto/tabs/wire.ts'
import { type ChannelStatus, channelStage } from '../../../../proto/verdict.ts'
import { errorIn } from '../../../platform/http/client.ts'
import { createBackoff } from '../../../platform/runtime/backoff.ts'
import { following } from '../../../platform/runtime/deadline.ts'
import { isOutcomeUnknown, toMupibError } from '../../../platform/runtime/errors.ts'
import { Mutex } from '../../../platform/runtime/mutex.ts'
import type { WalletContext } from '../../../wallet/context.ts'
import { decodeOwn } from '../../channels/buyer/draft.ts'
import { hasLapsed } from '../../channels/limits.ts'
import { answerText, type ChannelLedger } from '../../channels/relays.ts'
import type { CertifiedStatus, ChannelStore } from '../../channels/store.ts'
import { patientFetch } from '../../paywall/buyer/patient-fetch.ts'
import type { Budget, Spending } from '../../paywall/buyer/spending.ts'
import { BuyerBooks, type BuyerState } from './rules.ts'

export interface TabContext extends WalletContext {
  readonly store: ChannelStore
  readonly spending: Spending
  readonly ledger: ChannelLedger
  /** Called whenever a call has ended, so that others may find room. */
  readonly onCallEnded: () => void
  /** `WalletTabs.freeBudget`. */
  readonly freeBudget: (budget: Budget, amount: bigint) => Promise<unknown>
}

/** The credit of one minute: when that minute began, in milliseconds since 1970, and the sum in minor units. */
type Counted = readonly [time: number, amount: string]

/** A tab's row in the wallet's channel store. Sums are in micros. */
export interface BuyerRow {
  readonly index: number
  readonly acknowledged: string
  readonly bound: string
  /** When the budget has counted the credit. A reviewed tab no longer needs that. */
  readonly counted?: readonly Counted[] | undefined
  /** Who has ended the tab. `seller` means long before its expiry. */
  readonly endedBy?: 'buyer' | 'seller' | undefined
  /** The wallet has compared the settlement with its books, and is done with the tab. */
  readonly isReviewed?: boolean | undefined
}

/** A call that holds a part of the tab's credit. */
export interface Reservation {
  readonly number: number
  /** The till's run when the call began. A later run knows nothing of the call, and would report it as free. */
  readonly run: string
  /** In micros. */
  max: bigint
}

/** For how long a wallet waits for the seller's claim to reach the ledger, in milliseconds. */
const settleMsMax = 30_000
/** A seller that closes a tab with less time left has not closed it early, in milliseconds. */
const lateMs = 600_000

export class BuyerTab {
  readonly channel: Digest
  readonly terms: ChannelTerms
  readonly vendor: string
  readonly address: string
  readonly origin: string
  readonly books: BuyerBooks
  readonly calls = new Set<Reservation>()
  endedBy: BuyerRow['endedBy']
  /** The till knows that the tab is open, and the wallet knows the till's run. */
  isReady = false
  /** False while the bank has not been asked to open the tab, or has refused. */
  mayHoldMoney = true
  isClosing = false
  /** When a call has last ended, by the monotonic clock. */
  lastEndAt = 0
  /** Newest first. */
  counted: readonly Counted[]
  readonly #context: TabContext
  readonly #top: Uint8Array
  /** Opening and closing take turns. */
  readonly #turns = new Mutex()
  #chain: PaywordChain | undefined
  #run = '00'.repeat(runBytes)
  /** Begins at the time in microseconds, so that it is above the numbers of the wallet's earlier starts. */
  #lastCall = Date.now() * 1_000
  #hasResumed = false
  #stored: Pick<BuyerState, 'acknowledged' | 'bound'>
  #written: Promise<void> = Promise.resolve()
  #opening: Promise<void> | undefined

  constructor(context: TabContext, channel: Digest) {
    const { terms, own } = context.store.channel(channel)!
    const { index, acknowledged, bound, endedBy, counted = [] } = context.store.tab<BuyerRow>(channel)!
    const { top, vendor } = decodeOwn(own)
    this.#context = context
    this.#top = top
    this.#stored = { acknowledged: BigInt(acknowledged), bound: BigInt(bound) }
    this.channel = channel
    this.terms = terms
    this.vendor = vendor.name
    this.address = vendor.url
    this.origin = new URL(vendor.url).origin
    this.books = new BuyerBooks(terms, { index, ...this.#stored })
    this.endedBy = endedBy
    this.counted = counted
  }

  /** What the ledger has certified last; undefined for a draft. */
  get status(): ChannelStatus | undefined {
    return this.#context.store.certified(this.channel)?.status
  }

  /** A draft that has failed to open. It holds no money, and the next call may try it again. */
  get isIdleDraft(): boolean {
    return !this.mayHoldMoney && !this.#opening
  }

  /** Takes no new calls from now on. */
  leave(by: 'buyer' | 'seller'): void {
    this.endedBy ??= this.terms.expiry - Date.now() < lateMs ? 'buyer' : by
  }

  /** Opens the tab, or goes on where that was interrupted. Throws the errors of seller and bank. */
  open(): Promise<void> {
    this.#opening ??= this.#turns
      .run(async () => {
        if (this.endedBy) return
        const report = await this.#tellAnyway('resume', this.#nextCall())
        if (!report.run || !report.books) return this.leave('seller')
        if (!this.#hasResumed) this.books.adopt(report.books)
        this.#lastCall = Math.max(this.#lastCall, report.books.lastCall)
        this.#run = report.run
        this.#hasResumed = true
        this.isReady = true
      })
      .catch(error => {
        if (error?.code === 'refused' && this.status) this.leave('seller')
        throw error
      })
      .finally(() => {
        this.#opening = undefined
      })
    return this.#opening
  }

  /** Like `tell`, but first shows the tab to a till that has never seen it open, or has lost it. */
  async #tellAnyway(purpose: 'resume' | 'close', call: Reservation): Promise<TabReport> {
    const report = this.status && (await this.tell(purpose, call))
    if (report && report.refusal !== 'unknown_tab') return report
    const { channel, terms } = this
    const { home, store } = this.#context
    const client = signChannel(channel, 'client', home.key)
    const certificate = certificateToText(home.certificate)
    const reply = await this.#post({
      type: 'offer',
      certificate,
      terms: toHex(encodeTerms(terms)),
      client: toHex(client),
      joint: this.#consent(),
    })
    const vendor = fromHex(
      new FieldReader(reply, `the reply of ${this.vendor}`, 'malformed').hex('vendor', signatureBytes),
    )
    if (!verifyChannel(channel, 'vendor', terms.vendor, vendor))
      throw new MupibError('bad_signature', `what ${this.vendor} sent is not its signature on the tab's terms`)
    if (!this.status) await this.#openAtBank({ client, vendor })
    await this.#post({ type: 'opening', channel, answer: answerText(store.certified(channel)!) })
    return this.tell(purpose, call)
  }

  async #openAtBank(signatures: { readonly client: Uint8Array; readonly vendor: Uint8Array }): Promise<void> {
    const wasAsked = this.mayHoldMoney
    this.mayHoldMoney = true
    try {
      await this.#learn(await this.#context.ledger.open(this.channel, this.terms, signatures))
    } catch (error) {
      const { code } = toMupibError(error)
      // An earlier request may still be on its way to the bank.
      if (!isOutcomeUnknown(code)) this.mayHoldMoney = wasAsked
      throw error
    }
  }

  /** With this signature the till can give an unused tab back at once, even if the wallet is gone. It concedes nothing. */
  #consent(): string {
    return toHex(signClose(this.channel, 'joint', 0, this.#context.home.key))
  }

  #post(message: object): Promise<object> {
    return postToSeller(this.address, message, this.#context.ending)
  }

  async #learn({ status, answer }: CertifiedStatus): Promise<void> {
    if (channelStage(status.state) > channelStage(this.status?.state))
      await this.#context.store.putCertified(this.channel, answer)
  }

  #nextCall(): Reservation {
    return { number: ++this.#lastCall, run: this.#run, max: 0n }
  }

  /** Begins a call that has reserved nothing yet. */
  begin(): Reservation {
    const call = this.#nextCall()
    this.calls.add(call)
    return call
  }

  /**
   * Raises a call's maximum by an amount that the books call affordable. New credit counts against the budget at once.
   * That is on disk before the tab's row, so a crash in between cannot leave credit uncounted.
   */
  reserve(call: Reservation, amount: bigint, ahead: bigint, room: bigint | undefined): void {
    const { state, spending } = this.#context
    const credit = this.books.reserve(amount, ahead, room)
    call.max += amount
    if (credit > 0n) {
      const time = Math.floor(Date.now() / 60_000) * 60_000
      const [, before = '0'] = this.counted.find(([at]) => at === time) ?? []
      this.counted = [[time, `${BigInt(before) + credit}`], ...this.counted.filter(([at]) => at !== time)]
      const counted = state.store.write(spending.add(time, credit))
      this.#written = Promise.all([this.#written, counted]).then(() => {})
    }
    // `voucher` waits for this write, and throws its error.
    if (credit > 0n || this.books.bound > this.#stored.bound) this.save(this.books.credit).catch(() => {})
  }

  /** Ends a call; see `BuyerBooks.end`. Later calls for it change nothing. */
  end(call: Reservation, charged: bigint, isFinal: boolean): void {
    if (!this.calls.delete(call)) return
    this.books.end(call.max, charged, isFinal)
    // A call that got no credit frees none. Two such calls would otherwise wake each other without end.
    if (call.max === 0n) return
    this.lastEndAt = performance.now()
    this.#context.onCallEnded()
  }

  /** Stores the books. While calls go on without writes, the stored bound has to be the whole credit (TB4). */
  save(bound = this.books.bound, isReviewed?: true): Promise<void> {
    const { index, acknowledged } = this.books
    const row: BuyerRow = {
      index,
      acknowledged: `${acknowledged}`,
      bound: `${bound}`,
      counted: isReviewed ? undefined : this.counted,
      endedBy: this.endedBy,
      isReviewed,
    }
    this.#stored = { acknowledged, bound }
    this.#written = this.#written.then(() => this.#context.store.putTab(this.channel, row))
    return this.#written
  }

  /** Signs a voucher, once its word is stored. Throws the error of a failed write. */
  async voucher(purpose: Purpose, { number, run, max }: Reservation, item = ''): Promise<string> {
    const { channel, terms } = this
    const { index, acknowledged } = this.books
    await this.#written
    this.#chain ??= new PaywordChain(terms.nonce, this.#top, terms.paymentsMax)
    const voucher = { purpose, channel, run, call: number, index, word: this.#chain.value(index), max, acknowledged }
    return signVoucher(voucher, item, this.#context.home.key)
  }

  /** Sends a voucher to the tab's address. Throws like `postToSeller`, and `malformed`. */
  async tell(purpose: Exclude<Purpose, 'call'>, call: Reservation): Promise<TabReport> {
    const joint = purpose === 'close' ? this.#consent() : undefined
    const voucher = await this.voucher(purpose, call)
    const report = readTabReport(await this.#post({ type: 'voucher', voucher, joint }))
    this.hear(report)
    return report
  }

  /** Draws the consequences of a refusal for the tab. */
  hear({ refusal, run }: TabReport): void {
    if (refusal === 'new_run' && run) this.#run = run
    else if (refusal === 'unknown_tab') this.isReady = false
    else if (refusal === 'closed' || refusal === 'no_credit' || refusal === 'bad_word') this.leave('seller')
  }

  /**
   * Asks the seller to close the tab, and waits for the ledger. Returns the settlement, or undefined for a draft that
   * can never open. Throws why neither is known yet.
   */
  close(): Promise<ChannelStatus | undefined> {
    this.leave('buyer')
    this.isClosing = true
    return this.#turns.run(async () => {
      if (!this.status && !(await this.#hasOpened())) return undefined
      if (this.status?.state === 'settled') return this.status
      await this.save()
      const failure = await this.#tellAnyway('close', this.#nextCall()).then(() => undefined, toMupibError)
      const backoff = createBackoff({ firstMs: 100, capMs: 2_000 })
      for (const until = performance.now() + settleMsMax; ; await backoff.pause(this.#context.ending)) {
        await this.#learn(await this.#context.ledger.anyStatus(this.channel, this.terms))
        const { status } = this
        if (status?.state === 'settled') return status
        if (failure) throw failure
        if (performance.now() > until) throw new MupibError('timeout', `${this.vendor} has not closed the tab`)
      }
    })
  }

  /** Returns whether the ledger has opened a draft. Throws if it still may. */
  async #hasOpened(): Promise<boolean> {
    const { ledger, home } = this.#context
    if (!this.mayHoldMoney) return false
    try {
      await this.#learn(await ledger.anyStatus(this.channel, this.terms))
      return true
    } catch (error) {
      const isUnopened = ['not_found', 'undecided'].includes(toMupibError(error).code)
      if (isUnopened && hasLapsed(this.terms, home.genesis)) return false
      throw error
    }
  }

  /** Stores the exact books, once opening and closing have ended. The wallet's `ending` must have aborted. */
  async stop(): Promise<void> {
    await this.#turns.close()
    if (!this.mayHoldMoney) return this.#context.store.drop(this.channel)
    const { acknowledged, bound } = this.#stored
    if (this.books.acknowledged !== acknowledged || this.books.bound !== bound || this.endedBy) await this.save()
    await this.#written
  }
}

/** Longer than a till waits for a handler before it answers `end`, in milliseconds. */
const answerMsMax = 20_000
const replyCharsMax = 8_192

async function readJson({ body }: Response): Promise<unknown> {
  const decoder = new TextDecoder()
  const reader = body?.getReader()
  let text = ''
  for (let part = await reader?.read(); part && !part.done; part = await reader?.read()) {
    text += decoder.decode(part.value, { stream: true })
    if (text.length > replyCharsMax) return undefined
  }
  try {
    return JSON.parse(text)
  } catch {
    return undefined
  }
}

/**
 * Sends a message to the address of a tab, and returns the seller's reply. The wallet believes no reply beyond what it
 * has signed itself. Throws `refused` with the seller's code as `reason`, `unreachable`, `stopped`.
 */
async function postToSeller(address: string, message: object, ending: AbortSignal): Promise<object> {
  const request = following(ending)
  const timer = setTimeout(() => request.abort(), answerMsMax)
  try {
    const init = { method: 'POST', headers: { 'content-type': 'application/json' }, body: JSON.stringify(message) }
    const response = await patientFetch(address, { ...init, redirect: 'error', signal: request.signal })
    const reply = await readJson(response)
    if (response.ok && typeof reply === 'object' && reply !== null) return reply
    const error = errorIn(reply)
    if (error)
      throw new MupibError(isOutcomeUnknown(error.code) ? 'unreachable' : 'refused', `${address}: ${error.message}`, {
        reason: error.code,
      })
    throw new MupibError('unreachable', `no paywall answers at ${address} (${response.status})`, {
      hint: 'the seller has to pass this path to its paywall',
    })
  } catch (cause) {
    if (ending.aborted) throw new MupibError('stopped', 'the wallet is closed')
    throw cause instanceof MupibError ? cause : new MupibError('unreachable', `no answer from ${address}`, { cause })
  } finally {
    clearTimeout(timer)
    request.abort()
  }
}
