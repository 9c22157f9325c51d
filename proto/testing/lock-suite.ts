// What every lock suite has to do, also the one that stands in for BLS in simulated worlds.
import * as fc from 'fast-check'
import { expect, it } from 'vitest'
import { concatBytes, toHex } from '../bytes.ts'
import { sha256 } from '../crypto/hash.ts'
import type { LockLink, LockSuite, LockVerifier, SecretSignature } from '../locks/lock-suite.ts'
import { firstBadLock, openChain } from '../locks/suites.ts'

export const named = (text: string): Uint8Array => sha256(Buffer.from(text))

export interface Chain {
  readonly suite: LockSuite
  readonly verifier: LockVerifier
  readonly signed: readonly SecretSignature[]
  readonly first: SecretSignature
  readonly links: readonly LockLink[]
}

/** Signs `length` + 1 messages and locks each to the one before. */
export function chainOf(suite: LockSuite, length: number, seed = 'channel'): Chain {
  const key = suite.keyGen(named(seed))
  const signed = Array.from({ length: length + 1 }, (_, index) => key.sign(named(`${seed} ${index}`)))
  const links = signed
    .slice(1)
    .map(({ message, commitment }, at) => ({ message, commitment, lock: key.lock(signed[at]!, signed[at + 1]!) }))
  return { suite, verifier: suite.verifier(key.publicKey)!, signed, first: signed[0]!, links }
}

export const flipped = (bytes: Uint8Array, bit: number): Uint8Array => {
  const copy = new Uint8Array(bytes)
  copy[(bit >> 3) % copy.length]! ^= 1 << (bit & 7)
  return copy
}

/** Declares the tests of a chain's suite. `numRuns` is the number of random changes that each of them tries. */
export function testLockSuite(chain: Chain, numRuns: number): void {
  testOpening(chain, numRuns)
  if (chain.suite.isVerifiable) testArrival(chain, numRuns)
}

function testOpening({ suite, verifier, signed, first, links }: Chain, numRuns: number): void {
  const length = links.length

  it('checks every lock on its own and all together, and opens all signatures from the last one backwards', () => {
    const previous = [first, ...links]
    for (const [at, link] of links.entries()) expect(verifier.verifyLock(previous[at]!, link, link.lock)).toBe(true)
    expect(verifier.verifyLocks(first, links)).toBe(true)
    const released = signed.at(-1)!.signature
    const opened = openChain(suite, verifier, first, links, released, false)
    expect(opened.map(toHex)).toEqual(signed.map(({ signature }) => toHex(signature)).reverse())
    expect(openChain(suite, verifier, first, links, released, true)).toEqual(opened)
    expect(opened.every((signature, at) => verifier.verify(previous[length - at]!, signature))).toBe(true)
  })

  it('gives nothing away before the release: no lock and no sum of neighbours is a signature', () => {
    for (const { signature } of signed)
      for (const link of links) expect(toHex(link.lock)).not.toContain(toHex(signature).slice(0, 32))
    expect(openChain(suite, verifier, first, links, links.at(-1)!.lock, true)).toEqual([])
    expect(openChain(suite, verifier, first, links, new Uint8Array(suite.signatureBytes), true)).toEqual([])
  })

  it('has one signature of a message, of fixed length, and takes no other bytes for it', async () => {
    const { message, commitment, signature } = signed[1]!
    expect([commitment.length, links[0]!.lock.length, signature.length]).toEqual([
      suite.commitmentBytes,
      suite.lockBytes,
      suite.signatureBytes,
    ])
    expect(verifier.verify({ message, commitment }, signature)).toBe(true)
    expect(verifier.verify({ message: named('another'), commitment }, signature)).toBe(false)
    expect(verifier.verify({ message, commitment }, concatBytes(signature, Uint8Array.of(0)))).toBe(false)
    expect(verifier.verify({ message, commitment: concatBytes(commitment, Uint8Array.of(1)) }, signature)).toBe(false)
    expect(suite.verifier(new Uint8Array(32))).toBeUndefined()
    expect(suite.verifier(new Uint8Array(48))).toBeUndefined()
    await fc.assert(
      fc.property(fc.nat(suite.signatureBytes * 8 - 1), bit => {
        expect(verifier.verify({ message, commitment }, flipped(signature, bit))).toBe(false)
      }),
      { numRuns },
    )
  })

  it('opens nothing before a lock that is none', () => {
    const bad = links.with(-1, { ...links.at(-1)!, lock: new Uint8Array(3) })
    expect(openChain(suite, verifier, first, bad, signed.at(-1)!.signature, true)).toHaveLength(1)
  })
}

function testArrival(chain: Chain, numRuns: number): void {
  const { suite, verifier, first, links } = chain
  const previous = [first, ...links]

  it('finds any tampering with lock, commitment, message or order, alone and in a batch, and names the link', async () => {
    const kinds =
      suite.commitmentBytes === 0 ? (['lock', 'message'] as const) : (['lock', 'message', 'commitment'] as const)
    await fc.assert(
      fc.property(fc.nat(links.length - 1), fc.constantFrom(...kinds), fc.nat(2000), (at, kind, bit) => {
        const bad = { ...links[at]!, [kind]: flipped(links[at]![kind], bit) }
        expect(verifier.verifyLock(previous[at]!, bad, bad.lock)).toBe(false)
        const batch = links.with(at, bad)
        expect(verifier.verifyLocks(first, batch)).toBe(false)
        expect(firstBadLock(verifier, first, batch)).toBe(at)
      }),
      { numRuns },
    )
    expect(verifier.verifyLock(previous[1]!, links[0]!, links[0]!.lock)).toBe(false)
    expect(verifier.verifyLock(first, links[1]!, links[1]!.lock)).toBe(false)
    expect(firstBadLock(verifier, first, links)).toBeUndefined()
  })

  it('finds two wrong locks whose errors cancel out', () => {
    const swapped = links
      .with(0, { ...links[0]!, lock: links[1]!.lock })
      .with(1, { ...links[1]!, lock: links[0]!.lock })
    expect(verifier.verifyLocks(first, swapped)).toBe(false)
    expect(firstBadLock(verifier, first, swapped)).toBe(0)
  })

  it('refuses a commitment that is none, and signs only digests', () => {
    const [one, commitment] = [links[0]!, Uint8Array.of(1)]
    for (const [before, after] of [
      [{ ...first, commitment }, one],
      [first, { ...one, commitment }],
    ] as const) {
      expect(verifier.verifyLock(before, after, one.lock)).toBe(false)
      expect(verifier.verifyLocks(before, [after])).toBe(false)
    }
    expect(firstBadLock(verifier, first, [])).toBeUndefined()
    expect(() => suite.keyGen(named('key')).sign(new Uint8Array(31))).toThrow('is 32 bytes')
  })

  it('refuses a chain under another key', () => {
    const other = chainOf(suite, 1, 'another channel')
    expect(verifier.verifyLocks(other.first, other.links)).toBe(false)
    expect(verifier.verifyLock(other.first, other.links[0]!, other.links[0]!.lock)).toBe(false)
  })
}
