// Compares the auditor's books with those of its banks, and of vendors whose stores are at hand: what one says it
// paid, another must have received.

import {
  type Audit,
  type AuditRows,
  type Check,
  checkOf,
  joinChecks,
  type RedeemedRow,
  type SettledRow,
  type StrayRow,
  sumOf,
  wholeAudit,
} from '../../node/auditor/reports/audit.ts'
import { Partitions } from '../../node/auditor/reports/partitions.ts'
import type { BookedRedemption } from '../../node/auditor/reports/statement-rows.ts'
import { counted } from '../../proto/formatting.ts'
import { type Money, moneyIn } from '../bank/money.ts'
import type { Output } from '../terminal/output.ts'
import { withAuditor } from './lazy.ts'
import { type BookedTransfer, type Extent, type OthersBooks, othersBooks, type Sale } from './others-books.ts'

export interface Reconciled {
  readonly checks: readonly Check[]
  readonly inFlight: {
    readonly undecided: Audit['undecided']
    readonly transfers: { readonly count: number; readonly amount: string }
    readonly redemptions: { readonly count: number; readonly amount: string }
    readonly sales: number
    /** Names of the vendors whose sales were read. */
    readonly tills: readonly string[]
  }
  /** What could not be checked, and why. */
  readonly unchecked: OthersBooks['unchecked']
  readonly endedBanks: OthersBooks['endedBanks']
  /** True if every check was made and holds. */
  readonly holds: boolean
}

/** A key, and an amount in minor units. */
type Row = readonly [string, string]

/** Compares rows by key, and their sums. A row that one side lacks, or with different amounts, is a fault. */
function compare(check: string, what: string, ours: readonly Row[], theirs: readonly Row[], money: Money): Check {
  const [here, there] = [new Map(ours), new Map(theirs)]
  const keys = [...new Set([...here.keys(), ...there.keys()])].filter(key => here.get(key) !== there.get(key))
  const text = (amount: string | undefined): string => (amount === undefined ? 'nothing' : money(amount))
  const faults = keys.map(key => `${what} ${key}: ${text(here.get(key))} here, ${text(there.get(key))} there`)
  const differences = keys.map(key => ({ key, expected: here.get(key) ?? '0', found: there.get(key) ?? '0' }))
  const sum = (rows: readonly Row[]): bigint => sumOf(rows.map(([, amount]) => amount))
  return checkOf(check, sum(ours), sum(theirs), faults, differences)
}

function transferChecks(audit: AuditRows, bank: string, booked: readonly BookedTransfer[], money: Money): Check[] {
  const ordered = (state: SettledRow['state']): Row[] =>
    audit.settlements
      .filter(row => row.state === state && row.bank === bank)
      .map(({ payload, vendor, transfer }) => [`${payload} to ${vendor}`, transfer])
  const open = new Map(ordered('open'))
  const strays = new Map(audit.strays.filter(row => row.bank === bank).map(({ payload, amount }) => [payload, amount]))
  const transfers = booked
    .filter(({ payload }) => !strays.has(payload))
    .map(({ payload, payee, amount }): Row => [`${payload} to ${payee}`, amount])
    // Skip a transfer that is still open here, since the bank's reply may be on its way. It must match exactly: any
    // other transfer for that payment may be a thief's.
    .filter(([key, amount]) => open.get(key) !== amount)
  const paid = compare(`${bank} has paid vendors what was transferred`, 'payment', ordered('paid'), transfers, money)
  if (strays.size === 0) return [paid]
  const lost = compare(
    `${bank} has paid under revoked keys what is booked as lost`,
    'payment',
    [...strays],
    booked.filter(({ payload }) => strays.has(payload)).map(({ payload, amount }) => [payload, amount]),
    money,
  )
  return [paid, lost]
}

function redemptionCheck(audit: AuditRows, bank: string, booked: readonly BookedRedemption[], money: Money): Check {
  const redeemed = (state: RedeemedRow['state']): Row[] =>
    audit.redemptions
      .filter(row => row.state === state && row.bank === bank)
      .map(({ record, amount }) => [record, amount])
  const due = new Map(redeemed('open'))
  const sums = new Map<string, bigint>()
  for (const { record, amount } of booked) sums.set(record, (sums.get(record) ?? 0n) + BigInt(amount))
  const redemptions = [...sums]
    // Skip an open redemption for which the bank shows at least what is due. It shows more until it has repaid a
    // holder.
    .filter(([record, amount]) => !due.has(record) || amount < BigInt(due.get(record)!))
    .map(([record, amount]): Row => [record, String(amount)])
  return compare(`${bank} has paid for what was redeemed`, 'block', redeemed('redeemed'), redemptions, money)
}

function vendorCheck(audit: AuditRows, vendor: string, sales: readonly Sale[], money: Money): Check {
  const open = new Set(sales.filter(({ isOpen }) => isOpen).map(sale => sale.payment))
  const settled = audit.settlements.filter(({ vendorName, payload }) => vendorName === vendor && !open.has(payload))
  return compare(
    `${vendor} has delivered what was settled`,
    'payment',
    settled.map(({ payload, worth }) => [payload, worth]),
    sales.filter(({ isOpen }) => !isOpen).map(({ payment, price }) => [payment, price]),
    money,
  )
}

/** Returns the orders that only the later audit has. They are in flight for whatever was read between the two. */
function ordersSince({ settlements, redemptions }: AuditRows, later: AuditRows): Omit<AuditRows, 'strays'> {
  const known = new Set([...settlements.map(({ payload }) => payload), ...redemptions.map(({ record }) => record)])
  return {
    settlements: later.settlements.filter(({ payload }) => !known.has(payload)).map(row => ({ ...row, state: 'open' })),
    redemptions: later.redemptions.filter(({ record }) => !known.has(record)).map(row => ({ ...row, state: 'open' })),
  }
}

