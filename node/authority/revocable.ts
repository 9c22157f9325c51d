// Finds the certificates that an operator means by `revoke`. A wrong guess would end an honest key for good and leave a
// stolen one alive, so whatever is ambiguous is refused.

import { toHex } from '../../proto/bytes.ts'
import type { Certificate } from '../../proto/certificates.ts'
import { Epochs } from '../../proto/charter/epochs.ts'
import type { Digest } from '../../proto/crypto/hash.ts'
import { MupibError } from '../../proto/errors.ts'
import { isName, type Role } from '../../proto/records.ts'
import { isoTime } from '../../proto/time.ts'
import { readCertificateFile } from '../party/party-home.ts'
import { statOf } from '../platform/runtime/files.ts'
import { type AuthorityHome, checkIssued } from './home.ts'
import { admittedFor, knownMembers } from './members.ts'
import { readPending, revokedCertificates } from './records.ts'
import { type IssuedCertificate, issuedFor, issuedTo, personRoles } from './users.ts'

/** Earlier versions gave users certificates for members' keys. Revoking one of those must not end the member's. */
const admittedLike = (home: AuthorityHome, { role, name, facts }: Certificate): Certificate[] =>
  admittedFor(home, facts.publicKey).filter(admitted => admitted.role === role && admitted.name === name)

/** A member's key ends only with a certificate that the ledger knows. */
export function onLedger(home: AuthorityHome, given: Certificate): Certificate {
  const admitted = admittedLike(home, given)
  return admitted.find(({ facts }) => facts.fingerprint === given.facts.fingerprint) ?? admitted.at(-1) ?? given
}

/** Returns the other certificates for a key. Those of an admitted key end with any that the ledger knows. */
export function othersAlive(home: AuthorityHome, given: Certificate): Digest[] {
  if (admittedLike(home, given).length > 0) return []
  const { role, name, facts } = given
  const all = issuedFor(home, role, name, facts.publicKey).map(other => other.facts.fingerprint)
  const others = all.filter(other => other !== facts.fingerprint)
  const revoked = new Set(others.length > 0 ? revokedCertificates(home) : [])
  return others.filter(other => !revoked.has(other))
}

const isFingerprint = (text: string): boolean => /^[0-9a-f]{64}$/.test(text)

/** Throws `wrong_role` if one of these epochs has a validator, a standby or a governor of this name. */
export function checkUnchartered(home: AuthorityHome, named: string, epochs: Epochs): void {
  for (let number = epochs.present.number; number >= 0; number--) {
    const epoch = epochs.at(number)!
    const role = charteredRoles.find(each => epoch[`${each}s`].some(({ name }) => name === named))
    if (!role) continue
    const namesake = issuedRoles.flatMap(each => issuedTo(home, each, named)).at(-1)
    throw charteredError(
      named,
      `${number === epochs.present.number ? 'is' : 'was'} a ${role === 'standby' ? 'non-voting node' : role}`,
      namesake,
    )
  }
}

const charteredRoles = ['validator', 'standby', 'governor'] as const

/** Reads the certificate to revoke, if a file is meant. Refuses what a revocation cannot end, or must not. */
export function givenByFile(home: AuthorityHome, named: string): Certificate | undefined {
  checkUnchartered(home, named, new Epochs(home.genesis))
  if (isFingerprint(named) || (isName(named) && !named.endsWith('.pem') && !statOf(named)?.isFile())) return undefined
  const certificate = readCertificateFile(named)
  checkIssued(home, certificate, named)
  if (certificate.role === 'validator') throw charteredError(certificate.name, 'is a validator')
  if (certificate.role === 'authority')
    throw new MupibError('wrong_role', `${named} is an authority's own: only a charter can replace it`)
  return certificate
}

/** Returns the certificate to revoke for a name or a fingerprint. */
export function givenByName(home: AuthorityHome, named: string): Certificate {
  // an admission that still waits may be decided at any time
  const waiting = readPending(home, 'membership')?.certificate
  const all = [...knownMembers(home).flatMap(member => member.certificates), ...(waiting ? [waiting] : [])]
  if (isFingerprint(named)) {
    const known = all.find(({ facts }) => facts.fingerprint === named)
    if (known) return known
    throw new MupibError('not_found', `no member has a certificate ${named}`, {
      hint: 'name the certificate of a vendor or a user by its file',
    })
  }
  const admitted = all.filter(({ name }) => name === named)
  const issued = issuedRoles
    .flatMap(role => issuedTo(home, role, named))
    .filter(({ certificate }) => !admitted.some(other => keyOf(other) === keyOf(certificate)))
    .sort((a, b) => a.certificate.facts.notBefore - b.certificate.facts.notBefore)
  const certificates = [...admitted, ...issued.map(({ certificate }) => certificate)]
  // revoking any certificate revokes the key
  const keys = oneOfEachKey(certificates)
  if (!keys[0])
    throw new MupibError('not_found', `nobody is called ${named}`, { hint: 'name a certificate by its file' })
  if (keys.length === 1) return keys[0]
  const revoked = new Set(revokedCertificates(home))
  const shown = keys.map(certificate => {
    const { role, facts } = certificate
    const file = issued.find(other => other.certificate === certificate)?.file
    const kind = file && !personRoles.includes(role) ? `${role}, not admitted` : role
    const isRevoked = certificates.some(of => keyOf(of) === keyOf(certificate) && revoked.has(of.facts.fingerprint))
    return `${file ?? facts.fingerprint} (${kind}, from ${isoTime(facts.notBefore)}${isRevoked ? ', revoked' : ''})`
  })
  throw new MupibError('usage', `${named} has had several keys`, { hint: `name one of these: ${shown.join(', ')}` })
}

const issuedRoles: readonly Role[] = ['bank', 'auditor', ...personRoles]

/** Returns the same text for all certificates of one key in one role. */
export const keyOf = ({ role, facts }: Certificate): string => `${role} ${toHex(facts.publicKey)}`

/** Returns the last certificate of each key, in the order of the keys. Revoking it revokes all of them. */
export const oneOfEachKey = (certificates: readonly Certificate[]): Certificate[] => [
  ...new Map(certificates.map(certificate => [keyOf(certificate), certificate])).values(),
]

const charteredError = (name: string, what: string, namesake?: IssuedCertificate): MupibError =>
  new MupibError('wrong_role', `${name} ${what}: only a charter can replace its key or remove it`, {
    hint: namesake
      ? `if you mean the ${namesake.certificate.role} of that name, revoke ${namesake.file}`
      : 'see "A planned change of key", "Replace a validator" and "Change the governors" in docs/operating/membership.md',
  })
