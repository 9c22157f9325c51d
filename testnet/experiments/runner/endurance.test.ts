import { expect, test } from 'vitest'
import { plausibleManifest, plausibleRun, uninjectedIn } from '../../testing/experiments.ts'
import { problemsIn } from './endurance.ts'

test('a run whose money was not counted does not pass for one that lost nothing', () => {
  const run = plausibleRun()
  expect(problemsIn(run)).toEqual([])
  const history = run.history.filter(({ type }) => type !== 'money')
  expect(problemsIn({ ...run, history })).toEqual(['the money could not be counted'])
})

test('nor does one that has left something unfinished', () => {
  const run = plausibleRun()
  const what = 'v2 had failed to rejoin'
  expect(problemsIn({ ...run, history: [...run.history, { at: 1, type: 'unfinished', what }] })).toEqual([what])
})

test('nor does an empty history, although it breaks no rule', () => {
  expect(problemsIn({ ...plausibleRun(), history: [] })).toEqual(['the money could not be counted'])
})

test('nor does one in which a process had a bug', () => {
  const run = plausibleRun()
  const bug = { at: 1, type: 'bug', node: 'bank', text: 'ended with exit code 1' } as const
  expect(problemsIn({ ...run, history: [...run.history, bug] })).toEqual(['bank: ended with exit code 1'])
})

test('a fault counts as injected only if it began, and was never skipped', () => {
  const run = plausibleRun()
  const skipped = 'clockJump: no libfaketime here'
  expect(uninjectedIn(run, plausibleManifest)).toEqual([skipped])
  const history = run.history.filter(event => event.type !== 'fault' || event.action !== 'kill')
  expect(uninjectedIn({ ...run, history }, plausibleManifest)).toEqual(['kill: it never began', skipped])
})
