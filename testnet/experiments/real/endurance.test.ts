import { expect, test } from 'vitest'
import { plausibleRun } from '../../testing/experiments.ts'
import { problemsIn } from './endurance.ts'

test('a run whose money was not counted does not pass for one that lost nothing', () => {
  const run = plausibleRun()
  expect(problemsIn(run)).toEqual([])
  const history = run.history.filter(({ type }) => type !== 'money')
  expect(problemsIn({ ...run, history })).toEqual(['the money could not be counted'])
})
