// Reads what banks and vendors have in their books about an auditor, for reconcile.ts.
import { dirname, join } from 'node:path'
import { createMemoryDatabase } from '../../node/storage/memory-database.ts'
import { MupibError } from '../../proto/errors.ts'
import { limits } from '../../proto/limits.ts'
import { statementRowsMax } from '../bank/json.ts'
import { withBank } from '../bank/lazy.ts'
import { identityOf, partyNames } from '../shared/actor-home.ts'
import { FieldReader } from '../shared/config.ts'
import { toMupibError } from '../shared/errors.ts'
import { statOf } from '../shared/files.ts'
import { signedCall } from '../shared/http.ts'
import { CertificateChecks } from '../shared/identity.ts'
import { MemberNews } from '../shared/member-news.ts'
import type { Output } from '../shared/output.ts'
import { serviceNamed } from '../shared/services.ts'
import type { Audit } from './audit.ts'
import { openAuditorHome } from './home.ts'

/** What a bank has paid from and into the auditor's account. Amounts in minor units. */
export interface BankBooks {
  /** Undefined for a bank that shows only the auditor's own account. */
  readonly check?: { readonly sum: string; readonly faults: readonly string[] }
  readonly transfers: readonly { readonly payload: string; readonly payee: string; readonly amount: string }[]
  readonly redemptions: readonly { readonly record: string; readonly amount: string }[]
}

export interface SaleRow {
  readonly payment: string
  readonly auditor: string
  readonly price: unknown
  readonly state: string
}

/** Reads the books of the bank in this directory, which also says whether they hold. */
function ownBooks(output: Output, { auditor }: Audit, bank: string): Promise<BankBooks> {
  return withBank(output, async operations => {
    const { accounts } = await operations.accounts()
    const account = accounts.find(({ role, name }) => role === 'auditor' && name === auditor.name)
    const rows = account ? (await operations.statement(account.key)).rows : []
    const { check } = (await operations.books()) as unknown as Required<BankBooks>
    return { ...(await paidIn(rows.map(row => fieldsOf(bank, row)))), check }
  })
}

/** Reads what a remote bank shows the auditor about its account. */
async function remoteBooks(output: Output, { settlements, redemptions }: Audit, bank: string): Promise<BankBooks> {
  const home = openAuditorHome(output.dir)
  // the home knows only genesis, but certificates may have been renewed or admitted since
  const news = await MemberNews.open({ home, database: createMemoryDatabase(), bank, auditors: [] })
  await news.refresh()
  await news.close()
  const caller = { identity: identityOf(home), checks: new CertificateChecks(home.roots, home.members) }
  const peer = serviceNamed(home.servicesFile, bank, 'bank')
  const page = (after: number) => signedCall(caller, peer, 'GET', `/statement?after=${after}`)
  return paidIn(statementRows(bank, page, settlements.length + redemptions.length + otherRowsMax))
}

const fieldsOf = (bank: string, value: unknown): FieldReader =>
  new FieldReader(value, `the statement of ${bank}`, 'malformed')

/** It should be a digest. But a row that fits no order is a difference, and no reason to compare nothing. */
const referenceOf = (row: FieldReader): string =>
  /^[ -~]{1,256}$/.exec(row.text('reference'))?.[0] ?? row.fail('reference', 'a short text')

const debitOf = (row: FieldReader): string =>
  /^(?:-|(?=0$))(\d{1,19})$/.exec(row.text('amount'))?.[1] ?? row.fail('amount', 'a debit')

/** Picks transfers and redemptions from the rows of a statement, the latter without what went on to holders. Throws `malformed`. */
async function paidIn(rows: Iterable<FieldReader> | AsyncIterable<FieldReader>): Promise<BankBooks> {
  const transfers: BankBooks['transfers'][number][] = []
  const redeemed = new Map<string, bigint>()
  const add = (record: string, amount: bigint) => redeemed.set(record, (redeemed.get(record) ?? 0n) + amount)
  for await (const row of rows)
    if (row.raw('kind') === 'redeem') add(referenceOf(row), row.amount('amount', limits.amount))
    else if (row.raw('kind') === 'repay') add(referenceOf(row).split('/')[0]!, -BigInt(debitOf(row)))
    else if (row.raw('kind') === 'transfer') {
      const amount = debitOf(row)
      const payee = row.has('payee') ? row.hex('payee', 32) : 'nobody'
      transfers.push({ payload: referenceOf(row), payee, amount })
    }
  return { transfers, redemptions: [...redeemed].map(([record, amount]) => ({ record, amount: String(amount) })) }
}

/** Rows of an auditor's statement besides those in its audit: deposits, and what has happened since. */
const otherRowsMax = 1_000_000

/** Yields the rows of a statement page by page. Throws `malformed`, also for a bank that goes on beyond `most` rows. */
export async function* statementRows(bank: string, page: (after: number) => Promise<unknown>, most: number) {
  for (let after = 0, count = 0; count <= most; count += statementRowsMax) {
    const rows = fieldsOf(bank, await page(after))
      .array('rows', statementRowsMax)
      .map(row => fieldsOf(bank, row))
    yield* rows
    if (rows.length < statementRowsMax) return
    after = rows.at(-1)!.integer('entry', after + 1, Number.MAX_SAFE_INTEGER)
  }
  throw new MupibError('malformed', `the statement of ${bank} does not end`)
}

/** What the others say, by their names. */
export interface OthersBooks {
  readonly banks: ReadonlyMap<string, BankBooks>
  readonly vendors: ReadonlyMap<string, readonly SaleRow[]>
  readonly unchecked: readonly { readonly check: string; readonly reason: string }[]
}

/**
 * Reads the books of the auditor's banks, over HTTP unless they are in the directory, and those of the vendors whose homes
 * are there, or else beside its services.json.
 */
export async function othersBooks(output: Output, audit: Audit): Promise<OthersBooks> {
  const [banks, vendors] = [new Map<string, BankBooks>(), new Map<string, readonly SaleRow[]>()]
  const unchecked: { check: string; reason: string }[] = []
  const { openBankHome } = await import('../bank/home.ts')
  const here = statOf(join(output.dir, 'bank', 'config.json')) && openBankHome(output.dir).name
  const { own: settings, servicesFile } = openAuditorHome(output.dir)
  for (const bank of new Set([
    settings.bank,
    ...[...audit.settlements, ...audit.strays, ...audit.redemptions].flatMap(row => row.bank ?? []),
  ]))
    try {
      banks.set(bank, await (bank === here ? ownBooks : remoteBooks)(output, audit, bank))
    } catch (error) {
      unchecked.push({ check: `what ${bank} has paid`, reason: toMupibError(error).message })
    }
  // from its own folder, too, an auditor of a local network finds the vendors
  const network = partyNames(output.dir, 'vendor').length > 0 ? output.dir : dirname(servicesFile)
  for (const name of partyNames(network, 'vendor'))
    try {
      const { salesOf } = await import('../vendor/operations.ts')
      vendors.set(name, await salesOf(network, name))
    } catch (error) {
      unchecked.push({ check: `what ${name} has delivered`, reason: toMupibError(error).message })
    }
  return { banks, vendors, unchecked }
}
