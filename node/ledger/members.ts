// Who may sign records: members and their certificates in the ledger's state, from genesis and the authority's
// records. A record of the authority takes effect at the next height, so a whole block is judged by one set of
// members.
//
// An admission carries the member's whole certificate, because evidence needs it and a guilty member would not show it.
// Validators check only its fingerprint and its first byte (CH10).
import { bytesEqual } from '../../proto/bytes.ts'
import type { NamedKey } from '../../proto/charter/charter.ts'
import type { Digest } from '../../proto/crypto/hash.ts'
import { limits } from '../../proto/limits.ts'
import type { CertificateFacts, Membership, Revocation, Role } from '../../proto/records.ts'
import type { Refusal } from '../../proto/verdict.ts'
import {
  type CertificateRow,
  certificateRow,
  epochRow,
  getRow,
  keyRow,
  ledgerRow,
  type MemberRow,
  memberRow,
  nameRow,
  putRow,
  reserved,
  revokedRow,
} from './rows.ts'
import type { StateDraft, StateReader } from './state.ts'

/** Height and time (in milliseconds) of the ledger block in which a record is judged. */
export interface Moment {
  readonly height: number
  readonly time: number
}

/** What the ledger needs from genesis. */
export interface LedgerFacts {
  readonly timing: { readonly settlementMs: number }
  readonly authority: { readonly fingerprint: Digest; readonly publicKey: Uint8Array }
  /** Their names and keys are never given to members. */
  readonly validators: readonly NamedKey[]
  readonly governance?: { readonly rules: number }
  readonly members: readonly {
    readonly name: string
    readonly role: 'bank' | 'auditor'
    readonly certificate: CertificateFacts
    /** Minor units; 0 for an auditor. */
    readonly tokenValue: bigint
  }[]
}

/** The authority is the first member, and has no name row. */
const authorityMember = 0

/** The validity of an authority's key, which only a charter ends. */
const untilReplaced = { notBefore: 0, notAfter: Number.MAX_SAFE_INTEGER } as const

/** Keeps the names and keys of validators and observers from ever becoming a member's. */
export function reserveNodes(draft: StateDraft, nodes: readonly NamedKey[]): void {
  for (const { name, publicKey } of nodes) {
    putRow(draft, nameRow, reserved, name)
    putRow(draft, keyRow, reserved, publicKey)
  }
}

/** Writes the state described by genesis. */
export function initialState(
  { timing, authority, validators, members, governance }: LedgerFacts,
  draft: StateDraft,
): void {
  reserveNodes(draft, validators)
  if (governance) putRow(draft, epochRow, { epoch: 0, rules: governance.rules, sealHeight: 0 })
  const { fingerprint } = authority
  const authorityRow = { role: 'authority', name: 'authority', tokenValue: 0n, endedFrom: 0 } as const
  putRow(draft, memberRow, { ...authorityRow, certificates: [fingerprint] }, authorityMember)
  putCertificate(draft, { ...authority, ...untilReplaced }, authorityMember, 'authority', 0)
  members.forEach((member, index) => {
    putMember(draft, member, index + 1, 0)
  })
  putRow(draft, ledgerRow, {
    decisions: 0,
    members: members.length + 1,
    outageMs: 0,
    settlementMs: timing.settlementMs,
  })
}

/** Returns the key of the present authority. */
export const authorityKey = (state: StateReader): Uint8Array =>
  signerKey(state, getRow(state, memberRow, authorityMember)!.certificates.at(-1)!)!

/** Gives the authority another key from the next height on, under which its records name `signer` (CH10). */
export function replaceAuthority(draft: StateDraft, signer: Digest, publicKey: Uint8Array, at: Moment): void {
  const member = getRow(draft, memberRow, authorityMember)!
  const [earlier, from] = [member.certificates.at(-1)!, at.height + 1]
  const row = getRow(draft, certificateRow, earlier)!
  putRow(draft, certificateRow, { ...row, deadFrom: row.deadFrom || from }, earlier)
  putRow(draft, memberRow, { ...member, certificates: [...member.certificates, signer] }, authorityMember)
  putCertificate(draft, { fingerprint: signer, publicKey, ...untilReplaced }, authorityMember, 'authority', from)
}

function putMember(draft: StateDraft, facts: LedgerFacts['members'][number], member: number, knownFrom: number): void {
  const { name, role, tokenValue, certificate } = facts
  putRow(draft, nameRow, member, name)
  putRow(draft, memberRow, { role, name, tokenValue, endedFrom: 0, certificates: [certificate.fingerprint] }, member)
  putCertificate(draft, certificate, member, role, knownFrom)
}

function putCertificate(
  draft: StateDraft,
  { fingerprint, publicKey, notBefore, notAfter }: CertificateFacts,
  member: number,
  role: Role,
  knownFrom: number,
): void {
  putRow(draft, certificateRow, { member, role, publicKey, notBefore, notAfter, knownFrom, deadFrom: 0 }, fingerprint)
  putRow(draft, keyRow, member, publicKey)
}

/** A signer as the state knows it. */
export interface KnownSigner {
  readonly certificate: CertificateRow
  readonly member: MemberRow
}

/** Returns the signer with this certificate; undefined if the certificate is unknown at this height. */
export function signerOf(state: StateReader, fingerprint: Digest, height: number): KnownSigner | undefined {
  const certificate = getRow(state, certificateRow, fingerprint)
  if (certificate === undefined || certificate.knownFrom > height) return undefined
  const member = getRow(state, memberRow, certificate.member)
  return member && { certificate, member }
}

