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

/** Brings v0 to where it has signed the last vote of a finalization, and holds back the write of that vote. */
async function whileWriting() {
  const genesis = await testGenesis()
  const { home } = await TestLedger.open(genesis)
  const { network, tip } = home
  const sent: Message[] = []
  const ignore = (): void => {}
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
  const parent = { parent: tip.block.digest, parentOutcome: tip.outcome }
  const block = createBlock({ network, height: 1, view: 1, ...parent, time: Date.now() }, [])
  const signature = signProposal(network, block, keyOf('validator-1'))
  replica.receive(1, {
    type: 'proposal',
    proposal: { block, signature, parentCertificate: undefined, nullifications: [] },
  })
  const ownVote = () => sent.find(message => message.type === 'vote')?.vote
  await until(() => ownVote() !== undefined)

  const disk = { resolve: ignore, reject: (_: Error) => {} }
  const written = new Promise<void>((resolve, reject) => Object.assign(disk, { resolve, reject }))
  const write = vi.spyOn(home.database, 'write').mockReturnValueOnce(written)
  for (const kind of ['notarize', 'finalize'] as const)
    for (const signer of [1, 3])
      replica.receive(signer, {
        type: 'vote',
        vote: signVote(network, { ...ownVote()!, kind }, signer, keyOf(`validator-${signer}`)),
      })
  await until(() => write.mock.calls.length > 0)
  return { disk, answer: replica.answer(3, { type: 'certificates', view: 1 }) }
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
