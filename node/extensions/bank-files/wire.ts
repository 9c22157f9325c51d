// What the operator's commands and the bank exchange about the bank's real account, and how it is named. No I/O.
// A wire is one credit or debit of that account. Amounts are minor units as decimal text, as in all JSON.
// Every name follows from the kept files alone, so a restored store finds the same names again.

import { sha256Hex } from '../../../proto/crypto/hash.ts'
import { MupibError } from '../../../proto/errors.ts'
import type { PostalAddress, RealAccount } from '../../../proto/joining/iban.ts'
import type { Currency } from '../../../proto/money.ts'
import type { BankHome } from '../../bank/home.ts'
import { currencyOf } from '../../party/currency.ts'

export const wireLimits = {
  /** Wires in one request, and in one write. */
  partWires: 500,
  /** Wires of a command's file. The command and the bank hold them in memory, because they check all before they book. */
  fileWires: 250_000,
  /** Characters that are kept of a wire's texts, and of its other fields. */
  textChars: 1_000,
  fieldChars: 140,
  /** Payouts in one batch. Others wait for the next. */
  batchPayouts: 10_000,
  /** The newest batches, with which the bank compares a debit without ids even if they are paid or cancelled. */
  recentBatches: 10,
  /** Early credits of one customer and amount. Further ones are left for the statement. */
  equalEarlyCredits: 100,
  /** Rows in one page of the waiting wires. */
  pageWires: 1_000,
  /** Details that are kept of a sum to which they do not add up. */
  shownParts: 50,
  /** Details of notifications in one request, and so of one sum. */
  detailWires: 10_000,
} as const

/** A booked entry of a statement, or one of its details. Texts that the statement lacks are empty. */
export interface Wire {
  /** The position of the entry, and after a point that of the detail. */
  readonly position: string
  /** Negative for a debit. */
  readonly amount: string
  readonly date: string
  /** The bank sets it for a backdated entry: the later day whose balances have it (BW20). */
  readonly countsOn?: string | undefined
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
  /** The real bank's own reference. It may be missing or repeated, or differ between two files. */
  readonly bankReference: string
  /** It undoes an earlier wire. */
  readonly isReturn: boolean
  /** It is the sum of several payments, whose details are missing or do not add up. */
  readonly isSum: boolean
  /** The real bank marks it as a fee. */
  readonly isFee: boolean
  /** The details of a sum that do not add up, for the operator to read. An amount is empty if the detail has none. */
  readonly parts?: readonly { readonly amount: string; readonly text: string }[]
}

/** What a notification says about an entry: its details, which add up to it. */
export interface Details {
  readonly wires: readonly Wire[]
  /** How many entries before it in its notification have the same details. */
  readonly twins?: number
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
  /** Set for camt.052, whose numbers are not those of the statements. */
  readonly isReport?: boolean
  /** When the real bank made it, in milliseconds since 1970. */
  readonly made?: number
}

/** Days of which the bank lacks statements. */
export interface Gap {
  readonly id: string
  readonly from: string
  readonly to: string
  /** What the missing entries add up to. */
  readonly amount: string
}

export interface ImportOrder {
  readonly pages: readonly StatementHead[]
  /** The file of each page, by which a restore asks for it. */
  readonly files?: readonly string[] | undefined
  /** The real bank says that further pages follow. */
  readonly hasMore?: boolean | undefined
  /** It is a report that only credits early (BW19). */
  readonly isEarly?: boolean | undefined
  readonly ignoresNumbers?: boolean | undefined
  /** The id of the gap that the operator has accepted before it. */
  readonly acceptsGap?: string | undefined
}

/** The first request of an import has the order. Further ones bring the other wires, and then none until it is done. */
export interface StatementPart {
  /** Tells the requests of two imports apart. */
  readonly id: string
  readonly order?: ImportOrder | undefined
  /** The wires of all pages, from this index on. */
  readonly from: number
  readonly wires: readonly Wire[]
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
  readonly address?: PostalAddress | undefined
  readonly bic?: string | undefined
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
  readonly address?: PostalAddress | undefined
  /** The day on which the real bank is to pay; by default that of `time`, in UTC. */
  readonly date?: string | undefined
  readonly payouts: readonly PayoutOrder[]
}

export const decisionActions = ['assign', 'own', 'against', 'send_back', 'cancel', 'gap'] as const

/** What the operator has decided about a wire, a pending payout or a gap. */
export interface Decision {
  /** Counts the bank's decisions from 1. */
  readonly number: number
  /** In milliseconds since 1970. */
  readonly time: number
  readonly action: (typeof decisionActions)[number]
  /** The wire; for `cancel`, a payout or a batch; for `gap`, and also for `against`, a gap. */
  readonly subject: string
  /** For `assign`, an account or a payment reference. For `against`, a credit, a payout or a batch. For `gap`, its days. */
  readonly target: string
  /** For `against`, the payouts of the batch that the debit has not paid. */
  readonly except?: readonly string[] | undefined
  /** Set if it undoes how the wire was booked before. */
  readonly corrects?: boolean | undefined
  /** The bank adds the `fingerprintOf` the wires that it names. Decisions of 0.3.0 lack them. */
  readonly subjectPrint?: string | undefined
  readonly targetPrint?: string | undefined
  /** The bank sets it if `own` says that a `maybe_repeat` wire does repeat another. */
  readonly isOfRepeat?: boolean | undefined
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
      hint: 'see "Before the first round" in docs/operating/bank.md',
    })
  return { ...account, currency }
}

