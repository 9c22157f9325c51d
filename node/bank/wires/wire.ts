// What the operator's commands and the bank exchange about the bank's real account, and how it is named. No I/O.
// A wire is one credit or debit of that account. Amounts are minor units as decimal text, as in all JSON.
// Every name follows from the kept files alone, so a restored store finds the same names again.

import { sha256Hex } from '../../../proto/crypto/hash.ts'
import { MupibError } from '../../../proto/errors.ts'
import type { RealAccount } from '../../../proto/joining/iban.ts'
import { type Currency, formatAmount } from '../../../proto/money.ts'
import { currencyOf } from '../../common/party/currency.ts'
import type { BankHome } from '../home.ts'

export const wireLimits = {
  /** Wires in one request, which the bank books in one write. */
  partWires: 500,
  /** Characters that are kept of a wire's texts, and of its other fields. */
  textChars: 1_000,
  fieldChars: 140,
  /** Payouts in one batch. Others wait for the next. */
  batchPayouts: 10_000,
  /** Rows in one page of the waiting wires. */
  pageWires: 1_000,
} as const

/** A booked entry of a statement, or one of its details. Texts that the statement lacks are empty. */
export interface Wire {
  /** The position of the entry, and after a point that of the detail. */
  readonly position: string
  /** Negative for a debit. */
  readonly amount: string
  readonly date: string
  /** The other party: the sender of a credit, or the receiver of a debit. */
  readonly name: string
  readonly iban: string
  /** The structured creditor reference. */
  readonly reference: string
  /** The sender's text, with its lines joined. */
  readonly text: string
  /** What the real bank has added. */
  readonly note: string
  readonly endToEndId: string
  /** The ids of the message and of the payment order that it came from. */
  readonly batchId: string
  /** The real bank's own reference. It may be missing or repeated, so it names nothing. */
  readonly bankReference: string
  /** It undoes an earlier wire. */
  readonly isReturn: boolean
  /** It is the sum of several payments, whose details are missing or do not add up. */
  readonly isSum: boolean
  /** The real bank marks it as a fee. */
  readonly isFee: boolean
}

/** A statement of the real account, without its wires. */
export interface StatementHead {
  readonly id: string
  readonly page: number
  /** Its electronic sequence number; 0 if it has none. */
  readonly sequence: number
  readonly account: string
  readonly currency: string
  readonly opening: string
  readonly closing: string
  /** The days of the two balances, as YYYY-MM-DD. */
  readonly openingDate: string
  readonly closingDate: string
  /** The number of its wires, and a hash of them. */
  readonly wires: number
  readonly digest: string
}

/** The wires of a statement from the index `from` on. */
export interface StatementPart {
  readonly head: StatementHead
  readonly from: number
  readonly wires: readonly Wire[]
  readonly ignoresSequence: boolean
}

/** One transfer of a batch. */
export interface PayoutOrder {
  /** Its EndToEndId. */
  readonly id: string
  /** Whose money it is: an account's payment reference, or the name of a credit that is sent back. */
  readonly source: string
  readonly amount: string
  readonly iban: string
  readonly holder: string
}

/** All that a pain.001 file says. */
export interface Batch {
  /** Its MsgId. */
  readonly id: string
  /** Counts the bank's batches from 1. */
  readonly number: number
  /** In milliseconds since 1970. */
  readonly time: number
  readonly iban: string
  readonly holder: string
  /** Empty if the bank's settings name none. */
  readonly bic: string
  readonly payouts: readonly PayoutOrder[]
}

export const decisionActions = ['assign', 'own', 'against', 'send_back', 'cancel'] as const

/** What the operator has decided about a waiting wire or a pending payout. */
export interface Decision {
  /** Counts the bank's decisions from 1. */
  readonly number: number
  /** In milliseconds since 1970. */
  readonly time: number
  readonly action: (typeof decisionActions)[number]
  /** The wire; for `cancel`, a payout or a batch. */
  readonly subject: string
  /** For `assign`, an account. For `against`, a credit, a payout or a batch. Otherwise empty. */
  readonly target: string
}

