import { expect, it, onTestFinished, vi } from 'vitest'
import type { Block } from '../../proto/chain.ts'
import { MupibError } from '../../proto/errors.ts'
import { zeroDigest } from '../../proto/hash.ts'
import { testGenesis } from '../../proto/testing/fixtures.ts'
import { FairQueue } from '../mempool/fair-queue.ts'
import { until, workFor } from '../testing/p2p.ts'
import { Fetcher } from './fetcher.ts'
import { MissingData, type MissingDataPorts } from './missing-data.ts'

it('gives the records that a validator announces a quarter of the time, also if they are refused', async () => {
  const askedAt: number[] = []
  const fetcher = new Fetcher({
    async request() {
      askedAt.push(performance.now())
      return { type: 'records', records: Array.from({ length: 10 }, () => new Uint8Array(1)) }
    },
    peers: () => [1],
    blame: () => {},
    failed: () => {},
  })
  const take = (): never => {
    workFor(15)
    throw new MupibError('unknown_signer', 'a refusal that costs its sender no points')
  }
  const missing = new MissingData({
    genesis: await testGenesis(),
    executor: { lacks: () => true },
    admission: { take },
    inbox: new FairQueue(5),
    fetcher,
  } as unknown as MissingDataPorts)
  await until(() => {
    missing.fetchAnnounced(1, [zeroDigest])
    return askedAt.length === 2
  })
  // 150 ms of work, of which a burst of 50 is free
  expect(askedAt[1]! - askedAt[0]!).toBeGreaterThan(390)
})

it.each([
  ['are refused', 'refused', 1],
  ['nobody waits for', 'ignored', 1],
  ['the block needs', 'taken', 3],
])('asks again at once only for useful answers: records that %s', async (_, fate, expected) => {
  vi.useFakeTimers({ toFake: ['performance'] })
  onTestFinished(() => void vi.useRealTimers())
  const missing = new Set(['a', 'b', 'c'])
  let asked = 0
  const fetcher = new Fetcher({
    async request() {
      asked += 1
      return { type: 'records', records: [Uint8Array.of(0), Uint8Array.of(1)] }
    },
    peers: () => [1],
    blame: () => {},
    failed: () => {},
  })
  onTestFinished(() => fetcher.stop())
  const takeProposed = ([isPadding]: Uint8Array): boolean => {
    // each answer brings one record, so the fetch makes no pause of its own
    if (!isPadding) return missing.delete([...missing][0]!)
    vi.advanceTimersByTime(200)
    if (fate === 'refused') throw new MupibError('unknown_signer', 'a refusal that costs its sender no points')
    return fate === 'taken'
  }
  new MissingData({
    genesis: await testGenesis(),
    executor: { isAwaited: (digest: string) => missing.has(digest) },
    admission: { takeProposed },
    inbox: { run: async (_: string, task: () => unknown) => task() },
    fetcher,
  } as unknown as MissingDataPorts).fetchRecords({ header: { view: 1 } } as Block, [...missing])
  await new Promise(resolve => setImmediate(resolve))
  expect(asked).toBe(expected)
})
