// Schedules of consensus alone: none breaks a rule, each planted bug is found, and more faulty validators than the protocol tolerates split it.
import { describe, expect, test } from 'vitest'
import { adversaryNames } from '../../../consensus/adversaries/index.ts'
import { faultsTolerated } from '../../../proto/chain.ts'
import { hasLink, reachedFrom } from '../../network/fault-proxy/topology.ts'
import { knownSeedOf } from '../renewal/consensus.ts'
import { type Outcome, play, runSeed, type Search } from '../seeds.ts'
import { drawChanges } from './changes.ts'
import { faultyLeaders } from './liveness.ts'
import { drawScenario, type Scenario } from './scenario.ts'
import knownSeeds from './seeds.json' with { type: 'json' }
import { withGraph } from './sparse-graphs.ts'
import traces from './traces.json' with { type: 'json' }
import { exhaustiveCases, twinsScenario } from './twins.ts'

const run = (seed: number, search: Partial<Search> = {}): Promise<Outcome> =>
  runSeed({ of: 'consensus', ...search }, seed)

const seedsFrom = (first: number, count: number): number[] => Array.from({ length: count }, (_, index) => first + index)

/** Returns why a schedule has not passed: it broke rules, or it put none to the test. */
const problemsOf = ({ outcome, violations }: Outcome): string[] =>
  outcome === 'unknown'
    ? ['nothing was put to the test']
    : violations.map(({ invariant, text }) => `${invariant} ${text}`)

async function problems(seeds: readonly number[], search: Partial<Search> = {}): Promise<string[]> {
  const found: string[] = []
  for (const seed of seeds) found.push(...problemsOf(await run(seed, search)).map(text => `${seed}: ${text}`))
  return found
}

/**
 * Runs seeds from `first` on, until `count` schedules have put the rules to the test. A change of the validators can
 * leave any seed without a final block, so the next seed takes the place of such a one.
 */
async function problemsFrom(first: number, count: number, search: Partial<Search> = {}): Promise<string[]> {
  let passed = 0
  for (const seed of seedsFrom(first, 2 * count + 2)) {
    const result = await run(seed, search)
    if (result.outcome === 'fail') return problemsOf(result).map(text => `${seed}: ${text}`)
    if (result.outcome === 'pass' && ++passed === count) return []
  }
  return [`only ${passed} of ${count} schedules put the rules to the test`]
}

test('a schedule in which nothing becomes final before the faults end does not pass', async () => {
  const drawn = drawScenario(1, { validators: 4, byzantine: 0 })
  const cutShort = { ...drawn, healMs: 1, faults: [], submissions: [] }
  expect(problemsOf(await play(1, cutShort))).toEqual(['nothing was put to the test'])
})

describe('no schedule breaks a rule', () => {
  test('with faults of all kinds, and every 97th with Ed25519 signatures', async () => {
    expect(await problems([97])).toEqual([])
    expect(await problemsFrom(98, 19)).toEqual([])
  })

  test.for(adversaryNames)('with the adversary %s', async adversary => {
    expect(await problemsFrom(1, 3, { adversary })).toEqual([])
  })

  test.for([1, 2, 3])('with %i validators, of which none may fail', async validators => {
    expect(await problemsFrom(54, 3, { validators: [validators] })).toEqual([])
  })

  test('in which timeouts grow just after the faults, because of them', async () => {
    expect(await problems([25_508, 52_451])).toEqual([])
  })

  test('in which all validators are down when the faults end, with long timeouts in their stores', async () => {
    const drawn = drawScenario(1_002_515)
    const scenario = { ...drawn, isLeftAlone: false, timing: { ...drawn.timing, idleMs: 8_000 } }
    expect(problemsOf(await play(1_002_515, scenario))).toEqual([])
  })

  test('with changes of validators, of each kind', async () => {
    for (const kind of [0, 1_000_000, 2_000_000, 3_000_000])
      expect(await problemsFrom(kind + 1, 4, { changes: true })).toEqual([])
  })

  test('in which a node restarts in an ended epoch, or a standby or a re-keyed validator misses a finalization', async () => {
    expect(await problems([477, 4319, 1_000_249, 1_000_451, 3_000_839, 3_004_849], { changes: true })).toEqual([])
  })

  test('in sparse graphs, also with changes of validators', async () => {
    expect(await problemsFrom(4_000_001, 8)).toEqual([])
    expect(await problemsFrom(4_000_001, 4, { changes: true })).toEqual([])
  })

  test('with f twins', async () => {
    // a prime step leaves no view out
    const cases = seedsFrom(0, 8).map(index => 8_191 * index)
    expect(await problems([...cases, exhaustiveCases, exhaustiveCases + 1], { twins: true })).toEqual([])
  })
})

test('more twins than are tolerated split the chain', async () => {
  expect((await problems([5], { twins: 2 })).join()).toContain('I1 height')
})

