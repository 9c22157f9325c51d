// The bank's two steps in the daily round of certificates: it lists whom the authority should certify, and admits those
// whom the authority has certified. Both can be repeated, and neither ever gives a name to another key.
import { toBase64, toHex } from '../../../proto/bytes.ts'
import { type Certificate, parseCertificate } from '../../../proto/certificates.ts'
import { sha256Hex } from '../../../proto/crypto/hash.ts'
import { MupibError } from '../../../proto/errors.ts'
import { type Application, customerRoles, renewalMs } from '../../../proto/joining/application.ts'
import { certificateBytes } from '../../../proto/payment/certificate-text.ts'
import type { Account } from '../../bank/accounts/account-tables.ts'
import { isFormerKey, openAccount } from '../../bank/accounts/opening.ts'
import { CertificateChecks } from '../../platform/http/identity.ts'
import type { WireContext } from '../bank-files/context.ts'
import { type StoredApplication, wishOf } from './application-store.ts'

/** How long an unpaid application is kept, in milliseconds. */
const unpaidMs = 14 * 86_400_000

/** An application that needs the operator's decision. */
export interface Undecided {
  readonly reference: string
  readonly role: string
  readonly name: string
  readonly key: string
  /** The sender of its transfer: empty if the statement names none, and absent if there was no transfer. */
  readonly paidFrom?: string | undefined
}

export interface Batch {
  readonly network: string
  readonly bank: string
  /** Of users who have paid, and of all vendors. */
  readonly applications: readonly Application[]
  /** Certificates that end soon, have ended or are of an earlier root, in base64. */
  readonly renewals: readonly string[]
  /** Revoked certificates of earlier roots, in base64. A new authority without the old register knows their keys from nowhere else. */
  readonly revoked?: readonly string[]
  /** The vendors among the applications. The authority certifies only those that its operator names. */
  readonly vendors: readonly Undecided[]
  /** Users whose sender has paid for too many others. */
  readonly held: readonly Undecided[]
  /** `isConfirmed` says that the transfer came from the IBAN that admitted the account. */
  readonly replacements: readonly (Undecided & { readonly isConfirmed: boolean })[]
  /** The number of users who have not paid. */
  readonly unpaid: number
}

/**
 * Lists the next batch, after dropping the applications that nobody has paid for in time. `approved` are references of
 * users to include although they are held or unpaid. Throws `not_found`.
 */
export async function listBatch(context: WireContext, approved: readonly string[], now = Date.now()): Promise<Batch> {
  const { applications: store, home } = context
  await context.books.run(async () => context.write(await store.dropUnpaidBefore(now - unpaidMs)))
  const unknown = approved.find(
    reference => store.application(reference)?.role !== 'user' || store.application(reference)!.replaces,
  )
  if (unknown !== undefined) throw new MupibError('not_found', `no new user has applied under ${unknown}`)
  const applications: Application[] = []
  const [vendors, held, replacements]: [Undecided[], Undecided[], Batch['replacements'][number][]] = [[], [], []]
  let unpaid = 0
  for await (const [reference, stored] of store.applications()) {
    const { role, name, key } = stored
    const paidFrom = store.firstTransfer(reference)?.iban
    const undecided = { reference, role, name, key, paidFrom }
    if (stored.replaces) {
      const isConfirmed = role === 'user' && paidFrom !== undefined && paidFrom === store.admittingIban(name)
      replacements.push({ ...undecided, isConfirmed })
    } else if (role === 'vendor') {
      vendors.push(undecided)
      applications.push(signedPart(stored))
    } else if (approved.includes(reference) || (await store.isAmongFirst(reference, home.own.namesPerIban)))
      applications.push(signedPart(stored))
    else if (paidFrom === undefined) unpaid += 1
    else held.push(undecided)
  }
  const renewals: string[] = []
  for await (const { certificate } of accountsEndingBefore(context, now + renewalMs))
    renewals.push(toBase64(certificate))
  const revoked = await revokedOfFormerRoots(context)
  const batch = { network: home.network, bank: home.name, applications, renewals, vendors, held, replacements, unpaid }
  return revoked.length > 0 ? { ...batch, revoked } : batch
}

async function revokedOfFormerRoots({ accounts, home: { members, roots } }: WireContext): Promise<string[]> {
  const revoked: string[] = []
  if (roots.present.epoch === 0) return revoked
  for await (const { role, certificate } of accounts.eachAccount())
    if (
      role !== 'auditor' &&
      members.isRevoked(sha256Hex(certificate)) &&
      roots.isFormer(parseCertificate(certificate))
    )
      revoked.push(toBase64(certificate))
  return revoked
}

