// node:crypto and the global `crypto` of the simulated build. Each process has its own random stream, derived from the
// seed.

import * as real from 'node:crypto'
import { currentRandom } from '../scheduler.ts'

export * from 'node:crypto'

/** Fills a typed array with random bytes. */
export function fill<T extends NodeJS.ArrayBufferView>(array: T): T {
  const random = currentRandom()
  if (!random) return real.randomFillSync(array)
  const bytes = new Uint8Array(array.buffer, array.byteOffset, array.byteLength)
  for (let i = 0; i < bytes.length; i++) bytes[i] = random.below(256)
  return array
}

export const randomBytes = (size: number): Buffer => fill(Buffer.alloc(size))

/** A whole number from `min`, or 0, to `max` − 1. */
export function randomInt(min: number, max?: number): number {
  const random = currentRandom()
  const [low, high] = max === undefined ? [0, min] : [min, max]
  if (!random) return real.randomInt(low, high)
  // 53 bits, as many as a number holds
  const fraction = (random.uint32() * 2 ** 21 + random.below(2 ** 21)) / 2 ** 53
  return low + Math.floor(fraction * (high - low))
}

export function randomUUID(): string {
  const bytes = randomBytes(16)
  bytes[6] = (bytes[6]! & 0x0f) | 0x40
  bytes[8] = (bytes[8]! & 0x3f) | 0x80
  return bytes.toString('hex').replace(/^(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-')
}

// Parsed keys are cached: parsing costs as much as a signature, and a simulation parses the same few keys again and
// again.

type KeyInput = { readonly key: unknown } | real.KeyObject

const keys = new Map<string, real.KeyObject>()
const keysMax = 10_000

/** Keeps the keys that are read from bytes or from a JWK. */
const remembered =
  (kind: string, read: (input: never) => real.KeyObject) =>
  (input: KeyInput): real.KeyObject => {
    if (input instanceof real.KeyObject) return read(input as never)
    const { key } = input
    const name = kind + (key instanceof Uint8Array ? Buffer.from(key).toString('latin1') : JSON.stringify(key))
    const known = keys.get(name) ?? read(input as never)
    if (keys.size >= keysMax) keys.clear()
    keys.set(name, known)
    return known
  }

export const createPrivateKey = remembered('private', real.createPrivateKey)
export const createPublicKey = remembered('public', real.createPublicKey)

export default { ...real, createPrivateKey, createPublicKey, randomBytes, randomInt, randomUUID }
