// Identity over HTTP: the own certificate with its key, and checks of everybody else's.
import { type Certificate, parseCertificate } from '../../../proto/certificates.ts'
import type { Roots } from '../../../proto/charter/roots.ts'
import type { Digest } from '../../../proto/crypto/hash.ts'
import type { SigningKey } from '../../../proto/crypto/keys.ts'
import { MupibError } from '../../../proto/errors.ts'
import { certificateBytes, fingerprintOf } from '../../../proto/payment/certificate-text.ts'
import { certificatesFor, type Members } from '../../../proto/payment/members.ts'
import type { CertificateFacts, Role } from '../../../proto/records.ts'

/** A party of a network: what it signs with, and the roots that certify others. */
export interface Identity {
  readonly network: Digest
  readonly key: SigningKey
  readonly certificate: Certificate
  readonly roots: Roots
}

/** Checked certificates that are cached. A check costs about as much as ten signatures. */
const knownMax = 4_096

/**
 * Checks certificates against the roots, their validity period, and what the ledger says about members and
 * revocations.
 */
export class CertificateChecks {
  readonly #roots: Roots | undefined
  readonly #members: Members | undefined
  readonly #known = new Map<Digest, Certificate>()
  /** The certificates under which services last answered, by role and name. */
  readonly #services = new Map<string, Certificate>()

  /**
   * Without `members`, every certificate is valid until it expires or its root ends. `any issuer` is for a caller that
   * knows the very key that has to answer.
   */
  constructor(roots: Roots | 'any issuer', members?: Members) {
    this.#roots = roots === 'any issuer' ? undefined : roots
    this.#members = members
  }

  /**
   * Returns the certificate if a root issued it for one of these roles and it is valid now; without `now`, at any
   * time. Throws `bad_certificate`, `wrong_role`, `certificate_dead`, `not_admitted`.
   * @param own the certificate of the service that checks. Its operator can use that whatever has become of its root.
   * @param outlivesRoot tells which other certificates count whatever has become of their root
   */
  check(
    der: Uint8Array,
    roles: readonly Role[],
    now: number | undefined,
    own?: Certificate,
    outlivesRoot?: (certificate: Certificate) => boolean,
  ): Certificate {
    const fingerprint = fingerprintOf(der)
    const isOwn = fingerprint === own?.facts.fingerprint
    const certificate = this.#known.get(fingerprint) ?? (isOwn ? own : this.#parse(der, fingerprint))
    this.#valid(certificate, roles, now)
    if (now !== undefined && !outlivesRoot?.(certificate)) this.checkRoot(certificate, now, own)
    return certificate
  }

  /** Throws `certificate_dead` if a certificate's root does not count any more. `own`: as for `check`. */
  checkRoot(certificate: Certificate, now: number, own?: Certificate): void {
    if (certificate.facts.fingerprint !== own?.facts.fingerprint) this.#roots?.checkCounts(certificate, now)
  }

  /** Returns whether a certificate, as `certificateToText` encodes it, has been read before and is cheap to check. */
  knows(text: unknown): boolean {
    try {
      return typeof text === 'string' && this.#known.has(fingerprintOf(certificateBytes(text)))
    } catch {
      return false
    }
  }

  #valid(certificate: Certificate, roles: readonly Role[], now: number | undefined): Certificate {
    const { name, role, facts } = certificate
    if (!roles.includes(role))
      throw new MupibError('wrong_role', `${name} is ${role} where ${roles.join(' or ')} may act`, {
        field: 'certificate',
      })
    const admitted = this.#admitted(certificate)
    this.checkAlive(certificate, admitted)
    if (now !== undefined && (now < facts.notBefore || now > facts.notAfter))
      throw new MupibError('certificate_dead', `the certificate of ${name} is not valid now`, {
        field: 'certificate',
        hint: 'have it renewed: mupib authority renew NAME, or for users and vendors: issue NAME --role ROLE --public-key KEY --out FOLDER',
      })
    // banks and auditors are known by name, so a certificate that is not on the ledger is only an application
    if (now !== undefined && admitted?.every(({ notAfter }) => notAfter < now))
      throw new MupibError('not_admitted', `the ledger has no valid certificate for this key of ${name}`, {
        field: 'certificate',
        hint: 'have it admitted: mupib authority admit CERTIFICATE',
      })
    return certificate
  }

  /** Notes that a service answered under this certificate. */
  heard(service: Certificate): void {
    this.#services.set(`${service.role}/${service.name}`, service)
  }

  /** Returns the certificate under which a service last answered, if it is still valid. */
  lastOf(role: Role, name: string, now: number): Certificate | undefined {
    const last = this.#services.get(`${role}/${name}`)
    try {
      if (last) this.checkRoot(last, now)
      return last && this.#valid(last, [role], now)
    } catch {
      return undefined
    }
  }

  /** Returns the ledger's certificates for the key of a bank or an auditor; undefined for others. */
  #admitted({ role, name, facts }: Certificate): CertificateFacts[] | undefined {
    const member = role === 'bank' || role === 'auditor' ? this.#members?.named(role, name) : undefined
    return member && certificatesFor(member, facts.publicKey)
  }

  /** Throws `certificate_dead` for a revoked key and a member that has ended, whichever certificate they show. */
  checkAlive(certificate: Certificate, admitted = this.#admitted(certificate) ?? []): void {
    const { role, name, facts } = certificate
    const members = this.#members
    // Only a charter ends a root. Its predecessor could otherwise revoke it in advance.
    if (!members || role === 'authority') return
    // on the ledger, one certificate of a key speaks for all of them
    const ofKey = [facts, ...admitted.slice(0, 1)]
    if (ofKey.some(({ fingerprint }) => members.isDead(fingerprint)) || members.find(role, name)?.hasEnded)
      throw new MupibError('certificate_dead', `the certificate of ${name} was revoked`, { field: 'certificate' })
  }

  #parse(der: Uint8Array, fingerprint: Digest): Certificate {
    const certificate = parseCertificate(der)
    this.#roots?.checkIssued(certificate)
    if (this.#known.size >= knownMax) this.#known.clear()
    this.#known.set(fingerprint, certificate)
    return certificate
  }
}
