// I14: until a network's first charter, today's program computes what a release computed.
import * as path from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { blockLimitsOf, executeBlock } from '../../node/ledger/execute.ts'
import { initialState } from '../../node/ledger/members.ts'
import { readGenesis } from '../../node/platform/runtime/network-files.ts'
import { createMemoryDatabase } from '../../node/platform/storage/memory-database.ts'
import { openHome } from '../../node/validator/home.ts'
import { createStateTree, emptyStateRoot } from '../../node/validator/state/state-tree.ts'
import { decodeRecord } from '../../proto/records.ts'
import { openScratch } from '../network/scratch.ts'
import { archiveOf, runTool } from './stored-network.ts'

it('I14: executes the chain that 7235c2e stored, and gets the same roots in every block', async () => {
  const { folder, remove } = await openScratch('release')
  await runTool(folder, 'tar', '-xf', archiveOf('7235c2e'))
  const genesis = readGenesis(path.join(folder, '.mupib/genesis.json'))
  const { chain, database, tip } = await openHome(path.join(folder, '.mupib/validators/v1/store'), genesis)
  onTestFinished(() => database.close().finally(remove))

  // Nothing is committed, so the state stays in memory and starts empty.
  let draft = createStateTree(createMemoryDatabase(), emptyStateRoot).final.fork()
  initialState(genesis, draft)
  expect(draft.root()).toBe(chain.mustHave(0).stateRoot)
  const kinds = new Set<string>()
  for (let height = 1; height <= tip.block.header.height; height++) {
    const { block, stateRoot, verdictRoot } = chain.mustHave(height)
    const records = block.records.map(digest => decodeRecord(chain.recordBytes(digest)!))
    for (const { record } of records) kinds.add(record.kind)
    draft = draft.seal().fork()
    const parentTime = chain.mustHave(height - 1).block.header.time
    const executed = executeBlock(draft, block.header, parentTime, records, blockLimitsOf(genesis))
    expect(executed, `block ${height}`).toMatchObject({ stateRoot, verdictRoot, charter: undefined })
  }
  expect([...kinds].sort()).toEqual(['channelOpen', 'membership', 'publication', 'return', 'tokenBlock'])
})
