import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest'
import { type Digest, zeroDigest } from '../../../proto/crypto/hash.ts'
import { randomSeed, signingKeyFromSeed } from '../../../proto/crypto/keys.ts'
import { signRecord } from '../../../proto/records.ts'
import { Mempool } from '../mempool/mempool.ts'
import { Announcements } from './announcements.ts'

const key = signingKeyFromSeed(randomSeed())

beforeEach(() => {
  vi.useFakeTimers()
})
afterEach(() => {
  vi.useRealTimers()
})

/** Creates announcements for a mempool. `told` lists what was announced, and how many milliseconds after the start. */
function setUp() {
  const mempool = new Mempool()
  const startedAt = Date.now()
  const told: [ms: number, digests: readonly Digest[]][] = []
  const announcements = new Announcements({
    mempool,
    timeoutMs: 1_000,
    publish: () => {},
    announce: digests => told.push([Date.now() - startedAt, digests]),
  })
  let count = 0
  const arrive = (): { digest: Digest } => {
    const heading = { network: zeroDigest, signer: zeroDigest, number: ++count, previous: zeroDigest }
    const signed = signRecord({ kind: 'revocation', ...heading, certificate: zeroDigest, reason: '' }, key)
    mempool.add(signed, 's')
    announcements.pending()
    return signed
  }
  const decide = (...records: { digest: Digest }[]): void => {
    mempool.remove(records.map(({ digest }) => digest))
    announcements.progress(records)
  }
  const arriveAsWork = (): { digest: Digest } => {
    const signed = arrive()
    mempool.markReady(signed.digest)
    announcements.work()
    return signed
  }
  return { announcements, told, arrive, arriveAsWork, decide }
}

it('tell at once of a record that stays undecided, and again with longer pauses', () => {
  const { told, arrive } = setUp()
  const { digest } = arrive()
  vi.advanceTimersByTime(10_000)
  expect(told.map(([ms]) => ms)).toEqual([50, 150, 350, 750, 1_550, 3_150, 5_150, 7_150, 9_150])
  expect(new Set(told.flatMap(([, digests]) => digests))).toEqual(new Set([digest]))
})

it('are not about records that have only just come', () => {
  const { told, arrive, decide } = setUp()
  const first = arrive()
  vi.advanceTimersByTime(40)
  arrive()
  vi.advanceTimersByTime(10)
  expect(told).toEqual([[50, [first.digest]]])
  decide(first)
})

it.for(['busy', 'idle'])('end when a validator stops that was %s, though records still arrive', state => {
  const { announcements, arriveAsWork } = setUp()
  if (state === 'busy') arriveAsWork()
  announcements.stop()
  arriveAsWork()
  expect(vi.getTimerCount()).toBe(0)
})

it('wait as long as records take to become final, whatever else stays undecided, and no longer once they are fast again', () => {
  const { told, arrive, decide } = setUp()
  const stuck = arrive()
  const decideIn = (ms: number): boolean => {
    const record = arrive()
    told.length = 0
    vi.advanceTimersByTime(ms)
    decide(record)
    return told.some(([, digests]) => digests.includes(record.digest))
  }
  const slow = Array.from({ length: 40 }, () => decideIn(500))
  expect(slow.slice(0, 3)).toContain(true)
  expect(slow.filter(Boolean).length).toBeLessThan(30)
  for (let i = 0; i < 200; i++) decideIn(10)
  told.length = 0
  const lost = arrive()
  vi.advanceTimersByTime(200)
  expect(told.flatMap(([, digests]) => digests)).toEqual(expect.arrayContaining([stuck.digest, lost.digest]))
})

describe('after a record that waits for ever has made the pauses long', () => {
  function slowed() {
    const { told, arrive, ...rest } = setUp()
    arrive()
    vi.advanceTimersByTime(3_200)
    const toldOf = ({ digest }: { digest: Digest }): number[] =>
      told.flatMap(([ms, digests]) => (digests.includes(digest) ? [ms - 3_200] : []))
    return { ...rest, toldOf }
  }

  it('tell of work within half a view, and then leave it to the pauses', () => {
    const { arriveAsWork, toldOf } = slowed()
    const first = arriveAsWork()
    vi.advanceTimersByTime(1)
    const second = arriveAsWork()
    vi.advanceTimersByTime(1_500)
    expect([toldOf(first)[0], toldOf(second)]).toEqual([250, [500]])
  })

  it('tell only of the oldest work', () => {
    const { arriveAsWork, toldOf } = slowed()
    const records = Array.from({ length: 20 }, arriveAsWork)
    vi.advanceTimersByTime(1_500)
    expect(records.filter(record => toldOf(record).length > 0)).toEqual(records.slice(0, 16))
  })

  it('tell of work only once nothing else becomes final', () => {
    const { arriveAsWork, decide, toldOf } = slowed()
    const [other, left] = [arriveAsWork(), arriveAsWork()]
    vi.advanceTimersByTime(200)
    decide(other)
    vi.advanceTimersByTime(1_000)
    expect(toldOf(left)).toEqual([450])
  })
})
