// The certified leaves: each verdict has one encoding, and impossible verdicts have none.
import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { Reader, toHex, Writer } from './bytes.ts'
import {
  arbitraryRecordVerdict,
  arbitraryTransactionVerdict,
  decoded,
  digestOfName,
  expectCanonical,
  expectNoPrefix,
  paymentVerdict,
} from './testing/fixtures.ts'
import {
  decodeRecordVerdict,
  decodeTransactionVerdict,
  encodeRecordVerdict,
  encodeTransactionVerdict,
  readChannelStatus,
  recordLeafHash,
  type SettledBy,
  type TokenVerdict,
  transactionLeafHash,
  writeChannelStatus,
} from './verdict.ts'

it('transaction leaves', async () => {
  await fc.assert(
    fc.property(arbitraryTransactionVerdict, leaf => {
      expect(decodeTransactionVerdict(encodeTransactionVerdict(leaf))).toEqual(leaf)
    }),
  )
  for (const leaf of await fc.sample(arbitraryTransactionVerdict, { numRuns: 8, seed: 5 })) {
    expectCanonical(decodeTransactionVerdict, encodeTransactionVerdict, encodeTransactionVerdict(leaf))
    expectNoPrefix(decodeTransactionVerdict, encodeTransactionVerdict(leaf))
  }
})

it('record leaves', async () => {
  await fc.assert(
    fc.property(arbitraryRecordVerdict, leaf => {
      expect(decodeRecordVerdict(encodeRecordVerdict(leaf))).toEqual(leaf)
    }),
  )
  for (const leaf of await fc.sample(arbitraryRecordVerdict, { numRuns: 8, seed: 5 })) {
    expectCanonical(decodeRecordVerdict, encodeRecordVerdict, encodeRecordVerdict(leaf))
    expectNoPrefix(decodeRecordVerdict, encodeRecordVerdict(leaf))
  }
})

describe('refuses verdicts that contradict themselves', () => {
  const leaf = paymentVerdict(0)
  const firstUse = { record: digestOfName('r'), transaction: 0, payload: digestOfName('p') }
  it.each<[string, Partial<TokenVerdict>]>([
    ['a first use of a valid token', { firstUse }],
    ['an altered token that is consumed', { verdict: '01', reason: 'altered' }],
    ['a duplicate that is released', { verdict: '10', reason: 'duplicate', use: 'released', firstUse }],
    ['a valid token that is charged', { charged: true }],
  ])('%s', (_, change) => {
    const bytes = encodeTransactionVerdict({ ...leaf, tokens: [{ ...leaf.tokens[0]!, ...change }] })
    expect(decoded(decodeTransactionVerdict, bytes)).toEqual({ code: 'malformed' })
  })
})

it('the two kinds of leaf never share a hash', () => {
  const bytes = Uint8Array.of(1, 2, 3)
  expect(toHex(recordLeafHash(bytes))).not.toBe(toHex(transactionLeafHash(bytes)))
})

it('only a vendor contests a close, and only with a later payment', () => {
  const read = (by: SettledBy, contestedAt: number) => () => {
    const status = {
      channel: digestOfName('c'),
      state: 'settled',
      index: 7,
      paid: 7n,
      returned: 0n,
      windowEnd: 0,
    } as const
    return readChannelStatus(new Reader(writeChannelStatus(new Writer(128), { ...status, by, contestedAt }).finish()))
  }
  expect(read('vendor', 6)().contestedAt).toBe(6)
  expect(read('vendor', 7)).toThrow('contested by nobody')
  expect(read('joint', 6)).toThrow('contested by nobody')
})
