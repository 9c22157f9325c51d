// Counts the money at the end of a run: where each token went, and whether the books of banks, auditors and vendors
// agree.

import { isInTime } from '../../../node/auditor/recovery/lost-payments.ts'
import { checkOf, nothingUnsold, sumOf } from '../../../node/auditor/reports/audit.ts'
import type { BooksJson } from '../../../node/bank/api/json.ts'
import { groupBy } from '../../../node/platform/runtime/lists.ts'
import { atMost } from '../../../node/platform/runtime/timers.ts'
import { eventOf } from '../../../node/wallet/rules.ts'
import { MupibError } from '../../../proto/errors.ts'
import {
  type AuditorAnswer,
  blocksAt,
  type NetworkClient,
  type Operator,
  reconcile,
  statementAt,
} from '../../load/network-client.ts'
import { type Shopper, serialOf, unlessBug } from '../../load/shopper.ts'
import { WalletShopper } from '../../load/wallet-shopper.ts'
import type { EventOf } from '../checkers/inquiry.ts'
import type { MoneySeen, Seen } from '../history.ts'
import type { PurchaseLoad } from '../load/purchase-load.ts'
import { changeAccounts, refundAccounts } from './change-and-refunds.ts'
import type { StoredChain } from './stores.ts'

const answerLimitMs = 15_000
const flushLimitMs = 20_000

interface BankRow extends Omit<BooksJson['outstandingTokens'][number], 'outstanding' | 'value'> {
  readonly bank: string
  /** The bank's books list this publication as a thief's, so nobody paid for its tokens. */
  readonly isUnpaid: boolean
}

/** What a user paid for tokens according to the banks, and the tokens that its wallets received. */
interface Buyer {
  readonly name: string
  /** In minor units, less refunds. */
  readonly paid: bigint
  readonly tokens: readonly { readonly serial: string; readonly value: bigint }[]
}

/** The books, as read from banks and auditors that are still running. */
export interface BooksSeen {
  /**
   * The ledger's height before the books were read. While an auditor stops, it may still submit a sale that a till
   * restored to it.
   */
  readonly height: number
  /** Their tokens are not counted. */
  readonly removedBanks: readonly string[]
  readonly issued: readonly BankRow[]
  /** Orders that a bank has filled, but whose users have not fetched the tokens. */
  readonly filled: ReadonlySet<string>
  /** Serials of the tokens that users spent and an auditor may never send: it was removed, or has doubted its approval. */
  readonly abandoned: readonly string[]
  /** Spent tokens that are about to expire, so that an auditor which has lost its store may have put them into no block. */
  readonly givenUp: readonly string[]
  readonly buyers: readonly Buyer[]
  readonly accounts: MoneySeen['books']
  readonly insurance: readonly Extract<Seen, { type: 'insurance' }>[]
}

/**
 * Has every auditor submit its queues. Returns true if none has open transfers or redemptions left, and false if one
 * cannot be reached.
 */
export async function flushAll(network: NetworkClient, limitMs: number = flushLimitMs): Promise<boolean> {
  const flushed = await Promise.all(
    [...network.auditors.values()].map(async auditor => {
      try {
        const told = await atMost(limitMs, auditor<AuditorAnswer<'flush'>>('POST', '/flush', {}))
        if (!told) return false
        const { transfers, redemptions } = told.outbox
        return transfers.open === 0 && redemptions.open === (redemptions.stranded ?? 0)
      } catch (error) {
        if (!(error instanceof MupibError) || error.code === 'bug') throw error
        return false
      }
    }),
  )
  return flushed.every(isThrough => isThrough)
}

