// What is refused before a run begins.
import { expect, test } from 'vitest'
import { readSetting } from './file/settings.ts'
import { findExperiment } from './library.ts'
import { trialOf } from './trial.ts'

const trial = (validators: number, engine: 'simulated' | 'real' = 'simulated') =>
  trialOf(findExperiment('calm'), [readSetting(`validators=${validators}`)], engine, 1)

test('a network that is too large to simulate is refused with the limit', () => {
  expect(() => trial(100)).toThrow(
    expect.objectContaining({ code: 'usage', message: '100 validators are too many to simulate: the limit is 64' }),
  )
  expect([trial(31).engine, trial(100, 'real').engine]).toEqual(['simulated', 'real'])
})
