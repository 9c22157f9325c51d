// What a branch keeps in memory for records that wait, and which records it takes for new.
import { afterEach, expect, it, vi } from 'vitest'
import { testGenesis } from '../../../proto/testing/fixtures.ts'
import { TestLedger } from '../../testing/ledger.ts'
import { arrivalBuffersMax } from './branch.ts'

afterEach(() => void vi.restoreAllMocks())

it('drops its pre-execution of arrivals now and then, also while no block becomes final', async () => {
  const ledger = await TestLedger.open(await testGenesis())
  const { final } = ledger.executor
  const preExecution = vi.spyOn(final, 'preExecution')
  const signed = ledger.publication(1)
  for (let count = 0; count <= 2 * arrivalBuffersMax; count++) final.costOfArrival(signed, Date.now())
  expect(preExecution).toHaveBeenCalledTimes(3)
})

it('takes no record for new that was accepted or refused', async () => {
  const ledger = await TestLedger.open(await testGenesis())
  const accepted = ledger.publication(1)
  const refused = ledger.publication(1, { value: 123_456n })
  const later = ledger.publication(1, { number: 2, previous: accepted.digest })
  const areNew = () => [accepted, refused, later].map(signed => ledger.executor.final.isNew(signed))
  expect(areNew()).toEqual([true, true, true])
  await ledger.extend([accepted, refused])
  await ledger.finalize()
  expect(areNew()).toEqual([false, false, true])
})

it('takes a record without a number for new only until its block is final', async () => {
  const ledger = await TestLedger.open(await testGenesis())
  const charter = ledger.charter([0, 1, 2])
  await ledger.extend([charter])
  expect(ledger.executor.final.isNew(charter)).toBe(true)
  await ledger.finalize()
  expect(ledger.executor.final.isNew(charter)).toBe(false)
})
