import { describe, expect, it } from 'vitest'
import { buildSimulated } from './build.ts'

type Fixture = typeof import('./build.fixture.ts')

describe('the simulated build', () => {
  it('runs code in virtual time and with the chance of a seed', async () => {
    const { Scheduler, wander }: Fixture = await import(await buildSimulated('testnet/simulated/build.fixture.ts'))
    const play = async (seed: number): Promise<unknown[]> => {
      const scheduler = new Scheduler(seed)
      let seen: unknown[] = []
      scheduler.after(0, scheduler.party('a').start(), () => void wander().then(told => (seen = told)))
      await scheduler.run()
      return seen
    }
    const begunAt = performance.now()
    const seen = await play(1)
    expect(seen.slice(0, 4)).toEqual(['2026-06-01T01:00:06.015Z', 3_606_015, 'AbortError', true])
    expect(performance.now() - begunAt).toBeLessThan(10_000)
    expect(await play(1)).toEqual(seen)
    expect(await play(2)).not.toEqual(seen)
  })

  it('sends the same HTTP chunks on every version of Node', async () => {
    const fixture: Fixture = await import(await buildSimulated('testnet/simulated/build.fixture.ts'))
    const scheduler = new fixture.Scheduler(1)
    const received: Buffer[] = []
    scheduler.after(0, scheduler.party('a').start(), () => fixture.streamTwoParts(bytes => received.push(bytes)))
    await scheduler.run({ until: 1_000 })
    expect(received.join('')).toContain('1\r\na\r\n1\r\nb\r\n')
  })

  it('plants bugs, and refuses those that do not fit', async () => {
    const file = 'node/p2p/backoff.ts'
    const planted = [{ file, find: 'randomInt(2 ** 32) / 2 ** 32', replace: '7' }]
    const { systemRandom }: typeof import('../../node/p2p/backoff.ts') = await import(
      await buildSimulated(file, planted)
    )
    expect(systemRandom()).toBe(7)
    await expect(buildSimulated(file, [{ file, find: 'not there', replace: '' }])).rejects.toThrow(
      'stands there 0 times',
    )
  })
})
