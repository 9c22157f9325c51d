// The applicant's side of joining and renewing, for commands and browsers alike. It does no I/O: the caller passes in how
// to reach the bank, and stores key and certificate. Nothing that comes from the bank's address is believed unchecked.
//
// Limit: An applicant trusts genesis by its hash, or without a hash because of TLS or loopback. It trusts any IBAN that a
// certified key of the bank has signed, and learns of no revocations. So a thief of a present or former key of the bank,
// who also answers at the bank's address, can name its own IBAN to applicants until that key's certificate ends.
import { bytesEqual, fromHex, toHex } from '../bytes.ts'
import { type Certificate, parseCertificate } from '../certificates.ts'
import { Epochs } from '../charter/epochs.ts'
import type { Roots } from '../charter/roots.ts'
import type { Digest } from '../crypto/hash.ts'
import type { SigningKey } from '../crypto/keys.ts'
import { MupibError } from '../errors.ts'
import { FieldReader } from '../field-reader.ts'
import { type Genesis, parseGenesis } from '../genesis.ts'
import { certificateBytes } from '../payment/certificate-text.ts'
import { verifyAnswer } from '../proof.ts'
import { type CertificateFacts, decodeRecord } from '../records.ts'
import { decodeRecordAnswer } from '../wire/client-messages.ts'
import {
  type Application,
  type BankOfNetwork,
  type CustomerRole,
  renewalMs,
  signApplication,
  type Wish,
} from './application.ts'
import { certificateIn, type JoiningTerms, nonceBytes, verifyEnrolment } from './enrolment.ts'
import { paymentReference } from './payment-reference.ts'
import { type TransferOrder, transferOrder } from './transfer.ts'

/**
 * Sends a request without a body to the bank, and returns the JSON of a reply with status 200. It must not pass on the
 * text of any other reply, because nobody has signed that, and it could name an IBAN.
 */
export type AskBank = (method: 'GET' | 'POST', path: string) => Promise<unknown>

/** A bank, with the key that genesis or the ledger gives it. */
export interface KnownBank extends BankOfNetwork {
  readonly genesis: Genesis
  readonly epochs: Epochs
  readonly publicKey: Uint8Array
}

/**
 * Learns network and key of the bank at an address. Without `network`, the hash of genesis, it trusts whoever answers.
 * Throws `wrong_network`, `not_admitted`, `bad_genesis`, `bad_proof`, `malformed`, and what `ask` throws.
 */
export async function meetBank(ask: AskBank, network: Digest | undefined): Promise<KnownBank> {
  const told = new FieldReader(await ask('GET', '/network'), "the bank's network", 'malformed')
  const genesis = parseGenesis(told.text('genesis'))
  const epochs = new Epochs(genesis)
  if (network !== undefined && network !== epochs.network)
    throw new MupibError('wrong_network', `the bank at this address is not of the network ${network}`, {
      hint: "check address and hash with the bank's operator",
    })
  const fingerprint = told.hex('certificate', 32)
  const member = told.has('admission')
    ? await admittedMember(ask, epochs, told.object('admission'))
    : genesis.members.find(({ certificate }) => certificate.fingerprint === fingerprint)
  if (member?.role !== 'bank' || member.certificate.notAfter < Date.now())
    throw new MupibError('not_admitted', 'whoever answers at this address has no valid certificate of a bank')
  return { network: epochs.network, bank: member.name, genesis, epochs, publicKey: member.certificate.publicKey }
}

/** More charters than a bank sends at once. */
const chartersMax = 64

async function askCharters(ask: AskBank, epochs: Epochs): Promise<void> {
  for (let known = -1; known < epochs.present.number;) {
    known = epochs.present.number
    const page = new FieldReader(await ask('GET', `/charters?after=${known}`), 'the charters', 'malformed')
    for (const charter of page.array('charters', chartersMax)) epochs.add(fromHex(String(charter)))
  }
}

/** Returns the member that a record admits, if validators of the network have certified it. */
async function admittedMember(
  ask: AskBank,
  epochs: Epochs,
  admission: FieldReader,
): Promise<{ readonly name: string; readonly role: string; readonly certificate: CertificateFacts } | undefined> {
  await askCharters(ask, epochs)
  const { record, digest } = decodeRecord(fromHex(admission.text('record')))
  const { verdict } = verifyAnswer(decodeRecordAnswer(fromHex(admission.text('answer'))), epochs.network, epochs)
  const isAccepted = verdict.record === digest && verdict.refusal === undefined
  return isAccepted && record.kind === 'membership' && record.action === 'admit' ? record : undefined
}

