// Real validators that have only a line of links. testnet/simulated/topology.slow.test.ts tries the other graphs.
import { expect, onTestFinished, test } from 'vitest'
import { openScratch } from '../../network/scratch.ts'
import { failureLimitMs } from '../../testing/networks.ts'
import { eventsOf } from '../checkers/inquiry.ts'
import { withSettings } from '../file/settings.ts'
import { findExperiment } from '../library.ts'
import { problemsIn } from './endurance.ts'
import { realEngine } from './engine.ts'

test('they start, decide, restart and change epoch', { timeout: 4 * failureLimitMs }, async () => {
  const { folder, remove } = await openScratch('topology')
  onTestFinished(remove)
  // The bound of I9 counts in view timeouts, and a long one leaves room for a slow machine.
  const { manifest } = withSettings(findExperiment('sparse-start'), [{ path: ['network', 'timeout'], value: '4s' }])
  const run = await realEngine(manifest, { seed: 1, folder, progress: () => {}, signal: new AbortController().signal })
  expect(problemsIn(run)).toEqual(['lost: v4'])
  const seal = [...eventsOf(run, 'epoch')].at(-1)!
  expect(seal.validators).toEqual(['v1', 'v2', 'v3'])
  expect([...eventsOf(run, 'final')].some(({ height, records }) => height > seal.height && records.length > 0)).toBe(
    true,
  )
})
