// The banks and auditors over time: those in genesis, changed by the authority's records. Also knows every revoked
// certificate, whoever had it. Pure; node/party/members/member-registry.ts stores the records.
import { bytesEqual } from '../bytes.ts'
import type { Digest } from '../crypto/hash.ts'
import { MupibError } from '../errors.ts'
import type { GenesisMember } from '../genesis.ts'
import type { CertificateFacts, Membership, Revocation, Role } from '../records.ts'

type MemberRole = GenesisMember['role']

export interface Member {
  readonly name: string
  readonly role: MemberRole
  /** Value of each of a bank's tokens, in minor units; 0 for an auditor. */
  readonly tokenValue: bigint
  /** All its certificates on the ledger, oldest first. */
  readonly certificates: readonly CertificateFacts[]
  readonly hasEnded: boolean
  /** The ledger's time of the end, in milliseconds since 1970. Only a party that follows the ledger knows it. */
  readonly endedAt?: number | undefined
}

/** Returns a member's certificates on the ledger for one key, oldest first. */
export const certificatesFor = ({ certificates }: Member, key: Uint8Array): CertificateFacts[] =>
  certificates.filter(({ publicKey }) => bytesEqual(publicKey, key))

export class Members {
  /** By name, because the ledger gives a name to one member only, for good. */
  readonly #members = new Map<string, Member>()
  readonly #names = new Map<Digest, string>()
  readonly #admitted = new Map<Digest, Uint8Array>()
  /** With the numbers of their revocations. */
  readonly #revoked = new Map<Digest, number>()

  constructor({ members }: { readonly members: readonly Omit<GenesisMember, 'certificateDer' | 'peerId'>[] }) {
    for (const { name, role, tokenValue, certificate } of members)
      this.#put({ name, role, tokenValue, certificates: [certificate], hasEnded: false })
  }

