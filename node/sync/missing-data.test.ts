import { expect, it } from 'vitest'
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
