// What a branch keeps in memory for records that wait.
import { afterEach, expect, it, vi } from 'vitest'
import { testGenesis } from '../../../proto/testing/fixtures.ts'
import { TestLedger } from '../../testing/ledger.ts'
import { arrivalBuffersMax } from './branch.ts'

afterEach(() => void vi.restoreAllMocks())

it('drops its rehearsal of arrivals now and then, also while no block becomes final', async () => {
  const ledger = await TestLedger.open(await testGenesis())
  const { final } = ledger.executor
  const rehearsal = vi.spyOn(final, 'rehearsal')
  const signed = ledger.publication(1)
  for (let count = 0; count <= 2 * arrivalBuffersMax; count++) final.costOfArrival(signed, Date.now())
  expect(rehearsal).toHaveBeenCalledTimes(3)
})
