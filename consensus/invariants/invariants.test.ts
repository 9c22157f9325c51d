// A checker that cannot fail would make every pass worthless.
import { describe, expect, test } from 'vitest'
import type { Vote } from '../../proto/chain.ts'
import { zeroDigest } from '../../proto/crypto/hash.ts'
import { child, genesis, record, toyOutcome, vote as voteOf } from '../testing/lone.ts'
import type { FinalBlock } from '../types.ts'
import { createAgreement } from './agreement.ts'
import type { Observation } from './invariant.ts'
import { createOutcomes } from './outcomes.ts'
import { createValidity } from './validity.ts'
import { createVotes } from './votes.ts'

const finalAfter = (parent: FinalBlock, view: number, records: readonly string[] = []): FinalBlock => {
  const block = child(parent.block, view, { records })
  return { block, outcome: toyOutcome(block) }
}
const finalizes = (node: number, final: FinalBlock, own = final.outcome): Observation => ({
  at: 0,
  node,
  type: 'finalizes',
  final,
  own,
})

describe('checkers can fail', () => {
  test('I1: two blocks at a height, and a chain that does not continue', () => {
    const agreement = createAgreement()
    expect(agreement.observe(finalizes(0, finalAfter(genesis, 1)))).toBeUndefined()
    expect(agreement.observe(finalizes(1, finalAfter(genesis, 1)))).toBeUndefined()
    expect(agreement.observe(finalizes(2, finalAfter(genesis, 2)))).toContain('height 1')
    expect(agreement.observe(finalizes(0, finalAfter(finalAfter(genesis, 2), 3)))).toContain('height 2')
  })

  test('I1: a record in two final blocks', () => {
    const validity = createValidity(genesis.block.header.network, () => Number.POSITIVE_INFINITY)
    const first = finalAfter(genesis, 1, [record(1)])
    for (const node of [0, 1]) expect(validity.observe(finalizes(node, first))).toBeUndefined()
    expect(validity.observe(finalizes(0, finalAfter(first, 2, [record(1)])))).toContain('repeats a record')
  })

  test('I5: an own outcome that is not the certified one, and two certified ones', () => {
    const outcomes = createOutcomes()
    const final = finalAfter(genesis, 1)
    expect(outcomes.observe(finalizes(0, final))).toBeUndefined()
    expect(outcomes.observe(finalizes(1, final, zeroDigest))).toBeDefined()
    expect(outcomes.observe(finalizes(1, { ...final, outcome: zeroDigest }))).toContain('two certified')
  })

  test('I7: every pair of votes that rule 9 calls conflicting, and no other', () => {
    const at = { at: 0, node: 0 }
    const blocks = [1, 2].map(number => child(genesis.block, 1, { records: [record(number)] }))
    const vote = (kind: Vote['kind'], other = 0): Observation => ({
      ...at,
      type: 'votes',
      vote: voteOf(0, kind, kind === 'nullify' ? 1 : blocks[other]!),
    })
    const pairs: [Observation, Observation, boolean][] = [
      [vote('notarize'), vote('notarize'), false],
      [vote('notarize'), vote('notarize', 1), true],
      [vote('finalize'), vote('finalize', 1), true],
      [vote('nullify'), vote('finalize'), true],
      [vote('finalize'), vote('nullify'), true],
      [vote('notarize'), vote('nullify'), false],
      [vote('notarize'), vote('finalize'), false],
      [{ ...at, type: 'forgets' }, { ...at, type: 'reports', event: { type: 'suspended', view: 1 } }, false],
      [vote('notarize'), { ...at, type: 'reports', event: { type: 'suspended', view: 1 } }, true],
      [vote('notarize'), { ...at, type: 'accuses', validator: 1 }, true],
    ]
    for (const [first, second, isConflict] of pairs) {
      const votes = createVotes()
      expect(votes.observe(first)).toBeUndefined()
      expect(votes.observe(second) !== undefined, JSON.stringify([first, second])).toBe(isConflict)
    }
  })
})
