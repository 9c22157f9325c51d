// The default suite: Schnorr signatures s·G = R + e·P on edwards25519, where R is shown at once and s is locked. With
// S_i = R_i + e_i·P, the lock ℓk_i = s_{i-1} - s_i (mod q) is checked on arrival by ℓk_i·G = S_{i-1} - S_i, and
// opened by s_{i-1} = ℓk_i + s_i.
// Every equation is multiplied by the cofactor 8 (as in RFC 8032 and ZIP 215).
import { ed25519 } from '@noble/curves/ed25519.js'
import { bytesEqual, concatBytes, toHex } from '../bytes.ts'
import { type Domain, hashParts } from '../crypto/hash.ts'
import { publicKeyFault } from '../crypto/public-key.ts'
import { requireSodium, sodium } from '../crypto/sodium.ts'
import { type LockedStep, type LockLink, type LockSuite, type LockVerifier, messageBytes } from './lock-suite.ts'

const Point = ed25519.Point
type Point = InstanceType<typeof Point>
const order = Point.Fn.ORDER
const mod = (value: bigint): bigint => ((value % order) + order) % order

const scalarBytes = 32

// A window of 6 bits: a table of 1,408 points (290 kB) for each channel, against 4,096 points for the 8 bits that
// noble uses for its base point.
const tableWindowBits = 6
// The table pays off after 12 multiplications. Honest payments need only one, because libsodium checks the others.
const tableAfter = 12

/** Little-endian, as Ed25519 writes its scalars. */
const numberOf = (bytes: Uint8Array): bigint => BigInt(`0x${toHex(bytes.toReversed())}`)

const scalarToBytes = (scalar: bigint): Uint8Array => Point.Fn.toBytes(scalar)

/** Returns undefined if the number is q or more, because a scalar has only one encoding. */
function scalarOf(bytes: Uint8Array): bigint | undefined {
  if (bytes.length !== scalarBytes) return undefined
  const scalar = numberOf(bytes)
  return scalar < order ? scalar : undefined
}

/** Reduces 512 bits of hash modulo q, which is practically uniform. */
function hashToScalar(domain: Domain, ...parts: Uint8Array[]): bigint {
  const halves = [0, 1].map(half => hashParts(domain, Uint8Array.of(half), ...parts))
  return numberOf(concatBytes(...halves)) % order
}

const challengeOf = (publicKey: Uint8Array, { commitment, message }: LockedStep): bigint =>
  hashToScalar('lockChallenge', commitment, publicKey, message)

/** Decodes a point, if the bytes are its canonical encoding. */
function pointOf(bytes: Uint8Array): Point | undefined {
  try {
    return Point.fromBytes(bytes)
  } catch {
    return undefined
  }
}

const times = (point: Point, scalar: bigint): Point => (scalar === 0n ? Point.ZERO : point.multiplyUnsafe(scalar))

/** Returns scalar·G, in constant time. Throws for 0. */
function timesBase(scalar: Uint8Array): Uint8Array {
  const product = new Uint8Array(32)
  requireSodium().crypto_scalarmult_ed25519_base_noclamp(product, scalar)
  return product
}

class SchnorrVerifier implements LockVerifier {
  readonly #publicKey: Uint8Array
  readonly #point: Point
  #multiplications = 0
  /** The R of the last lock that held, which is therefore a canonical encoding. */
  #lastCommitment: Uint8Array | undefined

  constructor(publicKey: Uint8Array) {
    this.#publicKey = publicKey
    this.#point = Point.fromBytes(publicKey)
  }

  #timesKey(scalar: bigint): Point {
    this.#multiplications += 1
    if (this.#multiplications === tableAfter) this.#point.precompute(tableWindowBits, false)
    return times(this.#point, scalar)
  }

  verifyLock(previous: LockedStep, next: LockedStep, lock: Uint8Array): boolean {
    const scalar = scalarOf(lock)
    if (scalar === undefined || previous.message.length !== messageBytes || next.message.length !== messageBytes)
      return false
    const ofKey = mod(challengeOf(this.#publicKey, next) - challengeOf(this.#publicKey, previous))
    const isExact = scalar !== 0n && this.#holdsExactly(previous.commitment, next.commitment, lock, ofKey)
    if (!isExact) {
      const [before, after] = [pointOf(previous.commitment), pointOf(next.commitment)]
      if (!before || !after) return false
      if (!isZeroTimesCofactor(times(Point.BASE, scalar).add(this.#timesKey(ofKey)).add(after).subtract(before)))
        return false
    }
    this.#lastCommitment = next.commitment
    return true
  }

  /**
   * Checks R_i = R_{i-1} - ℓk_i·G - (e_i - e_{i-1})·P with libsodium, without the cofactor. Honest locks pass, and what
   * passes also holds with the cofactor. False decides nothing.
   */
  #holdsExactly(before: Uint8Array, after: Uint8Array, lock: Uint8Array, ofKey: bigint): boolean {
    // libsodium refuses to multiply by 0, and subtracts from points in any encoding
    if (!sodium || ofKey === 0n || !this.#lastCommitment || !bytesEqual(before, this.#lastCommitment)) return false
    const point = new Uint8Array(32)
    sodium.crypto_scalarmult_ed25519_noclamp(point, scalarToBytes(ofKey), this.#publicKey)
    sodium.crypto_core_ed25519_sub(point, before, point)
    sodium.crypto_core_ed25519_sub(point, point, timesBase(lock))
    return bytesEqual(point, after)
  }

  /** One after the other: in libsodium, that is faster than one multi-scalar multiplication in JavaScript. */
  verifyLocks(first: LockedStep, links: readonly LockLink[]): boolean {
    return links.every((link, at) => this.verifyLock(links[at - 1] ?? first, link, link.lock))
  }

  verify(step: LockedStep, signature: Uint8Array): boolean {
    const [scalar, commitment] = [scalarOf(signature), pointOf(step.commitment)]
    if (scalar === undefined || !commitment || step.message.length !== messageBytes) return false
    const target = commitment.add(this.#timesKey(challengeOf(this.#publicKey, step)))
    return isZeroTimesCofactor(times(Point.BASE, scalar).subtract(target))
  }
}

const isZeroTimesCofactor = (point: Point): boolean => point.clearCofactor().is0()

export const schnorrSuite: LockSuite = {
  isVerifiable: true,
  commitmentBytes: 32,
  lockBytes: scalarBytes,
  signatureBytes: scalarBytes,

  keyGen(seed) {
    const secret = hashToScalar('lockKey', Uint8Array.of(2), seed)
    const secretBytes = scalarToBytes(secret)
    const publicKey = timesBase(secretBytes)
    return {
      publicKey,
      // The message is a digest that binds channel, index and content, so another message gets another nonce.
      sign(message) {
        if (message.length !== messageBytes) throw new RangeError('a message that is signed is 32 bytes')
        const nonce = hashToScalar('lockNonce', secretBytes, message)
        const commitment = timesBase(scalarToBytes(nonce))
        const challenge = challengeOf(publicKey, { commitment, message })
        return { message, commitment, signature: scalarToBytes(mod(nonce + challenge * secret)) }
      },
      lock: (previous, next) => scalarToBytes(mod(numberOf(previous.signature) - numberOf(next.signature))),
    }
  },

  unlock(lock, next) {
    const difference = scalarOf(lock)
    const scalar = scalarOf(next)
    return difference === undefined || scalar === undefined ? undefined : scalarToBytes(mod(difference + scalar))
  },

  verifier: publicKey => (publicKeyFault(publicKey) === undefined ? new SchnorrVerifier(publicKey) : undefined),
}
