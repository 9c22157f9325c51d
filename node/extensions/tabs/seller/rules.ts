// A till's books of one tab, without clock, store or network. Amounts are in micros.
// TS1 A word counts only if it hashes down to the word held, and to every anchor on the way. So the till can claim any
//     index up to its highest one.
// TS2 Only a stored word is credit. The charges, and what open calls may still add to them, never exceed the credit.
// TS3 A call number is good once, and only in the run that it names. A refusal uses it up too.
// TS4 A call is charged no more than the maximum that its buyer has signed.
// TS5 If the buyer acknowledges more than the till has booked, the till has lost charges in a crash, and books them again.
// TS6 The till claims the sum of the charges, rounded up to a unit once.
//
// Limit: A crash of a till costs the vendor up to a second of charges on each tab, unless the buyer acknowledges them
// (TS5). They are below ten minor units, apart from a write that is under way. After a lost store or a start from an old
// copy, a dishonest buyer can spend again whatever the till has forgotten.
import { bytesEqual } from '../../../../proto/bytes.ts'
import { paywordAnchor, paywordStep } from '../../../../proto/channel/payword.ts'
import type { ChannelTerms } from '../../../../proto/channel/terms.ts'
import { limits } from '../../../../proto/limits.ts'
import { isMetered, micro, type TabPrice, unitsFor } from '../../../../proto/tabs/price.ts'
import type { Voucher } from '../../../../proto/tabs/voucher.ts'
import type { TabPayment, TabRefusal } from '../../../../proto/tabs/wire.ts'

/** What a till stores of a tab. */
export interface SellerState {
  readonly index: number
  /** The highest word; undefined while the index is 0. */
  readonly word: Uint8Array | undefined
  readonly spent: bigint
  readonly isClosed: boolean
}

/** A call that has begun and not ended. */
export interface OpenCall {
  readonly number: number
  max: bigint
  charged: bigint
}

/** How many later calls may overtake a voucher. One that is older counts as used. */
const callWindow = 65_536

/** Remembers in constant memory which call numbers are used: one bit for each of the newest (TS3). */
class UsedNumbers {
  readonly #bits = new Uint8Array(callWindow / 8)
  #floor = 0
  highest = 0

  has(number: number): boolean {
    if (number <= Math.max(this.#floor, this.highest - callWindow)) return true
    return number <= this.highest && (this.#bits[(number % callWindow) >> 3]! & (1 << (number % 8))) !== 0
  }

  add(number: number): void {
    if (this.has(number)) return
    if (number - this.highest >= callWindow) this.#bits.fill(0)
    else
      for (let skipped = this.highest + 1; skipped < number; skipped++)
        this.#bits[(skipped % callWindow) >> 3]! &= ~(1 << (skipped % 8))
    this.highest = Math.max(this.highest, number)
    this.#bits[(number % callWindow) >> 3]! |= 1 << (number % 8)
  }

  addUpTo(number: number): void {
    this.add(number)
    this.#floor = Math.max(this.#floor, number)
  }
}

const least = (a: bigint, b: bigint): bigint => (a < b ? a : b)

export class SellerBooks implements SellerState {
  readonly run: string
  readonly used = new UsedNumbers()
  readonly #terms: ChannelTerms
  index: number
  word: Uint8Array | undefined
  spent: bigint
  isClosed: boolean
  /** What open calls may still be charged. */
  reserved = 0n
  credit = 0n

  constructor(terms: ChannelTerms, run: string, { index, word, spent, isClosed }: SellerState) {
    this.#terms = terms
    this.run = run
    this.index = index
    this.word = word
    this.spent = spent
    this.isClosed = isClosed
    this.noteStored(index)
  }

  /** Takes a word above the highest one. Returns false if it is not of the chain (TS1). */
  takeWord({ index, word }: Pick<Voucher, 'index' | 'word'>): boolean {
    const { nonce, anchors, paymentsMax } = this.#terms
    if (index > paymentsMax) return false
    let value = word
    for (let at = index; at >= this.index; at--) {
      const anchor = anchors[at / limits.channelAnchorSpan]
      if (anchor && !bytesEqual(paywordAnchor(nonce, at, value), anchor)) return false
      if (at > this.index) value = paywordStep(nonce, at, value)
    }
    if (this.word && !bytesEqual(value, this.word)) return false
    this.index = index
    this.word = word
    return true
  }

  /** Notes that the word with this index is on disk (TS2). */
  noteStored(index: number): void {
    const credit = BigInt(index) * this.#terms.unit * micro
    if (credit > this.credit) this.credit = credit
  }

  /** TS5. Returns whether the sum has risen. */
  acknowledge({ acknowledged }: Pick<Voucher, 'acknowledged'>): boolean {
    const covered = least(acknowledged, this.credit - this.reserved)
    if (this.isClosed || covered <= this.spent) return false
    this.spent = covered
    return true
  }

  /** Begins a call at the route's price, which is undefined if the route takes no tabs (TS2, TS3). */
  begin({ voucher, price: expected }: TabPayment, price: TabPrice | undefined): OpenCall | TabRefusal {
    if (voucher.run !== this.run) return 'new_run'
    if (this.used.has(voucher.call)) return 'used'
    this.used.add(voucher.call)
    if (this.isClosed) return 'closed'
    if (price?.kind !== expected.kind || price.amount !== expected.amount) return 'wrong_price'
    const max = isMetered(price) ? voucher.max : price.amount
    if (voucher.max < max) return 'wrong_price'
    const call = { number: voucher.call, max: 0n, charged: 0n }
    return this.raise(call, max) ? call : 'no_credit'
  }

  /** Raises the maximum of a call. Returns false if the credit does not cover that (TS2). */
  raise(call: OpenCall, max: bigint): boolean {
    const more = max - call.max
    if (more <= 0n) return true
    if (this.spent + this.reserved + more > this.credit) return false
    this.reserved += more
    call.max = max
    return true
  }

  /** Raises the charge of a call to this total, as far as its maximum allows (TS4). */
  chargeUpTo(call: OpenCall, total: bigint): void {
    const more = least(total, call.max) - call.charged
    if (more <= 0n) return
    call.charged += more
    this.reserved -= more
    this.spent += more
  }

  /** Frees what a call has not used. It cannot be charged afterwards. */
  end(call: OpenCall): void {
    this.reserved -= call.max - call.charged
    call.max = call.charged
  }

  /** Returns the index to claim, with its word; undefined if nothing was spent (TS6). */
  due(): { readonly index: number; readonly value: Uint8Array } | undefined {
    const index = Number(unitsFor(this.spent, this.#terms.unit))
    if (index === 0) return undefined
    let value = this.word!
    for (let at = this.index; at > index; at--) value = paywordStep(this.#terms.nonce, at, value)
    return { index, value }
  }
}
