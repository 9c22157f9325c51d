// Questions about the ledger's state for HTTP, the command line and the mempool: a token's history, the members, the
// last records of sequences.
import { toHex } from '../../proto/bytes.ts'
import type { Digest } from '../../proto/crypto/hash.ts'
import type { RecordKind, SignedRecord } from '../../proto/records.ts'
import { sequenceOf, signingRoles } from './admission.ts'
import { type Horizon, isPruned, prunedError } from './pruning.ts'
import { OpenPublication } from './publications.ts'
import {
  type CertificateRow,
  certificateRow,
  getRow,
  ledgerRow,
  type MemberRow,
  memberRow,
  type PublicationRow,
  publicationRow,
  type Sequence,
  type SignedUse,
  segmentTokens,
  useAt,
} from './rows.ts'
import type { StateReader, WholeState } from './state.ts'

export interface TokenHistory {
  /** Hash published by the bank. */
  readonly hash: Uint8Array
  readonly publication: PublicationRow
  /** Where the token was consumed; undefined if unspent. */
  readonly consumed: SignedUse | undefined
}

/**
 * Returns a token's history by its serial; undefined if no such token was published. Throws `pruned` if it lies behind
 * the store's horizon.
 */
export function tokenHistory(
  state: WholeState,
  bank: Digest,
  publication: number,
  index: number,
  horizon?: Horizon,
): TokenHistory | undefined {
  const row = getRow(state, publicationRow, bank, publication)
  if (!row || index >= row.count) return undefined
  if (isPruned(row, horizon)) throw prunedError('this token, which has expired', horizon!)
  const segment = new OpenPublication(bank, publication, row, state).segmentOf(index)
  const slot = index % segmentTokens
  const use = segment.useOf(slot)
  return {
    hash: segment.hashes.slice(slot * 32, slot * 32 + 32),
    publication: row,
    consumed: use && useAt(state, use),
  }
}

export interface KnownCertificate extends CertificateRow {
  readonly fingerprint: Digest
}

export interface KnownMember extends Omit<MemberRow, 'certificates'> {
  readonly certificates: readonly KnownCertificate[]
}

/** Returns all members ever admitted, the authority first, in order of admission. */
export function listMembers(state: StateReader): KnownMember[] {
  const count = getRow(state, ledgerRow)?.members ?? 0
  return Array.from({ length: count }, (_, number) => {
    const member = getRow(state, memberRow, number)!
    const certificates = member.certificates.map(fingerprint => ({
      fingerprint,
      ...getRow(state, certificateRow, fingerprint)!,
    }))
    return { ...member, certificates }
  })
}

/** Returns the sequence of a record; undefined if its signer is unknown. */
export function sequenceOfRecord(state: StateReader, signed: SignedRecord): Sequence | undefined {
  const certificate = getRow(state, certificateRow, signed.record.signer)
  return certificate && sequenceOf(signed, certificate.member)
}

/**
 * Returns the sequence of the member with this certificate. Undefined if the certificate is unknown, does not sign
 * this kind, or if a user is missing or superfluous.
 */
export function sequenceOfSigner(
  state: StateReader,
  signer: Digest,
  kind: RecordKind,
  user: Uint8Array | undefined,
): Sequence | undefined {
  const certificate = getRow(state, certificateRow, signer)
  if (!certificate || !signingRoles[kind].includes(certificate.role)) return undefined
  return (kind === 'tokenBlock') === (user !== undefined) ? { kind, member: certificate.member, part: user } : undefined
}

/** Returns a sequence as text, to use as a key in maps. */
export function sequenceName({ kind, member, part }: Sequence): string {
  return part ? `${kind}/${member}/${toHex(part)}` : `${kind}/${member}`
}
