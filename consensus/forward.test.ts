// Rule 4d. The core is validator 0 of four, and validator 2 leads view 2.
import { expect, test } from 'vitest'
import { isWanted } from './queries.ts'
import { viewOf } from './state.ts'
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

test('a Finalize that came before the notarization counts', () => {
  const lone = new Lone()
  lone.propose(one)
  lone.vote(1, 'finalize', one)
  lone.certificate('notarize', one)
  expect(receivers(lone.wait(waitMs))).toEqual([3])
})

test('a Finalize stands for the notarizations of earlier views, and not for later ones', () => {
  const lone = new Lone()
  const two = child(one, 2)
  for (const block of [one, two]) {
    lone.propose(block)
    lone.certificate('notarize', block)
  }
  // Validator 1 is owed both, 2 only the second, and 3 only the first.
  lone.vote(1, 'finalize', one)
  lone.vote(3, 'finalize', two)
  const sent = only(lone.wait(waitMs), 'send').map(({ to, message }) => `view ${viewOf(message)} to ${to}`)
  expect(sent).toEqual(['view 2 to 1', 'view 2 to 2'])
})

test('a Finalize for a final view does not make its signer heard (rule 5a)', () => {
  const lone = new Lone()
  lone.propose(one)
  lone.certificate('notarize', one, [0, 1, 2])
  for (const signer of [1, 2, 3]) lone.vote(signer, 'finalize', one)
  expect([...lone.core.heard.keys()]).toEqual([1, 2])
})
