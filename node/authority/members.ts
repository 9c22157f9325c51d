// The members known to the authority: those in genesis, and those in its own records.
import { bytesEqual } from '../../proto/bytes.ts'
import { type Certificate, parseCertificate } from '../../proto/certificates.ts'
import { MupibError } from '../../proto/errors.ts'
import type { AuthorityHome } from './home.ts'
import { decidedMemberships } from './records.ts'

export interface AdmittedMember {
  readonly name: string
  readonly role: 'bank' | 'auditor'
  readonly tokenValue: bigint
  /** Oldest first. */
  readonly certificates: readonly Certificate[]
}

/** Returns all members, including those that have ended. */
export function knownMembers(home: AuthorityHome): AdmittedMember[] {
  const members = new Map<string, AdmittedMember>()
  for (const { name, role, tokenValue, certificateDer } of home.genesis.members)
    members.set(name, { name, role, tokenValue, certificates: [parseCertificate(certificateDer)] })
  for (const { record, certificate } of decidedMemberships(home)) {
    if (record.action !== 'admit' || !certificate) continue
    const { name, role, tokenValue } = record
    members.set(name, {
      name,
      role,
      tokenValue,
      certificates: [...(members.get(name)?.certificates ?? []), certificate],
    })
  }
  return [...members.values()]
}

/** Finds a member by name. Throws `not_found`. */
export function memberNamed(home: AuthorityHome, name: string): AdmittedMember {
  const members = knownMembers(home)
  const member = members.find(known => known.name === name)
  if (member) return member
  const names = members.map(known => known.name).join(', ')
  throw new MupibError('not_found', `no member is called ${name}`, { hint: `there are: ${names}` })
}

/** Returns the certificates on the ledger for a key, oldest first. */
export const admittedFor = (home: AuthorityHome, key: Uint8Array): Certificate[] =>
  knownMembers(home).flatMap(({ certificates }) => certificates.filter(({ facts }) => bytesEqual(facts.publicKey, key)))
