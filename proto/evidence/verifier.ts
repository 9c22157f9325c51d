// Checks shared by all accusations: certificates against the roots, statements against certificates, verdicts against the
// validators' signatures, payments against the digest that names them.

import { bytesEqual, bytesOfHex, toHex } from '../bytes.ts'
import { type Certificate, checkIssuer, parseCertificate } from '../certificates.ts'
import { type Epochs, epochsOf } from '../charter/epochs.ts'
import type { Roots } from '../charter/roots.ts'
import type { Digest } from '../crypto/hash.ts'
import { short } from '../formatting.ts'
import type { Genesis } from '../genesis.ts'
import { type HolderPayment, paymentDigest } from '../payment/payment.ts'
import { serialText } from '../payment/serial.ts'
import { fail, type Proved, proving, type VerdictProof, verifyProof } from '../proof.ts'
import type { Role } from '../records.ts'
import { type SignedStatement, type Statement, verifyStatement } from '../statements.ts'
import type { LooseToken } from '../token.ts'
import { groupDigest, TokenHasher, verifyPayload } from '../token.ts'
import type { TokenVerdict, TransactionVerdict } from '../verdict.ts'

/** Who cheated, by key; the name comes from the certificate. */
export interface Guilty {
  readonly name: string
  readonly role: Role
  /** Public key in hex. */
  readonly key: string
}

export interface Verifier {
  readonly genesis: Genesis
  readonly epochs: Epochs
  readonly network: Digest
  /** Certificates from genesis and the evidence, by fingerprint. */
  readonly certificates: ReadonlyMap<Digest, Certificate>
  /** The evidence brings a certificate of a root that was cut off. */
  readonly isDoubtful: boolean
}

// parsing certificates costs more than all other checks, and the pieces of a list share a genesis
const membersByGenesis = new WeakMap<Genesis, ReadonlyMap<Digest, Certificate>>()

function checked(der: Uint8Array, roots: Roots): [Digest, Certificate] {
  const certificate = parseCertificate(der)
  checkIssuer(certificate, roots.all)
  return [certificate.facts.fingerprint, certificate]
}

function foundersOf({ genesis, roots }: Epochs): ReadonlyMap<Digest, Certificate> {
  const known = membersByGenesis.get(genesis)
  if (known) return known
  const members = new Map(genesis.members.map(({ certificateDer }) => checked(certificateDer, roots)))
  membersByGenesis.set(genesis, members)
  return members
}

/**
 * Checks the certificates in a piece of evidence. Ignores their validity period, because signers choose the time in
 * what they sign.
 */
export function createVerifier(
  network: Digest,
  certificates: readonly Uint8Array[],
  known: Genesis | Epochs,
): Verifier {
  const epochs = epochsOf(known)
  const { genesis } = epochs
  if (network !== epochs.network) fail('the evidence is of another network, or this is another genesis')
  const { roots } = epochs
  const members = foundersOf(epochs)
  const given = proving('certificate', () => certificates.map(der => checked(der, roots)))
  const isDoubtful = given.some(([id, each]) => !members.has(id) && roots.endOf(roots.epochOf(each)) === 0)
  return { genesis, epochs, network, certificates: new Map([...members, ...given]), isDoubtful }
}

/** Returns the party whose certificate a message names. */
export function partyOf({ certificates }: Verifier, fingerprint: Digest, role: Role): Certificate {
  const party =
    certificates.get(fingerprint) ?? fail(`the certificate ${short(fingerprint)} of the ${role} is not in the evidence`)
  return party.role === role ? party : fail(`${party.name} is ${party.role} where ${role} belongs`)
}

/** A user by its key. */
export function userOf({ certificates }: Verifier, key: Uint8Array): Certificate {
  for (const party of certificates.values())
    if (party.role === 'user' && bytesEqual(party.facts.publicKey, key)) return party
  return fail(`the certificate of the user ${short(toHex(key))} is not in the evidence`)
}

/** Two certificates with one key belong to the same party, because renewal keeps the key. */
export const isSameParty = (one: Certificate, other: Certificate): boolean =>
  one.role === other.role && bytesEqual(one.facts.publicKey, other.facts.publicKey)

export const guiltyOf = ({ name, role, facts }: Certificate): Guilty => ({ name, role, key: toHex(facts.publicKey) })

/** Returns who signed a statement. Whoever names another certificate than its own in it has signed it all the same. */
export function signerOf(verifier: Verifier, signed: SignedStatement, role: Role): Certificate {
  const { kind, network, signer }: Statement = signed.statement
  if (network !== verifier.network) fail(`the ${kind} is of another network`)
  const named = verifier.certificates.get(signer)
  for (const party of new Set([named, ...verifier.certificates.values()]))
    if (party?.role === role && verifyStatement(signed, party.facts.publicKey)) return party
  return fail(`${partyOf(verifier, signer, role).name} did not sign the ${kind}`)
}

/** The certified answer to one payment in an auditor's block. */
export interface CertifiedTransaction {
  readonly proved: Proved
  readonly transaction: TransactionVerdict
  /**
   * Returns the auditor. Only an accusation against the auditor needs its certificate; the ledger vouches for the
   * block.
   */
  readonly auditor: () => Certificate
}

export function certifiedTransaction(verifier: Verifier, proof: VerdictProof): CertifiedTransaction {
  const proved = verifyProof(proof, verifier.epochs)
  const transaction = proved.transaction ?? fail('the proof is about no transaction')
  if (proved.record.kind !== 'tokenBlock') fail('the proof is about no block of an auditor')
  return { proved, transaction, auditor: () => partyOf(verifier, proved.record.signer, 'auditor') }
}

/** One token of a certified payment, with its verdict and as found in the block. */
export interface CertifiedToken extends CertifiedTransaction {
  readonly verdict: TokenVerdict
  readonly token: LooseToken
}

export function certifiedToken(verifier: Verifier, proof: VerdictProof, payment: HolderPayment): CertifiedToken {
  const certified = certifiedTransaction(verifier, proof)
  const verdict = certified.proved.token ?? fail('the proof is about no token')
  if (digestOf(verifier, payment) !== certified.transaction.payload) fail('the verdict is about another payment')
  const token = payment.tokens[proof.token!] ?? fail('the payment lacks the token')
  return { ...certified, verdict, token }
}

export const digestOf = (verifier: Verifier, payment: HolderPayment): Digest =>
  proving('payment', () => paymentDigest(verifier.network, payment))

/**
 * Returns whether everybody whose tokens a payment spends has signed it. Honest tills and auditors accept tokens of
 * one holder only.
 */
export function isHolderSigned(verifier: Verifier, payment: HolderPayment): boolean {
  const digest = digestOf(verifier, payment)
  const holders = new Map(payment.tokens.map(({ group }) => [toHex(group.holder), group.holder]))
  return [...holders.values()].every(holder => verifyPayload(digest, holder, payment.signature))
}

const hasher = new TokenHasher()

/** Returns the digest of the group, and the hash that the bank publishes for the token. */
export function hashesOf(
  verifier: Verifier,
  { group, index, signature }: LooseToken,
): { group: Uint8Array; token: Digest } {
  const digest = groupDigest(bytesOfHex(verifier.network), group)
  hasher.group(digest)
  return { group: digest, token: hasher.hex(index, signature) }
}

export const serialOf = (verifier: Verifier, { group, index }: LooseToken): string =>
  serialText({ ofCertificate: bank => verifier.certificates.get(bank) }, group.bank, group.publication, index)
