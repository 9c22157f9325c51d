// Carries a bank's money into a new store. Old tokens are worth nothing in the new network, so each unused one becomes
// money again: its holder's if it is unexpired, the bank's if not. Escrow that a dead bank still holds is paid out.

import { AccountStore } from '../../node/bank/accounts/account-store.ts'
import { type AccountId, type BookedEvent, type EntryKind, JournalDraft } from '../../node/bank/accounts/accounts.ts'
import { openLevelDatabase } from '../../node/platform/storage/level-database.ts'
import { bytesOfHex } from '../../proto/bytes.ts'
import type { Digest } from '../../proto/crypto/hash.ts'
import { assert, MupibError } from '../../proto/errors.ts'
import type { Bank, Survey } from './survey.ts'

/** What a bank owes, in minor units: to account holders, to holders of tokens, for channels, and to itself for expired tokens. */
export type Totals = Readonly<Record<'accounts' | 'tokens' | 'escrow' | 'expired' | 'total', bigint>>

/** What the migration adds to accounts, by where the money was. */
export type Credits = Readonly<Record<'tokens' | 'escrow', ReadonlyMap<AccountId, bigint>>>

const sum = (amounts: Iterable<bigint>): bigint => [...amounts].reduce((all, amount) => all + amount, 0n)

function totalsOf(
  keys: readonly AccountId[],
  balanceOf: (account: AccountId) => bigint | undefined,
  escrow = 0n,
): Totals {
  const [tokens, expired] = [balanceOf('tokens') ?? 0n, balanceOf('expired') ?? 0n]
  const accounts = sum(keys.map(key => balanceOf(key) ?? 0n))
  return { accounts, tokens, escrow, expired, total: accounts + tokens + escrow + expired }
}

export const oldTotals = ({ accounts, balances, escrows }: Bank): Totals =>
  totalsOf(
    accounts.map(({ key }) => key),
    account => balances.get(account),
    sum([...escrows.keys()].map(channel => balances.get(`session/${channel}`)!)),
  )

/** Returns who gets the escrow of a bank that was revoked or has ended. A live bank has none left by now. */
export function escrowCredits({ party, accounts, balances, escrows }: Bank, survey: Survey): Map<AccountId, bigint> {
  const credits = new Map<AccountId, bigint>()
  for (const [digest, client] of escrows) {
    const [held, channel] = [balances.get(`session/${digest}`)!, survey.channels.get(digest)]
    // the ledger names no amount before it has settled a channel
    const paid = channel?.paid ?? 0n
    if (channel && paid > 0n) credits.set(channel.vendor, (credits.get(channel.vendor) ?? 0n) + paid)
    if (held > paid) credits.set(client, (credits.get(client) ?? 0n) + held - paid)
    if (channel?.state !== 'settled')
      survey.warnings.push(
        `${party.name} was revoked or has ended before channel ${digest} was settled: all ${held} go back to ${accounts.find(({ key }) => key === client)?.name}, and the vendor is not paid`,
      )
  }
  return credits
}