/** Returns the bank's real account with its currency. Throws `bad_config` if the bank lacks either. */
export function realAccountOf(
  home: BankHome,
  currency = currencyOf(home),
): RealAccount & { readonly currency: Currency } {
  const account = home.own.realAccount
  if (!account)
    throw new MupibError('bad_config', `${home.name} has no account at a real bank`, {
      hint: 'set "iban" in its config.json, and restart it',
    })
  if (currency?.code.length !== 3)
    throw new MupibError('bad_config', `${home.name} names no currency of ISO 4217`, {
      hint: 'see "Amounts in a currency" in docs/operating/money.md',
    })
  return { ...account, currency }
}

/** Hashes plain data whose fields are in a fixed order. */
export const hashOf = (...values: readonly unknown[]): string => sha256Hex(Buffer.from(JSON.stringify(values)))

/** Some real banks use a statement's id again each year, or for each page. */
export const statementName = ({ account, id, closingDate, sequence, page }: StatementHead): string =>
  hashOf(account, id, closingDate, sequence, page).slice(0, 16)

export const batchDigest = ({ id, number, time, iban, holder, bic, payouts }: Batch): string =>
  hashOf(id, number, time, iban, holder, bic, ...payouts.map(of => [of.id, of.source, of.amount, of.iban, of.holder]))

/** The ids of one bank's batches and payouts. They share a prefix, so even an old store recognizes them in a statement. */
export class PayoutIds {
  readonly #prefix: string

  constructor({ network, name }: { readonly network: string; readonly name: string }) {
    this.#prefix = `MUPIB${hashOf(network, name).slice(0, 6).toUpperCase()}`
  }

  /** Depends only on the batch's name, so that the real bank can refuse a second file of that name. */
  ofBatch(name: string): string {
    return `${this.#prefix}B${hashOf(name).slice(0, 16).toUpperCase()}`
  }

  ofPayout(batch: string, source: string): string {
    return `${this.#prefix}P${hashOf(batch, source).slice(0, 20).toUpperCase()}`
  }

  batchIn(text: string): string | undefined {
    return this.#find(text, 'B[0-9A-F]{16}')
  }

  payoutIn(text: string): string | undefined {
    return this.#find(text, 'P[0-9A-F]{20}')
  }

  #find(text: string, pattern: string): string | undefined {
    const joined = text.replaceAll(' ', '').toUpperCase()
    return joined.includes(this.#prefix) ? new RegExp(this.#prefix + pattern).exec(joined)?.[0] : undefined
  }
}

/** Sorts statements, the oldest first. */
export const byAge = (a: StatementHead, b: StatementHead): number =>
  a.closingDate.localeCompare(b.closingDate) || a.sequence - b.sequence || a.page - b.page

/** Throws `conflict` unless `next` begins where `last` ends. */
export function checkContinues(
  last: StatementHead,
  next: StatementHead,
  currency: Currency,
  ignoresSequence: boolean,
): void {
  const refuse = (reason: string, cause: string, hint: string): never => {
    const message = `statement ${next.id} does not follow statement ${last.id}: ${cause}`
    throw new MupibError('conflict', message, { hint, reason, statement: next.id })
  }
  const missing = `import every statement since ${last.closingDate}, in order`
  if (next.closingDate < last.closingDate || next.openingDate < last.openingDate)
    refuse(
      'older',
      `it is from ${next.openingDate} to ${next.closingDate}, which is older`,
      `take it out of the kept files, and ${missing}; only if --ignore-numbers has skipped it, book its entries with "mupib bank deposit" and "mupib bank debit"`,
    )
  if (next.opening !== last.closing)
    refuse(
      'gap',
      `there is a gap or an overlap, since its opening balance is ${formatAmount(next.opening, currency)} and the last closing balance ${formatAmount(last.closing, currency)}`,
      missing,
    )
  // The balances alone miss a statement whose credits equal its debits.
  if (!ignoresSequence && last.sequence > 0 && next.sequence > last.sequence + 1)
    refuse(
      'gap_in_numbers',
      `there is a gap between their numbers, ${last.sequence} and ${next.sequence}`,
      `${missing}; if your real bank skips numbers, add --ignore-numbers`,
    )
}

export const isSameChoice = (one: Decision, other: Decision): boolean =>
  one.action === other.action && one.subject === other.subject && one.target === other.target
