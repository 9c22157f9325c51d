import { describe, expect, it } from 'vitest'
import { TimeSlicer } from './time-slicer.ts'

const busy = (ms: number): void => {
  for (const end = performance.now() + ms; performance.now() < end;);
}

describe('a fair slicer', () => {
  it('lets parties take turns, however much one of them has', async () => {
    const slicer = new TimeSlicer(1)
    const order: string[] = []
    const runs = ['a', 'a', 'a', 'b', 'c', 'b'].map(party => slicer.run(party, () => order.push(party)))
    expect(slicer.waiting()).toEqual(new Map(Object.entries({ a: 3, b: 2, c: 1 })))
    await Promise.all(runs)
    expect(order.join('')).toBe('abcaba')
  })

  it("runs a party's steps by rank, also ahead of one that has begun", async () => {
    const slicer = new TimeSlicer(1)
    const order: string[] = []
    const add = (name: string, rank: number) => slicer.add('a', () => order.push(name) > 0, rank)
    await new Promise<void>(resolve => {
      const long = () => {
        if (order.push('long') === 1) for (const rank of [2, 1]) add(`rank ${rank}`, rank)
        else resolve()
        return order.length > 1
      }
      slicer.add('a', long, 3)
    })
    expect(order).toEqual(['long', 'rank 1', 'rank 2', 'long'])
  })

  it('goes on with a long step in slices, between which the event loop comes', async () => {
    const slicer = new TimeSlicer(2)
    let steps = 0
    let ticks = 0
    const ticking = setInterval(() => ticks++, 0)
    await new Promise<void>(resolve =>
      slicer.add('a', end => {
        while (performance.now() < end) busy(0.1)
        if (++steps === 10) resolve()
        return steps === 10
      }),
    )
    clearInterval(ticking)
    expect(ticks).toBeGreaterThan(3)
  })

  it('rests as long as it was told', async () => {
    const slicer = new TimeSlicer(1, 3)
    const begun = performance.now()
    await Promise.all([1, 2, 3].map(() => slicer.run('a', () => busy(10))))
    expect(performance.now() - begun).toBeGreaterThanOrEqual(3 * 10 + 2 * 30)
  })

  it('passes on what a task throws, at once or later', async () => {
    const slicer = new TimeSlicer(1)
    const fails = (): never => {
      throw new Error('no')
    }
    await expect(slicer.run('a', fails)).rejects.toThrow('no')
    await expect(slicer.run('a', async () => fails())).rejects.toThrow('no')
  })
})

it('loses no step that another step of the same party adds', async () => {
  const slicer = new TimeSlicer(4)
  const outer = [1, 2].map(value => slicer.run('a', () => slicer.run('a', () => value)))
  expect(await Promise.all(outer)).toEqual([1, 2])
})
