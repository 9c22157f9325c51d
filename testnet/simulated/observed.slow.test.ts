// Reports of drawn runs with overlapping faults, against what the simulated machine itself did.
import { expect, test } from 'vitest'
import { Random } from '../../consensus/random.ts'
import { manifestSchema } from '../experiments/file/manifest.ts'
import { buildReport } from '../experiments/report/build.ts'
import { problemsIn } from '../experiments/runner/endurance.ts'
import { patchesOf, plant } from '../search/bugs/change.ts'
import { consensusBugs } from '../search/consensus/bugs.ts'
import { loadSimulated } from './build.ts'

const bug = consensusBugs.find(({ name }) => name === 'time-stands-still')!
const founders = ['v1', 'v2', 'v3', 'v4']

async function watch(file: object, seed: number, { isDamaged = false, hasBug = false } = {}) {
  plant(hasBug ? bug : undefined)
  const { runWatched } = await loadSimulated<typeof import('./watched.fixture.ts')>(
    'testnet/simulated/watched.fixture.ts',
    patchesOf([bug]),
  )
  const manifest = manifestSchema.parse({ name: 'drawn', title: 'drawn', ...file })
  const { run, truths } = await runWatched(manifest, seed, isDamaged)
  return { manifest, run, truths, report: buildReport(manifest, run, '') }
}

/** Draws faults that mostly hit the same two validators, within five seconds. */
function draw(scope: string, seed: number): object {
  const random = new Random(seed)
  const faults: object[] = Array.from({ length: 6 }, () => {
    const nodes = random.pick([['v2'], ['v3'], ['v2', 'v3'], ['v2', 'v3'], ['leader'], ['validators']])
    const at = 100 * random.below(35)
    const fault = random.pick<object>([
      { kill: { nodes } },
      { kill: { nodes } },
      { pause: { nodes } },
      { pause: { nodes } },
      { restart: { nodes } },
      { powerLoss: { nodes } },
      { isolate: { nodes: nodes.filter(name => name !== 'validators').concat('v4') } },
      {
        partition: {
          groups: [
            ['v1', 'v2'],
            ['v3', 'v4'],
          ],
        },
      },
    ])
    return { at: `${at}ms`, for: `${300 + 100 * random.below(47 - at / 100)}ms`, ...fault }
  })
  if (scope === 'system') faults.push({ at: `${random.below(4_000)}ms`, changeValidators: { add: 'v5', remove: 'v1' } })
  return {
    network: { scope, delay: '5ms' },
    load: scope === 'system' ? { users: 1, vendors: 1, rate: 1, probes: 2 } : { rate: 5 },
    phases: { warmUp: '500ms', faults: '5s', settle: '2s' },
    faults,
  }
}

/** How long a stop, a start or a new rule of a link may take to be seen, in milliseconds. */
const slackMs = 60
/** A validator's own state is sampled twice a second. */
const sampledMs = 600

const times = (from: number, to: number): number[] =>
  Array.from({ length: Math.max(0, Math.floor((to - from) / 20)) }, (_, step) => from + 20 * step)

const seeds = (scope: string, count: number) => Array.from({ length: count }, (_, at) => [scope, at + 1] as const)

test.for([...seeds('consensus', 20), ...seeds('system', 2)])(
  'the report of scope %s with seed %i shows what the machine did',
  { timeout: 240_000 },
  async ([scope, seed]) => {
    const { manifest, run, truths, report } = await watch(draw(scope, seed), seed)
    const truthAt = (of: string, at: number) => truths.findLast(one => one.of === of && one.at <= at)?.state ?? 'down'
    const laneAt = (node: string, at: number) =>
      report.nodes.find(({ name }) => name === node)!.states.findLast(({ fromMs }) => fromMs <= at)!.state
    const phaseAt = (name: string) => report.phases.find(({ phase }) => phase === name)!.atMs
    const wrong: string[] = []
    // The faults may stall the ledger for as long as they last. Every other reason counts against the run.
    expect(report.reasons.filter(reason => reason !== 'nothing was decided in the fault phase')).toEqual([])
    if (scope === 'system') expect(problemsIn(run)).toEqual(['lost: v1'])

    for (const { name } of report.nodes)
      for (const at of times(0, phaseAt('settled'))) {
        if (truths.some(one => one.of === name && Math.abs(one.at - at) < slackMs)) continue
        const lane = laneAt(name, at)
        const drawn = { paused: 'paused', down: 'down', absent: 'down' }[lane] ?? 'running'
        if (drawn !== truthAt(name, at)) wrong.push(`${name} is ${truthAt(name, at)} at ${at}, and drawn ${lane}`)
        const isAlone = (when: number) =>
          truthAt(name, when) === 'running' &&
          report.nodes.every(
            ({ name: peer }) =>
              truthAt(`${name} ${peer}`, when) === 'cut' || truthAt(peer, when) === 'down' || peer === name,
          )
        if (lane === 'voting' && times(at - sampledMs, at).every(isAlone))
          wrong.push(`${name} is alone at ${at}, and drawn voting`)
      }

    for (const { from, sentAt, kind } of run.messages!) {
      if (kind !== 'vote' || sentAt < 0 || sentAt > phaseAt('settled') - sampledMs) continue
      const lanes = times(sentAt - slackMs, sentAt + sampledMs).map(at => laneAt(from, Math.max(0, at)))
      if (lanes.every(lane => lane === 'following' || lane === 'standby'))
        wrong.push(`${from} votes at ${sentAt}, and is drawn ${lanes[0]}`)
    }

    expect(report.faults).toHaveLength(manifest.faults.length)
    for (const { fault, action, nodes, fromMs, toMs, skipped } of report.faults) {
      const { at, lasts = 0 } = manifest.faults[fault]!
      const [planned, plannedEnd] = [phaseAt('faults') + at, phaseAt('faults') + at + lasts]
      const isShownRight = (when: number): boolean => {
        if (['kill', 'powerLoss'].includes(action)) return nodes.every(node => truthAt(node, when) === 'down')
        if (action === 'pause') return nodes.every(node => truthAt(node, when) !== 'running')
        if (action === 'partition') return truthAt('v2 v3', when) === 'cut'
        return (
          action !== 'isolate' ||
          nodes.every(node => founders.every(peer => peer === node || truthAt(`${node} ${peer}`, when) === 'cut'))
        )
      }
      if (skipped !== undefined) {
        const isStopped = (node: string) =>
          times(fromMs, plannedEnd - slackMs).every(when => truthAt(node, when) !== 'running')
        if (!nodes.every(isStopped)) wrong.push(`fault ${fault} had an effect`)
      } else if (
        toMs < plannedEnd - 1 ||
        fromMs < planned - 1 ||
        !times(fromMs + sampledMs, plannedEnd - slackMs).every(isShownRight)
      )
        wrong.push(`fault ${fault} did not hold from ${fromMs} to ${toMs}`)
    }

    expect(wrong.slice(0, 5)).toEqual([])
    const ends = report.nodes.map(({ states }) => states.at(-1)!.state)
    expect(ends).toEqual(scope === 'system' ? ['retired', ...Array(4).fill('voting')] : Array(4).fill('voting'))
    if (scope === 'consensus') return
    const { toMs: changedAt } = report.faults.find(({ action }) => action === 'changeValidators')!
    expect(laneAt('v5', 0)).toBe('absent')
    expect(changedAt).toBe(run.history.findLast(({ type }) => type === 'epoch')!.at)
  },
)

