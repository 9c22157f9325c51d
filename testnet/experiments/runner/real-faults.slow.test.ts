// The faults that only real processes can have. testnet/simulated/experiment.slow.test.ts injects all others.
import { expect, onTestFinished, test } from 'vitest'
import { openScratch } from '../../network/scratch.ts'
import { postgresPrograms } from '../../postgres/server.ts'
import { uninjectedIn } from '../../testing/experiments.ts'
import { failureLimitMs } from '../../testing/networks.ts'
import { actionNames, manifestSchema } from '../file/manifest.ts'
import { givesFault } from '../support.ts'
import { problemsIn } from './endurance.ts'
import { realEngine } from './engine.ts'

const manifest = manifestSchema.parse({
  name: 'real-faults',
  title: 'A takeover, a small heap and few descriptors',
  network: { validators: 1 },
  load: { users: 2, vendors: 1, rate: 4 },
  phases: { warmUp: '500ms', faults: '5s', settle: '1s' },
  faults: [
    { takeover: { nodes: 'bank' } },
    { littleHeap: { nodes: 'vendor-1', megabytes: 96 } },
    { noDescriptors: { nodes: 'v1', limit: 64 } },
  ],
})

test('the run has every kind of fault that cannot be simulated', () => {
  const tried = manifest.faults.map(({ action }) => action)
  expect(actionNames.filter(action => !givesFault('simulated', action) && !tried.includes(action))).toEqual([])
})

test.skipIf(!postgresPrograms())('every rule holds in spite of them', { timeout: 4 * failureLimitMs }, async () => {
  const { folder, remove } = await openScratch('real-faults')
  onTestFinished(remove)
  const run = await realEngine(manifest, { seed: 1, folder, progress: () => {}, signal: new AbortController().signal })
  expect(problemsIn(run)).toEqual([])
  expect(uninjectedIn(run, manifest)).toEqual([])
  expect(run.history).toContainEqual(expect.objectContaining({ type: 'payment', outcome: 'delivered' }))
})
