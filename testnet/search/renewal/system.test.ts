import { join } from 'node:path'
import { expect, test } from 'vitest'
import { inScratch } from '../../network/scratch.ts'
import { knownSeeds } from '../planted-bugs.ts'
import { retimed } from '../timings.ts'
import { Progress } from './progress.ts'
import { nextHunt } from './system.ts'

const [hard, pair] = ['sync-with-gap', ['transfer-not-kept', 'redemption-not-kept']]

test('every known seed runs before any further timing, and bugs with one seed run together', () =>
  inScratch('renewal', async folder => {
    const progress = new Progress(join(folder, 'progress.json'), 'sources', knownSeeds)
    const next = () => nextHunt([hard, ...pair], progress, 2)
    expect(next()).toMatchObject({ seed: knownSeeds[hard], bugs: [hard] })
    progress.noteMiss(hard)
    expect(next()).toMatchObject({ bugs: pair })
    for (const bug of pair) progress.noteFound(bug, knownSeeds[bug]!)
    expect(next()).toMatchObject({ seed: retimed(knownSeeds[hard]!, 1), bugs: [hard] })
    progress.noteMiss(hard)
    expect(next()).toBeUndefined()
  }))

test('a renewal goes on where it stopped, unless a source or a stored seed has changed', () =>
  inScratch('renewal', async folder => {
    const file = join(folder, 'progress.json')
    const stopped = new Progress(file, 'before', knownSeeds)
    for (const bug of pair) stopped.noteFound(bug, knownSeeds[bug]!)
    stopped.noteMiss(hard)
    const nextWith = (sources: string, stored = knownSeeds) =>
      nextHunt([...pair, hard], new Progress(file, sources, stored), 2)
    expect(nextWith('before')).toMatchObject({ seed: retimed(knownSeeds[hard]!, 1), bugs: [hard] })
    expect(nextWith('before', { ...knownSeeds, [pair[0]]: 1 })).toMatchObject({ bugs: [pair[0]] })
    expect(nextWith('after')).toMatchObject({ bugs: pair })
  }))
