// The outbox's worker: an order that cannot be carried out does not delay the others, and is tried again whatever
// else arrives.
import { afterEach, beforeEach, expect, it, vi } from 'vitest'
import { MupibError } from '../../../proto/errors.ts'
import { eventually } from '../../testing/waiting.ts'
import { type Done, Worker, Workers } from './worker.ts'

let ending: AbortController
beforeEach(() => {
  ending = new AbortController()
})
afterEach(() => {
  ending.abort()
  vi.useRealTimers()
})

const quiet = () => ({ signal: ending.signal, onFailure: () => {} })

it('tries again in time what was stuck, under a stream of items that go through', async () => {
  let isBankUp = false
  const tries: number[] = []
  const worker = new Worker<string>({
    open: new Map([[1, 'stuck']]),
    ...quiet(),
    send: async (items, done) => {
      if (items.has(1)) tries.push(performance.now())
      for (const number of items.keys()) if (number !== 1 || isBankUp) done(number)
    },
  })
  worker.start()
  let number = 2
  const stream = setInterval(() => worker.add(number++, 'good'), 20)
  await eventually(() => expect(tries.length).toBeGreaterThan(1), 5_000)
  isBankUp = true
  await eventually(() => expect(worker.open.has(1)).toBe(false), 5_000)
  clearInterval(stream)
  // waiting for an order makes the worker try it at once
  isBankUp = false
  worker.add(1, 'stuck again')
  await eventually(() => expect(worker.open.has(1)).toBe(true))
  isBankUp = true
  await worker.settled()
  expect(worker.open.size).toBe(0)
})

it('counts no attempt that was under way before it was asked to settle', async () => {
  let isBankUp = false
  let sent = (): void => {}
  const isSent = new Promise<void>(resolve => {
    sent = resolve
  })
  const replies: (() => void)[] = []
  const worker = new Worker<string>({
    open: new Map([[1, 'one']]),
    ...quiet(),
    send: async (_items, done) => {
      if (isBankUp) return done(1)
      sent()
      await new Promise<void>(resolve => replies.push(resolve))
    },
  })
  worker.start()
  await isSent
  isBankUp = true
  const settled = worker.settled()
  for (const reply of replies) reply()
  await settled
  expect(worker.open.size).toBe(0)
})

it('sends together what arrives one by one, and the first at once', async () => {
  // a busy machine may take longer than others wait
  vi.useFakeTimers({ toFake: ['performance'] })
  const parts: number[] = []
  const worker = new Worker<string>({
    open: new Map(),
    ...quiet(),
    send: async (items, done) => {
      parts.push(items.size)
      for (const number of items.keys()) done(number)
    },
  })
  worker.start()
  for (let number = 1; number <= 20; number++) {
    worker.add(number, 'order')
    await new Promise(resolve => setImmediate(resolve))
  }
  expect(parts).toEqual([1])
  await worker.settled()
  expect(parts).toEqual([1, 19])
})

it('opens with however many items were left undone', () => {
  // more than a call takes as arguments
  const open = new Map(Array.from({ length: 200_000 }, (_, at) => [at + 1, 'stuck']))
  const workers = new Workers({ open, ...quiet(), bankOf: bank => bank, send: async () => {} })
  expect(workers.newest).toBe(open.size)
})

it('serves other banks while one does not answer', async () => {
  const workers = new Workers<string>({
    open: new Map([[1, 'stalling']]),
    ...quiet(),
    bankOf: bank => bank,
    send: async (bank, _items, done) => (bank === 'stalling' ? new Promise<void>(() => {}) : done(2)),
  })
  workers.start()
  workers.add(2, 'honest')
  await eventually(() => expect(workers.open()).toEqual(['stalling']))
})

it('tries an item again at once if it was told to while the item was failing', async () => {
  let tries = 0
  const worker: Worker<string> = new Worker({
    open: new Map([[1, 'transfer']]),
    ...quiet(),
    send: async (_, done) => (++tries === 1 ? worker.retry() : done(1)),
  })
  worker.start()
  await new Promise(setImmediate)
  expect(worker.open.size).toBe(0)
})

it('sends an order again after a call that failed', async () => {
  const send = vi.fn(async (_items: unknown, done: Done) => done(1))
  send.mockRejectedValueOnce(new MupibError('unreachable', 'the bank is away'))
  const worker = new Worker<string>({ open: new Map([[1, 'one']]), ...quiet(), send })
  worker.start()
  await worker.settled()
  expect([send.mock.calls.length, worker.open.size]).toEqual([2, 0])
})

it('does not walk through what is stuck whenever something is added', async () => {
  vi.useFakeTimers()
  const open = new Map([[0, 'stuck']])
  const send = vi.fn(async () => {})
  const worker = new Worker<string>({ open, ...quiet(), send })
  worker.start()
  // by then, retries are many seconds apart
  await vi.advanceTimersByTimeAsync(300_000)
  const walks = vi.spyOn(open, Symbol.iterator)
  send.mockClear()
  for (let number = 1; number <= 10; number++) {
    worker.add(number, 'stuck too')
    await vi.advanceTimersByTimeAsync(400)
  }
  expect(send.mock.calls.length).toBeGreaterThanOrEqual(10)
  expect(walks.mock.calls.length).toBeLessThanOrEqual(1)
})

it('settles although a new item arrives during every attempt', async () => {
  let last = 1
  const worker = new Worker<string>({
    open: new Map([[last, 'first']]),
    ...quiet(),
    send: async (items, done) => {
      if (last < 10) worker.add(++last, 'later')
      for (const number of items.keys()) done(number)
    },
  })
  worker.start()
  await worker.settled()
  expect([...worker.open.keys()]).toEqual([3])
})

it('removes an item once, without walking through the others', () => {
  const open = new Map([[1, 'stored']])
  const worker = new Worker<string>({ open, ...quiet(), send: async () => {} })
  worker.add(2, 'added')
  const walks = vi.spyOn(open, Symbol.iterator)
  expect(['added', 'added', 'stored', 'unknown'].map(item => worker.remove(item))).toEqual([2, undefined, 1, undefined])
  expect([open.size, walks.mock.calls.length]).toEqual([0, 0])
})
