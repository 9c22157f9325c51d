// Compares the L1 checker with a brute-force search over all orders.
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import type { HistoryEvent, Run, TokenSpent } from '../history.ts'
import { isLinearizable, type Spend, spendsLinearizable } from './linearizability.ts'

/** Tries every order of all answered and any other spends; `usedBy` is the record that consumed the token. */
function someOrderFits(left: readonly Spend[], usedBy: string | undefined): boolean {
  if (left.every(({ verdict }) => verdict === undefined)) return true
  return left.some((next, at) => {
    const rest = left.toSpliced(at, 1)
    const { record, verdict, use, firstUse } = next
    if (rest.some(other => other.verdict !== undefined && other.toMs < next.fromMs)) return false
    const isFree = usedBy === undefined
    if (verdict === undefined) return isFree && someOrderFits(rest, record)
    if (verdict === '10') return !isFree && (firstUse ?? usedBy) === usedBy && someOrderFits(rest, usedBy)
    if (verdict === '01') return someOrderFits(rest, usedBy)
    return isFree && someOrderFits(rest, verdict === '11' && use !== 'released' ? record : undefined)
  })
}

const drawn = fc.record({
  fromMs: fc.nat(9),
  lastsMs: fc.nat(5),
  verdict: fc.constantFrom('11', '10', '10', '00', '01', undefined),
  use: fc.constantFrom('consumed', 'consumed', 'released'),
  firstUse: fc.constantFrom(undefined, undefined, 'r0', 'r1', 'r2'),
})

test('an order is found exactly if there is one', async () => {
  const seen = { true: 0, false: 0 }
  await fc.assert(
    fc.property(fc.array(drawn, { maxLength: 5 }), all => {
      const spends = all.map(
        ({ lastsMs, ...one }, at): Spend => ({
          ...one,
          record: `r${at}`,
          toMs: one.verdict === undefined ? Infinity : one.fromMs + lastsMs,
        }),
      )
      const expected = someOrderFits(spends, undefined)
      seen[`${expected}`] += 1
      expect(isLinearizable(spends)).toBe(expected)
    }),
    { numRuns: 5_000, seed: 11 },
  )
  expect(Math.min(seen.true, seen.false)).toBeGreaterThan(500)
})

let call = 0

/** A call of a record, with what it is told about each token. */
function spend(record: string, from: number, to?: number, ...told: readonly Partial<TokenSpent>[]): HistoryEvent[] {
  const token = { serial: 's', payload: 'p', verdict: undefined }
  const result = { type: 'return', result: 'ok', code: undefined, height: 1 } as const
  const invoke = { at: from, type: 'invoke', call: ++call, client: 'c', record, tokens: [token] } as const
  return to === undefined
    ? [invoke]
    : [invoke, { at: to, call, ...result, tokens: told.map(one => ({ ...token, ...one })) }]
}

const verdictOn = (...events: readonly HistoryEvent[][]): string =>
  spendsLinearizable({ history: events.flat() } as unknown as Run).verdict

test('all tokens agree on one order of records', () => {
  const [won, lost] = [{ verdict: '11' }, { verdict: '10' }] as const
  const [wonOther, lostOther] = [
    { ...won, serial: 't' },
    { ...lost, serial: 't' },
  ]
  expect(verdictOn(spend('a', 0, 9, won, wonOther), spend('b', 0, 9, lost, lostOther))).toBe('holds')
  expect(verdictOn(spend('a', 0, 9, won, lostOther), spend('b', 0, 9, lost, wonOther))).toBe('broken')
  const chain = [spend('a', 5, 9, won), spend('b', 0, 9, lost, wonOther)]
  expect(verdictOn(...chain, spend('c', 0, 5, lostOther))).toBe('holds')
  expect(verdictOn(...chain, spend('c', 0, 4, lostOther))).toBe('broken')
})

test.for([
  [{ verdict: '11' }, { verdict: '00', reason: 'expired' }],
  [
    { verdict: '00', reason: 'unpublished' },
    { verdict: '11', use: 'released' },
  ],
] as const)('%o never comes after %o', ([first, second]) => {
  expect(verdictOn(spend('a', 0, 1, first), spend('b', 2, 3, second))).toBe('holds')
  expect(verdictOn(spend('a', 2, 3, first), spend('b', 0, 1, second))).toBe('broken')
})

test('an answer has a verdict on each token', () => {
  expect(verdictOn(spend('a', 0, 1, {}))).toBe('broken')
})

test('a record that is handed in again is one, from the first call on', () => {
  const duplicate = spend('b', 4, 5, { verdict: '10', firstUse: 'a' })
  const repeated = spend('a', 9, 10, { verdict: '11' })
  expect(verdictOn(spend('a', 2), duplicate, repeated)).toBe('holds')
  expect(verdictOn(duplicate, repeated)).toBe('broken')
})
