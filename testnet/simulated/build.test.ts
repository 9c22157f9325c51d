import { readdirSync } from 'node:fs'
import { basename } from 'node:path'
import { describe, expect, it, vi } from 'vitest'
import { describeDatabase } from '../../node/testing/storage/database-suite.ts'
import { withTempFolder } from '../../node/testing/storage/temp-folder.ts'
import { writeThree } from './build.fixture.ts'
import { buildSimulated, keepCompiledCode, loadSimulated } from './build.ts'

type Fixture = typeof import('./build.fixture.ts')

/** Runs code as the only process of a world, by default for a second. */
async function inWorld(start: (fixture: Fixture) => void, ms = 1_000): Promise<void> {
  const fixture = await loadSimulated<Fixture>('testnet/simulated/build.fixture.ts')
  const scheduler = new fixture.Scheduler(1)
  scheduler.after(0, scheduler.party('a').start(), () => start(fixture))
  await scheduler.run({ until: ms })
}

describeDatabase('the simulated store', async work => {
  const onEnd = vi.fn()
  await inWorld(({ openLevelDatabase }) => {
    openLevelDatabase('/store', { genesisHash: new Uint8Array(32) })
      .then(work)
      .then(onEnd, onEnd)
  }, 60_000)
  expect(onEnd.mock.calls).toEqual([[undefined]])
})

describe('the simulated build', () => {
  it('runs code in virtual time and with the chance of a seed', async () => {
    const { Scheduler, wander } = await loadSimulated<Fixture>('testnet/simulated/build.fixture.ts')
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

  it('lets a writer go on once its peer has read what was on the way', async () => {
    const received: Buffer[] = []
    await inWorld(({ sendMegabytes }) => sendMegabytes(5, bytes => received.push(bytes)))
    expect(Buffer.concat(received).length).toBe(5_000_000)
  })

  it('closes an aborted socket without an uncaught error, as Node does', async () => {
    const onClose = vi.fn()
    await inWorld(({ giveUpDialling }) => giveUpDialling(onClose))
    expect(onClose).toHaveBeenCalledOnce()
  })

  it.for(['close', 'die'] as const)('ends all idle connections in one order if a server should %s', async how => {
    const [first, second]: [number[], number[]] = [[], []]
    for (const closed of [first, second])
      await inWorld(({ endIdleServer }) => endIdleServer(40, how, n => closed.push(n)))
    expect(first).toHaveLength(40)
    expect(second).toEqual(first)
  })

  it('ends the connections of a dead process in good order, and resets them at the next packet', async () => {
    const events: string[] = []
    await inWorld(({ writeToTheDead }) => writeToTheDead(name => events.push(name)))
    expect(events).toEqual(['end', 'error'])
  })

  it('has stores that are as unkind as LevelDB', async () => {
    const runs: ReturnType<Fixture['strainStore']>[] = []
    await inWorld(({ strainStore }) => runs.push(...Array.from({ length: 30 }, (_, at) => strainStore(`/store-${at}`))))
    const seen = await Promise.all(runs)
    for (const { ends } of seen) expect(ends).toEqual(['store_write_failed', undefined, 'stopped'])
    for (const chance of ['isOvertaken', 'isKept'] as const)
      expect(new Set(seen.map(run => run[chance])), chance).toEqual(new Set([true, false]))
  })

  it('joins writes as the real store does', async () => {
    const runs: Promise<number[]>[] = []
    await inWorld(simulated => runs.push(simulated.writeThree('/store')))
    expect(await runs[0]).toEqual([0, 1, 3, 3])
    expect(await withTempFolder(writeThree)).toEqual([0, 1, 3, 3])
  })

  it('refuses a packet of Noise with another nonce, handshake or key', async () => {
    const { noiseCrypto } = await loadSimulated<Fixture>('testnet/simulated/build.fixture.ts')
    const [own, other] = [Uint8Array.of(1), Uint8Array.of(2)]
    const open = noiseCrypto.chaCha20Poly1305Decrypt.bind(null, noiseCrypto.chaCha20Poly1305Encrypt(own, own, own, own))
    expect(open(own, own, own)).toEqual(own)
    expect(() => open(other, own, own)).toThrow()
    expect(() => open(own, other, own)).toThrow()
    expect(() => open(own, own, other)).toThrow()
  })

  it('loads a build once for each set of switches', async () => {
    const file = 'node/platform/runtime/backoff.ts'
    const planted = [
      { file, find: 'randomInt(2 ** 32) / 2 ** 32', replace: "switches_.has('a') + 2 * switches_.has('b')" },
    ]
    const loaded = await Promise.all([[], ['a'], ['a', 'b']].map(switches => loadSimulated(file, planted, switches)))
    expect(loaded.map(({ systemRandom }) => systemRandom())).toEqual([0, 1, 3])
  })

  it('keeps the compiled code of a build, and makes another instance from it', async () => {
    const file = 'node/platform/runtime/backoff.ts'
    const planted = [{ file, find: 'randomInt(2 ** 32) / 2 ** 32', replace: 'switches_.size' }]
    const load = (...on: string[]) => loadSimulated<{ systemRandom(): number }>(file, planted, on)
    expect((await load()).systemRandom()).toBe(0)
    keepCompiledCode()
    const url = await buildSimulated(file, planted)
    expect(readdirSync(new URL('.', url))).toContainEqual(expect.stringContaining(`${basename(url)}.`))
    expect((await load('a', 'b')).systemRandom()).toBe(2)
  })

  it('plants bugs, and refuses those that do not fit', async () => {
    const file = 'node/platform/runtime/backoff.ts'
    const planted = [{ file, find: 'randomInt(2 ** 32) / 2 ** 32', replace: '7' }]
    const { systemRandom } = await loadSimulated<typeof import('../../node/platform/runtime/backoff.ts')>(file, planted)
    expect(systemRandom()).toBe(7)
    await expect(buildSimulated(file, [{ file, find: 'not there', replace: '' }])).rejects.toThrow(
      'stands there 0 times',
    )
  })
})