/**
 * Returns the key of a certificate, dead or alive; undefined if the certificate is unknown or becomes known only
 * after `height`.
 */
export function signerKey(
  state: StateReader,
  fingerprint: Digest,
  height = Number.MAX_SAFE_INTEGER,
): Uint8Array | undefined {
  const certificate = getRow(state, certificateRow, fingerprint)
  return certificate !== undefined && certificate.knownFrom <= height ? certificate.publicKey : undefined
}

/** Returns whether the certificate is valid now and not revoked, and its member has not ended. */
export function isAlive({ certificate, member }: KnownSigner, at: Moment): boolean {
  if (certificate.deadFrom !== 0 && at.height >= certificate.deadFrom) return false
  if (member.endedFrom !== 0 && at.height >= member.endedFrom) return false
  return certificate.notBefore <= at.time && at.time <= certificate.notAfter
}

/** Returns the height from which a certificate is revoked, whoever's it is; undefined if it is not. */
function revokedFrom(state: StateReader, fingerprint: Digest): number | undefined {
  const deadFrom = getRow(state, certificateRow, fingerprint)?.deadFrom
  return deadFrom !== undefined ? deadFrom || undefined : getRow(state, revokedRow, fingerprint)
}

/** Checks a membership record against the state. Returns why it is refused, or undefined. */
export function membershipRefusal(state: StateReader, record: Membership, at: Moment): Refusal | undefined {
  const number = getRow(state, nameRow, record.name)
  const member = number === undefined ? undefined : getRow(state, memberRow, number)
  const { fingerprint, publicKey, notAfter } = record.certificate
  if (record.action === 'end') {
    if (member?.role !== record.role || member.endedFrom !== 0) return 'not_found'
    const known = member.certificates.includes(fingerprint) ? getRow(state, certificateRow, fingerprint) : undefined
    if (!known || !sameFacts(known, record.certificate)) return 'not_found'
    return member.tokenValue === record.tokenValue ? undefined : 'token_value'
  }
  if (getRow(state, certificateRow, fingerprint) || getRow(state, revokedRow, fingerprint)) return 'already_known'
  const keyOf = getRow(state, keyRow, publicKey)
  if (keyOf !== undefined && keyOf !== number) return 'already_known'
  if (number === reserved) return 'already_known'
  if (notAfter < at.time) return 'times'
  if (!member) return getRow(state, ledgerRow)!.members >= limits.members ? 'too_many' : undefined
  // A member that ended never returns: its sequences and tokens stay its own.
  if (member.role !== record.role || member.endedFrom !== 0) return 'already_known'
  if (certificatesOf(state, member, publicKey).some(({ row }) => row.deadFrom !== 0)) return 'certificate_dead'
  if (member.certificates.length >= limits.memberCertificates) return 'too_many'
  return member.tokenValue === record.tokenValue ? undefined : 'token_value'
}

/** The member's certificates for a key. */
function certificatesOf(
  state: StateReader,
  { certificates }: MemberRow,
  publicKey: Uint8Array,
): { readonly fingerprint: Digest; readonly row: CertificateRow }[] {
  const rows = certificates.map(fingerprint => ({ fingerprint, row: getRow(state, certificateRow, fingerprint)! }))
  return rows.filter(({ row }) => bytesEqual(row.publicKey, publicKey))
}

function sameFacts(known: CertificateRow, facts: CertificateFacts): boolean {
  return (
    bytesEqual(known.publicKey, facts.publicKey) &&
    known.notBefore === facts.notBefore &&
    known.notAfter === facts.notAfter
  )
}

/** Applies an admissible membership record. */
export function applyMembership(draft: StateDraft, record: Membership, at: Moment): void {
  const { role, name, certificate } = record
  const from = at.height + 1
  const number = getRow(draft, nameRow, name)
  const member = number === undefined ? undefined : getRow(draft, memberRow, number)
  if (number === undefined || !member) {
    const counters = getRow(draft, ledgerRow)!
    putMember(draft, record, counters.members, from)
    putRow(draft, ledgerRow, { ...counters, members: counters.members + 1 })
  } else if (record.action === 'end') {
    putRow(draft, memberRow, { ...member, endedFrom: from }, number)
  } else {
    putRow(draft, memberRow, { ...member, certificates: [...member.certificates, certificate.fingerprint] }, number)
    putCertificate(draft, certificate, number, role, from)
  }
}

/** Certificates of vendors and users, which the ledger does not know, may be revoked too; auditors learn of it here. */
export function revocationRefusal(state: StateReader, record: Revocation): Refusal | undefined {
  return revokedFrom(state, record.certificate) === undefined ? undefined : 'already_known'
}

/**
 * Applies an admissible revocation. A member's key dies with the certificate, because whoever stole it could use any
 * other certificate for it.
 */
export function applyRevocation(draft: StateDraft, record: Revocation, at: Moment): void {
  const known = getRow(draft, certificateRow, record.certificate)
  const deadFrom = at.height + 1
  if (!known) {
    putRow(draft, revokedRow, deadFrom, record.certificate)
    return
  }
  for (const { fingerprint, row } of certificatesOf(draft, getRow(draft, memberRow, known.member)!, known.publicKey))
    putRow(draft, certificateRow, { ...row, deadFrom }, fingerprint)
}
