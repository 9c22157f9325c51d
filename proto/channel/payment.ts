// Payment i of a channel, signed by its client: w_i, the total paid, what it buys, and the lock of the previous
// signature. Payment 0 moves no money; the first lock is checked against it. The locked signature is over
// `lockedMessage`, by the channel's own key.
import { bytesEqual, Reader, Writer } from '../bytes.ts'
import { type Digest, hashParts } from '../crypto/hash.ts'
import { type SignatureCheck, type SigningKey, sign, signatureBytes, verify } from '../crypto/keys.ts'
import { MupibError } from '../errors.ts'
import { limits } from '../limits.ts'
import type { LockKey, LockLink, SecretSignature } from '../locks/lock-suite.ts'
import { lockSuite } from '../locks/suites.ts'
import { paywordBytes } from './payword.ts'
import type { ChannelTerms } from './terms.ts'

/** The content of a payment, without its lock. */
export interface PaymentContent {
  readonly channel: Digest
  /** From 0 to `paymentsMax`. */
  readonly index: number
  /** w_index, which is the money. */
  readonly word: Uint8Array
  /** The total paid so far, in minor units: index × the channel's unit. */
  readonly amount: bigint
  /** Digest of what it buys. */
  readonly item: Digest
}

export interface ChannelPayment extends PaymentContent {
  /** The part of the locked signature that is shown at once; empty if the suite has none. */
  readonly commitment: Uint8Array
  /** Reveals the signature of payment index - 1 to whoever has this one's; empty in payment 0. */
  readonly lock: Uint8Array
  /** The client's Ed25519 signature over everything above. */
  readonly signature: Uint8Array
}

/** m_i, which the channel's key signs and locks. */
export const lockedMessage = (content: PaymentContent): Uint8Array =>
  hashParts('paymentContent', writeContent(new Writer(128), content).finish())

function writeContent(writer: Writer, { channel, index, word, amount, item }: PaymentContent): Writer {
  return writer.digest(channel).u32(index).fixed(word, paywordBytes).u64(amount).digest(item)
}

function writeSigned(payment: Omit<ChannelPayment, 'signature'>): Writer {
  return writeContent(new Writer(384), payment).bytes(payment.commitment).bytes(payment.lock)
}

/** Encodes a payment canonically: a few hundred bytes, the same number for every index above 0. */
export const encodePayment = (payment: ChannelPayment): Uint8Array =>
  writeSigned(payment).fixed(payment.signature, signatureBytes).finish()

/** Length of the longest commitment and the longest lock of any suite. */
const commitmentBytesMax = 32
const lockBytesMax = 96

/** Reads a payment; checks form and limits only. Throws `malformed`, `too_large`, `trailing_bytes`. */
export function decodePayment(bytes: Uint8Array): ChannelPayment {
  const reader = new Reader(bytes)
  const payment: ChannelPayment = {
    channel: reader.digest(),
    index: reader.count(limits.channelPayments),
    word: reader.fixed(paywordBytes),
    amount: reader.amount(limits.amount),
    item: reader.digest(),
    commitment: reader.bytes(commitmentBytesMax),
    lock: reader.bytes(lockBytesMax),
    signature: reader.fixed(signatureBytes),
  }
  reader.end()
  return payment
}

/** A payment with the secret that later opens its lock. */
export interface SignedPayment {
  readonly payment: ChannelPayment
  readonly secret: SecretSignature
}

/**
 * Creates payment i: signed with the channel's key, locked to the previous signature, then signed with the client's
 * key. `previous` is the secret of payment i - 1, undefined only for payment 0.
 */
export function signPayment(
  content: PaymentContent,
  previous: SecretSignature | undefined,
  lockKey: LockKey,
  client: SigningKey,
): SignedPayment {
  if ((content.index === 0) !== (previous === undefined))
    throw new MupibError('bug', 'payment 0, and no other, follows no payment')
  const secret = lockKey.sign(lockedMessage(content))
  const lock = previous ? lockKey.lock(previous, secret) : new Uint8Array(0)
  const unsigned = { ...content, commitment: secret.commitment, lock }
  const signature = sign('channelPayment', writeSigned(unsigned).finish(), client)
  return { payment: { ...unsigned, signature }, secret }
}

/** Returns whether both have the same content, byte for byte, whatever their signatures. */
export const isSamePayment = (a: ChannelPayment, b: ChannelPayment): boolean =>
  bytesEqual(writeSigned(a).finish(), writeSigned(b).finish())

/** Returns whether the client signed these bytes. That makes a payment evidence, good or bad. */
export function verifyPaymentSignature(
  payment: ChannelPayment,
  client: Uint8Array,
  check: SignatureCheck = verify,
): boolean {
  return check('channelPayment', writeSigned(payment).finish(), client, payment.signature)
}

/** Returns the payment as a link in the chain of locks. */
export const linkOf = (payment: ChannelPayment): LockLink => ({
  message: lockedMessage(payment),
  commitment: payment.commitment,
  lock: payment.lock,
})

/** Returns whether commitment and lock have the lengths of the channel's suite. */
export function hasLockForm(terms: Pick<ChannelTerms, 'suite'>, { index, commitment, lock }: ChannelPayment): boolean {
  const { commitmentBytes, lockBytes } = lockSuite(terms.suite)
  return commitment.length === commitmentBytes && lock.length === (index === 0 ? 0 : lockBytes)
}

/** σ_n of a channel's last payment, which opens every earlier signature. Released once. */
export interface Release {
  readonly channel: Digest
  readonly index: number
  readonly signature: Uint8Array
}

export const encodeRelease = ({ channel, index, signature }: Release): Uint8Array =>
  new Writer(160).digest(channel).u32(index).bytes(signature).finish()

/** Throws `malformed`, `too_large`, `trailing_bytes`. */
export function decodeRelease(bytes: Uint8Array): Release {
  const reader = new Reader(bytes)
  const release = {
    channel: reader.digest(),
    index: reader.count(limits.channelPayments),
    signature: reader.bytes(lockBytesMax),
  }
  reader.end()
  return release
}
