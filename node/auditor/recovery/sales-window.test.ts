import { beforeEach, expect, it, onTestFinished, vi } from 'vitest'
import type { AuditorStore } from '../store.ts'
import { SalesWindow } from './sales-window.ts'

const lengthMs = 1_000

beforeEach(() => {
  vi.useFakeTimers({ now: 5_000 })
  return () => vi.useRealTimers()
})

/** Starts an auditor's window at 5,000 ms, after a recovery at 100. */
function started(awaitsSales: boolean): { window: SalesWindow; served: number[] } {
  const window = new SalesWindow({ recoveredAt: () => 100, awaitsSales: () => awaitsSales } as AuditorStore, lengthMs)
  onTestFinished(() => window.close())
  const served: number[] = []
  window.start(() => served.push(Date.now()))
  return { window, served }
}

it('is not opened again by a start after it was served, nor by a late sale', () => {
  const { window } = started(false)
  window.noteSale()
  expect(window.end()).toBe(1_100)
})

it('grows with each sale that comes back, up to its length after the last', () => {
  const { window, served } = started(true)
  vi.advanceTimersByTime(900)
  window.noteSale()
  expect(window.end()).toBe(6_050)
  for (let sale = 0; sale < 100; sale++) window.noteSale()
  vi.advanceTimersByTime(10_000)
  expect([window.end(), served]).toEqual([6_900, [6_901]])
})

it('is no longer for a clock that is set back', () => {
  const { window } = started(true)
  vi.setSystemTime(2_000)
  expect(window.end()).toBe(3_000)
})
