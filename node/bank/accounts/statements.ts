// The bank's listings: the statement of an account, and the publications.

import { toHex } from '../../../proto/bytes.ts'
import { isDigest } from '../../../proto/payment/payment.ts'
import { isNote } from '../../../proto/records.ts'
import type { Transfer } from '../../../proto/statements.ts'
import type { AskedEntries } from '../../party/journal/entries.ts'
import type { BankContext } from '../context.ts'
import { noAccountError } from '../errors.ts'
import type { AccountStore } from './account-store.ts'
import type { AccountId, BankEntry, EntryKind } from './accounts.ts'

/** Rows in one page of a statement. An account gets one for each payment, so all of them may not fit into memory. */
export const statementRowsMax = 1_024

/** One line of a statement. */
export interface StatementRow {
  readonly entry: number
  /** Milliseconds since 1970. */
  readonly time: number
  /** When a lost store had booked it, if a recovery has booked it again. */
  readonly bookedAt?: number
  readonly kind: EntryKind
  readonly reference: string
  /** Positive if the account gained. */
  readonly amount: bigint
  /** Balance after the entry, in the order of the entries' numbers. */
  readonly balance: bigint
  /** The key that the auditor's order names, in the row of a transfer. */
  readonly payee?: AccountId
}

/** Returns a page of the account's entries in a period, by their numbers. Throws `no_account`. */
export async function statementOf(
  { accounts }: Pick<BankContext, 'accounts'>,
  account: AccountId,
  asked: AskedEntries,
): Promise<StatementRow[]> {
  if (!accounts.account(account)) throw noAccountError(account)
  const { after, last } = await accounts.calendar.cut(asked)
  const isWithin = accounts.calendar.within(asked)
  const rows: StatementRow[] = []
  for await (const entry of accounts.entriesOf(account, after, last)) {
    if (!isWithin(entry)) continue
    const { number, time, kind, reference, postings } = entry
    const { amount, balance } = postings.find(posting => posting.account === account)!
    const order = orderOf(accounts, entry)
    const bookedAt = accounts.firstBookedAt(entry)
    const optional = { ...(bookedAt !== undefined && { bookedAt }), ...(order && { payee: toHex(order.payee) }) }
    if (rows.push({ entry: number, time, kind, reference, amount, balance, ...optional }) === statementRowsMax) break
  }
  return rows
}

/** Returns an account's balance before the entries that are asked for. */
export async function openingOf(
  { accounts, calendar }: BankContext,
  account: AccountId,
  asked: AskedEntries,
): Promise<bigint> {
  const bound = await calendar.boundAt(asked.start ?? 0, asked.after)
  const later = accounts.laterPostings(bound).filter(posting => posting.account === account)
  return later.reduce((sum, { amount }) => sum + amount, await accounts.balanceAt(account, bound.last))
}

/** Returns the signed order for an entry that pays a vendor. The entry may be damaged, and name anything. */
export function orderOf(accounts: AccountStore, { number, kind, scope, reference }: BankEntry): Transfer | undefined {
  const stored = kind === 'transfer' && [scope, reference].every(isDigest) && accounts.transfer(scope, reference)
  return stored && stored.entry === number ? stored.signed.statement : undefined
}

/** A publication as listed. */
export interface PublicationSummary {
  readonly publication: number
  /** 0 for a note. */
  readonly tokens: number
  /** Of each token, in minor units. */
  readonly value: bigint
  readonly holders: number
  readonly state: 'issued' | 'submitted' | 'final'
  readonly digest: string
  readonly issuedAt: number
  readonly payBy: number
  readonly expiry: number
}

/** Lists the last 20 publications before a number, given the numbers up to which they are final and submitted. */
export async function listPublications(
  { records, tokens }: BankContext,
  upTo: { readonly final: number; readonly submitted: number },
  before: number,
): Promise<PublicationSummary[]> {
  const numbers = await records.numbersBefore('publication', before, 20)
  // the ledger may have refused some since they were counted
  return numbers
    .flatMap(number => tokens.publication(number) ?? [])
    .map(({ record: { record, digest }, shares }) => {
      const { number, value, issuedAt, payBy, expiry, hashes } = record
      return {
        publication: number,
        tokens: isNote(record) ? 0 : hashes.length / 32,
        value,
        holders: new Set(shares.map(({ holder }) => toHex(holder))).size,
        state: number <= upTo.final ? 'final' : number <= upTo.submitted ? 'submitted' : 'issued',
        digest,
        issuedAt,
        payBy,
        expiry,
      }
    })
}
