// The certificates that this authority issued. A name of a user or a vendor belongs to one person for good. The
// certificate for a new key says which keys it replaces, so that auditors carry on the person's trust, and banks the
// person's money.
//
// Limit: After a user has changed keys, and until the old key is revoked, an auditor that has not seen the new
// certificate trusts the old key by that key's own γ. A bank's `policy` and a till's `trustFloor` take the new key for
// a newcomer's until it has paid at the auditor.
//
// Limit: `mupib authority issue` asks for no proof that the applicant holds the private key. Whoever registers somebody
// else's public key first forces its owner to make another.
import { readdirSync, readFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { bytesEqual, bytesOfHex, toHex } from '../../proto/bytes.ts'
import { type Certificate, certificateToPem, certifiedKeys } from '../../proto/certificates.ts'
import { MupibError } from '../../proto/errors.ts'
import { limits } from '../../proto/limits.ts'
import type { Role } from '../../proto/records.ts'
import { readCertificateFile } from '../party/party-home.ts'
import { removeFile, statOf, unlessMissing, writeAtomic, writeOnce } from '../platform/runtime/files.ts'
import { makeFolder } from '../platform/runtime/folders.ts'
import type { AuthorityHome } from './home.ts'
import { admittedFor } from './members.ts'

/** Roles whose keys are linked by their certificates; those of members are linked by the ledger. */
export const personRoles: readonly Role[] = ['user', 'vendor']

const folderOf = ({ folder }: Pick<AuthorityHome, 'folder'>, role: Role, name: string): string =>
  join(folder, `${role}s`, name)

export interface IssuedCertificate {
  readonly file: string
  readonly certificate: Certificate
}

/** Returns all certificates of a party. */
export function issuedTo(home: Pick<AuthorityHome, 'folder'>, role: Role, name: string): IssuedCertificate[] {
  const folder = folderOf(home, role, name)
  if (statOf(folder) === undefined) return []
  return readdirSync(folder)
    .filter(file => file.endsWith('.pem'))
    .map(file => join(folder, file))
    .flatMap(file => unlessMissing(() => ({ file, certificate: readCertificateFile(file) })) ?? [])
}

/** Returns a person's certificates for other keys than this one. Throws `conflict` if one of them has replaced it. */
export function replacedBy(home: AuthorityHome, role: Role, name: string, publicKey: Uint8Array): IssuedCertificate[] {
  const key = toHex(publicKey)
  const replaced = issuedTo(home, role, name).filter(({ certificate }) => toHex(certificate.facts.publicKey) !== key)
  if (replaced.some(({ certificate }) => certificate.replacedKeys.includes(key)))
    throw new MupibError('conflict', `${name} has a newer key, which replaced this one`, { field: 'publicKey' })
  return replaced
}

/** Returns the keys of these certificates in hex, and those that only they still know of. Throws `too_many`. */
export function earlierKeys(home: AuthorityHome, replaced: readonly IssuedCertificate[]): string[] {
  const inherited = replaced.flatMap(({ certificate: { role, name, replacedKeys } }) =>
    replacedKeys.filter(key => mayOwn(home, role, name, bytesOfHex(key))),
  )
  const keys = [...new Set([...keysOf(replaced), ...inherited])]
  if (keys.length > limits.replacedKeys)
    throw new MupibError('too_many', `${replaced[0]!.certificate.name} has had more than ${limits.replacedKeys} keys`)
  return keys
}

export const keysOf = (replaced: readonly IssuedCertificate[]): string[] => [
  ...new Set(replaced.map(({ certificate }) => toHex(certificate.facts.publicKey))),
]

/** Names the party whose key this is. */
const ownerFile = ({ folder }: Pick<AuthorityHome, 'folder'>, key: Uint8Array): string =>
  join(folder, 'keys', toHex(key))

/** Returns role and name of whoever has or had a key. Those of genesis, and members of earlier versions, have no file. */
function ownerOf(home: AuthorityHome, key: Uint8Array): string | undefined {
  const file = ownerFile(home, key)
  if (statOf(file)) return readFileSync(file, 'utf8').trim()
  const isKey = ({ publicKey }: { readonly publicKey: Uint8Array }): boolean => bytesEqual(publicKey, key)
  const [owner] = [...admittedFor(home, key), ...home.epochs.roots.all.filter(({ facts }) => isKey(facts))]
  if (owner) return `${owner.role} ${owner.name}`
  const validator = home.genesis.validators.find(isKey)
  return validator && `validator ${validator.name}`
}

/**
 * Throws `conflict` if a key is somebody else's. Whoever got a certificate for it could have it replaced, and so take
 * over that party's money and end its trust.
 */
export function checkOwner(home: AuthorityHome, role: Role, name: string, key: Uint8Array): void {
  checkIs(ownerOf(home, key), role, name)
}

function checkIs(owner: string | undefined, role: Role, name: string): void {
  if (owner && owner !== `${role} ${name}`)
    throw new MupibError('conflict', `this is the key of the ${owner}`, { field: 'publicKey' })
}

/** Returns a party's certificates for one key. */
export const issuedFor = (home: AuthorityHome, role: Role, name: string, key: Uint8Array): Certificate[] =>
  issuedTo(home, role, name).flatMap(({ certificate }) =>
    bytesEqual(certificate.facts.publicKey, key) ? [certificate] : [],
  )

/** Stores a certificate that an old copy of the folder has forgotten, so that the next key replaces it and none revives it. */
export function remember(home: AuthorityHome, certificate: Certificate): void {
  const { role, name, facts, replacedKeys } = certificate
  if (!mayOwn(home, role, name, facts.publicKey)) return
  register(home, certificate)
  for (const key of replacedKeys.map(bytesOfHex))
    if (ownerOf(home, key) === undefined) writeOnce(ownerFile(home, key), `${role} ${name}\n`)
}

const mayOwn = (home: AuthorityHome, role: Role, name: string, key: Uint8Array): boolean =>
  [undefined, `${role} ${name}`].includes(ownerOf(home, key))

/** Returns the certificate's file. Throws `conflict` if its key is somebody else's. */
function register(home: Pick<AuthorityHome, 'folder'>, certificate: Certificate): string {
  const { role, name, facts } = certificate
  const [folder, ownersFile] = [folderOf(home, role, name), ownerFile(home, facts.publicKey)]
  for (const each of [folder, dirname(ownersFile)]) makeFolder(each)
  if (!writeOnce(ownersFile, `${role} ${name}\n`)) checkIs(readFileSync(ownersFile, 'utf8').trim(), role, name)
  const file = join(folder, `${facts.fingerprint.slice(0, 16)}.pem`)
  writeAtomic(file, certificateToPem(certificate))
  return file
}

/**
 * Stores a certificate, and whose key it is for, before it is handed out. Another command may have passed the same checks
 * at the same time: throws `conflict` if it has taken the key, and `already_running` if it has given the person another.
 * `checkAgain` looks for more of this kind, and throws.
 */
export function keepIssued(home: Pick<AuthorityHome, 'folder'>, certificate: Certificate, checkAgain = () => {}): void {
  const { role, name } = certificate
  const file = register(home, certificate)
  // each command looks after it has written, so at least one of two sees the other
  const linked = certifiedKeys(certificate)
  try {
    checkAgain()
    if (!personRoles.includes(role) || keysOf(issuedTo(home, role, name)).every(key => linked.includes(key))) return
    throw new MupibError('already_running', `another command has just given ${name} a key`, {
      hint: 'if this one is still wanted, repeat it with another folder',
    })
  } catch (error) {
    removeFile(file)
    throw error
  }
}
