import { Registry } from '@prometheus-io/client'
import { expect, test, vi } from 'vitest'

test('the metrics of a process start no timer that fires between scrapes', async () => {
  // The module makes them once, and an earlier test file may have loaded it.
  const { measureProgram } = await import('./program-metrics.ts?fresh')
  using setInterval = vi.spyOn(globalThis, 'setInterval')
  const registry = new Registry()
  measureProgram(registry, { name: 'a', role: 'bank', state: () => 'ready', storeBytes: async () => 0 })
  expect(setInterval.mock.calls.filter(([, ms]) => ms < 60_000)).toEqual([])
  expect(await registry.metrics()).toContain('nodejs_eventloop_lag_seconds')
})
