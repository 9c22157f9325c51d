// The three lock suites: correctness, tampering, the order in which signatures open, and vectors pinned by hash.
import { bls12_381 } from '@noble/curves/bls12-381.js'
import { ED25519_TORSION_SUBGROUP, ed25519 } from '@noble/curves/ed25519.js'
import { describe, expect, it } from 'vitest'
import { bytesOfHex, concatBytes, toHex } from '../bytes.ts'
import type { LockSuiteName } from '../channel/terms.ts'
import { hashParts, sha256Hex } from '../crypto/hash.ts'
import { type Chain, chainOf, flipped, named, testLockSuite } from '../testing/lock-suite.ts'
import type { LockLink } from './lock-suite.ts'
import { lockSuite, openChain } from './suites.ts'

const names = ['xor', 'schnorr', 'bls'] as const
/**
 * Hashes of the public key, two signed messages and the lock between them. What was locked yesterday must open today.
 */
const pinned: Record<LockSuiteName, string> = {
  bls: '9ae2588d83cc4616dabc24f55c278f6198d3686cf7bb597e25557d56e0cf632d',
  schnorr: 'd87b4b6fec45bcc3a631d6a2ef6a7c255e6c10f4e25fa1b08ced574e102493e8',
  xor: 'aa9202cc7eac5e94e3a10b26c8f5b3239269d8a4a15449967dee5c970f3ff7ee',
}
const lengths: Record<LockSuiteName, number> = { xor: 20, schnorr: 20, bls: 3 }
const chains = Object.fromEntries(names.map(name => [name, chainOf(lockSuite(name), lengths[name])])) as Record<
  LockSuiteName,
  Chain
>

describe.each(names)('%s', name => {
  const { suite } = chains[name]
  testLockSuite(chains[name], name === 'bls' ? 6 : 60)

  it('is pinned', () => {
    const key = suite.keyGen(named('pinned'))
    const [a, b] = [key.sign(named('a')), key.sign(named('b'))]
    const parts = [key.publicKey, a.commitment, a.signature, b.commitment, b.signature, key.lock(a, b)]
    expect(sha256Hex(concatBytes(...parts))).toBe(pinned[name])
  })
})

describe('xor', () => {
  it('takes a wrong lock, and loses by it every earlier signature at the end', () => {
    const { suite, verifier, signed, first, links } = chains.xor
    const bad = links.with(9, { ...links[9]!, lock: flipped(links[9]!.lock, 77) })
    expect(verifier.verifyLocks(first, bad)).toBe(true)
    const opened = openChain(suite, verifier, first, bad, signed.at(-1)!.signature, false)
    expect(opened).toHaveLength(links.length - 9)
  })

  it('opens nothing as printed in the paper, if the last lock is the last signature and σ_{n-1} is locked nowhere', () => {
    const { suite, verifier, signed, first, links } = chains.xor
    const printed = links.with(-1, { ...links.at(-1)!, lock: signed.at(-1)!.signature })
    expect(openChain(suite, verifier, first, printed, signed.at(-1)!.signature, false)).toHaveLength(1)
  })
})

describe('schnorr', () => {
  const { suite, verifier, signed, first, links } = chains.schnorr
  const order = ed25519.Point.Fn.ORDER
  const plusOrder = (scalar: Uint8Array): Uint8Array => {
    const number = BigInt(`0x${toHex(scalar.toReversed())}`) + order
    return bytesOfHex(number.toString(16).padStart(64, '0')).toReversed()
  }

  it('refuses scalars of q and more, for signatures and locks', () => {
    expect(verifier.verify(first, plusOrder(first.signature))).toBe(false)
    const lock = plusOrder(links[0]!.lock)
    expect(verifier.verifyLock(first, links[0]!, lock)).toBe(false)
    expect(verifier.verifyLocks(first, [{ ...links[0]!, lock }])).toBe(false)
    expect(suite.unlock(lock, signed[1]!.signature)).toBeUndefined()
  })

  it('refuses keys with a part of small order, and encodings of points that are not canonical', () => {
    const torsion = ed25519.Point.fromHex(ED25519_TORSION_SUBGROUP[1]!)
    const key = ed25519.Point.BASE.multiply(7n).add(torsion)
    expect(suite.verifier(key.toBytes())).toBeUndefined()
    expect(suite.verifier(torsion.toBytes())).toBeUndefined()
    const beyond = bytesOfHex(`ee${'ff'.repeat(30)}7f`)
    expect(verifier.verifyLock(first, { ...links[0]!, commitment: beyond }, links[0]!.lock)).toBe(false)
  })

  it('accepts an R with a part of small order, also in the middle of a chain', () => {
    const { BASE, Fn } = ed25519.Point
    const secret = 7n
    const publicKey = BASE.multiply(secret).toBytes()
    const steps = [0, 0, 1, 0].map((torsion, at) => {
      const [nonce, message] = [BigInt(at + 1), named(`${at}`)]
      const commitment = BASE.multiply(nonce).add(ed25519.Point.fromHex(ED25519_TORSION_SUBGROUP[torsion]!)).toBytes()
      const halves = [0, 1].map(half => hashParts('lockChallenge', Uint8Array.of(half), commitment, publicKey, message))
      return { message, commitment, s: nonce + secret * BigInt(`0x${toHex(concatBytes(...halves).toReversed())}`) }
    })
    const mixed = steps.slice(1).map((step, at) => ({ ...step, lock: Fn.toBytes(Fn.create(steps[at]!.s - step.s)) }))
    expect(suite.verifier(publicKey)!.verifyLocks(steps[0]!, mixed)).toBe(true)
  })

  it('answers where libsodium would throw: for a lock of zero, and for the same step twice', () => {
    const [one, two] = links as [LockLink, LockLink]
    expect(verifier.verifyLocks(first, [one, { ...two, lock: new Uint8Array(32) }])).toBe(false)
    expect(verifier.verifyLocks(first, [one, one])).toBe(false)
  })

  it('reveals every later signature of a channel with one in the middle, which is why there is one release, at the last index', () => {
    const middle = BigInt(`0x${toHex(signed[10]!.signature.toReversed())}`)
    const lock = BigInt(`0x${toHex(links[10]!.lock.toReversed())}`)
    const later = (((middle - lock) % order) + order) % order
    expect(verifier.verify(links[10]!, bytesOfHex(later.toString(16).padStart(64, '0')).toReversed())).toBe(true)
  })
})

describe('bls', () => {
  it('refuses zero, points outside the subgroup and keys that are none', () => {
    const { suite, verifier, first, links } = chains.bls
    const zero = bls12_381.G2.Point.ZERO.toBytes()
    expect(verifier.verifyLock(first, links[0]!, zero)).toBe(false)
    expect(suite.verifier(bls12_381.G1.Point.ZERO.toBytes())).toBeUndefined()
    // try x = 0, 1, 2 … until one is on the curve; it is outside the subgroup except with a chance of 2^-250
    const outside = Array.from({ length: 40 }, (_, x) => x).find(x => {
      try {
        return !bls12_381.G2.Point.fromHex(`80${'00'.repeat(94)}${x.toString(16).padStart(2, '0')}`).isTorsionFree()
      } catch (error) {
        return /subgroup|torsion/.test(String(error))
      }
    })
    expect(outside).toBeDefined()
    const lock = bytesOfHex(`80${'00'.repeat(94)}${outside!.toString(16).padStart(2, '0')}`)
    expect(verifier.verifyLock(first, links[0]!, lock)).toBe(false)
  })
})