const signedPart = (stored: StoredApplication): Application => ({
  ...wishOf(stored),
  key: stored.key,
  signature: stored.signature,
})

/**
 * Yields the accounts of users and vendors whose certificate ends before a time or is of an earlier root, unless it was
 * revoked or replaced, or the account is closed.
 */
export async function* accountsEndingBefore(context: WireContext, time: number): AsyncIterable<Account> {
  const isDue = (held: Certificate): boolean => held.facts.notAfter < time || context.home.roots.isFormer(held)
  for await (const account of context.accounts.eachAccount())
    if (
      account.role !== 'auditor' &&
      isDue(parseCertificate(account.certificate)) &&
      !isFormerKey(context, account.key) &&
      !context.acts.stateOf(account).closed
    )
      yield account
}

/** Rounds renew a certificate 90 days ahead, so one that ends within this time has been missed by many. In milliseconds. */
const soonMs = 30 * 86_400_000
const recountMs = 6 * 3_600_000

/**
 * Counts the customers whose certificate ends soon, for the bank's metrics. The count reads every account, so it runs in
 * the background, and a scrape gets the last result.
 */
export class EndingCount {
  readonly #context: WireContext
  #counts: Record<string, number> = { user: 0, vendor: 0 }
  #countedAt = Number.NEGATIVE_INFINITY

  constructor(context: WireContext) {
    this.#context = context
  }

  /** Returns the last counts by role, zero at first, and begins to count again if they are old. */
  latest(): Record<string, number> {
    // A count fails only if the store is closed or damaged, which the bank's own work notices too.
    if (performance.now() - this.#countedAt > recountMs) this.#count().catch(() => this.forget())
    return this.#counts
  }

  /** Has the next scrape count again. */
  forget(): void {
    this.#countedAt = Number.NEGATIVE_INFINITY
  }

  async #count(): Promise<void> {
    this.#countedAt = performance.now()
    const counts: Record<string, number> = { user: 0, vendor: 0 }
    for await (const { role } of accountsEndingBefore(this.#context, Date.now() + soonMs)) counts[role]! += 1
    this.#counts = counts
  }
}

/** Most certificates in one request. */
export const admissionsPerPage = 500

/** What is wrong with one certificate. Any other error, such as a failed write, ends the request. */
const certificateFaults: readonly string[] =
  'too_large bad_certificate wrong_role certificate_dead name_taken conflict refused'.split(' ')

/** What a page of certificates has changed. */
export interface Admitted {
  readonly opened: number
  readonly renewed: number
  /** Certificates that the bank had already, or for which it has a later one. */
  readonly known: number
  /** `row` counts from 0 within the page. */
  readonly skipped: readonly { readonly row: number; readonly code: string; readonly message: string }[]
}

/** Opens or renews the account of each certificate, given in base64. Skips the bad ones. */
export async function admitAll(context: WireContext, certificates: readonly string[]): Promise<Admitted> {
  const checks = new CertificateChecks(context.home.roots, context.home.members)
  const counts = { opened: 0, renewed: 0, known: 0 }
  const skipped: Admitted['skipped'][number][] = []
  for (const [row, text] of certificates.entries())
    try {
      const certificate = checks.check(certificateBytes(text), customerRoles, Date.now())
      counts[await context.books.run(() => admit(context, certificate))] += 1
    } catch (error) {
      if (!(error instanceof MupibError) || !certificateFaults.includes(error.code)) throw error
      skipped.push({ row, code: error.code, message: error.message })
    }
  return { ...counts, skipped }
}

async function admit(context: WireContext, certificate: Certificate): Promise<'opened' | 'renewed' | 'known'> {
  const { accounts } = context
  const { role, name, facts, replacedKeys } = certificate
  const key = toHex(facts.publicKey)
  const before = accounts.account(key)
  if (accounts.heirOf(key) !== key || isFormerKey(context, key))
    throw new MupibError('certificate_dead', `this key of ${role} ${name} was revoked or replaced`)
  if (!before && replacedKeys.length > 0)
    throw new MupibError(
      'refused',
      `the certificate of ${role} ${name} replaces a key, which only "mupib bank open" does`,
    )
  await openAccount(context, certificate)
  await context.recovery.collectDebts([key])
  if (!before) return 'opened'
  return toBase64(accounts.account(key)!.certificate) === toBase64(before.certificate) ? 'known' : 'renewed'
}