/** Where an applicant stands. */
export interface Joined extends Pick<JoiningTerms, 'auditors' | 'services'> {
  readonly state: 'unpaid' | 'paid' | 'admitted'
  readonly name: string
  /** How to pay in, the first time and later. Undefined if the bank has no IBAN. */
  readonly transfer: TransferOrder | undefined
  /** Once it is admitted. */
  readonly certificate: Certificate | undefined
}

/**
 * Applies, or asks what has become of the application. Store the key before the first call. Throws the bank's refusal,
 * `bad_signature`, `bad_certificate`, `conflict` if the key has applied for something else, and what `ask` throws.
 */
export async function apply(ask: AskBank, bank: KnownBank, wish: Wish, key: SigningKey): Promise<Joined> {
  const question = { network: bank.network, key: toHex(key.publicKey), nonce: newNonce() }
  const enrolment = verifyEnrolment(
    await send(ask, signApplication(bank, wish, key), question.nonce),
    question,
    bank.publicKey,
  )
  if (enrolment.state === 'refused') {
    const { code, message, hint } = enrolment
    throw new MupibError(code, message, hint === undefined ? {} : { hint })
  }
  const { account, currency, auditors, services } = enrolment
  const reference = paymentReference(bank.network, enrolment.key)
  const terms = { auditors, services, transfer: account && transferOrder(account, reference, currency) }
  if (enrolment.state === 'admitted') {
    const certificate = await ownCertificate(ask, bank.epochs, enrolment.certificate, wish.role, key)
    return { state: 'admitted', name: certificate.name, certificate, ...terms }
  }
  const stored = enrolment.wish
  if (stored.purpose !== wish.purpose || stored.role !== wish.role || stored.name !== wish.name)
    throw new MupibError(
      'conflict',
      `this key has applied already, to ${stored.purpose} as ${stored.role} ${stored.name}`,
    )
  return { state: enrolment.state, name: wish.name, certificate: undefined, ...terms }
}

/** Returns whether the bank's next round renews a certificate, or has done so. */
export const isRenewalDue = (certificate: Certificate, roots: Roots, now: number): boolean =>
  certificate.facts.notAfter - now < renewalMs || roots.isFormer(certificate)

/** A user or a vendor with a certificate, which may have expired. */
export interface Customer extends BankOfNetwork {
  /** A renewal adds the charters that it needs. */
  readonly epochs: Epochs
  readonly key: SigningKey
  readonly certificate: Certificate
}

/**
 * Returns a certificate that replaces the customer's (AU4), if its bank has one. The authority's signature is all
 * that counts here, so a customer that has slept through a change of the bank's key gets it too. Throws like `apply`.
 */
export async function fetchRenewal(ask: AskBank, customer: Customer): Promise<Certificate | undefined> {
  const { epochs, key, certificate: present } = customer
  const wish = { purpose: 'renew', role: present.role as CustomerRole, name: present.name } as const
  const text = certificateIn(await send(ask, signApplication(customer, wish, key), newNonce()))
  if (text === undefined) return undefined
  const renewed = await ownCertificate(ask, epochs, text, wish.role, key)
  const { roots } = epochs
  const isUsable = renewed.facts.notBefore <= Date.now() && !roots.hasEnded(renewed, Date.now())
  return renewed.name === present.name && isUsable && roots.replaces(renewed, present) ? renewed : undefined
}

/** A caller without a certificate cannot send a body, so the application is in the query. */
const send = (ask: AskBank, application: Application, nonce: string): Promise<unknown> =>
  ask('POST', `/enrolments?${new URLSearchParams({ ...application, nonce })}`)

const newNonce = (): string => toHex(crypto.getRandomValues(new Uint8Array(nonceBytes)))

async function ownCertificate(
  ask: AskBank,
  epochs: Epochs,
  text: string,
  role: CustomerRole,
  key: SigningKey,
): Promise<Certificate> {
  const certificate = parseCertificate(certificateBytes(text))
  if (!epochs.roots.knows(certificate)) await askCharters(ask, epochs)
  epochs.roots.checkIssued(certificate)
  if (certificate.role === role && bytesEqual(certificate.facts.publicKey, key.publicKey)) return certificate
  throw new MupibError('bad_certificate', `the bank has sent a certificate that is not this ${role}'s`)
}
