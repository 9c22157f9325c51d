// What a replica tells other validators while it writes, and when a record with checked signatures becomes work.
import { afterEach, describe, expect, it, vi } from 'vitest'
import type { Message } from '../../consensus/types.ts'
import { createBlock, signProposal, signVote } from '../../proto/chain.ts'
import { zeroDigest } from '../../proto/hash.ts'
import { certify, keyOf, testGenesis } from '../../proto/testing/fixtures.ts'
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

describe('a record whose signatures took 100 ms to check', () => {
  afterEach(() => void vi.useRealTimers())

  /** Returns v0 at the end of the checks, in a view that v1 leads. */
  async function checked() {
    const ledger = await TestLedger.open(await testGenesis())
    const replica = await start(ledger)
    const { bytes, digest } = ledger.publication(1)
    const { final } = replica.executor
    vi.spyOn(final, 'costOfArrival').mockReturnValue({ checks: 2, open: [ignore, ignore] })
    vi.spyOn(final, 'costOf').mockReturnValueOnce({ checks: 2, open: [() => void vi.advanceTimersByTime(100)] })
    vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'performance'] })
    replica.admission.take(bytes)
    await new Promise(setImmediate)
    const isWorkAfter = (ms: number): boolean => {
      vi.advanceTimersByTime(ms)
      return replica.mempool.isReady(digest)
    }
    const lead = async (): Promise<void> => {
      const ballot = { kind: 'nullify', view: 3, digest: zeroDigest, outcome: zeroDigest } as const
      const certificate = certify(ledger.home.network, ballot, [1, 2, 3])
      replica.receive(1, { type: 'certificate', certificate })
      while (replica.core.view < 4) await new Promise(setImmediate)
      await new Promise(setImmediate)
    }
    return { isWorkAfter, lead }
  }

  it('is work for the leader 100 ms later', async () => {
    const { isWorkAfter, lead } = await checked()
    await lead()
    expect([isWorkAfter(99), isWorkAfter(1)]).toEqual([false, true])
  })

  it('is work for the others 200 ms later', async () => {
    const { isWorkAfter } = await checked()
    expect([isWorkAfter(199), isWorkAfter(1)]).toEqual([false, true])
  })

  it('is work at once for whoever comes to lead in between', async () => {
    const { isWorkAfter, lead } = await checked()
    expect(isWorkAfter(150)).toBe(false)
    await lead()
    expect(isWorkAfter(0)).toBe(true)
  })
})
