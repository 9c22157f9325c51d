// Tests the report of all shipped experiments: each gets its own runs, and one that an engine supports only in part
// does not fail the whole.
import { expect, test } from 'vitest'
import { allReport } from './all.ts'
import { findExperiment } from './library.ts'
import type { Measures, RunResult } from './measures.ts'
import { allText } from './summary.ts'
import { trialOf } from './trial.ts'

const experiments = ['calm', 'kill-at-boundary'].map(findExperiment)
const trials = experiments.flatMap(one => [1, 2].map(seed => trialOf(one, [], 'real', seed)))
const measured = (outcome: Measures['outcome'], ...reasons: string[]): RunResult =>
  ({ measures: { outcome, reasons, warnings: [] } }) as unknown as RunResult

test('each experiment has its own runs, and what did not hold in them', () => {
  const none = measured('unknown', 'none of its faults had an effect')
  const report = allReport(experiments, trials, [measured('pass'), measured('fail', 'I1 is broken'), none, none])
  expect(report).toMatchObject({
    outcome: 'fail',
    experiments: [
      { experiment: 'calm', counts: { pass: 1, fail: 1 }, firstFailure: { seed: 2 }, leftOut: [] },
      { counts: { unknown: 2 }, leftOut: ['killAtBoundary'], reasons: none.measures.reasons },
    ],
  })
  expect(allText(report)).toMatch(
    /\ncalm +fail +1 of 2 +I1 is broken\nkill-at-boundary +unknown +0 of 2 +killAtBoundary/,
  )
  expect(allReport(experiments, trials, [measured('pass'), measured('pass'), none, none]).outcome).toBe('pass')
})

test('an experiment that proves nothing is not hidden by one that passes', () => {
  const stalled = measured('unknown', 'nothing was decided in the fault phase')
  expect(allReport(experiments, trials, [stalled, stalled, measured('pass'), measured('pass')]).outcome).toBe('unknown')
})
