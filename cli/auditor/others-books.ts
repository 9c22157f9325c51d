// Reads what banks and vendors have in their books about an auditor, for reconcile.ts. Amounts are in minor units.

import { dirname, join } from 'node:path'
import { openAuditorHome } from '../../node/auditor/home.ts'
import { hasLastStatement, lastRows } from '../../node/auditor/recovery/last-statement.ts'
import type { Partitioned, Partitions } from '../../node/auditor/reports/partitions.ts'
import { type BookedRedemption, debitOf, redeemedIn, referenceOf } from '../../node/auditor/reports/statement-rows.ts'
import { statementRowsMax } from '../../node/bank/api/json.ts'
import { MemberNews } from '../../node/party/members/member-news.ts'
import { identityOf, partyNames } from '../../node/party/party-home.ts'
import { bankRequests } from '../../node/party/requests/bank.ts'
import { serviceNamed } from '../../node/party/services.ts'
import { signedCall } from '../../node/platform/http/client.ts'
import { CertificateChecks } from '../../node/platform/http/identity.ts'
import { toMupibError } from '../../node/platform/runtime/errors.ts'
import { statOf } from '../../node/platform/runtime/files.ts'
import { createMemoryDatabase } from '../../node/platform/storage/memory-database.ts'
import { MupibError } from '../../proto/errors.ts'
import { FieldReader } from '../../proto/field-reader.ts'
import { withBank } from '../bank/lazy.ts'
import type { Output } from '../terminal/output.ts'

export type BookedTransfer = Readonly<Record<'payload' | 'payee' | 'amount', string>>

/** What a bank has paid from and into the auditor's account. */
interface BankBooks {
  /** Undefined for a bank that shows only the auditor's own account. */
  readonly check?: { readonly sum: string; readonly faults: readonly string[] }
  readonly transfers: Partitioned<BookedTransfer>
  readonly redemptions: Partitioned<BookedRedemption>
}

/** A sale through this auditor that is either delivered or still open. */
export interface Sale {
  readonly payment: string
  readonly price: string
  readonly isOpen: boolean
}

/** What the others say, by their names. */
export interface OthersBooks {
  readonly banks: ReadonlyMap<string, BankBooks>
  readonly vendors: ReadonlyMap<string, Partitioned<Sale>>
  /** `vendor` is set if the books that could not be read are a vendor's. */
  readonly unchecked: readonly { readonly check: string; readonly reason: string; readonly vendor?: string }[]
  /** Banks in the auditor's books that were removed, and are left out for want of a last statement. */
  readonly endedBanks: readonly string[]
}

/** The banks that an audit names, and its number of rows. */
export interface Extent {
  readonly banks: Set<string>
  /** All banks that were removed, named or not. */
  readonly ended: readonly string[]
  rows: number
}

/** Reads the books of the bank in this directory, which also says whether they hold. */
function ownBooks(output: Output, auditor: string, bank: string, partitions: Partitions): Promise<BankBooks> {
  return withBank(output, async operations => {
    const { accounts } = await operations.accounts()
    const account = accounts.find(({ role, name }) => role === 'auditor' && name === auditor)
    const page = async (after: number) => (account ? operations.statement({ key: account.key, after }) : { rows: [] })
    const paid = await paidIn(statementRows(bank, page, Number.POSITIVE_INFINITY), partitions)
    const { check } = (await operations.books()) as unknown as Required<BankBooks>
    return { ...paid, check }
  })
}

/** Reads what a remote bank shows the auditor about its account. */
async function remoteBooks(output: Output, { rows }: Extent, bank: string, partitions: Partitions): Promise<BankBooks> {
  const home = openAuditorHome(output.dir)
  // The home knows only genesis, but certificates may have been renewed, admitted or revoked since.
  const news = await MemberNews.open({ home, database: createMemoryDatabase(), bank, auditors: [home.name] })
  await news.refresh()
  await news.close()
  const caller = { identity: identityOf(home), checks: new CertificateChecks(home.roots, home.members) }
  const peer = serviceNamed(home.servicesFile, bank, 'bank')
  const page = (after: number) => signedCall(caller, peer, ...bankRequests.statement({ after }))
  return paidIn(statementRows(bank, page, rows + otherRowsMax), partitions)
}

const fieldsOf = (bank: string, value: unknown): FieldReader =>
  new FieldReader(value, `the statement of ${bank}`, 'malformed')

/** Picks transfers and redemptions from the rows of a statement. Throws `malformed`. */
async function paidIn(rows: AsyncIterable<FieldReader>, partitions: Partitions): Promise<BankBooks> {
  const { transfers, redemptions }: BankBooks = { transfers: partitions.list(), redemptions: partitions.list() }
  for await (const row of rows) {
    const redeemed = redeemedIn(row)
    if (redeemed) redemptions.add(redeemed.record, redeemed)
    else if (row.raw('kind') === 'transfer') {
      const amount = debitOf(row)
      const payee = row.has('payee') ? row.hex('payee', 32) : 'nobody'
      const payload = referenceOf(row)
      transfers.add(payload, { payload, payee, amount })
    }
  }
  return { transfers, redemptions }
}

/**
 * How many more rows than the audit a bank's statement may have, for deposits and for what has happened since the
 * audit.
 */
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

async function salesThrough(name: string, dir: string, vendor: string, partitions: Partitions) {
  const { readSales } = await import('../till/operations.ts')
  const sales = partitions.list<Sale>()
  await readSales(dir, vendor, ({ payment, auditor, price, state }) => {
    const isOpen = state === 'presented' || state === 'waiting'
    if (auditor === name && (isOpen || state === 'delivered'))
      sales.add(payment, { payment, price: String(price), isOpen })
  })
  return sales
}

/**
 * Reads the books of the auditor's banks, over HTTP unless they are in the directory, and those of the vendors whose homes
 * are there, or else beside its services.json.
 */
export async function othersBooks(output: Output, extent: Extent, partitions: Partitions): Promise<OthersBooks> {
  const [banks, vendors] = [new Map<string, BankBooks>(), new Map<string, Partitioned<Sale>>()]
  const unchecked: OthersBooks['unchecked'][number][] = []
  const { openBankHome } = await import('../../node/bank/home.ts')
  const here = statOf(join(output.dir, 'bank', 'config.json')) && openBankHome(output.dir).name
  const home = openAuditorHome(output.dir)
  const { name: auditor, own: settings, servicesFile } = home
  const stated = extent.ended.filter(bank => hasLastStatement(home, bank))
  const endedBanks: string[] = []
  for (const bank of new Set([settings.bank, ...extent.banks, ...stated]))
    try {
      if (stated.includes(bank)) banks.set(bank, await paidIn(lastRows(home, bank), partitions))
      else if (extent.ended.includes(bank)) endedBanks.push(bank)
      else if (bank === here) banks.set(bank, await ownBooks(output, auditor, bank, partitions))
      else banks.set(bank, await remoteBooks(output, extent, bank, partitions))
    } catch (error) {
      unchecked.push({ check: `what ${bank} has paid`, reason: toMupibError(error).message })
    }
  // If the command runs in the auditor's own folder of a local network, the vendors are beside services.json.
  const network = partyNames(output.dir, 'vendor').length > 0 ? output.dir : dirname(servicesFile)
  for (const name of partyNames(network, 'vendor'))
    try {
      vendors.set(name, await salesThrough(auditor, network, name, partitions))
    } catch (error) {
      unchecked.push({ check: `what ${name} has delivered`, reason: toMupibError(error).message, vendor: name })
    }
  return { banks, vendors, unchecked, endedBanks }
}
