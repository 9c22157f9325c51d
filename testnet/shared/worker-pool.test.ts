// Work on all cores: each answer comes with the number of its order, and a signal ends the work at once.
import { getEventListeners } from 'node:events'
import { expect, test } from 'vitest'
import { MupibError } from '../../proto/errors.ts'
import { runOnCores, streamOnCores } from './worker-pool.ts'

const worker = new URL('./worker-pool.fixture.ts', import.meta.url)
const doubled = (value: number): { value: number; afterMs: number } => ({ value, afterMs: value === 3 ? 100 : 0 })

test('answers are those to their orders, whichever is ready first', async () => {
  const counts: number[] = []
  const orders = [1, 2, 3, 4, 5, 6].map(doubled)
  const { signal } = new AbortController()
  expect(await runOnCores(worker, orders, count => counts.push(count), signal)).toEqual([2, 4, 6, 8, 10, 12])
  expect(getEventListeners(signal, 'abort')).toEqual([])
  expect(counts).toEqual([1, 2, 3, 4, 5, 6])
})

test('a worker leaves SIGHUP to its parent', async () => {
  expect(await runOnCores(worker, [doubled(0)], () => {}, new AbortController().signal)).toEqual([0])
})

test('a signal ends the work at once', async () => {
  const stop = new AbortController()
  const work = streamOnCores(worker, {
    next: () => ({ value: 1, afterMs: 60_000 }),
    onAnswer: () => {},
    jobs: 1,
    signal: stop.signal,
  })
  stop.abort(new MupibError('stopped', 'enough'))
  await expect(work).rejects.toMatchObject({ code: 'stopped' })
})

test('a worker that cannot start fails the work', async () => {
  await expect(runOnCores(new URL('./missing.ts', import.meta.url), [1])).rejects.toThrow('exited')
})

test('a worker that dies is reported with its order, which repeats the failure', async () => {
  await expect(runOnCores(worker, [doubled(-7)])).rejects.toThrow(/has failed at .*value: -7/)
})

test('a worker that is killed is reported with the signal, and not as a bug', async () => {
  await expect(runOnCores(worker, [doubled(-9)])).rejects.toMatchObject({
    code: 'stopped',
    message: expect.stringContaining('SIGKILL'),
  })
})
