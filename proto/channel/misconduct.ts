// What a client's own signatures prove against it within one channel. The third kind of misconduct, closing below a
// payment already made, is proved by the ledger itself (a contested close).
import { Reader, Writer } from '../bytes.ts'
import { MupibError } from '../errors.ts'
import { limits } from '../limits.ts'
import type { LockVerifier } from '../locks/lock-suite.ts'
import { lockSuite } from '../locks/suites.ts'
import {
  type ChannelPayment,
  decodePayment,
  encodePayment,
  hasLockForm,
  isSamePayment,
  linkOf,
  verifyPaymentSignature,
} from './payment.ts'
import { type ChannelTerms, channelDigest } from './terms.ts'

export const misconductKinds = { conflicting_payments: 1, bad_lock: 2 } as const
export type MisconductKind = keyof typeof misconductKinds

/**
 * `conflicting_payments`: two payments with the same index and different content.
 * `bad_lock`: payments i - 1 and i, where the lock of the second does not open the signature of the first. Only for
 * suites with verifiable locks.
 */
export interface Misconduct {
  readonly kind: MisconductKind
  readonly first: ChannelPayment
  readonly second: ChannelPayment
}

/** Returns whether the client signed both payments in this channel, and they prove this kind of misconduct. */
export function verifyMisconduct(terms: ChannelTerms, { kind, first, second }: Misconduct): boolean {
  const channel = channelDigest(terms)
  if (first.channel !== channel || second.channel !== channel) return false
  if (!verifyPaymentSignature(first, terms.client) || !verifyPaymentSignature(second, terms.client)) return false
  if (kind === 'conflicting_payments') return first.index === second.index && !isSamePayment(first, second)
  if (second.index !== first.index + 1 || !lockSuite(terms.suite).isVerifiable) return false
  const verifier = lockSuite(terms.suite).verifier(terms.channelKey)
  // an invalid channel key locks nothing, and the client signed it in the terms
  return !verifier || !isLocked(terms, verifier, first, second)
}

function isLocked(terms: ChannelTerms, verifier: LockVerifier, first: ChannelPayment, second: ChannelPayment): boolean {
  if (!hasLockForm(terms, first) || !hasLockForm(terms, second)) return false
  return verifier.verifyLock(linkOf(first), linkOf(second), second.lock)
}

export function encodeMisconduct({ kind, first, second }: Misconduct): Uint8Array {
  return new Writer(1024).u8(misconductKinds[kind]).bytes(encodePayment(first)).bytes(encodePayment(second)).finish()
}

/** Throws `malformed`, `too_large`, `trailing_bytes`. */
export function decodeMisconduct(bytes: Uint8Array): Misconduct {
  const reader = new Reader(bytes)
  const tag = reader.u8()
  const kind = (Object.keys(misconductKinds) as MisconductKind[]).find(name => misconductKinds[name] === tag)
  if (!kind) throw new MupibError('malformed', `no kind of misconduct has the number ${tag}`)
  const misconduct = {
    kind,
    first: decodePayment(reader.bytes(limits.paymentBytes)),
    second: decodePayment(reader.bytes(limits.paymentBytes)),
  }
  reader.end()
  return misconduct
}