/** Returns who gets the money that the bank holds for tokens. Throws `store_corrupt` unless that is all of it, to the unit. */
export function tokenCredits(bank: Bank, now: number, warnings: string[]): Map<AccountId, bigint> {
  const credits = new Map<AccountId, bigint>()
  const credit = (account: AccountId, amount: bigint): unknown =>
    credits.set(account, (credits.get(account) ?? 0n) + amount)
  const auditors = new Map(bank.accounts.filter(({ role }) => role === 'auditor').map(({ name, key }) => [name, key]))
  for (const { number, value, expiry, isPublished, isBookedAsExpired, shares, isUsed } of bank.publications) {
    // a holder never had the use of tokens that were not published
    const hasExpired = isPublished && (isBookedAsExpired || expiry < now)
    for (const { holder, start, count } of shares)
      for (let index = start; index < start + count; index++) {
        if (isUsed(index)) continue
        const token = `${number}-${index}`
        const auditor = bank.unredeemed.get(token)
        if (auditor) credit(auditors.get(auditor) ?? 'expired', value)
        else credit(hasExpired && !bank.unrefunded.has(token) ? 'expired' : holder, value)
      }
  }
  for (const auditor of new Set(bank.unredeemed.values()))
    warnings.push(
      `${auditor} can no longer redeem tokens at ${bank.party.name}: ${auditors.has(auditor) ? 'its account is credited for them' : 'it has no account there, so they count as expired'}`,
    )
  for (const { holder, amount, isDoubted } of bank.orders) {
    credit(isDoubted ? 'expired' : holder, amount)
    if (isDoubted)
      warnings.push(
        `account ${holder} paid ${amount} for tokens that a lost store of ${bank.party.name} may have issued: they count as expired`,
      )
  }
  const { tokens, expired, total } = oldTotals(bank)
  if (sum(credits.values()) === tokens + expired && total === -(bank.balances.get('cash') ?? 0n)) return credits
  throw new MupibError(
    'store_corrupt',
    `the books of ${bank.party.name} do not add up: they hold ${tokens + expired} for unused tokens worth ${sum(credits.values())}, and owe ${total} in all`,
    {
      hint: '"mupib bank books" of the old release lists the faults',
    },
  )
}

/**
 * The old deposits keep their references, so that an operator who repeats one books nothing. One more entry for each
 * account sums up all else that happened to it.
 */
function openingEntries({ accounts, balances, deposits }: Bank, credits: Credits, time: number): BookedEvent[] {
  const fromCash = (kind: EntryKind, reference: string, account: AccountId, amount: bigint): BookedEvent => ({
    kind,
    scope: account,
    reference,
    time,
    postings: [
      { account: 'cash', amount: -amount },
      { account, amount },
    ],
  })
  const changes = new Map(accounts.map(({ key }) => [key, balances.get(key) ?? 0n]))
  for (const { account, amount } of deposits.flatMap(({ postings }) => postings))
    if (account !== 'cash') changes.set(account, changes.get(account)! - amount)
  // losses first, so that `cash` stays within its limit
  const moves = [...changes].filter(([, amount]) => amount !== 0n).sort(([, a], [, b]) => Number(a - b))
  return [
    ...deposits,
    ...moves.map(([account, amount]) => fromCash('move', 'all payments before the migration', account, amount)),
    ...[...credits.escrow].map(([account, amount]) => fromCash('move', 'escrow of the old network', account, amount)),
    ...[...credits.tokens].map(([account, amount]) =>
      fromCash(account === 'expired' ? 'expire' : 'refund', 'tokens of the old network', account, amount),
    ),
  ]
}

/** Returns an account's old balance, what is added to it, and its new balance. */
export function balanceSheet({ balances }: Bank, credits: Credits, key: AccountId) {
  const [before, tokens, escrow] = [balances.get(key)!, credits.tokens.get(key) ?? 0n, credits.escrow.get(key) ?? 0n]
  return { before, tokens, escrow, after: before + tokens + escrow }
}

/** Creates the bank's new store, and returns the totals that it reads back from there. */
export async function writeBooks(
  bank: Bank,
  credits: Credits,
  store: string,
  { network, time }: { network: Digest; time: number },
): Promise<Totals> {
  const database = await openLevelDatabase(store, { genesisHash: bytesOfHex(network) })
  try {
    const books = new AccountStore(database)
    await database.write(bank.accounts.flatMap(account => books.putAccount(account)))
    const draft = new JournalDraft(books)
    for (const event of openingEntries(bank, credits, time))
      assert(draft.post(event).outcome === 'booked', `the ${event.kind} "${event.reference}" can be booked`)
    await database.write(books.putJournal(draft))
    for (const { key, name } of bank.accounts)
      assert(books.balanceOf(key) === balanceSheet(bank, credits, key).after, `${name} keeps its balance`)
    const after = totalsOf(
      (await books.accounts()).map(({ key }) => key),
      account => books.balanceOf(account),
    )
    assert(after.total === oldTotals(bank).total, 'the totals before and after agree')
    return after
  } finally {
    await database.close()
  }
}