/** Makes an audit, and hands its rows to `take` page by page. */
type Auditing = (take: (rows: AuditRows) => void) => Promise<Audit>

/** Audits the books of the auditor in a directory. */
export function auditIn(output: Output, take: (rows: AuditRows) => void): Promise<Audit> {
  const counts = { blocks: 0, payments: 0 }
  return withAuditor(output, operations =>
    wholeAudit(async at => {
      const page = await operations.audit(at)
      counts.blocks += page.decided?.blocks ?? 0
      counts.payments += page.settlements?.length ?? 0
      if (page.next?.of === at.of)
        output.progress(`checked ${counted(counts.blocks, 'block')} and ${counted(counts.payments, 'payment')}`)
      return page
    }, take),
  )
}

interface StoredAudit extends Audit {
  readonly extent: Extent
  readonly in: (partition: number) => AuditRows
}

async function storeAudit(auditNow: Auditing, partitions: Partitions): Promise<StoredAudit> {
  const settlements = partitions.list<SettledRow>()
  const strays = partitions.list<StrayRow>()
  const redemptions = partitions.list<RedeemedRow>()
  const extent = { banks: new Set<string>(), rows: 0 }
  const audit = await auditNow(page => {
    for (const row of page.settlements) settlements.add(row.payload, row)
    for (const row of page.strays) strays.add(row.payload, row)
    for (const row of page.redemptions) redemptions.add(row.record, row)
    for (const { bank } of [...page.settlements, ...page.strays, ...page.redemptions]) {
      extent.rows += 1
      if (bank !== undefined) extent.banks.add(bank)
    }
  })
  return {
    ...audit,
    extent: { ...extent, ended: audit.endedBanks },
    in: at => ({ settlements: settlements.in(at), strays: strays.in(at), redemptions: redemptions.in(at) }),
  }
}

/**
 * Compares an audit with the books of banks and vendors. These are read later, while payments go on. So if they differ,
 * a second audit tells what has happened since the first, and that is left out. More rows than `heldMax` go to a
 * temporary file.
 */
export async function reconcile(output: Output, auditNow: Auditing, heldMax?: number): Promise<Reconciled> {
  const partitions = new Partitions(heldMax)
  try {
    const audit = await storeAudit(auditNow, partitions)
    const others = await othersBooks(output, audit.extent, partitions)
    // Throw a failure of the temporary file here. It would otherwise be reported as a fault of the bank or vendor that
    // was being read.
    if (partitions.failure) throw partitions.failure
    const money = await moneyIn(output.dir)
    const reconciled = compareAll(partitions, audit, others, money)
    if (reconciled.checks.slice(audit.checks.length).every(({ holds }) => holds)) return reconciled
    return compareAll(partitions, audit, others, money, await storeAudit(auditNow, partitions))
  } finally {
    partitions.close()
  }
}

/** Returns the checks of one partition, and what is in flight there. */
function comparePartition(
  at: number,
  audit: AuditRows,
  { banks, vendors }: OthersBooks,
  money: Money,
  later?: AuditRows,
) {
  const since = later ? ordersSince(audit, later) : { settlements: [], redemptions: [] }
  const orders: AuditRows = {
    settlements: [...audit.settlements, ...since.settlements],
    strays: audit.strays,
    redemptions: [...audit.redemptions, ...since.redemptions],
  }
  const checks = [...banks].flatMap(([bank, books]) => [
    ...transferChecks(orders, bank, books.transfers.in(at), money),
    redemptionCheck(orders, bank, books.redemptions.in(at), money),
  ])
  const newer = new Set(since.settlements.map(({ payload }) => payload))
  let sales = 0
  for (const [vendor, all] of vendors) {
    const older = all.in(at).filter(({ payment }) => !newer.has(payment))
    checks.push(vendorCheck(audit, vendor, older, money))
    sales += older.filter(({ isOpen }) => isOpen).length
  }
  const transfers = audit.settlements.filter(({ state }) => state === 'open').map(({ transfer }) => transfer)
  const redemptions = audit.redemptions.filter(({ state }) => state === 'open')
  return { checks, sales, transfers, redemptions }
}

function compareAll(
  partitions: Partitions,
  audit: StoredAudit,
  others: OthersBooks,
  money: Money,
  later?: StoredAudit,
): Reconciled {
  const { banks, vendors, unchecked } = others
  const parts = partitions.used().map(at => comparePartition(at, audit.in(at), others, money, later?.in(at)))
  const ofBanks = [...banks].flatMap(([bank, { check }]) =>
    check ? checkOf(`the books of ${bank} hold by themselves`, 0n, BigInt(check.sum), check.faults) : [],
  )
  const checks = [...audit.checks, ...ofBanks, ...joinChecks(parts.flatMap(part => part.checks))]
  const awaited = parts.flatMap(part => part.redemptions).filter(({ bank }) => !audit.endedBanks.includes(bank))
  const summed = (amounts: readonly string[]) => ({ count: amounts.length, amount: sumOf(amounts).toString() })
  return {
    checks,
    inFlight: {
      undecided: audit.undecided,
      transfers: summed(parts.flatMap(part => part.transfers)),
      redemptions: summed(awaited.map(({ amount }) => amount)),
      sales: parts.reduce((sum, part) => sum + part.sales, 0),
      tills: [...vendors.keys()],
    },
    unchecked,
    endedBanks: others.endedBanks,
    holds: unchecked.length === 0 && checks.every(({ holds }) => holds),
  }
}
