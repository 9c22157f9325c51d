// Rule 4d. The core is validator 0 of four, and validator 2 leads view 2.
import { expect, test } from 'vitest'
import { isWanted } from './queries.ts'
import { child, defaultTiming, genesis, Lone, only, vote } from './testing/lone.ts'
import type { Effect } from './types.ts'

const waitMs = defaultTiming.timeoutMs / 4
const one = child(genesis.block, 1)
const receivers = (effects: readonly Effect[]): number[] => only(effects, 'send').map(({ to }) => to)

test('the next leader gets a notarization at once, and whoever sends no Finalize after T/4', () => {
  const lone = new Lone()
  lone.propose(one)
  expect(receivers(lone.certificate('notarize', one))).toEqual([2])
  lone.vote(1, 'finalize', one)
  lone.vote(3, 'nullify', 2)
  expect(receivers(lone.wait(waitMs - 1))).toEqual([])
  expect(receivers(lone.wait(1))).toEqual([3])
})

test.each([
  ['is still sent', false, [3]],
  ['is not sent after a late Finalize', true, []],
])('the notarization of a final view %s', (_, isLate, expected) => {
  const lone = new Lone()
  lone.propose(one)
  lone.certificate('notarize', one)
  for (const signer of [1, 2]) lone.vote(signer, 'finalize', one)
  expect(isWanted(lone.core, { type: 'vote', vote: vote(3, 'finalize', one) }, lone.now)).toBe(true)
  if (isLate) lone.vote(3, 'finalize', one)
  expect(receivers(lone.wait(waitMs))).toEqual(expected)
})

test('a node that may not sign sends it too', () => {
  const lone = new Lone({ mayNotSignYet: true })
  lone.certificate('notarize', one)
  expect(receivers(lone.wait(waitMs))).toEqual([1, 3])
})