/** Returns the open orders that a bank has filled, unless it has booked their tokens as expired. */
async function filledOrders(
  { banks }: NetworkClient,
  users: readonly Shopper[],
  issued: readonly BankRow[],
): Promise<Set<string>> {
  const filled = new Set<string>()
  for (const { key: holder, openOrders } of users.filter(({ openOrders }) => openOrders.length > 0))
    for (const [name, bank] of banks) {
      const { rows } = await statementAt(bank, holder)
      const expired = issued.filter(row => row.bank === name && row.expired > 0).map(row => row.publication)
      for (const { order, count, value } of openOrders) {
        const has = (kind: string): boolean => rows.some(row => row.kind === kind && row.reference.endsWith(order))
        if (!has('issue') || has('refund')) continue
        // The statement does not name the order's publication, but the answer to a repeated order does.
        const repeat = () =>
          bank<Pick<BankRow, 'publication'>>('POST', '/issue?publish=0', { holder, order, count, value })
        if (expired.length === 0 || !expired.includes((await repeat()).publication)) filled.add(order)
      }
    }
  return filled
}

/** Returns the tokens that wallets have spent, but that may never come to the ledger. */
async function unsentTokens(
  { auditors }: NetworkClient,
  users: readonly WalletShopper[],
  { doubted, recovered }: Excused,
): Promise<Pick<BooksSeen, 'abandoned' | 'givenUp'>> {
  const abandoned: string[] = []
  const givenUp: string[] = []
  for (const user of users)
    for (const { state, digest, payment } of await user.payments()) {
      if (eventOf(state) !== 'spend') continue
      const serials = payment.tokens.map(token => serialOf(user.wallet.home, token))
      if (!auditors.has(payment.auditor) || doubted.has(digest)) abandoned.push(...serials)
      else if (recovered.has(payment.auditor) && !isInTime(payment.tokens)) givenUp.push(...serials)
    }
  return { abandoned, givenUp }
}

/** Returns the users whose wallets know all that they have withdrawn, each with all its keys. */
async function buyersOf(
  { banks }: NetworkClient,
  users: readonly WalletShopper[],
  issued: readonly BankRow[],
): Promise<Buyer[]> {
  const isAnyExpired = issued.some(({ expiry }) => Date.parse(expiry) <= Date.now())
  const buyers: Buyer[] = []
  for (const [name, wallets] of groupBy(users, ({ home }) => home.name)) {
    if (wallets.some(({ openOrders, wallet }) => openOrders.length > 0 || (isAnyExpired && wallet.restoration)))
      continue
    const asked = wallets.flatMap(({ key }) => [...banks.values()].map(bank => statementAt(bank, key)))
    const rows = (await Promise.all(asked)).flatMap(({ rows }) => rows)
    const forTokens = rows.filter(({ kind }) => ['issue', 'refund', 'recover'].includes(kind))
    const tokens = (await Promise.all(wallets.map(user => user.withdrawn()))).flat()
    buyers.push({ name, paid: -sumOf(forTokens.map(({ amount }) => amount)), tokens })
  }
  return buyers
}

async function issuedBy([bank, call]: readonly [string, Operator]): Promise<BankRow[]> {
  const books = await atMost(answerLimitMs, call<BooksJson>('GET', '/books'))
  if (!books) throw new MupibError('timeout', `${bank} does not show its books`)
  return books.outstandingTokens.map(row => ({
    ...row,
    bank,
    isUnpaid: books.stolen.publications.includes(row.publication),
  }))
}

/** What faults have made impossible to reconcile, so that the checks must skip it. */
interface Excused {
  /** The names of revoked parties. */
  readonly revoked: ReadonlySet<string>
  /** Payments whose tokens may be in no block. */
  readonly doubted: ReadonlySet<string>
  /** Parties that have lost a store. An auditor then gives up the tokens of lost payments that are about to expire. */
  readonly recovered: ReadonlySet<string>
  /** Payments that the auditor settled but the till did not deliver, or the reverse. */
  readonly disputed: ReadonlySet<string>
  /** True if a thief's false declines may have led honest users to pay with a mix of spent and valid tokens. */
  readonly isMisled: boolean
}

