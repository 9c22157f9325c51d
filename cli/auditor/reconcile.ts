// Compares the auditor's books with those of its banks, and of vendors whose stores are at hand: what one says it
// paid, another must have received.
import type { Output } from '../shared/output.ts'
import { type Audit, type Check, checkOf, type RedeemedRow, type SettledRow, sumOf, wholeAudit } from './audit.ts'
import { openAuditorHome } from './home.ts'
import { withAuditor } from './lazy.ts'
import { type BankBooks, type OthersBooks, othersBooks, type SaleRow } from './others-books.ts'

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
  /** True if every check was made and holds. */
  readonly holds: boolean
}

/** A key, and an amount in minor units. */
type Row = readonly [string, string]

/** Compares rows by key, and their sums. A row that one side lacks, or with different amounts, is a fault. */
function compare(check: string, what: string, ours: readonly Row[], theirs: readonly Row[]): Check {
  const [here, there] = [new Map(ours), new Map(theirs)]
  const faults: string[] = []
  for (const [key, amount] of here)
    if (there.get(key) !== amount) faults.push(`${what} ${key}: ${amount} here, ${there.get(key) ?? 'nothing'} there`)
  for (const [key, amount] of there) if (!here.has(key)) faults.push(`${what} ${key}: nothing here, ${amount} there`)
  const sum = (rows: readonly Row[]): bigint => sumOf(rows.map(([, amount]) => amount))
  return checkOf(check, sum(ours), sum(theirs), faults)
}

function bankChecks(audit: Audit, bank: string, books: BankBooks): Check[] {
  const { check } = books
  return [
    ...(check ? [checkOf(`the books of ${bank} hold by themselves`, 0n, BigInt(check.sum), check.faults)] : []),
    ...transferChecks(audit, bank, books),
    redemptionCheck(audit, bank, books),
  ]
}

function transferChecks(audit: Audit, bank: string, books: BankBooks): Check[] {
  const ordered = (state: SettledRow['state']): Row[] =>
    audit.settlements
      .filter(row => row.state === state && row.bank === bank)
      .map(({ payload, vendor, transfer }) => [`${payload} to ${vendor}`, transfer])
  const open = new Map(ordered('open'))
  const strays = new Map(audit.strays.filter(row => row.bank === bank).map(({ payload, amount }) => [payload, amount]))
  const transfers = books.transfers
    .filter(({ payload }) => !strays.has(payload))
    .map(({ payload, payee, amount }): Row => [`${payload} to ${payee}`, amount])
    // in flight until the bank's reply arrives; anything else for that payment may be a thief's
    .filter(([key, amount]) => open.get(key) !== amount)
  const paid = compare(`${bank} has paid vendors what was transferred`, 'payment', ordered('paid'), transfers)
  if (strays.size === 0) return [paid]
  const lost = compare(
    `${bank} has paid under revoked keys what is booked as lost`,
    'payment',
    [...strays],
    books.transfers.filter(({ payload }) => strays.has(payload)).map(({ payload, amount }) => [payload, amount]),
  )
  return [paid, lost]
}

function redemptionCheck(audit: Audit, bank: string, books: BankBooks): Check {
  const redeemed = (state: RedeemedRow['state']): Row[] =>
    audit.redemptions
      .filter(row => row.state === state && row.bank === bank)
      .map(({ record, amount }) => [record, amount])
  const due = new Map(redeemed('open'))
  const redemptions = books.redemptions
    .map(({ record, amount }): Row => [record, amount])
    // the bank shows more than is due until it has repaid the holder
    .filter(([record, amount]) => !due.has(record) || BigInt(amount) < BigInt(due.get(record)!))
  return compare(`${bank} has paid for what was redeemed`, 'block', redeemed('redeemed'), redemptions)
}