describe('slow links', () => {
  test('for minutes, each by its own part of half a timeout to three: blocks become final all the same', async () => {
    const drawn = drawScenario(1, { validators: 4, byzantine: 0 })
    const { timeoutMs } = drawn.timing
    const ways = [0, 1, 2, 3].flatMap(from => [0, 1, 2, 3].filter(to => to !== from).map(to => ({ from, to })))
    const healMs = 120_000
    const scenario: Scenario = {
      ...drawn,
      linkFaults: { breaks: 0, loses: 0, repeats: 0, reorders: 0 },
      skewMs: [],
      deadAtEnd: [],
      healMs,
      faults: ways.map((way, index) => ({
        type: 'slow',
        at: 500,
        lastsMs: healMs,
        ...way,
        extraMs: timeoutMs * (0.5 + (index * 2.5) / 11),
      })),
      submissions: seedsFrom(0, 5).map(index => ({ at: 1_000 + 20_000 * index, bank: 0, nodes: [0], gossips: true })),
    }
    const played = await play(1, scenario)
    expect(problemsOf(played)).toEqual([])
    expect(Number(/height (\d+)/.exec(played.text)![1])).toBeGreaterThan(5)
  })
})

const renewal = 'if you have changed what validators do or what seeds draw, run: npm run renew'

test.for(Object.entries(knownSeeds))('the planted bug %s is found', async ([bug, known]) => {
  const outcome = await run(known.seed, { bug })
  expect(knownSeedOf(outcome), renewal).toEqual(known)
  // a bug may ask for another schedule than the seed's own
  expect((await play(known.seed, outcome.scenario!)).violations).toEqual([])
})

test('a seed gives one trace, on every machine, whether it is printed or not', async () => {
  const lines: string[] = []
  const printed = await runSeed({ of: 'consensus' }, 3, line => lines.push(line))
  expect(lines.some(line => line.includes('commits'))).toBe(true)
  const now: Record<string, string> = {}
  for (const seed of Object.keys(traces)) now[seed] = (await run(Number(seed))).traceHash
  expect(now[3]).toBe(printed.traceHash)
  expect(now, renewal).toEqual(traces)
})

test('trace, summary and violations call the validators v1 to v4, as experiments do', async () => {
  const lines: string[] = []
  const drawn = drawScenario(1, { validators: 4, byzantine: 0 })
  const { text } = await play(1, { ...drawn, byzantine: { 0: 'silent' } }, undefined, line => lines.push(line))
  expect(text).toContain('v1 silent')
  const { violations } = await run(5, { twins: 2 })
  const names = [...lines, violations[0]!.text].join('\n').match(/\b[nv]\d+\b/g)
  expect(new Set(names)).toEqual(new Set(['v1', 'v2', 'v3', 'v4']))
})

describe('what is drawn', () => {
  const drawn = seedsFrom(1, 300).map(seed => drawScenario(seed))

  test('never has more faulty validators than are tolerated, and all adversaries', () => {
    for (const scenario of drawn)
      expect(faultyLeaders(scenario).size).toBeLessThanOrEqual(faultsTolerated(scenario.validators))
    expect(new Set(drawn.flatMap(({ byzantine }) => Object.values(byzantine))).size).toBe(adversaryNames.length)
  })

  test('of changes: lists that tolerate their faulty validators; disjoint ones, rivals, new keys and twins', () => {
    const changed = seedsFrom(1, 300).map(seed => drawChanges(seed))
    for (const scenario of changed)
      for (const list of scenario.changes!.steps.flatMap(({ validators, rival }) => [validators, rival ?? validators]))
        expect(list.filter(node => faultyLeaders(scenario).has(node)).length).toBeLessThanOrEqual(
          faultsTolerated(list.length),
        )
    const steps = changed.flatMap(({ changes }) => changes!.steps)
    expect(steps.some(({ validators }) => validators.length === 4 && Math.min(...validators) === 4)).toBe(true)
    expect([steps.some(({ rival }) => rival), steps.some(({ rekeyed }) => rekeyed.length > 0)]).toEqual([true, true])
    expect(changed.some(({ twins }) => twins)).toBe(true)
  })

  test('of graphs: few links, which join the sound validators of each epoch; none below their range', () => {
    const sparse = seedsFrom(4_000_000, 300).flatMap(seed => {
      const { graph, changes, ...scenario } = withGraph(seed, drawChanges(seed))
      return graph ? { scenario, steps: changes!.steps, links: graph.links } : []
    })
    for (const { scenario, steps, links } of sparse)
      for (const list of [seedsFrom(0, scenario.validators), ...steps.map(({ validators }) => validators)]) {
        const sound = list.filter(node => !faultyLeaders(scenario).has(node))
        expect(reachedFrom(sound[0]!, sound, (a, b) => hasLink(links, a, b))).toHaveLength(sound.length)
      }
    expect(sparse.filter(({ scenario, links }) => links.length <= scenario.validators).length).toBeGreaterThan(100)
    expect(drawn.map((scenario, at) => withGraph(at + 1, scenario))).toEqual(drawn)
  })

  test('of twins: all ways to part five processes in two, in four views, once each; then deeper ones', () => {
    const texts = new Set<string>()
    for (let seed = 0; seed < exhaustiveCases; seed++)
      texts.add(
        twinsScenario(seed)
          .twins!.sides.map(side => side.join(''))
          .join(' '),
      )
    expect(texts.size).toBe(16 ** 4)
    const deeper = seedsFrom(exhaustiveCases, 100).map(seed => twinsScenario(seed))
    for (const { validators, twins } of deeper) expect(twins!.of).toHaveLength(faultsTolerated(validators))
    expect(deeper.some(({ twins }) => twins!.sides.some(side => new Set(side).size === 3))).toBe(true)
  })
})
