import { expect, test } from 'vitest'
import { plausibleRun } from '../../testing/experiments.ts'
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
