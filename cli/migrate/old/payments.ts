// Payments as evidence of 4c72fac holds them: with tokens, where the auditor's name was part of the information, and in
// sessions, which were signed under other tags than today's channels.
import { bytesEqual, bytesOfHex, concatBytes, Reader, Writer } from '../../../proto/bytes.ts'
import { type Digest, digestOf, hashParts, sha256Hex } from '../../../proto/crypto/hash.ts'
import { verifyUntagged } from '../../../proto/crypto/keys.ts'
import { hashesOf, type Verifier } from '../../../proto/evidence/verifier.ts'
import type { JsonField } from '../../../proto/json.ts'
import { lockSuite } from '../../../proto/locks/suites.ts'
import { type GivenBack, returnFromJson } from '../../../proto/payment/payment.ts'
import { verifyPayload } from '../../../proto/token.ts'
import { amountMax, entryAt } from './verdict.ts'

export type Payment = GivenBack & { readonly information: Digest }

export function readPayment(field: JsonField): Payment {
  const { information, groups, payment } = field.object(['information', 'groups', 'payment'])
  const signed = returnFromJson({ groups: groups.value, payment: payment.value }, field.path)
  return { ...signed, information: information.digest() }
}

/** Reads a payment that shows what it is for. */
export function readPresented(field: JsonField, network: Digest): Payment & { readonly vendor: string } {
  const { information, groups, payment } = field.object(['holder', 'information', 'groups', 'payment'])
  const { vendor, auditor, item, price, nonce, deadline } = information.object([
    'vendor',
    'auditor',
    'item',
    'price',
    'nonce',
    'deadline',
  ])
  const content = new Writer().text('payment').text(vendor.text(128)).text(auditor.text(128)).text(item.text(128))
  content
    .u64(BigInt(price.text(19)))
    .fixed(nonce.hex(16, true), 16)
    .u64(deadline.time())
  const signed = returnFromJson({ groups: groups.value, payment: payment.value }, field.path)
  return {
    ...signed,
    vendor: vendor.text(128),
    information: digestOf('information', bytesOfHex(network), content.finish()),
  }
}

export function paymentDigest(verifier: Verifier, { time, information, tokens }: Payment): Digest {
  const writer = new Writer().u64(time).digest(information).u32(tokens.length)
  for (const token of tokens) writer.digest(hashesOf(verifier, token).token)
  return digestOf('payload', writer.finish())
}

/** Returns whether the holders of all its tokens signed a payment. */
export function isHolderSigned(verifier: Verifier, payment: Payment): boolean {
  const digest = paymentDigest(verifier, payment)
  const groups = [...new Set(payment.tokens.map(({ group }) => group))]
  return groups.every(({ holder }) => verifyPayload(digest, holder, payment.signature))
}

const tagged = (tag: string, content: Uint8Array): Uint8Array => concatBytes(Buffer.from(`mupib/1/${tag}\0`), content)

export type SessionTerms = ReturnType<typeof readTerms>

/** Reads what evidence needs of a session's terms. Their digest covers the rest. */
export function readTerms(field: JsonField) {
  const bytes = field.hex(65_536)
  const reader = new Reader(bytes)
  const [network, , client] = [reader.digest(), reader.digest(), reader.fixed(32), reader.fixed(64)]
  const suite = entryAt(['xor', 'schnorr', 'bls'], reader.u8() - 1)
  const lockKey = reader.fixed(suite === 'bls' ? 48 : 32)
  return { session: sha256Hex(tagged('session', bytes)), network, client, suite, lockKey }
}

type SessionPayment = ReturnType<typeof readSessionPayment>

export function readSessionPayment(field: JsonField) {
  const bytes = field.hex(512)
  const reader = new Reader(bytes)
  const [session, index] = [reader.digest(), reader.u32(), reader.digest(), reader.amount(amountMax), reader.digest()]
  const message = hashParts('paymentContent', bytes.subarray(0, bytes.length - reader.remaining))
  const [commitment, lock, signature] = [reader.bytes(32), reader.bytes(96), reader.fixed(64)]
  reader.end()
  return { session, index, message, commitment, lock, signature, signed: bytes.subarray(0, -64) }
}

export const isClientSigned = (terms: SessionTerms, { session, signed, signature }: SessionPayment): boolean =>
  session === terms.session && verifyUntagged(tagged('session-payment', signed), terms.client, signature)

export const areConflicting = (first: SessionPayment, second: SessionPayment): boolean =>
  first.index === second.index && !bytesEqual(first.signed, second.signed)

/** Returns whether the second payment follows the first with a lock that provably does not open it. */
export function isBadLock(terms: SessionTerms, first: SessionPayment, second: SessionPayment): boolean {
  const suite = lockSuite(terms.suite)
  if (second.index !== first.index + 1 || !suite.isVerifiable) return false
  const hasForm = ({ index, commitment, lock }: SessionPayment): boolean =>
    commitment.length === suite.commitmentBytes && lock.length === (index === 0 ? 0 : suite.lockBytes)
  return !(hasForm(first) && hasForm(second) && suite.verifier(terms.lockKey)?.verifyLock(first, second, second.lock))
}