const alone = {
  network: { scope: 'consensus', delay: '5ms' },
  load: { rate: 10 },
  phases: { warmUp: '0s', faults: '3s', settle: '1s' },
}

test('faults that find nothing to act on are marked, and prove nothing', { timeout: 240_000 }, async () => {
  const faults = [
    { for: '3s', kill: { nodes: 'v2' } },
    { at: '1s', for: '1s', pause: { nodes: 'v2' } },
    { at: '1s', restart: { nodes: 'v2' } },
    { at: '1s', for: '1s', pause: { nodes: ['v2', 'v3'] } },
    { at: '1s', reset: { links: { of: 'v2' } } },
  ]
  const { report } = await watch({ ...alone, faults }, 1)
  expect(report.faults.toSorted((a, b) => a.fault - b.fault)).toMatchObject([
    { skipped: undefined },
    { skipped: 'v2 was down anyway' },
    { skipped: 'v2 was down anyway' },
    { skipped: undefined, nodes: ['v3'] },
    { skipped: 'v2 had no such connection' },
  ])
  const uncut = await watch({ ...alone, faults: [{ partition: { groups: [founders] } }] }, 1)
  expect(uncut.report).toMatchObject({ outcome: 'unknown', reasons: ['none of its faults had an effect'] })
})

test('faults of size zero are marked, and their run is a baseline', { timeout: 240_000 }, async () => {
  const faults = [
    { delay: { by: '0ms' } },
    { loss: { rate: 0 } },
    { flap: { down: '0ms', up: '1s' } },
    { clockSkew: { nodes: 'v1', by: '+0ms' } },
    { clockDrift: { nodes: 'v2', rate: 0 } },
    { slowCpu: { nodes: 'v1', share: 1 } },
  ]
  const { report } = await watch({ ...alone, faults }, 1)
  expect(report.faults.map(({ skipped }) => skipped)).toEqual(faults.map(() => 'its size is zero'))
  expect(report.outcome).toBe('pass')
})

test('a fault of links is marked if it lasts just as long as a kill of its processes', {
  timeout: 240_000,
}, async () => {
  const faults = [
    { at: '1s', for: '1s', kill: { nodes: 'validators' } },
    { at: '1s', for: '1s', partition: { groups: [['v1', 'v2']] } },
    { at: '1s', for: '1s', delay: { by: '50ms' } },
    { at: '1s', for: '2s', cut: { from: 'v1', to: 'v2' } },
  ]
  const { report } = await watch({ ...alone, faults }, 1)
  const marked = report.faults.filter(({ skipped }) => skipped?.includes('v4 was down anyway'))
  expect(marked.map(({ action }) => action)).toEqual(['partition', 'delay'])
  expect(report.faults.find(({ action }) => action === 'cut')!.skipped).toBeUndefined()
})

test('consensus alone verifies its stores, and each final block', { timeout: 240_000 }, async () => {
  const { report: damaged } = await watch(alone, 1, { isDamaged: true })
  expect(damaged.reasons).toEqual([expect.stringMatching(/^I4 is broken.*the store of v1 is damaged/)])
  const network = { ...alone.network, byzantine: { v4: 'invalid-proposer' } }
  // The adversary draws how each of its blocks is wrong, so some seed has this kind.
  let evidence: readonly string[] = []
  for (let seed = 1; seed <= 50 && evidence.length === 0; seed++) {
    const { findings } = (await watch({ ...alone, network }, seed, { hasBug: true })).report
    evidence = findings.find(({ invariant, verdict }) => invariant === 'I1' && verdict === 'broken')?.evidence ?? []
  }
  expect(evidence).toEqual([expect.stringContaining('is no later than its parent')])
})
