// The money of a run when everything has settled: tokens by what became of them, and the accounts of bank, auditors and vendors against each other.

import { checkOf, nothingUnsold, sumOf } from '../../../node/auditor/reports/audit.ts'
import type { BooksJson } from '../../../node/bank/api/json.ts'
import { atMost } from '../../../node/common/runtime/timers.ts'
import { eventOf } from '../../../node/wallet/rules.ts'
import { MupibError } from '../../../proto/errors.ts'
import { type AuditorAnswer, blocksAt, type Market, type Operator, reconcile, statementAt } from '../../load/market.ts'
import type { PurchaseLoad } from '../../load/purchase-load.ts'
import { type Shopper, serialOf, unlessBug } from '../../load/shopper.ts'
import { WalletShopper } from '../../load/wallet-shopper.ts'
import { groupBy } from '../../shared/lists.ts'
import type { EventOf } from '../checkers/inquiry.ts'
import type { MoneySeen, Seen } from '../history.ts'
import { changeAccounts, refundAccounts } from './change-and-refunds.ts'
import type { StoredChain } from './stores.ts'

const answerLimitMs = 15_000
const flushLimitMs = 20_000

interface BankRow extends Omit<BooksJson['outstandingTokens'][number], 'outstanding' | 'value'> {
  readonly bank: string
  /** The books say that a thief has made it. */
  readonly isUnpaid: boolean
}

/** What somebody has paid for tokens, by the banks' books, and got, by the wallets'. */
interface Buyer {
  readonly name: string
  /** In minor units, less refunds. */
  readonly paid: bigint
  readonly tokens: readonly { readonly serial: string; readonly value: bigint }[]
}

/** Books as their keepers tell them while they still run. */
export interface BooksSeen {
  /** Of the ledger, before they were read. An auditor that stops may still send a sale that a till has brought back. */
  readonly height: number
  /** Their tokens are not counted. */
  readonly removedBanks: readonly string[]
  readonly issued: readonly BankRow[]
  /** Orders that are open for their users, although the bank has filled them. */
  readonly filled: ReadonlySet<string>
  /** Serials of the tokens that users spent and an auditor may never send: it was removed, or has doubted its approval. */
  readonly abandoned: readonly string[]
  readonly buyers: readonly Buyer[]
  readonly accounts: MoneySeen['books']
  readonly insurance: readonly Extract<Seen, { type: 'insurance' }>[]
}

/** Has every auditor send what is queued. True where nothing of it is left open. Failures of a party that is away or dead count as open. */
export async function flushAll(network: Market, limitMs: number = flushLimitMs): Promise<boolean> {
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
  { banks }: Market,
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
        // only the answer to a repeat names the publication
        const repeat = () =>
          bank<Pick<BankRow, 'publication'>>('POST', '/issue?publish=0', { holder, order, count, value })
        if (expired.length === 0 || !expired.includes((await repeat()).publication)) filled.add(order)
      }
    }
  return filled
}

async function abandonedTokens(
  { auditors }: Market,
  users: readonly WalletShopper[],
  doubted: ReadonlySet<string>,
): Promise<string[]> {
  const abandonedBy = async (user: WalletShopper): Promise<string[]> =>
    (await user.payments())
      .filter(({ state }) => eventOf(state) === 'spend')
      .filter(({ digest, payment }) => !auditors.has(payment.auditor) || doubted.has(digest))
      .flatMap(({ payment }) => payment.tokens.map(token => serialOf(user.wallet.home, token)))
  return (await Promise.all(users.map(abandonedBy))).flat()
}

