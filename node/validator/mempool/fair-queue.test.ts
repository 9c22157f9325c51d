import { describe, expect, it } from 'vitest'
import { FairQueue } from './fair-queue.ts'

const busy = (ms: number): void => {
  for (const end = performance.now() + ms; performance.now() < end;);
}

describe('a fair queue', () => {
  it('lets parties take turns, however much one of them has', async () => {
    const queue = new FairQueue(1)
    const order: string[] = []
    const runs = ['a', 'a', 'a', 'b', 'c', 'b'].map(party => queue.run(party, () => order.push(party)))
    expect(queue.waiting()).toEqual(new Map(Object.entries({ a: 3, b: 2, c: 1 })))
    await Promise.all(runs)
    expect(order.join('')).toBe('abcaba')
  })

  it("runs a party's steps by rank, also ahead of one that has begun", async () => {
    const queue = new FairQueue(1)
    const order: string[] = []
    const add = (name: string, rank: number) => queue.add('a', () => order.push(name) > 0, rank)
    await new Promise<void>(resolve => {
      const long = () => {
        if (order.push('long') === 1) for (const rank of [2, 1]) add(`rank ${rank}`, rank)
        else resolve()
        return order.length > 1
      }
      queue.add('a', long, 3)
    })
    expect(order).toEqual(['long', 'rank 1', 'rank 2', 'long'])
  })

  it('goes on with a long step in slices, between which the event loop comes', async () => {
    const queue = new FairQueue(2)
    let steps = 0
    let ticks = 0
    const ticking = setInterval(() => ticks++, 0)
    await new Promise<void>(resolve =>
      queue.add('a', end => {
        while (performance.now() < end) busy(0.1)
        if (++steps === 10) resolve()
        return steps === 10
      }),
    )
    clearInterval(ticking)
    expect(ticks).toBeGreaterThan(3)
  })

  it('rests as long as it was told', async () => {
    const queue = new FairQueue(1, 3)
    const begun = performance.now()
    await Promise.all([1, 2, 3].map(() => queue.run('a', () => busy(10))))
    expect(performance.now() - begun).toBeGreaterThanOrEqual(3 * 10 + 2 * 30)
  })

  it('passes on what a task throws, at once or later', async () => {
    const queue = new FairQueue(1)
    const fails = (): never => {
      throw new Error('no')
    }
    await expect(queue.run('a', fails)).rejects.toThrow('no')
    await expect(queue.run('a', async () => fails())).rejects.toThrow('no')
  })
})

it('loses no step that another step of the same party adds', async () => {
  const queue = new FairQueue(4)
  const outer = [1, 2].map(value => queue.run('a', () => queue.run('a', () => value)))
  expect(await Promise.all(outer)).toEqual([1, 2])
})
