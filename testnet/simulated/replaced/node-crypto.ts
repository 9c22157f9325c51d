// node:crypto and the global `crypto` of the simulated build: what is random follows from the seed, for each process apart.

import * as real from 'node:crypto'
import { chargeCheck } from '../costs.ts'
import { currentRandom, currentScheduler } from '../scheduler.ts'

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

// Reading a key costs as much as a signature, and the few keys of a world are read over and over.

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

// Most simulated worlds sign with hashes over the public key and the message: a forger who knows no better is found out as well, and half of the
// processor time was spent on signatures.

const seeds = new WeakMap<real.KeyObject, readonly [number, number]>()

/** The same for both halves of a key. */
function seedOf(key: real.KeyObject): readonly [number, number] {
  const known = seeds.get(key)
  if (known) return known
  const half = key.type === 'private' ? real.createPublicKey(key) : key
  const digest = real
    .createHash('sha256')
    .update(half.export({ format: 'der', type: 'spki' }))
    .digest()
  const seed = [digest.readInt32LE(0), digest.readInt32LE(4)] as const
  seeds.set(key, seed)
  return seed
}

/** 64 bits of hash, spread over the length of a signature. */
function hashedSignature(message: Uint8Array, key: real.KeyObject): Buffer {
  let [a, b] = seedOf(key)
  for (let i = 0; i < message.length; i++) {
    a = Math.imul(a ^ message[i]!, 0x01000193)
    b = Math.imul((b << 5) ^ (b >>> 27) ^ message[i]!, 0x2c1b3c6d)
  }
  const signature = Buffer.allocUnsafe(64)
  for (let i = 0; i < 64; i += 4) {
    a = Math.imul(a ^ (a >>> 15) ^ b, 0x735a2d97)
    b = Math.imul(b ^ (b >>> 13) ^ a, 0x21f0aaad)
    signature.writeInt32LE(a ^ (b >>> 16), i)
  }
  // a record's last byte tells a signature of its own from a shared one, as Ed25519 leaves its top bits free
  signature[63]! &= 15
  return signature
}

export function sign(algorithm: null, message: Uint8Array, key: real.KeyObject): Buffer {
  return currentScheduler()?.signsWithHashes ? hashedSignature(message, key) : real.sign(algorithm, message, key)
}

export function verify(algorithm: null, message: Uint8Array, key: real.KeyObject, signature: Uint8Array): boolean {
  chargeCheck(message)
  if (!currentScheduler()?.signsWithHashes) return real.verify(algorithm, message, key, signature)
  return hashedSignature(message, key).equals(signature)
}

export default { ...real, createPrivateKey, createPublicKey, randomBytes, randomInt, randomUUID, sign, verify }