function vendorCheck(audit: Audit, vendor: string, sales: readonly SaleRow[]): { check: Check; open: number } {
  const own = sales.filter(({ auditor }) => auditor === audit.auditor.name)
  const delivered = own.filter(({ state }) => state === 'delivered')
  const open = new Set(
    own.filter(({ state }) => state === 'presented' || state === 'waiting').map(sale => sale.payment),
  )
  const settled = audit.settlements.filter(({ vendorName, payload }) => vendorName === vendor && !open.has(payload))
  const check = compare(
    `${vendor} has delivered what was settled`,
    'payment',
    settled.map(({ payload, worth }) => [payload, worth]),
    delivered.map(({ payment, price }) => [payment, String(price)]),
  )
  return { check, open: open.size }
}

type Orders = Pick<Audit, 'settlements' | 'redemptions'>

/** Returns the orders that only the later audit has. They are in flight for whatever was read between the two. */
function ordersSince({ settlements, redemptions }: Audit, later: Audit): Orders {
  const known = new Set([...settlements.map(({ payload }) => payload), ...redemptions.map(({ record }) => record)])
  return {
    settlements: later.settlements.filter(({ payload }) => !known.has(payload)).map(row => ({ ...row, state: 'open' })),
    redemptions: later.redemptions.filter(({ record }) => !known.has(record)).map(row => ({ ...row, state: 'open' })),
  }
}

/** Audits the books of the auditor in a directory. */
export function auditIn(output: Output): Promise<Audit> {
  const counts = { blocks: 0, payments: 0 }
  return withAuditor(output, operations =>
    wholeAudit(openAuditorHome(output.dir).name, async at => {
      const page = await operations.audit(at)
      counts.blocks += page.decided?.blocks ?? 0
      counts.payments += page.settlements?.length ?? 0
      if (page.next?.of === at.of) output.progress(`checked ${counts.blocks} blocks and ${counts.payments} payments`)
      return page
    }),
  )
}

/**
 * Compares an audit with the books of banks and vendors. These are read later, while payments go on. So if they differ,
 * a second audit tells what has happened since the first, and that is left out.
 */
export async function reconcile(output: Output, auditNow: () => Promise<Audit>): Promise<Reconciled> {
  const audit = await auditNow()
  const others = await othersBooks(output, audit)
  const reconciled = compareAll(audit, others, { settlements: [], redemptions: [] })
  if (reconciled.checks.slice(audit.checks.length).every(({ holds }) => holds)) return reconciled
  return compareAll(audit, others, ordersSince(audit, await auditNow()))
}

function compareAll(audit: Audit, { banks, vendors, unchecked }: OthersBooks, since: Orders): Reconciled {
  const newer = new Set(since.settlements.map(({ payload }) => payload))
  const ofVendors = [...vendors].map(([name, sales]) =>
    vendorCheck(
      audit,
      name,
      sales.filter(({ payment }) => !newer.has(payment)),
    ),
  )
  const settlements = [...audit.settlements, ...since.settlements]
  const redemptions = [...audit.redemptions, ...since.redemptions]
  const ofBanks = [...banks].flatMap(([name, books]) => bankChecks({ ...audit, settlements, redemptions }, name, books))
  const checks = [...audit.checks, ...ofBanks, ...ofVendors.map(({ check }) => check)]
  const sales = ofVendors.reduce((sum, { open }) => sum + open, 0)
  const openTransfers = audit.settlements.filter(({ state }) => state === 'open').map(({ transfer }) => transfer)
  const openRedemptions = audit.redemptions.filter(({ state }) => state === 'open').map(({ amount }) => amount)
  const counted = (amounts: readonly string[]) => ({ count: amounts.length, amount: sumOf(amounts).toString() })
  return {
    checks,
    inFlight: {
      undecided: audit.undecided,
      transfers: counted(openTransfers),
      redemptions: counted(openRedemptions),
      sales,
      tills: [...vendors.keys()],
    },
    unchecked,
    holds: unchecked.length === 0 && checks.every(({ holds }) => holds),
  }
}
