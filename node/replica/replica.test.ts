// What a replica tells other validators while it writes.
import { afterEach, expect, it, vi } from 'vitest'
import type { Message } from '../../consensus/types.ts'
import { createBlock, signProposal, signVote } from '../../proto/chain.ts'
import { keyOf, testGenesis } from '../../proto/testing/fixtures.ts'
import { TestLedger } from '../testing/ledger.ts'
import { until } from '../testing/p2p.ts'
import { Replica } from './replica.ts'

const replicas: Replica[] = []

afterEach(async () => {
  for (const replica of replicas.splice(0)) await replica.stop()
})

const ignore = (): void => {}

async function start({ home, genesis }: TestLedger, sent: Message[] = []): Promise<Replica> {
  const replica = new Replica({
    ...{ home, genesis, self: 0, key: keyOf('validator-0') },
    ...{ observe: ignore, wrote: ignore, provable: ignore, committed: ignore, caughtUp: ignore },
    ...{ failed: ignore, stopped: ignore },
    peers: {
      ...{ send: ignore, publish: ignore, announce: ignore, blame: ignore },
      broadcast: message => void sent.push(message),
      reachable: () => [1, 2, 3],
      request: async () => ({ type: 'heldVotes', held: undefined }),
    },
  })
  replicas.push(replica)
  await replica.start()
  return replica
}

/**
 * Brings v0 to where it has signed the last vote of a finalization, and holds back the write of that vote. The block has
 * one record, which only its proposal has brought.
 */
async function whileWriting() {
  const ledger = await TestLedger.open(await testGenesis())
  const { network, tip, database } = ledger.home
  const sent: Message[] = []
  const replica = await start(ledger, sent)
  const record = ledger.publication(1)
  const parent = { parent: tip.block.digest, parentOutcome: tip.outcome }
  const block = createBlock({ network, height: 1, view: 1, ...parent, time: Date.now() }, [record.digest])
  const signature = signProposal(network, block, keyOf('validator-1'))
  replica.receive(1, {
    type: 'proposal',
    proposal: { block, signature, parentCertificate: undefined, nullifications: [] },
  })
  await until(() => replica.executor.isAwaited(record.digest))
  replica.admission.takeProposed(record.bytes)
  const ownVote = () => sent.find(message => message.type === 'vote')?.vote
  await until(() => ownVote() !== undefined)

  const disk = { resolve: ignore, reject: (_: Error) => {} }
  const written = new Promise<void>((resolve, reject) => Object.assign(disk, { resolve, reject }))
  const write = vi.spyOn(database, 'write')
  write.mockImplementationOnce((...batch) => written.then(() => database.write(...batch)))
  for (const kind of ['notarize', 'finalize'] as const)
    for (const signer of [1, 3])
      replica.receive(signer, {
        type: 'vote',
        vote: signVote(network, { ...ownVote()!, kind }, signer, keyOf(`validator-${signer}`)),
      })
  await until(() => write.mock.calls.length > 0)
  return { ledger, replica, record, disk, answer: replica.answer(3, { type: 'certificates', view: 1 }) }
}

it('serves a certificate with its own vote once that vote is on disk', async () => {
  const { disk, answer } = await whileWriting()
  const early = await Promise.race([answer, new Promise(resolve => setImmediate(resolve, 'waits'))])
  disk.resolve()
  expect(early).toBe('waits')
  expect(await answer).toMatchObject({ certificates: [expect.any(Uint8Array)] })
})

it('never serves it if the write fails', async () => {
  const { disk, answer } = await whileWriting()
  disk.reject(new Error('no power'))
  expect(await answer).toMatchObject({ certificates: [] })
})

it('drops at its next start the mark of a record that came again while it became final', async () => {
  const { ledger, replica, record, disk, answer } = await whileWriting()
  replica.admission.take(record.bytes)
  disk.resolve()
  await answer
  await replica.stop()
  const again = await ledger.restart()
  await (await start(again)).stop()
  expect(await again.home.chain.pendingRecords()).toEqual([])
  expect(again.home.chain.recordBytes(record.digest)).toBeDefined()
})
