// The lanes give the digests of node:crypto, really run, and give way to it where they cannot be trusted.
import { createHash } from 'node:crypto'
import * as fc from 'fast-check'
import { afterEach, expect, it, vi } from 'vitest'
import { concatBytes, toHex } from '../bytes.ts'
import { nodeCrypto } from '../platform.ts'
import { beginBatch, checkedLanes, placedBytesMax } from './hash-lanes.ts'

afterEach(() => {
  vi.unstubAllGlobals()
  vi.restoreAllMocks()
})

const noise = (length: number, seed: number) =>
  createHash('shake128', { outputLength: length }).update(String(seed)).digest()

/** Writes messages in place, with three bytes too many, and every third in parts. Bytes between the digests must stay. */
function expectDigestsOfNode(messages: readonly Uint8Array[], stride = 32): void {
  const digests = new Uint8Array(3 + messages.length * stride).fill(0xee).subarray(3)
  const batch = beginBatch(messages.length, digests)
  for (const [n, message] of messages.entries()) {
    if (n % 3 === 2) batch.addParts(message.subarray(0, 7), message.subarray(7), n * stride)
    else {
      batch.bytes.set(concatBytes(message, Uint8Array.of(1, 2, 3)), batch.placeOf(message.length))
      batch.add(message.length, n * stride)
    }
  }
  batch.end()
  const expected = messages.map(message =>
    createHash('sha256')
      .update(message)
      .digest('hex')
      .padEnd(2 * stride, 'e'),
  )
  expect(toHex(digests)).toBe(expected.join(''))
}

it('equals node:crypto for every length up to 320 bytes, in batches of up to nine', () => {
  // longest first, so that each message finds the remains of a longer one in its lane
  for (let length = 320; length >= 0; length--)
    for (let count = 0; count <= 9; count++)
      expectDigestsOfNode(Array.from({ length: count }, (_, n) => noise(length, 10 * length + n)))
})

it('equals node:crypto for batches of mixed lengths', async () => {
  const length = fc.oneof({ arbitrary: fc.nat(260), weight: 20 }, { arbitrary: fc.nat(70_000), weight: 1 })
  const messages = fc.array(
    fc.tuple(length, fc.nat()).map(drawn => noise(...drawn)),
    { maxLength: 80, size: 'max' },
  )
  await fc.assert(fc.property(messages, fc.integer({ min: 32, max: 96 }), expectDigestsOfNode), {
    seed: 1_804,
    numRuns: 200,
  })
  expectDigestsOfNode(Array.from({ length: 5_000 }, (_, n) => noise(n % 251, n)))
})

it.each([
  [100, 114, 0],
  [4, 247, 0],
  [7, 114, 0],
  [3, 114, 0],
  [4, 248, 4],
])('of %i messages of %i bytes, leaves %i to node:crypto', (count, length, plain) => {
  // the first use checks the lanes against node:crypto
  expectDigestsOfNode(Array(4).fill(noise(1, 0)))
  const hash = vi.spyOn(nodeCrypto!, 'hash')
  expectDigestsOfNode(Array(count).fill(noise(length, 0)))
  expect(hash).toHaveBeenCalledTimes(plain)
})

it('leaves nothing of a batch that broke off', () => {
  const broken = beginBatch(8, new Uint8Array(8 * 96))
  for (const n of [5, 6, 7]) broken.addParts(noise(9, n), noise(1, n), n * 96)
  expectDigestsOfNode([0, 1, 2, 3].map(n => noise(10, n)))
})

it.each([3, 4])('has a place for the longest message among %i, and takes longer ones in parts', count => {
  expectDigestsOfNode([placedBytesMax, 9, 3 * placedBytesMax, 9].slice(0, count).map(length => noise(length, 1)))
  expect(() => beginBatch(count, new Uint8Array(128)).placeOf(placedBytesMax + 1)).toThrow(RangeError)
})

const real = Reflect.get(globalThis, 'WebAssembly')

function refuse(): never {
  throw new RangeError('not on this machine')
}

it.each([
  ['WebAssembly', undefined],
  ['vectors', { Module: refuse, Instance: real.Instance }],
  ['address space', { Module: real.Module, Instance: refuse }],
])('has no lanes without %s', (_, platform) => {
  expect(checkedLanes()).toBeDefined()
  vi.stubGlobal('WebAssembly', platform)
  expect(checkedLanes()).toBeUndefined()
})

it.each([0, 1, 2, 3])('warns and has no lanes if lane %i gets one bit wrong for long messages', lane => {
  class Faulty {
    exports
    constructor(module: object) {
      const { compress, memory } = new real.Instance(module).exports
      const faulty = (from: number, to: number) => {
        compress(from, to)
        if (to - from === 256) new Uint32Array(memory.buffer)[lane]! ^= 1
      }
      this.exports = { compress: faulty, memory }
    }
  }
  vi.stubGlobal('WebAssembly', { Module: real.Module, Instance: Faulty })
  const warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => {})
  expect(checkedLanes()).toBeUndefined()
  expect(warn).toHaveBeenCalledOnce()
})
