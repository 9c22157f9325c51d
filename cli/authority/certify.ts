// `authority certify`: issues the certificates for a bank's batch. The batch comes from a machine that is online, so
// nothing in it is believed: each row needs its applicant's signature or this authority's own. A row gets a new name, or
// its own name for its own key again. Replacing a key stays with `authority issue`.
//
// An earlier root's signature proves nothing, because a key that seems lost may be stolen, and no later cut-off would end
// the renewal. So its certificate is renewed only if the bank has it in its batch and the register has it too.
//
// Limit: An old copy of the authority's folder may not know that a key was revoked or replaced, and then renews that key's
// certificate. The bank refuses this certificate, but other parties accept it from whoever gets the file.

import { backdatedMs, checkServiceName, dayMs } from '../../node/authority/authority.ts'
import { type AuthorityHome, type AuthorityPlace, openAuthorityHome } from '../../node/authority/home.ts'
import { readPending, revokedCertificates } from '../../node/authority/records.ts'
import { checkOwner, issuedFor, keepIssued, keysOf, remember, replacedBy } from '../../node/authority/users.ts'
import { bytesOfHex, toHex } from '../../proto/bytes.ts'
import { type Certificate, parseCertificate } from '../../proto/certificates.ts'
import type { Digest } from '../../proto/crypto/hash.ts'
import { MupibError } from '../../proto/errors.ts'
import { FieldReader } from '../../proto/field-reader.ts'
import { issueCertificate } from '../../proto/issuing.ts'
import { isRenewalDue } from '../../proto/joining/applicant.ts'
import { type CustomerRole, customerRoles, readApplication } from '../../proto/joining/application.ts'
import { paymentReference } from '../../proto/joining/payment-reference.ts'
import { certificateBytes } from '../../proto/payment/certificate-text.ts'
import { readBatch, type Skipped, writeCertificates } from '../bank/round-files.ts'

export interface CertifyOptions {
  readonly out: string
  readonly days: number
  /** Payment references of the vendors that the operator approves. A name would not do: anybody can apply for it. */
  readonly vendor?: readonly string[]
  /** Renews certificates of an earlier root although the register lacks them. */
  readonly trustBatch?: boolean
}

export interface Certified {
  readonly file: string
  readonly users: number
  /** The names of the new vendors. */
  readonly vendors: readonly string[]
  readonly renewed: number
  /** Vendors in the batch that the operator has not named. */
  readonly unapproved: number
  readonly skipped: readonly Skipped[]
}

/** Whom to certify. A renewal has the certificate that it follows. */
interface Subject {
  readonly role: CustomerRole
  readonly name: string
  readonly key: Uint8Array
  readonly earlier?: Certificate
}

/** What is wrong with one row. Any other error, such as a full disk, ends the command. */
const rowFaults: readonly string[] =
  'malformed too_large bad_signature bad_key bad_certificate wrong_role name_taken conflict certificate_dead refused'.split(
    ' ',
  )

const rowsPerProgress = 1_000

/** Certifies a batch. A repeat gives the same certificates. Throws `bad_input`, `wrong_network`, `not_found`. */
export async function certify(
  place: AuthorityPlace,
  file: string,
  { out, days, vendor: approved = [], trustBatch = false }: CertifyOptions,
  progress: (line: string) => void,
): Promise<Certified> {
  const home = openAuthorityHome(place)
  const { bank, applications, renewals, revoked: dead = [] } = readBatch(file, home.network)
  const skipped: Skipped[] = []
  const skipping = async <T>(row: string, work: () => T | Promise<T>): Promise<T | undefined> => {
    try {
      return await work()
    } catch (error) {
      if (!(error instanceof MupibError) || !rowFaults.includes(error.code)) throw error
      skipped.push({ row, code: error.code, message: error.message })
      return undefined
    }
  }

  const subjects = new Map<string, Subject>()
  const read = async (row: string, reader: () => Subject): Promise<void> => {
    const subject = await skipping(row, reader)
    if (subject) subjects.set(row, subject)
  }
  for (const [at, row] of applications.entries()) await read(`applications[${at}]`, () => applicantIn(home, bank, row))
  for (const [at, row] of renewals.entries()) await read(`renewals[${at}]`, () => holderOf(home, row, trustBatch))
  const unapproved = dropUnapproved(home, subjects, approved)

  const revoked = revokedOrAboutToBe(home)
  for (const [at, row] of dead.entries()) await skipping(`revoked[${at}]`, () => rememberRevoked(home, row, revoked))
  const issued = new Map<string, Certificate>()
  for (const [at, [row, subject]] of [...subjects].entries()) {
    const certificate = await skipping(row, () => certificateFor(home, subject, days, revoked))
    if (certificate) issued.set(row, certificate)
    if ((at + 1) % rowsPerProgress === 0) progress(`certified ${at + 1} of ${subjects.size}`)
  }
  // A revocation that has begun meanwhile may have missed a new certificate.
  const revokedSince = revokedOrAboutToBe(home)
  for (const row of revokedSince.size > revoked.size ? [...issued.keys()] : [])
    if (!(await skipping(row, () => unrevoked(home, subjects.get(row)!, revokedSince)))) issued.delete(row)

  writeCertificates(out, home.network, [...issued.values()])
  const fresh = [...issued].flatMap(([row, certificate]) => (subjects.get(row)!.earlier ? [] : [certificate]))
  const vendors = fresh.flatMap(({ role, name }) => (role === 'vendor' ? [name] : []))
  return {
    file: out,
    users: fresh.length - vendors.length,
    vendors,
    renewed: issued.size - fresh.length,
    unapproved,
    skipped,
  }
}