/** Has an auditor reconcile its books with those of its banks and the vendors. */
async function accountsOf(
  networkClient: NetworkClient,
  auditor: string,
  { revoked, disputed, isMisled }: Excused,
  signal: AbortSignal,
): Promise<MoneySeen['books']> {
  const { checks, unchecked, inFlight } = await reconcile(networkClient, signal, auditor)
  // a revoked till does not answer even its operator
  const [missing] = unchecked.filter(({ vendor }) => vendor === undefined || !revoked.has(vendor))
  if (missing) throw new MupibError('unreachable', `${auditor} cannot reconcile: ${missing.reason}`)
  // The auditor has reported an empty outbox, so any order still in flight has been forgotten.
  const forgotten = inFlight.transfers.count + inFlight.redemptions.count
  const judged = checks.filter(({ check }) => !(isMisled && check === nothingUnsold))
  return [...judged, checkOf('no order to a bank is forgotten', 0, forgotten, [])].map(
    ({ check, expected, found, faults, differences = [] }) => {
      const known = differences.filter(({ key }) => disputed.has(key))
      const left = String(BigInt(expected) - sumOf(known.map(sale => sale.expected)))
      const right = String(BigInt(found) - sumOf(known.map(sale => sale.found)))
      const fault = faults.find((_, at) => !known.includes(differences[at]!))
      return { name: `${check} (${auditor})`, left, right, fault }
    },
  )
}

/** Asks banks and auditors for their books. Throws where one of them does not answer. */
export async function readBooks(
  network: NetworkClient,
  { shoppers, honest, refunded }: Pick<PurchaseLoad, 'shoppers' | 'honest' | 'refunded'>,
  excused: Excused,
  signal: AbortSignal,
): Promise<Omit<BooksSeen, 'height'>> {
  const issued = (await Promise.all([...network.banks].map(issuedBy))).flat()
  const accounts = (
    await Promise.all([...network.auditors.keys()].map(name => accountsOf(network, name, excused, signal)))
  ).flat()
  accounts.push(...(await refundAccounts(network, honest, refunded)), ...(await changeAccounts(honest)))
  const insurance = await Promise.all(
    [...network.auditors].map(async ([name, auditor]) => {
      const { decided } = await auditor<AuditorAnswer<'books'>>('GET', '/books')
      const [withheld, loss] = [BigInt(decided.margin), BigInt(decided.covered)]
      const deficit = loss > withheld ? loss - withheld : 0n
      return {
        type: 'insurance' as const,
        auditor: name,
        loss: loss.toString(),
        withheld: withheld.toString(),
        deficit: deficit.toString(),
      }
    }),
  )
  const [filled, unsent, buyers] = await Promise.all([
    filledOrders(network, shoppers, issued),
    unsentTokens(network, honest, excused),
    buyersOf(network, honest, issued),
  ])
  const removedBanks = network.files.names.banks.filter(name => !network.banks.has(name))
  return { removedBanks, issued, filled, ...unsent, buyers, accounts, insurance }
}

/** Asks an auditor for its blocks. One whose certificate was revoked may be away for good. */
async function blocksOf(auditor: Operator): Promise<AuditorAnswer<'blocks'>> {
  try {
    return (await atMost(answerLimitMs, blocksAt(auditor))) ?? []
  } catch (error) {
    unlessBug(error)
    return []
  }
}

/** How long auditors waited for each verdict, with the time of its ledger block in milliseconds since 1970. */
export async function readVerdicts({ auditors }: NetworkClient): Promise<EventOf<'verdict'>[]> {
  const shown = await Promise.all(
    [...auditors].map(async ([auditor, call]) => {
      const blocks = await blocksOf(call)
      return (
        blocks
          .filter(block => block.state === 'decided')
          // a recovery does not know how long the lost store had waited
          .filter(({ latencyMs }) => latencyMs > 0)
          .map(({ digest, latencyMs, time }) => ({
            type: 'verdict' as const,
            at: Date.parse(time),
            auditor,
            record: digest,
            latencyMs,
          }))
      )
    }),
  )
  return shown.flat()
}

