// Turns the fields of protobufjs into plain values and back. Whatever is missing or wrong throws `malformed`.
import { bytesOfHex, toHex } from '../bytes.ts'
import type { Digest } from '../crypto/hash.ts'
import { MupibError } from '../errors.ts'
import { checkStrict, type MessageRule } from './strict.ts'

/** A 64-bit number as protobufjs gives it: the rules have held it to 2^53 - 1. */
type Wide = number | { toNumber(): number } | null | undefined

export const malformed = (what: string): never => {
  throw new MupibError('malformed', what)
}
export const wide = (value: Wide): number =>
  typeof value === 'object' && value !== null ? value.toNumber() : (value ?? 0)
export const some = (bytes: Uint8Array | null | undefined, what: string): Uint8Array =>
  bytes && bytes.length > 0 ? bytes : malformed(`no ${what}`)
export const maybe = (bytes: Uint8Array | null | undefined): Uint8Array | undefined => bytes ?? undefined
export const readDigest = (bytes: Uint8Array | null | undefined, what: string): Digest => toHex(some(bytes, what))

export function readDigests(bytes: Uint8Array | null | undefined): Digest[] {
  const digests: Digest[] = []
  for (let at = 0; bytes && at < bytes.length; at += 32) digests.push(toHex(bytes.subarray(at, at + 32)))
  return digests
}

export const writeDigests = (digests: readonly Digest[]): Uint8Array => bytesOfHex(digests.join(''))

/** Checks a frame and hands protobufjs plain bytes (given a Buffer, it would return Buffers). */
export function checked(frame: Uint8Array, rule: MessageRule, maxBytes: number): Uint8Array {
  checkStrict(frame, rule, maxBytes)
  return new Uint8Array(frame.buffer, frame.byteOffset, frame.byteLength)
}
