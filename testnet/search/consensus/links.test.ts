// The network of a consensus simulation: a fault that does not do what it says would make every pass worthless.
import { expect, test } from 'vitest'
import { Scheduler } from '../../simulated/scheduler.ts'
import { type End, Links } from './links.ts'

/** Two ends of one link, and what arrives there. */
async function connected() {
  const scheduler = new Scheduler(7, 'promises')
  const got: string[] = []
  const ups: string[] = []
  const ends = [0, 1].map((position): End => {
    const { incarnation } = { incarnation: scheduler.party(`v${position}`).start() }
    return { position, incarnation, linkUp: peer => ups.push(`${position}-${peer.position}`) }
  }) as [End, End]
  const links = new Links(scheduler, ends, { delayMs: 10, jitterMs: 30, redialMs: 50 })
  const send = (from: number, what: string): void => {
    links.send(ends[from]!, ends[1 - from]!, () => got.push(`${from} ${what}`))
  }
  const act = async (run: () => void): Promise<void> => {
    scheduler.after(0, undefined, run)
    await scheduler.run({ until: scheduler.now + 2_000 })
  }
  await act(() => links.changed(ends[0]))
  return { links, ends, got, ups, send, act }
}

test('a stream keeps its order whatever the jitter', async () => {
  const { got, ups, send, act } = await connected()
  expect(ups).toEqual(['0-1', '1-0'])
  const words = Array.from({ length: 20 }, (_, index) => `message ${index}`)
  await act(() => words.forEach(word => void send(0, word)))
  expect(got).toEqual(words.map(word => `0 ${word}`))
})

test('a break loses what is in flight, and both ends learn of the new stream', async () => {
  const { links, ends, got, ups, send, act } = await connected()
  await act(() => {
    send(0, 'before')
    links.break(...ends)
    send(0, 'after')
  })
  expect([got, ups.length]).toEqual([[], 4])
})

test('a one-way cut lets the other direction through, until it heals', async () => {
  const { links, ends, got, send, act } = await connected()
  await act(() => {
    links.cut(...ends)
    send(0, 'lost')
    send(1, 'heard')
  })
  await act(() => links.heal(...ends))
  await act(() => send(0, 'healed'))
  expect(got).toEqual(['1 heard', '0 healed'])
})

test('messages are lost, repeated and late as often as they should be', async () => {
  const rates = { breaks: 0, loses: 0, repeats: 0, reorders: 0 }
  const { links, got, send, act } = await connected()
  const sendAll = async (faults: Partial<typeof rates>): Promise<string[]> => {
    links.faults = { ...rates, ...faults }
    await act(() => ['a', 'b', 'c', 'd'].forEach(word => void send(0, word)))
    return got.splice(0)
  }
  expect(await sendAll({ loses: 1 })).toEqual([])
  expect(await sendAll({ repeats: 1 })).toHaveLength(8)
  const late = await sendAll({ reorders: 1 })
  expect(late).not.toEqual(late.toSorted())
})

test('a question ends with its answer, with silence, or with the stream', async () => {
  const { links, ends, act } = await connected()
  const told: unknown[] = []
  const ask = (answer: () => Promise<string>): void => {
    links.ask(...ends, 500, answer).then(
      response => told.push(response),
      error => told.push(error.code),
    )
  }
  await act(() => ask(async () => 'yes'))
  await act(() => ask(() => new Promise(() => {})))
  await act(() => {
    ask(async () => 'never heard')
    links.break(...ends)
  })
  expect(told).toEqual(['yes', 'timeout', 'stopped'])
})