  #put(member: Member): void {
    this.#members.set(member.name, member)
    for (const { fingerprint } of member.certificates) this.#names.set(fingerprint, member.name)
  }

  /** Applies a record that the ledger has decided, at this time if that is known. Repeating it changes nothing. */
  apply(record: Membership | Revocation, time?: number): void {
    if (record.kind === 'revocation') {
      this.#revoked.set(record.certificate, record.number)
      return
    }
    const { name, role, tokenValue, certificate, certificateDer } = record
    if (certificateDer) this.#admitted.set(certificate.fingerprint, certificateDer)
    const { certificates = [], hasEnded = false, endedAt } = this.#members.get(name) ?? {}
    const isKnown = certificates.some(({ fingerprint }) => fingerprint === certificate.fingerprint)
    this.#put({
      name,
      role,
      tokenValue,
      certificates: isKnown ? certificates : [...certificates, certificate],
      hasEnded: hasEnded || record.action === 'end',
      endedAt: record.action === 'end' ? time : endedAt,
    })
  }

  /** Returns all members with a role, including those that have ended. */
  all(role: MemberRole): Member[] {
    return [...this.#members.values()].filter(member => member.role === role)
  }

  find(role: Role, name: string): Member | undefined {
    const member = this.#members.get(name)
    return member?.role === role ? member : undefined
  }

  /** Returns whether the authority has ended a membership; false for a member that is not known here. */
  hasEnded(role: MemberRole, name: string): boolean {
    return this.find(role, name)?.hasEnded === true
  }

  /** Returns a member by role and name. Throws `not_admitted`. */
  named(role: MemberRole, name: string): Member {
    const member = this.find(role, name)
    if (member) return member
    throw new MupibError('not_admitted', `the ledger knows no ${role} "${name}"`, {
      hint: `there are: ${this.all(role).map(other => other.name)}`,
    })
  }

  /** Returns the member with a certificate, valid or not. */
  ofCertificate(fingerprint: Digest): Member | undefined {
    const name = this.#names.get(fingerprint)
    return name === undefined ? undefined : this.#members.get(name)
  }

  /** Returns a member's certificate, valid or not. */
  certificate(fingerprint: Digest): CertificateFacts | undefined {
    return this.ofCertificate(fingerprint)?.certificates.find(known => known.fingerprint === fingerprint)
  }

  /** Returns the DER of a certificate that came after genesis. */
  admittedCertificate(fingerprint: Digest): Uint8Array | undefined {
    return this.#admitted.get(fingerprint)
  }

  /** Returns a certificate that must belong to this member. Throws `not_admitted`. */
  certificateOf(role: MemberRole, name: string, fingerprint: Digest): CertificateFacts {
    const certificate = this.named(role, name).certificates.find(known => known.fingerprint === fingerprint)
    if (certificate) return certificate
    throw new MupibError('not_admitted', `the ledger knows no certificate ${fingerprint} of the ${role} ${name}`)
  }

  /** Returns the bank whose certificate a token names. */
  bankOf(fingerprint: Digest): Member | undefined {
    const member = this.ofCertificate(fingerprint)
    return member?.role === 'bank' ? member : undefined
  }

  /** Returns whether the certificate was revoked, or its member has ended. */
  isDead(fingerprint: Digest): boolean {
    return this.isRevoked(fingerprint) || this.ofCertificate(fingerprint)?.hasEnded === true
  }

  /** Returns whether the certificate, or another of its member for the same key, was revoked. */
  isRevoked(fingerprint: Digest): boolean {
    return this.revocationOf(fingerprint) !== undefined
  }

  /** Returns the number of a record by which it was. */
  revocationOf(fingerprint: Digest): number | undefined {
    if (this.#revoked.size === 0) return undefined
    const revoked = this.#ofSameKey(fingerprint).find(other => this.#revoked.has(other.fingerprint))
    return this.#revoked.get(revoked?.fingerprint ?? fingerprint)
  }

  #ofSameKey(fingerprint: Digest): CertificateFacts[] {
    const known = this.certificate(fingerprint)
    return known ? certificatesFor(this.ofCertificate(fingerprint)!, known.publicKey) : []
  }

  /**
   * Returns whether a member's key was revoked or all its certificates have expired. Nobody guards such a key any more,
   * and a statement can have any date, so only its owner may vouch for what it has signed.
   */
  isRetired(fingerprint: Digest, now: number): boolean {
    const certificates = this.#ofSameKey(fingerprint)
    return (
      this.isRevoked(fingerprint) || (certificates.length > 0 && certificates.every(({ notAfter }) => notAfter < now))
    )
  }

  /** Returns whether what a certificate has signed counts when somebody other than its owner shows it. */
  stillBinds(fingerprint: Digest, now: number): boolean {
    return !this.isDead(fingerprint) && !this.isRetired(fingerprint, now)
  }

  /** Returns how many certificates of a member were revoked. */
  revokedCount(name: string): number {
    return this.#members.get(name)?.certificates.filter(({ fingerprint }) => this.isRevoked(fingerprint)).length ?? 0
  }

  /** Returns whether a member may sign something new with this certificate. */
  isValid(fingerprint: Digest, now: number): boolean {
    const known = this.certificate(fingerprint)
    return known !== undefined && !this.isDead(fingerprint) && known.notBefore <= now && now <= known.notAfter
  }

  /** Returns the certificates with which the member may sign something new, oldest first. */
  validOf({ certificates }: Member, now: number): CertificateFacts[] {
    return certificates.filter(({ fingerprint }) => this.isValid(fingerprint, now))
  }

  /** Returns the newest of them. Throws `not_admitted`, `certificate_dead`. */
  current(role: MemberRole, name: string, now: number): CertificateFacts {
    const current = this.validOf(this.named(role, name), now).at(-1)
    if (current) return current
    const [why, wait] = this.hasEnded(role, name)
      ? ['was removed', '']
      : ['has no valid certificate', 'wait until it has a new one, or ']
    throw new MupibError('certificate_dead', `the ${role} ${name} ${why}`, {
      field: 'certificate',
      hint: `${wait}name another ${role} in config.json`,
    })
  }
}
