// The authority: issues certificates, admits, renews and ends banks and auditors, revokes. Whatever everybody must
// know goes through the ledger; a certificate by itself is only a file.

import { readdirSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { isDeepStrictEqual } from 'node:util'
import { bytesEqual } from '../../proto/bytes.ts'
import { type Certificate, certificateToPem } from '../../proto/certificates.ts'
import type { Digest } from '../../proto/crypto/hash.ts'
import { randomSeed, signingKeyFromSeed } from '../../proto/crypto/keys.ts'
import { MupibError } from '../../proto/errors.ts'
import { issueCertificate, renewCertificate } from '../../proto/issuing.ts'
import { limits } from '../../proto/limits.ts'
import { amountHint, type Currency, currencyText, formatAmount } from '../../proto/money.ts'
import { isName, type Role } from '../../proto/records.ts'
import { isoTime } from '../../proto/time.ts'
import { readCertificateFile } from '../party/party-home.ts'
import { createKeyFile, parsePublicKey, removeFile, statOf, writeAtomic } from '../platform/runtime/files.ts'
import { makeFolder } from '../platform/runtime/folders.ts'
import { readIdentity } from '../platform/runtime/network-files.ts'
import { type Decision, type Waiting, type WantedRecord, withLedger } from './decide.ts'
import { type AuthorityHome, type AuthorityPlace, checkIssued, openAuthorityHome } from './home.ts'
import { admittedFor, knownMembers, memberNamed } from './members.ts'
import { decidedMemberships, readPending, revokedCertificates } from './records.ts'
import { checkUnchartered, givenByFile, givenByName, keyOf, oneOfEachKey, onLedger, othersAlive } from './revocable.ts'
import { checkOwner, earlierKeys, issuedFor, issuedTo, keepIssued, personRoles, remember, replacedBy } from './users.ts'

export const dayMs = 86_400_000
/** A new certificate starts a little in the past, so that clocks that are behind accept it at once. */
export const backdatedMs = 300_000

export interface Asking extends AuthorityPlace, Waiting {}

export interface Decided {
  readonly record: string
  readonly number: number
  readonly height: number
  readonly time: string
  readonly proof: string
}

const decided = ({ record, digest, height, time, proofFile }: Decision): Decided => ({
  record: digest,
  number: record.number,
  height,
  time: isoTime(time),
  proof: proofFile,
})

/**
 * Revokes a key, given by the file of a certificate, by the name of a party that has had only one key, or, for a member's,
 * by a certificate's fingerprint. Throws `usage`, `not_found`, `bad_certificate`, `wrong_role`, and the ledger's refusal.
 */
export async function revoke(
  asking: Asking,
  named: string,
  reason: string,
): Promise<Decided & Readonly<Record<'name' | 'role' | 'certificate' | 'reason', string>>> {
  const home = openAuthorityHome(asking)
  if (Buffer.byteLength(reason) > limits.reasonBytes || /\p{Cc}/u.test(reason))
    throw new MupibError('usage', `a reason is at most ${limits.reasonBytes} bytes, without control characters`)
  const given = givenByFile(home, named)
  // A certificate of a root that has ended may be forged, and must not enter the register.
  if (given && !home.epochs.roots.hasEnded(given, Date.now())) remember(home, given)
  return withLedger(home, asking, 'revocation', async (decide, epochs) => {
    // Only the validators can tell the names that charters have added.
    checkUnchartered(home, named, epochs)
    const revokeOne = (certificate: Digest): Promise<Decision> =>
      decide({
        record: { kind: 'revocation', certificate, reason },
        certificate: undefined,
        isMetBy: record => record.kind === 'revocation' && record.certificate === certificate,
      })
    const found = onLedger(home, given ?? givenByName(home, named))
    const revokeOthers = async (): Promise<void> => {
      for (const other of othersAlive(home, found)) await revokeOne(other)
    }
    await revokeOthers()
    const { fingerprint } = found.facts
    const decision = await revokeOne(fingerprint)
    // one may have been issued meanwhile; from now on none is
    await revokeOthers()
    return { name: found.name, role: found.role, certificate: fingerprint, reason, ...decided(decision) }
  })
}

export interface AdmitOptions {
  /** Confirms a change of the bank's currency. */
  readonly yes?: boolean
  readonly role?: string
  readonly name?: string
  readonly tokenValue?: string
}

/**
 * Admits the member of a certificate, or gives a member its next one. Throws `bad_certificate`, `usage`, and the
 * ledger's refusal.
 */
export async function admit(
  asking: Asking,
  file: string,
  options: AdmitOptions,
): Promise<Decided & Readonly<Record<'name' | 'role' | 'certificate', string>> & Afterwards> {
  const home = openAuthorityHome(asking)
  const certificate = readCertificateFile(file)
  checkIssued(home, certificate, file)
  const { name, role } = certificate
  for (const [wanted, found] of [
    [options.name, name],
    [options.role, role],
  ])
    if (wanted !== undefined && wanted !== found)
      throw new MupibError('bad_certificate', `${file} is the certificate of the ${role} ${name}`, {
        hint: 'name and role are those of the certificate',
      })
  const memberRole = memberRoleOf(role)
  const decision = await withLedger(home, asking, 'membership', decide => {
    home.epochs.roots.checkCounts(certificate, Date.now())
    checkUnrevoked(home, role, name, certificate.facts.publicKey)
    const before = knownMembers(home).find(member => member.name === name && member.role === 'bank' && role === 'bank')
    checkOneCurrency(home, name, certificate.currency)
    checkCurrencyChange(before?.certificates ?? [], certificate.currency, options.yes)
    const tokenValue = readTokenValue(memberRole, options.tokenValue ?? before?.tokenValue.toString())
    // so that a revocation of its key finds it, also while this record waits
    remember(home, certificate)
    return decide(admission(certificate, memberRole, tokenValue))
  })
  const revoked = new Set(revokedCertificates(home))
  const { certificates } = memberNamed(home, name)
  const settled = [certificate, ...certificates.filter(({ facts }) => revoked.has(facts.fingerprint))].map(keyOf)
  const valid = oneOfEachKey(certificates)
    .filter(each => !settled.includes(keyOf(each)))
    .map(({ facts }) => facts.fingerprint)
  return { name, role, certificate: certificate.facts.fingerprint, ...decided(decision), ...revoking(valid) }
}

interface Afterwards {
  readonly afterwards?: string
}

/** Tells how to revoke the keys that a new one replaces: they are valid until then. */
const revoking = (certificates: readonly string[]): Afterwards =>
  certificates.length === 0
    ? {}
    : { afterwards: certificates.map(each => `mupib authority revoke ${each} --reason "key replaced"`).join('; ') }

function admission(certificate: Certificate, role: 'bank' | 'auditor', tokenValue: bigint): WantedRecord {
  const { name, facts, der } = certificate
  return {
    record: { kind: 'membership', action: 'admit', name, role, certificate: facts, certificateDer: der, tokenValue },
    certificate,
    isMetBy: record =>
      record.kind === 'membership' &&
      record.action === 'admit' &&
      record.certificate.fingerprint === facts.fingerprint &&
      record.tokenValue === tokenValue,
  }
}

function memberRoleOf(role: Role): 'bank' | 'auditor' {
  if (role === 'bank' || role === 'auditor') return role
  throw new MupibError('bad_certificate', `a ${role} is no member of the ledger`, { hint: 'banks and auditors are' })
}

function readTokenValue(role: 'bank' | 'auditor', value: string | undefined): bigint {
  if (role === 'auditor') {
    if (value !== undefined) throw new MupibError('usage', 'only a bank has a token value')
    return 0n
  }
  if (value === undefined || !/^[1-9][0-9]{0,18}$/.test(value) || BigInt(value) > limits.amount)
    throw new MupibError('usage', 'a new bank needs --token-value, in minor units', {
      hint: amountHint,
    })
  return BigInt(value)
}

/** Ends a membership for good. Throws `not_found` and the ledger's refusal. */
export async function end(
  asking: Asking,
  name: string,
): Promise<Decided & { readonly name: string; readonly role: string }> {
  const home = openAuthorityHome(asking)
  return withLedger(home, asking, 'membership', async decide => {
    // by the record, which is what the ledger knows: its certificate may be missing, or say something else
    const admitted = decidedMemberships(home).find(({ record }) => record.name === name)?.record
    const { role, tokenValue } = admitted ?? memberNamed(home, name)
    const certificate = admitted?.certificate ?? memberNamed(home, name).certificates[0]!.facts
    const decision = await decide({
      record: { kind: 'membership', action: 'end', name, role, certificate, tokenValue },
      certificate: undefined,
      isMetBy: record => record.kind === 'membership' && record.action === 'end' && record.name === name,
    })
    return { name, role, ...decided(decision) }
  })
}

/** Throws `certificate_dead` if one of the certificates of a key is revoked, or about to be. */
function checkUnrevoked(home: AuthorityHome, role: Role, name: string, key: Uint8Array): void {
  const ofKey = [...issuedFor(home, role, name, key), ...admittedFor(home, key)]
  if (ofKey.length === 0) return
  const pending = readPending(home, 'revocation')?.signed.record
  const revoked = new Set([...revokedCertificates(home), pending?.kind === 'revocation' && pending.certificate])
  if (!ofKey.some(({ facts }) => revoked.has(facts.fingerprint))) return
  const admit = role === 'bank' || role === 'auditor' ? ', then admit NEW/certificate.pem' : ''
  throw new MupibError('certificate_dead', `the key of ${name} was revoked: a renewal would bring it back to life`, {
    hint: `give it a new key: mupib authority issue ${name} --role ${role} --out NEW${admit}`,
  })
}

/** A renewal may replace the member's certificate, and no other file. Throws `usage`, `bad_certificate`. */
function checkPlaceFor(name: string, file: string, key?: Uint8Array): void {
  const hint = 'name another file with --out'
  if (!statOf(dirname(file))?.isDirectory())
    throw new MupibError('usage', `there is no folder ${dirname(file)}`, { hint })
  const there = statOf(file) && readCertificateFile(file)
  if (there && (there.name !== name || there.role === 'user'))
    throw new MupibError('usage', `${file} is not the certificate of ${name}`, { hint })
  if (there && key && !bytesEqual(there.facts.publicKey, key))
    throw new MupibError('usage', `${file} is for another key than the one that ${name} has now`, { hint })
}

/**
 * Throws `usage` if `next` differs from the last currency that a bank's certificates name, unless that is confirmed. A
 * currency only says how minor units are read, so a change of it gives every balance and price another meaning.
 */
function checkCurrencyChange(
  certificates: readonly Certificate[],
  next: Currency | undefined,
  isConfirmed = false,
): void {
  const now = certificates.findLast(({ currency }) => currency)?.currency
  if (isConfirmed || !now || !next || currencyText(now) === currencyText(next)) return
  const example = 83n * 10n ** BigInt(now.decimals)
  const change = `${formatAmount(example, now)} would read ${formatAmount(example, next)}`
  throw new MupibError('usage', `a change of currency converts no amount: ${change}`, {
    hint: `if you mean that, repeat the command with --yes; the bank now has --currency ${currencyText(now)}`,
  })
}

/** Throws `usage` if a bank would get a currency that no other live bank has: nothing converts between currencies. */
function checkOneCurrency(home: AuthorityHome, bank: string, next: Currency | undefined): void {
  const ended = decidedMemberships(home).flatMap(({ record }) => (record.action === 'end' ? [record.name] : []))
  const named = knownMembers(home).flatMap(({ name, certificates }) => {
    const currency = certificates.findLast(({ currency }) => currency)?.currency
    return currency && !ended.includes(name) ? [{ name, currency: currencyText(currency) }] : []
  })
  // The bank's own currency counts too, so that a bank of a network that is mixed already can renew its certificate.
  const other = named.find(({ name }) => name !== bank)
  if (!next || !other || named.some(({ currency }) => currency === currencyText(next))) return
  throw new MupibError('usage', `a network has one currency, and ${other.name} has ${other.currency}`, {
    hint: `give ${bank} --currency ${other.currency}, or found another network for ${currencyText(next)}`,
  })
}

function checkCurrency(role: Role, currency: Currency | undefined): void {
  if (currency && role !== 'bank') throw new MupibError('usage', 'only a bank names a currency')
}

export interface RenewOptions {
  /** Confirms a change of the bank's currency. */
  readonly yes?: boolean
  /** Left out, the certificate keeps the currency that it names. */
  readonly currency?: Currency
  readonly days: number
  readonly out?: string
}

/**
 * Issues a new certificate for a member's key, puts it on the ledger, and writes the file once it is final. Throws
 * `certificate_dead`.
 */
export async function renew(
  asking: Asking,
  name: string,
  options: RenewOptions,
): Promise<
  Decided & {
    readonly name: string
    readonly role: string
    readonly certificate: string
    readonly file: string
    /** Text that says what is left to do. */
    readonly afterwards: string
  }
> {
  const home = openAuthorityHome(asking)
  if (options.out !== undefined) checkPlaceFor(name, options.out)
  const decision = await withLedger(home, asking, 'membership', async decide => {
    const { role, tokenValue, certificates } = memberNamed(home, name)
    const earlier = certificates.at(-1)!
    if (options.out !== undefined) checkPlaceFor(name, options.out, earlier.facts.publicKey)
    const ofKey = admittedFor(home, earlier.facts.publicKey)
    checkUnrevoked(home, role, name, earlier.facts.publicKey)
    checkCurrency(role, options.currency)
    checkOneCurrency(home, name, options.currency)
    checkCurrencyChange(certificates, options.currency, options.yes)
    const now = Date.now()
    const renewed = await renewCertificate(earlier, {
      currency: options.currency ?? earlier.currency,
      issuer: home.root,
      issuerKey: home.key,
      notBefore: now - backdatedMs,
      notAfter: now + options.days * dayMs,
    })
    return decide({
      ...admission(renewed, role, tokenValue),
      // an interrupted renewal has already made a certificate, which will do as well if it lasts about as long
      isMetBy: record =>
        ofKey.length > 1 &&
        isDeepStrictEqual(earlier.currency, renewed.currency) &&
        Math.abs(earlier.facts.notAfter - renewed.facts.notAfter) < dayMs / 2 &&
        record.kind === 'membership' &&
        record.action === 'admit' &&
        record.certificate.fingerprint === earlier.facts.fingerprint,
    })
  })
  const certificate = decision.certificate!
  const { role } = certificate
  const file = options.out ?? join(home.folder, `${name}-${certificate.facts.fingerprint.slice(0, 12)}.pem`)
  writeAtomic(file, certificateToPem(certificate))
  const afterwards = `put it in the place of the ${role}'s certificate.pem; a running ${role} takes it by itself`
  return { name, role, certificate: certificate.facts.fingerprint, file, ...decided(decision), afterwards }
}

export interface IssueOptions {
  readonly role: Exclude<Role, 'authority'>
  readonly out: string
  readonly publicKey?: string
  readonly currency?: Currency
  readonly days: number
}

/**
 * Returns the key that an interrupted `issue` has registered, and left alone in a folder: it has replaced the earlier ones.
 * Any other key there may have been planted.
 */
function keyLeftIn(folder: string, isIssued: (key: Uint8Array) => boolean): Uint8Array | undefined {
  const names = statOf(folder) ? readdirSync(folder).filter(name => !name.endsWith('.tmp')) : []
  const key = names.join() === 'key.json' ? readIdentity(join(folder, 'key.json')).key.publicKey : undefined
  return key && isIssued(key) ? key : undefined
}

/** Returns the roles of the services that have this name. */
function rolesNamed(home: AuthorityHome, name: string): string[] {
  // revoking frees a name that was issued by mistake, but a vendor keeps its own for the next key
  const holdsName = ({ role, facts }: Certificate): boolean =>
    role === 'vendor' || !revokedCertificates(home).includes(facts.fingerprint)
  return [
    ...home.genesis.validators.filter(validator => validator.name === name).map(() => 'validator'),
    ...knownMembers(home)
      .filter(member => member.name === name)
      .map(member => member.role),
    ...(['bank', 'auditor', 'vendor'] as const).filter(each =>
      issuedTo(home, each, name).some(({ certificate }) => holdsName(certificate)),
    ),
  ]
}

/** Throws `name_taken` if a service of another role has this name. */
export function checkServiceName(home: AuthorityHome, role: Role, name: string): void {
  const other = rolesNamed(home, name).find(each => each !== role)
  if (other)
    throw new MupibError('name_taken', `${name} is a ${other} of this network`, {
      hint: 'services are found by their names: choose another',
    })
}

/**
 * Issues a certificate into a folder, with a new key beside it unless a public key is given. Writes nothing to the
 * ledger. Whoever issues many passes an open home, because opening an encrypted key is slow.
 */
export async function issue(
  place: AuthorityPlace | AuthorityHome,
  name: string,
  { role, out, publicKey, days, currency }: IssueOptions,
): Promise<Record<string, string>> {
  const home = 'root' in place ? place : openAuthorityHome(place)
  if (!isName(name))
    throw new MupibError('usage', `"${name}" is no name`, {
      hint: `at most ${limits.nameBytes} lower-case letters, digits, dots and dashes`,
    })
  checkCurrency(role, currency)
  // users serve nobody, so they may have any name
  const isNewService = role !== 'user' && !rolesNamed(home, name).includes(role)
  const checkName = (): void => {
    if (isNewService) checkServiceName(home, role, name)
  }
  checkName()
  const keyFile = join(out, 'key.json')
  const certificateFile = join(out, 'certificate.pem')
  const isIssued = (key: Uint8Array): boolean => issuedFor(home, role, name, key).length > 0
  const given = publicKey === undefined ? keyLeftIn(out, isIssued) : parsePublicKey(publicKey, '--public-key')
  for (const file of given ? [certificateFile] : [keyFile, certificateFile])
    if (statOf(file))
      throw new MupibError('usage', `${file} is there already`, { hint: 'name another folder with --out' })
  const seed = randomSeed()
  const key = given ?? signingKeyFromSeed(seed).publicKey
  const now = Date.now()
  checkOwner(home, role, name, key)
  checkUnrevoked(home, role, name, key)
  const replaced = personRoles.includes(role) ? replacedBy(home, role, name, key) : []
  const certificate = await issueCertificate({
    issuer: home.root,
    issuerKey: home.key,
    name,
    role,
    publicKey: new Uint8Array(key),
    currency,
    replacedKeys: earlierKeys(home, replaced),
    notBefore: now - backdatedMs,
    notAfter: now + days * dayMs,
  })
  // the key comes first: once it is registered, it has replaced the earlier ones
  makeFolder(out)
  if (!given) createKeyFile(keyFile, seed)
  try {
    keepIssued(home, certificate, checkName)
  } finally {
    // or a repeat would find the folder taken
    if (!given && !isIssued(key)) removeFile(keyFile)
  }
  // a revocation that has begun meanwhile may have missed this certificate
  checkUnrevoked(home, role, name, key)
  writeAtomic(certificateFile, certificateToPem(certificate))
  const { fingerprint } = certificate.facts
  const revoked = new Set(replaced.length > 0 ? revokedCertificates(home) : [])
  const files = new Map(replaced.map(earlier => [earlier.certificate, earlier.file]))
  // also those that have expired: evidence that their keys sign counts until they are revoked
  const alive = [...files.keys()].filter(({ facts }) => !revoked.has(facts.fingerprint))
  return {
    name,
    role,
    certificate: fingerprint,
    file: certificateFile,
    ...(publicKey === undefined ? { key: keyFile } : {}),
    ...(publicKey === undefined && given ? { note: 'the key is not new: it was in the folder already' } : {}),
    ...revoking(oneOfEachKey(alive).map(earlier => files.get(earlier)!)),
  }
}