/** Counts every token where its holder, the bank or the ledger has it. `stolen` are the records of thieves. */
export function countMoney(
  { height, removedBanks, issued: listed, filled, abandoned, givenUp, buyers, accounts, insurance }: BooksSeen,
  { records, consumed, returned, late }: StoredChain,
  holders: readonly Shopper[],
  stolen: ReadonlySet<string>,
): MoneySeen {
  const issued = listed.filter(({ isUnpaid }) => !isUnpaid)
  const sum = (of: (row: BankRow) => number): number => issued.reduce((total, row) => total + of(row), 0)
  const expired = new Set(
    issued.filter(row => row.expired > 0).map(({ bank, publication }) => `${bank}-${publication}`),
  )
  const isCounted = (serial: string): boolean => !removedBanks.includes(serial.replace(/-\d+-\d+$/, ''))
  const isBooked = (serial: string): boolean =>
    !isCounted(serial) || expired.has(serial.slice(0, serial.lastIndexOf('-')))
  // Tokens that the ledger rejected as expired, but that the bank has not booked as expired yet: it waits until
  // auditors have had time to redeem.
  const unbooked = [...late].filter(serial => !isBooked(serial))
  const gone = {
    isConsumed: (serial: string) => consumed.has(serial) || returned.has(serial),
    isExpired: (serial: string) => isBooked(serial) || late.has(serial),
  }
  const held = holders.map(holder => holder.held(gone))
  const isLeft = (serial: string): boolean => !gone.isConsumed(serial) && !gone.isExpired(serial)
  const unsent = abandoned.filter(isLeft)
  const unfetchedBy = (some: readonly Shopper[]): number =>
    some
      .flatMap(({ openOrders }) => openOrders)
      .reduce((total, { order, count }) => total + (filled.has(order) ? count : 0), 0)
  // Only real wallets must finish their orders. A cheating user gives up if its bank is down for long.
  const awaited = unfetchedBy(holders.filter(holder => holder instanceof WalletShopper))
  const redeemed = sum(row => row.redeemed)
  // Leave out expired tokens: if nobody redeemed a spent token in time, the bank keeps its value.
  const due = [...consumed].filter(serial => !gone.isExpired(serial)).length
  const paid = sum(row => (row.expired > 0 ? 0 : row.redeemed))
  // Notes have no tokens, and so no expiry.
  const published = records.filter(
    ({ expiry, signer, refusal }) => expiry !== undefined && !removedBanks.includes(signer) && refusal === undefined,
  )
  const thieves = published.filter(({ digest }) => stolen.has(digest)).length
  // If a bank crashes before it publishes an order, it waits for the user to ask again, which a revoked user never
  // does.
  const unasked = Math.min(filled.size, Math.max(0, listed.length - published.length))
  // Count only auditors with books, which excludes probes, flooders and removed auditors. A thief's records may or may
  // not be redeemed.
  const owed = records
    .filter(({ signer, digest }) => insurance.some(({ auditor }) => auditor === signer) && !stolen.has(digest))
    .flatMap(record => (record.height <= height && record.consumed) || [])
    .filter(serial => !gone.isExpired(serial)).length
  const known = [
    ['the banks have paid for the tokens that auditors have had consumed', Math.max(owed, Math.min(paid, due)), paid],
    ...buyers.map(({ name, paid, tokens }) => {
      const kept = tokens.filter(({ serial }) => isCounted(serial) && !returned.has(serial))
      const worth = kept.reduce((total, { value }) => total + value, 0n)
      return [`${name} has paid for the tokens that it did not give back`, worth, paid] as const
    }),
    ['the banks know their publications', published.length + unasked, listed.length],
    ['the banks list as unpaid what thieves have published', thieves, listed.length - issued.length],
  ] as const
  return {
    issued: sum(row => row.issued),
    held: held.reduce((total, { free }) => total + free, unfetchedBy(holders) - awaited),
    queued: held.reduce((total, { pledged }) => total + pledged, unsent.length + awaited),
    consumedUnredeemed: due - paid,
    redeemed,
    takenBack: sum(row => row.returned),
    expiredUnspent: sum(row => row.expired) + unbooked.length + new Set(givenUp.filter(isLeft)).size,
    books: [
      ...accounts,
      ...known.map(([name, left, right]) => ({ name, left: `${left}`, right: `${right}`, fault: undefined })),
    ],
  }
}