function applicantIn({ network }: AuthorityHome, bank: string, row: unknown): Subject {
  const { purpose, role, name, key } = readApplication(new FieldReader(row, 'the row', 'malformed'), { network, bank })
  if (purpose !== 'join') throw new MupibError('refused', `the application for ${name} is to ${purpose}, not to join`)
  return { role, name, key: bytesOfHex(key) }
}

function holderOf(home: AuthorityHome, row: unknown, trustBatch: boolean): Subject {
  const { roots } = home.epochs
  const earlier = parseCertificate(certificateBytes(typeof row === 'string' ? row : ''))
  roots.checkIssued(earlier)
  const role = customerRoles.find(each => each === earlier.role)
  if (!role) throw new MupibError('wrong_role', `no batch renews the ${earlier.role} ${earlier.name}`)
  const { name, facts } = earlier
  const isRegistered = (): boolean =>
    issuedFor(home, role, name, facts.publicKey).some(known => known.facts.fingerprint === facts.fingerprint)
  if (roots.isFormer(earlier) && !trustBatch && !isRegistered())
    throw new MupibError(
      'refused',
      `the register lacks this certificate of ${role} ${name}, which an earlier authority's key has signed`,
    )
  return { role, name, key: facts.publicKey, earlier }
}

/** Stores a certificate that the ledger has revoked. The ledger names only its fingerprint, so `issue` could revive its key. */
function rememberRevoked(home: AuthorityHome, row: unknown, revoked: ReadonlySet<Digest>): void {
  const { earlier } = holderOf(home, row, true)
  if (earlier && revoked.has(earlier.facts.fingerprint)) remember(home, earlier)
}

/** Removes the new vendors that the operator has not named, and counts them. Throws `not_found` for a name too many. */
function dropUnapproved(home: AuthorityHome, subjects: Map<string, Subject>, approved: readonly string[]): number {
  const vendors = [...subjects]
    .filter(([, { role, earlier }]) => role === 'vendor' && !earlier)
    .map(([row, { key }]) => ({ row, reference: paymentReference(home.network, toHex(key)) }))
  const missing = approved.find(named => !vendors.some(({ reference }) => reference === named))
  if (missing !== undefined)
    throw new MupibError('not_found', `no vendor in this batch has the reference ${missing}`, {
      hint: 'ask the vendor for the reference that "mupib vendor join" has printed',
    })
  const unapproved = vendors.filter(({ reference }) => !approved.includes(reference))
  for (const { row } of unapproved) subjects.delete(row)
  return unapproved.length
}

function revokedOrAboutToBe(home: AuthorityHome): Set<Digest> {
  const pending = readPending(home, 'revocation')?.signed.record
  return new Set([...revokedCertificates(home), ...(pending?.kind === 'revocation' ? [pending.certificate] : [])])
}

/** Returns the certificates of a subject's key that can be believed, the newest first (AU4). Throws `certificate_dead`. */
function unrevoked(
  home: AuthorityHome,
  { role, name, key, earlier }: Subject,
  revoked: ReadonlySet<Digest>,
): Certificate[] {
  const ofKey = [...issuedFor(home, role, name, key), ...(earlier ? [earlier] : [])]
  if (ofKey.some(({ facts }) => revoked.has(facts.fingerprint)))
    throw new MupibError('certificate_dead', `the key of ${name} was revoked`)
  const { roots } = home.epochs
  return ofKey
    .filter(each => each === earlier || !roots.hasEnded(each, Date.now()))
    .sort((a, b) => Number(roots.replaces(b, a)) - Number(roots.replaces(a, b)))
}

async function certificateFor(
  home: AuthorityHome,
  subject: Subject,
  days: number,
  revoked: ReadonlySet<Digest>,
): Promise<Certificate> {
  const { role, name, key, earlier } = subject
  checkOwner(home, role, name, key)
  const [newest] = unrevoked(home, subject, revoked)
  const replacedKeys = newest?.replacedKeys ?? []
  if (keysOf(replacedBy(home, role, name, key)).some(other => !replacedKeys.includes(other)))
    throw new MupibError('name_taken', `${role} ${name} has another key`)
  // An old copy of the register may lack it, and a revocation has to find all certificates of a key.
  if (earlier) remember(home, earlier)
  const now = Date.now()
  if (newest && !isRenewalDue(newest, home.epochs.roots, now)) return newest
  const checkName = (): void => {
    if (role === 'vendor' && !newest) checkServiceName(home, role, name)
  }
  checkName()
  const validity = { notBefore: now - backdatedMs, notAfter: now + days * dayMs }
  const issuer = { issuer: home.root, issuerKey: home.key }
  const certificate = await issueCertificate({
    ...issuer,
    name,
    role,
    publicKey: new Uint8Array(key),
    replacedKeys,
    ...validity,
  })
  keepIssued(home, certificate, checkName)
  return certificate
}
