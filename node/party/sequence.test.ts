import { describe, expect, it } from 'vitest'
import { zeroDigest } from '../../proto/crypto/hash.ts'
import { appendToSequence, checkAgainstLedger, decideInSequence, emptySequence, nextInSequence } from './sequence.ts'

const three = ['a', 'b', 'c'].reduce(appendToSequence, emptySequence)
const decidedOne = decideInSequence(three, 'a', false).sequence

describe('an own stream', () => {
  it('N1: numbers records on from the last one, open ones included', () => {
    expect(nextInSequence(emptySequence)).toEqual({ number: 1, previous: zeroDigest })
    expect(nextInSequence(three)).toEqual({ number: 4, previous: 'c' })
    expect(three.open.map(({ number }) => number)).toEqual([1, 2, 3])
  })

  it('N2: is decided in order, and a refusal voids what follows', () => {
    expect(decidedOne).toEqual({ decided: { number: 1, digest: 'a' }, open: three.open.slice(1) })
    const { sequence, voided } = decideInSequence(decidedOne, 'b', true)
    expect(voided.map(({ digest }) => digest)).toEqual(['b', 'c'])
    expect(nextInSequence(sequence)).toEqual({ number: 2, previous: 'a' })
    expect(() => decideInSequence(three, 'b', false)).toThrow(expect.objectContaining({ code: 'bug' }))
  })

  it('N3: is behind if the ledger holds what it does not', () => {
    const check = (number: number, digest: string) => () =>
      checkAgainstLedger(decidedOne, { number, digest }, 'records')
    const behind = expect.objectContaining({ code: 'store_behind' })
    for (const [number, digest] of [
      [0, zeroDigest],
      [1, 'a'],
      [2, 'b'],
      [3, 'c'],
    ] as const)
      expect(check(number, digest)).not.toThrow()
    expect(check(4, 'd')).toThrow('up to number 4, this store only up to 3')
    for (const number of [1, 2, 3]) {
      expect(check(number, 'other')).toThrow(behind)
      expect(check(number, 'other')).toThrow(`another record under number ${number}`)
    }
    expect(() => checkAgainstLedger(emptySequence, { number: 1, digest: 'a' }, 'records')).toThrow(behind)
  })
})
