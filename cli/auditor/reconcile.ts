// Compares the auditor's books with those of its banks, and of vendors whose stores are at hand: what one says it
// paid, another must have received.
import { readdirSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { createMemoryDatabase } from '../../node/storage/memory-database.ts'
import { toHex } from '../../proto/bytes.ts'
import { MupibError } from '../../proto/errors.ts'
import { limits } from '../../proto/limits.ts'
import { statementRowsMax } from '../bank/json.ts'
import { withBank } from '../bank/lazy.ts'
import { identityOf } from '../shared/actor-home.ts'
import { FieldReader } from '../shared/config.ts'
import { toMupibError } from '../shared/errors.ts'
import { statOf } from '../shared/files.ts'
import { signedCall } from '../shared/http.ts'
import { CertificateChecks } from '../shared/identity.ts'
import { MemberNews } from '../shared/member-news.ts'
import type { Output } from '../shared/output.ts'
import { serviceNamed } from '../shared/services.ts'
import { type Audit, type Check, checkOf } from './audit.ts'
import { openAuditorHome } from './home.ts'
import { paidTransfers } from './paid-transfers.ts'

export interface Reconciled {
  readonly checks: readonly Check[]
  readonly inFlight: {
    readonly transfers: { readonly count: number; readonly amount: string }
    readonly redemptions: { readonly count: number; readonly amount: string }
    readonly sales: number
  }
  /** What could not be checked, and why. */
  readonly unchecked: readonly { readonly check: string; readonly reason: string }[]
  /** True if every check was made and holds. */
  readonly holds: boolean
}

interface BankBooks {
  /** Undefined for a bank that shows only the auditor's own account. */
  readonly check?: { readonly holds: boolean; readonly sum: string; readonly faults: readonly string[] }
  readonly transfers: readonly {
    readonly auditor: string
    readonly payload: string
    readonly payee: string
    readonly amount: string
  }[]
  readonly redemptions: readonly { readonly auditor: string; readonly record: string; readonly amount: string }[]
}

interface SaleRow {
  readonly payment: string
  readonly auditor: string
  readonly price: unknown
  readonly state: string
}

const sumOf = (amounts: readonly string[]): bigint => amounts.reduce((sum, amount) => sum + BigInt(amount), 0n)

/** Compares rows by key. A row that one side lacks, or with different amounts, is a fault. */
function compare(ours: ReadonlyMap<string, string>, theirs: ReadonlyMap<string, string>, what: string): string[] {
  const faults: string[] = []
  for (const [key, amount] of ours)
    if (theirs.get(key) !== amount) faults.push(`${what} ${key}: ${amount} here, ${theirs.get(key) ?? 'nothing'} there`)
  for (const [key, amount] of theirs) if (!ours.has(key)) faults.push(`${what} ${key}: nothing here, ${amount} there`)
  return faults
}

function bankChecks(audit: Audit, bank: string, books: BankBooks): Check[] {
  const own = new Set(audit.auditor.keys)
  const openTransfers = new Set(audit.settlements.filter(({ state }) => state === 'open').map(({ payload }) => payload))
  const paid = audit.settlements.filter(row => row.state === 'paid' && row.bank === bank)
  // a transfer that the bank has carried out, but whose reply has not arrived, still counts as in flight here
  const transfers = books.transfers.filter(({ auditor, payload }) => own.has(auditor) && !openTransfers.has(payload))
  const ofBank = audit.redemptions.filter(row => row.bank === bank)
  const openRecords = new Set(ofBank.filter(({ state }) => state === 'open').map(({ record }) => record))
  const redeemed = ofBank.filter(({ state }) => state === 'redeemed')
  const redemptions = books.redemptions.filter(({ auditor, record }) => own.has(auditor) && !openRecords.has(record))
  const transferKey = (vendor: string, payload: string): string => `${payload} to ${vendor}`
  const { check } = books
  return [
    ...(check ? [checkOf(`the books of ${bank} hold by themselves`, 0n, BigInt(check.sum), check.faults)] : []),
    checkOf(
      `${bank} has paid vendors what was transferred`,
      sumOf(paid.map(({ transfer }) => transfer)),
      sumOf(transfers.map(({ amount }) => amount)),
      compare(
        new Map(paid.map(({ payload, vendor, transfer }) => [transferKey(vendor, payload), transfer])),
        new Map(transfers.map(({ payload, payee, amount }) => [transferKey(payee, payload), amount])),
        'payment',
      ),
    ),
    checkOf(
      `${bank} has paid for what was redeemed`,
      sumOf(redeemed.map(({ amount }) => amount)),
      sumOf(redemptions.map(({ amount }) => amount)),
      compare(
        new Map(redeemed.map(({ record, amount }) => [record, amount])),
        new Map(redemptions.map(({ record, amount }) => [record, amount])),
        'block',
      ),
    ),
  ]
}

function vendorCheck(audit: Audit, vendor: string, sales: readonly SaleRow[]): { check: Check; open: number } {
  const own = sales.filter(({ auditor }) => auditor === audit.auditor.name)
  const delivered = own.filter(({ state }) => state === 'delivered')
  const open = new Set(
    own.filter(({ state }) => state === 'presented' || state === 'waiting').map(sale => sale.payment),
  )
  const settled = audit.settlements.filter(({ vendorName, payload }) => vendorName === vendor && !open.has(payload))
  const check = checkOf(
    `${vendor} has delivered what was settled`,
    sumOf(settled.map(({ worth }) => worth)),
    sumOf(delivered.map(({ price }) => String(price))),
    compare(
      new Map(settled.map(({ payload, worth }) => [payload, worth])),
      new Map(delivered.map(({ payment, price }) => [payment, String(price)])),
      'payment',
    ),
  )
  return { check, open: open.size }
}

const vendorNames = (dir: string): string[] => {
  const folder = join(dir, 'vendors')
  return statOf(folder) === undefined
    ? []
    : readdirSync(folder).filter(name => statOf(join(folder, name, 'config.json')))
}

/** Reads the complete books of the bank in this directory. */
async function ownBank(output: Output): Promise<{ readonly name: string; readonly books: BankBooks } | undefined> {
  if (!statOf(join(output.dir, 'bank', 'config.json'))) return undefined
  const { openBankHome } = await import('../bank/home.ts')
  const { name } = openBankHome(output.dir)
  return withBank(output, async operations => ({ name, books: (await operations.books()) as unknown as BankBooks }))
}

/** Reads what a remote bank shows the auditor about its account. */
async function remoteBooks(
  output: Output,
  { auditor, settlements, redemptions: due }: Audit,
  bank: string,
): Promise<BankBooks> {
  const home = openAuditorHome(output.dir)
  // the home knows only genesis, but certificates may have been renewed or admitted since
  const news = await MemberNews.open({ home, database: createMemoryDatabase(), bank, auditors: [] })
  await news.refresh()
  await news.close()
  const caller = { identity: identityOf(home), checks: new CertificateChecks(home.roots, home.members) }
  const peer = serviceNamed(home.servicesFile, bank, 'bank')
  const [key = ''] = auditor.keys
  const transfers: BankBooks['transfers'][number][] = []
  const redemptions: BankBooks['redemptions'][number][] = []
  const page = (after: number) => signedCall(caller, peer, 'GET', `/statement?after=${after}`)
  for await (const row of statementRows(bank, page, settlements.length + due.length + otherRowsMax))
    if (row.raw('kind') === 'redeem') {
      const amount = String(row.amount('amount', limits.amount))
      redemptions.push({ auditor: key, record: row.hex('reference', 32), amount })
    }
  for await (const { statement } of paidTransfers(caller, home, bank)) {
    const { payload, payee, amount } = statement
    transfers.push({ auditor: key, payload, payee: toHex(payee), amount: amount.toString() })
  }
  return { transfers, redemptions }
}

/** Rows of an auditor's statement besides those in its audit: deposits, and what has happened since. */
const otherRowsMax = 1_000_000

/** Yields the rows of a statement page by page. Throws `malformed`, also for a bank that goes on beyond `most` rows. */
async function* statementRows(bank: string, page: (after: number) => Promise<unknown>, most: number) {
  const fieldsOf = (value: unknown): FieldReader => new FieldReader(value, `the statement of ${bank}`, 'malformed')
  for (let after = 0, count = 0; count <= most; count += statementRowsMax) {
    const rows = fieldsOf(await page(after))
      .array('rows', statementRowsMax)
      .map(fieldsOf)
    yield* rows
    if (rows.length < statementRowsMax) return
    after = rows.at(-1)!.integer('entry', after + 1, Number.MAX_SAFE_INTEGER)
  }
  throw new MupibError('malformed', `the statement of ${bank} does not end`)
}

/** What the others say, by their names. */
interface OthersBooks {
  readonly banks: ReadonlyMap<string, BankBooks>
  readonly vendors: ReadonlyMap<string, readonly SaleRow[]>
  readonly unchecked: Reconciled['unchecked']
}

/**
 * Reads the books of the auditor's banks, over HTTP unless they are in the directory, and those of the vendors whose homes
 * are there, or else beside its services.json.
 */
async function othersBooks(output: Output, audit: Audit): Promise<OthersBooks> {
  const [banks, vendors] = [new Map<string, BankBooks>(), new Map<string, readonly SaleRow[]>()]
  const unchecked: { check: string; reason: string }[] = []
  const own = await ownBank(output)
  const { own: settings, servicesFile } = openAuditorHome(output.dir)
  for (const bank of new Set([
    settings.bank,
    ...[...audit.settlements, ...audit.redemptions].flatMap(row => row.bank ?? []),
  ]))
    try {
      banks.set(bank, bank === own?.name ? own.books : await remoteBooks(output, audit, bank))
    } catch (error) {
      unchecked.push({ check: `what ${bank} has paid`, reason: toMupibError(error).message })
    }
  // from its own folder, too, an auditor of a local network finds the vendors
  const network = vendorNames(output.dir).length > 0 ? output.dir : dirname(servicesFile)
  for (const name of vendorNames(network))
    try {
      const { salesOf } = await import('../vendor/operations.ts')
      vendors.set(name, (await salesOf(network, name)) as unknown as SaleRow[])
    } catch (error) {
      unchecked.push({ check: `what ${name} has delivered`, reason: toMupibError(error).message })
    }
  return { banks, vendors, unchecked }
}

const digestsIn = ({ settlements, redemptions }: Audit): Set<string> =>
  new Set([...settlements.map(({ payload }) => payload), ...redemptions.map(({ record }) => record)])

/**
 * Compares an audit with the books of banks and vendors. These are read later, while payments go on. So if they differ,
 * a second audit tells what has happened since the first, and that is left out.
 */
export async function reconcile(output: Output, auditNow: () => Promise<Audit>): Promise<Reconciled> {
  const audit = await auditNow()
  const others = await othersBooks(output, audit)
  const reconciled = compareAll(audit, others, new Set())
  if (reconciled.checks.slice(audit.checks.length).every(({ holds }) => holds)) return reconciled
  const newer = digestsIn(await auditNow())
  for (const digest of digestsIn(audit)) newer.delete(digest)
  return compareAll(audit, others, newer)
}

function compareAll(audit: Audit, { banks, vendors, unchecked }: OthersBooks, newer: ReadonlySet<string>): Reconciled {
  const ofVendors = [...vendors].map(([name, sales]) =>
    vendorCheck(
      audit,
      name,
      sales.filter(({ payment }) => !newer.has(payment)),
    ),
  )
  const ofBanks = [...banks].flatMap(([name, books]) =>
    bankChecks(audit, name, {
      ...books,
      transfers: books.transfers.filter(({ payload }) => !newer.has(payload)),
      redemptions: books.redemptions.filter(({ record }) => !newer.has(record)),
    }),
  )
  const checks = [...audit.checks, ...ofBanks, ...ofVendors.map(({ check }) => check)]
  const sales = ofVendors.reduce((sum, { open }) => sum + open, 0)
  const openTransfers = audit.settlements.filter(({ state }) => state === 'open').map(({ transfer }) => transfer)
  const openRedemptions = audit.redemptions.filter(({ state }) => state === 'open').map(({ amount }) => amount)
  const counted = (amounts: readonly string[]) => ({ count: amounts.length, amount: sumOf(amounts).toString() })
  return {
    checks,
    inFlight: { transfers: counted(openTransfers), redemptions: counted(openRedemptions), sales },
    unchecked,
    holds: unchecked.length === 0 && checks.every(({ holds }) => holds),
  }
}
