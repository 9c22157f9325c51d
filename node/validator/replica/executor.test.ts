import { expect, it, vi } from 'vitest'
import { createBlock } from '../../../proto/chain.ts'
import { limits } from '../../../proto/limits.ts'
import { testGenesis } from '../../../proto/testing/fixtures.ts'
import { TestLedger } from '../../testing/ledger.ts'

it('reads no more records for a block than a block may hold', async () => {
  const ledger = await TestLedger.open(await testGenesis())
  const { executor } = ledger
  const records = Array.from({ length: 20 }, () => ledger.publication(limits.publicationTokens))
  await ledger.hold(records)
  const { block, outcome } = executor.tip
  const header = { ...block.header, height: 1, view: 1, parent: block.digest, parentOutcome: outcome }
  const read = vi.spyOn(executor, 'record')
  const digests = records.map(({ digest }) => digest)
  expect(executor.execute(createBlock(header, digests))).toMatchObject({ type: 'unexecutable' })
  expect(read.mock.calls.length).toBeLessThanOrEqual(1 + limits.proposalBytes / records[0]!.bytes.length)
})

it('follows no final block that has another outcome here', async () => {
  const genesis = await testGenesis()
  const [ahead, behind] = [await TestLedger.open(genesis), await TestLedger.open(genesis)]
  const records = [ahead.publication(1)]
  const block = await ahead.extend(records)
  expect(() => behind.executor.follow(block, records, block.digest)).toThrow(
    expect.objectContaining({ code: 'outcome_differs' }),
  )
})

it('follows no final block whose parent is unknown, or that cannot be executed here', async () => {
  const genesis = await testGenesis()
  const [ahead, { executor }] = [await TestLedger.open(genesis), await TestLedger.open(genesis)]
  const [first, second] = [await ahead.extend([]), await ahead.extend([])]
  expect(() => executor.follow(second, [], second.digest)).toThrow('block 2 does not follow the final chain')
  const backdated = createBlock({ ...first.header, time: genesis.time - 1 }, [])
  expect(() => executor.follow(backdated, [], backdated.digest)).toThrow('block 1 cannot be executed here')
})