/** Hashes plain data whose fields are in a fixed order. */
export const hashOf = (...values: readonly unknown[]): string => sha256Hex(Buffer.from(JSON.stringify(values)))

/** Some real banks use a statement's id again each year, or for each page. */
export const statementName = ({ account, id, closingDate, sequence, page }: StatementHead): string =>
  hashOf(account, id, closingDate, sequence, page).slice(0, 16)

/** Tells copies of a statement apart, such as the export at noon and that of the evening. */
export const copyName = (head: StatementHead): string =>
  hashOf(statementName(head), head.opening, head.digest).slice(0, 16)

/** What a wire says, without what differs between two exports of it: case, line breaks, and the spelling of accents. */
export const contentOf = ({ iban, reference, text, endToEndId }: Wire): string =>
  [iban, reference + text, endToEndId.replace('NOTPROVIDED', '')]
    .join('|')
    .replace(/[^\w|]/g, '')
    .toUpperCase()

export const detailsContentOf = (wires: readonly Wire[]): string =>
  wires
    .map(wire => `${wire.date} ${wire.amount} ${contentOf(wire)}`)
    .sort()
    .join()

/** Finds a wire again after a restore, also if another file has brought it. */
export const fingerprintOf = (wire: Wire): string =>
  `${wire.date}/${wire.amount}/${hashOf(contentOf(wire), wire.name.replace(/\W/g, '').toUpperCase()).slice(0, 16)}`

/** Returns the real bank's reference, unless that is a word such as NOTPROVIDED. */
export const bankReferenceOf = ({ bankReference }: Wire): string => (/[1-9]/.test(bankReference) ? bankReference : '')

export const laterOf = (day: string, other: string): string => [day, other].sort()[1]!

/** Returns the first day that a statement surely covers. Many real banks date the opening balance on the day before. */
export const firstDayOf = (openingDate: string, closingDate: string): string =>
  openingDate < closingDate ? new Date(Date.parse(openingDate) + 86_400_000).toISOString().slice(0, 10) : closingDate

/** Returns the first and the last booking day of a statement's lines. */
export function daysOf(lines: readonly { readonly wire: Wire }[], head: StatementHead): { from: string; to: string } {
  const days = [...new Set(lines.map(({ wire }) => wire.date || head.closingDate))].sort()
  return { from: days[0] ?? head.closingDate, to: days.at(-1) ?? head.closingDate }
}

export const sumOf = (rows: readonly { readonly amount: string | bigint }[]): bigint =>
  rows.reduce((sum, { amount }) => sum + BigInt(amount), 0n)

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

/** Sorts statements, the oldest first, and of two copies the shorter. */
export const byAge = (a: StatementHead, b: StatementHead): number =>
  a.closingDate.localeCompare(b.closingDate) ||
  (a.sequence && b.sequence && a.sequence - b.sequence) ||
  (a.id === b.id && a.page - b.page) ||
  (a.made && b.made && a.made - b.made) ||
  a.page - b.page ||
  (a.id === b.id ? a.wires - b.wires : 0)

/** Two copies of a statement may have the same balance between their pages, and only their times tell them apart. */
const pagesApartMs = 10 * 60_000

/** Some real banks give each page an id of its own. */
export const isNextPage = (last: StatementHead, next: StatementHead): boolean =>
  next.page === last.page + 1 &&
  next.opening === last.closing &&
  next.isReport === last.isReport &&
  (next.id === last.id || (next.sequence === last.sequence && next.closingDate === last.closingDate)) &&
  !(last.made && next.made && Math.abs(next.made - last.made) > pagesApartMs)

/**
 * Returns whether a number is skipped. The balances alone miss a statement whose credits equal its debits. Numbers may
 * start again in a new year, and those of camt.052 do not count.
 */
export function skipsNumber(last: StatementHead, next: StatementHead): boolean {
  if (last.isReport || next.isReport || last.sequence === 0 || next.sequence <= last.sequence + 1) return false
  // Numbers that begin with the year jump to its first one, which may be that of the statement for New Year's Eve.
  const year = Number(next.closingDate.slice(2, 4))
  return !new RegExp(`^(20)?(${year}|${year + 1})0+1$`).test(String(next.sequence))
}

export const isSameChoice = (one: Decision, other: Decision): boolean =>
  one.action === other.action &&
  one.subject === other.subject &&
  one.target === other.target &&
  String(one.except ?? '') === String(other.except ?? '')
