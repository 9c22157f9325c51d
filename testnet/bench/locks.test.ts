// Counts each party's cryptographic operations in real channels, so that a rule change that adds a signature fails
// here.
//
// A "locked signature" uses the channel's key. Hashes are those of the payment chain and its anchors. In longer
// channels, the client recomputes its chain in blocks of 1,024, which is one more hash for each payment.
//
// For ten payments, the paper counts 10 f + 9 h (hashes of the chain and of the locks), one signature and one further
// operation, which it calls s, for the client, and 10 f for the vendor. It checks no lock before the release.
import { describe, expect, it } from 'vitest'
import { type Counts, countedCalls } from './counted-channel.ts'
import { measureFlatness, measurePhases } from './locks.ts'

/** Fills in 0 for the operations that are not named. */
const counts = (named: Partial<Counts>): Counts =>
  Object.fromEntries(countedCalls.map(call => [call, named[call] ?? 0])) as Counts

const expected = (n: number, isVerifiable: boolean) => ({
  setup: {
    // The client signs the terms and payment 0. It computes the chain once down to its anchor, and again when it starts
    // to pay.
    client: counts({
      'signatures made': 2,
      'signatures verified': 1,
      'locked signatures made': 1,
      'chain hashes': 2 * n + 1,
    }),
    vendor: counts({ 'signatures made': 1, 'signatures verified': 2, 'chain hashes': 1 }),
    bank: counts({ 'signatures made': 1, 'signatures verified': 2 }),
  },
  payments: {
    client: counts({ 'signatures made': n, 'locked signatures made': n, 'locks made': n }),
    vendor: counts({ 'signatures verified': n, 'locks verified': n, 'chain hashes': n }),
    bank: counts({}),
  },
  release: {
    // the client signs its close, and the index that the vendor then signs
    client: counts({ 'signatures made': 2, 'signatures verified': 1 }),
    vendor: counts({
      'signatures made': 1,
      'signatures verified': 1,
      'locked signatures opened': n,
      // The released signature is verified at the close and when the chain opens. A suite that cannot verify locks also
      // verifies each opened one.
      'locked signatures verified': isVerifiable ? 2 : n + 2,
    }),
    bank: counts({}),
  },
})

describe.each([
  ['xor', false],
  ['schnorr', true],
  ['bls', true],
] as const)('a channel of %s', (suite, isVerifiable) => {
  // two sizes show that a cost is linear, and pairings are slow
  it.each(suite === 'bls' ? [3, 5] : [10, 20])(
    'costs each party the same calls for each of %i payments, and beside them no more but for chain and receipts',
    n => {
      const { setup, payments, release } = measurePhases(suite, n, 'counted')
      expect({ setup: setup.counts, payments: payments.counts, release: release.counts }).toEqual(
        expected(n, isVerifiable),
      )
    },
  )
})

it('measures the same bytes for a payment wherever it stands in a channel', async () => {
  const labels: string[] = []
  const bytes = new Set<number>()
  for await (const cost of measureFlatness('xor', new AbortController().signal, 1_000, 10)) {
    labels.push(cost.label)
    bytes.add(cost.bytes)
  }
  expect(labels).toEqual([
    'the last 10 of 10',
    'the last 10 of 100',
    'the first 10 of 1000',
    '10 in the middle of 1000',
    'the last 10 of 1000',
  ])
  expect([...bytes]).toEqual([258])
})
