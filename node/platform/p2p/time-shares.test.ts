import { expect, it, onTestFinished, vi } from 'vitest'
import { PeerTimeLimiter } from './time-shares.ts'

it('has a peer rest after work that took far longer than is counted', () => {
  vi.useFakeTimers({ toFake: ['performance'] })
  onTestFinished(() => void vi.useRealTimers())
  const shares = new PeerTimeLimiter(1 / 4, 50)
  const begun = performance.now()
  vi.advanceTimersByTime(5_000)
  shares.chargeSince('mallory', begun, 200)
  // 200 ms at a quarter take 800; 200 of them have passed, and the burst is worth 200
  expect(shares.waitMs('mallory')).toBe(400)
})