/** Returns the users whose wallets know all that they have withdrawn, each with all its keys. */
async function buyersOf(
  { banks }: Market,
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

/** What faults have put out of the books' reach. */
interface Excused {
  /** Parties. */
  readonly revoked: ReadonlySet<string>
  /** Payments whose tokens may be in no block. */
  readonly doubted: ReadonlySet<string>
  /** Payments that were only settled, or only delivered. */
  readonly disputed: ReadonlySet<string>
  /** A thief's declines may have had honest users pay with used and valid tokens together. */
  readonly isMisled: boolean
}

/** Returns the sale that a fault of `reconcile` is about, if any. Amounts in minor units. */
function saleIn(fault: string): Record<'fault' | 'payment' | 'settled' | 'delivered', string>[] {
  const found = /^payment (\w{64}): (\w+) here, (\w+) there$/.exec(fault.replaceAll('nothing', '0'))
  return found ? [{ fault, payment: found[1]!, settled: found[2]!, delivered: found[3]! }] : []
}

/** Has an auditor hold its books against those of its banks and of the vendors. */
async function accountsOf(
  market: Market,
  auditor: string,
  { revoked, disputed, isMisled }: Excused,
  signal: AbortSignal,
): Promise<MoneySeen['books']> {
  const { checks, unchecked, inFlight } = await reconcile(market, signal, auditor)
  // a revoked till does not answer even its operator
  const [missing] = unchecked.filter(({ check }) => ![...revoked].some(name => check === `what ${name} has delivered`))
  if (missing) throw new MupibError('unreachable', `${auditor} cannot reconcile: ${missing.reason}`)
  // its outbox has said that it is empty, so nobody sends these any more
  const forgotten = inFlight.transfers.count + inFlight.redemptions.count
  const judged = checks.filter(({ check }) => !(isMisled && check === nothingUnsold))
  return [...judged, checkOf('no order to a bank is forgotten', 0, forgotten, [])].map(
    ({ check, expected, found, faults }) => {
      const known = faults.flatMap(saleIn).filter(({ payment }) => disputed.has(payment))
      const left = String(BigInt(expected) - sumOf(known.map(({ settled }) => settled)))
      const right = String(BigInt(found) - sumOf(known.map(({ delivered }) => delivered)))
      const fault = faults.find(text => !known.some(sale => sale.fault === text))
      return { name: `${check} (${auditor})`, left, right, fault }
    },
  )
}

/** Asks banks and auditors for their books. Throws where one of them does not answer. */
export async function readBooks(
  network: Market,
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
  const [filled, abandoned, buyers] = await Promise.all([
    filledOrders(network, shoppers, issued),
    abandonedTokens(network, honest, excused.doubted),
    buyersOf(network, honest, issued),
  ])
  const removedBanks = network.files.names.banks.filter(name => !network.banks.has(name))
  return { removedBanks, issued, filled, abandoned, buyers, accounts, insurance }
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
export async function readVerdicts({ auditors }: Market): Promise<EventOf<'verdict'>[]> {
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
  { height, removedBanks, issued: listed, filled, abandoned, buyers, accounts, insurance }: BooksSeen,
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
  // the bank books a publication only once auditors have had time to redeem
  const unbooked = [...late].filter(serial => !isBooked(serial))
  const gone = {
    isConsumed: (serial: string) => consumed.has(serial) || returned.has(serial),
    isExpired: (serial: string) => isBooked(serial) || late.has(serial),
  }
  const held = holders.map(holder => holder.held(gone))
  const unsent = abandoned.filter(serial => !gone.isConsumed(serial) && !gone.isExpired(serial))
  const unfetchedBy = (some: readonly Shopper[]): number =>
    some
      .flatMap(({ openOrders }) => openOrders)
      .reduce((total, { order, count }) => total + (filled.has(order) ? count : 0), 0)
  // a wallet has to finish its orders, whereas a cheat gives up on a bank that is away for long
  const awaited = unfetchedBy(holders.filter(holder => holder instanceof WalletShopper))
  const redeemed = sum(row => row.redeemed)
  // of what was spent, the bank has kept what nobody redeemed in time
  const due = [...consumed].filter(serial => !gone.isExpired(serial)).length
  const paid = sum(row => (row.expired > 0 ? 0 : row.redeemed))
  const published = records.filter(
    ({ kind, signer, refusal }) => kind === 'publication' && !removedBanks.includes(signer) && refusal === undefined,
  )
  const thieves = published.filter(({ digest }) => stolen.has(digest)).length
  // a bank that dies before it publishes an order waits to be asked again, and a revoked user never asks
  const unasked = Math.min(filled.size, Math.max(0, listed.length - published.length))
  // probes, floods and removed auditors have no books, and what a thief has signed may or may not be redeemed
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
    expiredUnspent: sum(row => row.expired) + unbooked.length,
    books: [
      ...accounts,
      ...known.map(([name, left, right]) => ({ name, left: `${left}`, right: `${right}`, fault: undefined })),
    ],
  }
}
