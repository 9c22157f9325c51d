// Reports of drawn runs with overlapping faults, against what the simulated machine itself did.
import { expect, test } from 'vitest'
import { Random } from '../../consensus/random.ts'
import { sum } from '../../node/platform/runtime/lists.ts'
import { isThorough } from '../../node/testing/thorough.ts'
import { toJson } from '../../proto/formatting.ts'
import { eventsOf } from '../experiments/checkers/inquiry.ts'
import { type Fault, manifestSchema } from '../experiments/file/manifest.ts'
import { buildReport } from '../experiments/report/build.ts'
import { problemsIn } from '../experiments/runner/endurance.ts'
import { patchesOf, plant } from '../search/bugs/change.ts'
import { consensusBugs } from '../search/consensus/bugs.ts'
import { loadSimulated } from './build.ts'
import type { Truth } from './watched.fixture.ts'

const bug = consensusBugs.find(({ name }) => name === 'time-stands-still')!
const founders = ['v1', 'v2', 'v3', 'v4']

async function watch(file: object, seed: number, { isDamaged = false, hasBug = false } = {}) {
  plant(hasBug ? bug : undefined)
  const { runWatched } = await loadSimulated<typeof import('./watched.fixture.ts')>(
    'testnet/simulated/watched.fixture.ts',
    patchesOf([bug]),
  )
  const manifest = manifestSchema.parse({ name: 'drawn', title: 'drawn', ...file })
  const { run, truths, looks } = await runWatched(manifest, seed, isDamaged)
  return { manifest, run, looks, ...withoutFreezes(truths), report: buildReport(manifest, run, '') }
}

/** Tells the short stops of a slow process from its pauses, and leaves only changes in a process's truths. */
function withoutFreezes(all: readonly Truth[]) {
  const freezes: { of: string; at: number; ms: number }[] = []
  const truths: Truth[] = []
  for (const truth of all) {
    const last = truths.findLast(({ of }) => of === truth.of)
    if (last?.state === 'paused' && truth.state === 'running' && truth.at - last.at < 50) {
      freezes.push({ ...truth, ms: truth.at - last.at })
      truths.splice(truths.indexOf(last), 1)
    } else if (truth.rules || last?.state !== truth.state) truths.push(truth)
  }
  return { truths, freezes }
}

type Draw = (random: Random, nodes: string[]) => object

const linksOf = (random: Random) => random.pick(['all', { of: 'v2' }, { between: ['v2', 'v3'] }])
const onNodes: Draw = (_, nodes) => ({ nodes })
const onClocks: Draw = (random, nodes) => ({ nodes, by: random.pick(['+150ms', '-70ms']) })

/** Every fault that holds a state and can be simulated, and `restart`. */
const kinds = {
  kill: onNodes,
  pause: onNodes,
  restart: onNodes,
  killAtBoundary: onNodes,
  powerLoss: onNodes,
  slowCpu: (random, nodes) => ({ nodes, share: random.pick([0.2, 0.6]) }),
  clockSkew: onClocks,
  clockJump: onClocks,
  clockDrift: (random, nodes) => ({ nodes, rate: random.pick([0.1, -0.05]) }),
  delay: random => ({ links: linksOf(random), by: random.pick(['10ms', '30ms']) }),
  throttle: random => ({ links: linksOf(random), kilobytesPerSecond: random.pick([200, 500]) }),
  loss: random => ({ links: linksOf(random), rate: random.pick([0.05, 0.1]) }),
  halfOpen: random => ({ links: linksOf(random) }),
  flap: random => ({ links: linksOf(random), down: '100ms', up: '200ms' }),
  cut: random => ({ from: 'v2', to: random.pick(['v1', 'v3']) }),
  isolate: random => ({ nodes: random.pick(['v2', 'v4']) }),
  partition: random => ({ groups: [['v1', random.pick(['v2', 'v3'])]] }),
  bridge: () => ({ via: 'v1', sides: [['v2'], ['v3', 'v4']] }),
  topology: () => ({
    graph: [
      ['v1', 'v2'],
      ['v2', 'v3'],
      ['v3', 'v4'],
    ],
  }),
  followLeader: () => ({}),
  diskFull: onNodes,
  ioError: onNodes,
  slowDisk: (random, nodes) => ({ nodes, by: random.pick(['20ms', '40ms']) }),
  lostCalls: (_, nodes) => ({ nodes, rate: 0.01 }),
  slowCalls: (_, nodes) => ({ nodes, by: '10ms' }),
} satisfies Record<string, Draw>

type Kind = keyof typeof kinds

/** The kinds that the runs of a scope take in turn. */
const hands: Record<string, Kind[][]> = {
  consensus: [
    ['clockSkew', 'clockJump', 'clockDrift'],
    ['delay', 'throttle', 'loss', 'halfOpen', 'flap'],
    ['cut', 'isolate', 'partition', 'bridge'],
    ['topology', 'followLeader', 'slowCpu'],
    ['killAtBoundary', 'powerLoss', 'restart'],
  ],
  system: [
    ['clockSkew', 'clockDrift', 'slowCpu', 'delay', 'lostCalls', 'slowCalls'],
    ['diskFull', 'ioError', 'slowDisk', 'powerLoss', 'isolate'],
  ],
}

/** Draws two faults of each kind of a hand, and some stops. They mostly hit the same two validators, and often meet in time. */
function draw(scope: string, seed: number): object {
  const random = new Random(seed)
  const hand = hands[scope]![seed % hands[scope]!.length]!
  const stops: Kind[] = ['kill', 'pause', 'restart', random.pick(['kill', 'pause'] as const)]
  const faults: object[] = random.shuffle([...hand, ...hand, ...stops]).map(kind => {
    const nodes = random.pick([['v2'], ['v2'], ['v3'], ['v2', 'v3'], ['v2', 'v3'], ['leader'], ['validators']])
    const at = random.below(9)
    const halfSeconds = random.between(1, Math.min(5, 10 - at))
    return { at: `${500 * at}ms`, for: `${500 * halfSeconds}ms`, [kind]: (kinds[kind] as Draw)(random, nodes) }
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

/** Returns whether a fault of links, as its file has it, hits a direction. */
function hits(fault: Fault, from: string, to: string): boolean {
  const count = (names: readonly string[]): number => [from, to].filter(name => names.includes(name)).length
  if (fault.action === 'cut') return fault.from.includes(from) && fault.to.includes(to)
  if (fault.action === 'isolate') return count(fault.nodes) > 0
  if (fault.action === 'partition') return count(fault.groups[0]!) < 2
  if (fault.action === 'bridge') return fault.sides.every(side => count(side) === 1)
  if (fault.action === 'topology') return Math.abs(founders.indexOf(from) - founders.indexOf(to)) > 1
  if (!('links' in fault)) return false
  return fault.links === 'all' || ('of' in fault.links ? count(fault.links.of) > 0 : count(fault.links.between) === 2)
}

/** Returns where the report's list of faults and the machine disagree. It knows nothing of the runner's intended states. */
function untruthsIn({ manifest, report, truths, freezes, looks }: Awaited<ReturnType<typeof watch>>): string[] {
  const phaseAt = (name: string) => report.phases.find(({ phase }) => phase === name)!.atMs
  const lastAt = (of: string, at: number) => truths.findLast(one => one.of === of && one.at <= at)
  const wrong: string[] = []
  const compare = (what: string, seen: unknown, listed: unknown): void => {
    if (toJson(seen) !== toJson(listed)) wrong.push(`${what}: ${toJson(seen)}, and by the report ${toJson(listed)}`)
  }
  const listed = report.faults.flatMap(shown => {
    const fault = manifest.faults[shown.fault]!
    const plannedMs = phaseAt('faults') + fault.at
    const endMs = fault.action === 'clockJump' ? phaseAt('faults') + manifest.phases.faults : plannedMs + fault.lasts!
    if (shown.skipped !== undefined || fault.action === 'changeValidators') return []
    if (shown.fromMs < plannedMs - 1) wrong.push(`fault ${shown.fault} begins early`)
    if (shown.toMs < endMs - 1 && !['pause', 'clockJump', 'restart'].includes(fault.action))
      wrong.push(`fault ${shown.fault} ends early`)
    if (fault.action === 'restart')
      for (const node of shown.nodes) {
        const own = truths.filter(({ of, at }) => of === node && at >= shown.fromMs - 1 && at <= shown.toMs + 1)
        const isStart = (one: Truth) => one.state === 'running' && lastAt(node, one.at - 1e-6)?.state !== 'paused'
        compare(
          `${node} restarts by fault ${shown.fault}`,
          own.some(isStart) || own.some(({ state }) => state === 'down'),
          true,
        )
      }
    return {
      ...shown,
      ...fault,
      nodes: shown.nodes,
      endMs,
      file: fault,
      toMs: fault.action === 'clockJump' ? phaseAt('healed') : shown.toMs,
    }
  })
  /** Returns the listed faults that act at a moment; undefined while one of them is just beginning, or being mended. */
  const activeAt = (at: number, actions: readonly string[], among = listed) => {
    const near = among.filter(
      one => actions.includes(one.action) && at > one.fromMs - slackMs && at < one.toMs + slackMs,
    )
    return near.every(({ fromMs, endMs }) => at > fromMs + 2 * slackMs && at < endMs - slackMs) ? near : undefined
  }
  const runs = (node: string, at: number): boolean =>
    lastAt(node, at)?.state === 'running' &&
    !truths.some(one => one.of === node && at - one.at < 5 * slackMs && one.at - at < slackMs)

  for (const { at, node, clockErrorMs, disk, unstalledMs, packetFaults } of looks) {
    const where = `${node} at ${Math.round(at)}`
    const hitting = listed
      .filter(({ nodes }) => nodes.includes(node))
      .map(one => ({ ...one, ...one.short?.find(part => part.node === node) }))
    const own = (...actions: Kind[]) => activeAt(at, actions, hitting)
    const shownFor = (...actions: Kind[]) =>
      hitting.filter(one => actions.includes(one.action) && at >= one.fromMs && at <= one.toMs)
    const state = lastAt(node, at)?.state
    const isSteady = !truths.some(one => one.of === node && Math.abs(one.at - at) < 5 * slackMs)
    const stops = shownFor('kill', 'killAtBoundary', 'powerLoss', 'restart', 'diskFull', 'ioError')
    const wasHarmed = listed.some(
      one => ['diskFull', 'ioError'].includes(one.action) && one.nodes.includes(node) && one.fromMs < at,
    )
    if (state && isSteady && at < phaseAt('healed')) {
      compare(`${where} is paused`, state === 'paused', shownFor('pause').length > 0)
      if (state === 'down' && !wasHarmed) compare(`${where} is down`, true, stops.length > 0)
      if (own('kill', 'powerLoss')?.length) compare(where, state, 'down')
    }
    const disks = own('diskFull', 'ioError', 'powerLoss')
    const worst = disks?.some(({ action }) => action !== 'diskFull') ? 'store_write_failed' : 'disk_full'
    if (disks && state) compare(`the disk of ${where}`, disk, disks.length > 0 ? worst : undefined)
    if (!runs(node, at)) continue
    const [clocks, stalls, calls, slow] = [
      own('clockSkew', 'clockJump', 'clockDrift'),
      own('slowDisk'),
      own('lostCalls', 'slowCalls'),
      own('slowCpu'),
    ]
    const errorMs =
      clocks && sum(clocks.map(one => (one.action === 'clockDrift' ? one.rate * (at - one.fromMs) : one.by)))
    if (clocks && Math.abs(clockErrorMs - errorMs) > 2) compare(`the clock of ${where}`, clockErrorMs, errorMs)
    if (stalls) compare(`the disk of ${where} stalls`, unstalledMs < 15, stalls.length > 0)
    if (calls) compare(`faults of the packets of ${where}`, packetFaults, calls.length)
    const frozenMs = freezes.findLast(one => one.of === node && one.at <= at && one.at > at - slackMs)?.ms ?? 0
    if (slow)
      compare(`the share of ${where}`, Math.round(5 - frozenMs / 10) / 5, Math.min(1, ...slow.map(one => one.share)))

    for (const peer of founders.filter(other => other !== node && founders.includes(node) && runs(other, at))) {
      const on = (...actions: Kind[]) =>
        activeAt(
          at,
          actions,
          listed.filter(({ file }) => hits(file, node, peer)),
        )
      const rules = lastAt(`${node} ${peer}`, at)!.rules!
      const check = (
        key: keyof typeof rules,
        faults: typeof listed | undefined,
        value: (all: typeof listed) => unknown,
      ) =>
        faults && compare(`${key} to ${peer} from ${where}`, rules[key], faults.length > 0 ? value(faults) : undefined)
      const delays = on('delay')
      if (delays) compare(`the delay to ${peer} from ${where}`, rules.delayMs, 5 + sum(delays.map(({ by }) => by)))
      check('bytesPerSecond', on('throttle'), all => 1_000 * Math.min(...all.map(one => one.kilobytesPerSecond)))
      check('lossRate', on('loss'), all => Math.max(...all.map(({ rate }) => rate)))
      check('stalled', on('halfOpen'), () => true)
      check('flap', on('flap'), () => ({ downMs: 100, upMs: 200 }))
      const following = activeAt(at, ['followLeader'])
      const isAlone = (one: string) =>
        founders.every(other => other === one || lastAt(`${one} ${other}`, at)!.rules!.cut)
      if (following?.length) compare(`somebody is cut off at ${at}`, founders.some(isAlone), true)
      else if (following) check('cut', on('cut', 'isolate', 'partition', 'bridge', 'topology'), () => true)
    }
  }
  return wrong
}

test.for([...seeds('consensus', isThorough ? 20 : 5), ...seeds('system', 2)])(
  'the report of scope %s with seed %i shows what the machine did',
  { timeout: 240_000 },
  async ([scope, seed]) => {
    const watched = await watch(draw(scope, seed), seed)
    const { manifest, run, truths, looks, report } = watched
    const truthAt = (of: string, at: number) => truths.findLast(one => one.of === of && one.at <= at)?.state ?? 'down'
    const laneAt = (node: string, at: number) =>
      report.nodes.find(({ name }) => name === node)!.states.findLast(({ fromMs }) => fromMs <= at)!.state
    const phaseAt = (name: string) => report.phases.find(({ phase }) => phase === name)!.atMs
    expect(looks.length).toBeGreaterThan(400)
    const wrong = untruthsIn(watched)
    // The faults may stall the ledger for as long as they last. Every other reason counts against the run.
    expect(report.reasons.filter(reason => reason !== 'nothing was decided in the fault phase')).toEqual([])
    if (scope === 'system') expect(problemsIn(run)).toEqual(['lost: v1'])

    for (const { name } of report.nodes)
      for (const at of times(0, phaseAt('settled'))) {
        if (truths.some(one => one.of === name && Math.abs(one.at - at) < slackMs)) continue
        const lane = laneAt(name, at)
        const drawn = { paused: 'paused', down: 'down', refuses: 'down', absent: 'down' }[lane] ?? 'running'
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

    // A node may send old votes before it may sign, so only the votes that it signs count.
    for (const { node: from, at: sentAt } of eventsOf(run, 'signed')) {
      if (sentAt < 0 || sentAt > phaseAt('settled') - sampledMs) continue
      const lanes = times(sentAt - slackMs, sentAt + sampledMs).map(at => laneAt(from, Math.max(0, at)))
      if (lanes.every(lane => lane === 'following' || lane === 'standby'))
        wrong.push(`${from} votes at ${sentAt}, and is drawn ${lanes[0]}`)
    }

    expect(report.faults).toHaveLength(manifest.faults.length)
    for (const { fault, action, nodes, skipped } of report.faults) {
      const { at, lasts = 0 } = manifest.faults[fault]!
      const planned = times(phaseAt('faults') + at + slackMs, phaseAt('faults') + at + lasts - slackMs)
      const isAway = (node: string) =>
        planned.every(when => truthAt(node, when) !== 'running' || laneAt(node, when) === 'starting')
      if (skipped !== undefined && action !== 'restart' && !nodes.every(isAway))
        wrong.push(`fault ${fault} had an effect`)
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

test('an end comes before a beginning, and a kill lasts while a pause keeps its process down', {
  timeout: 240_000,
}, async () => {
  const skew = { clockSkew: { nodes: 'v1', by: '+200ms' } }
  const faults = [
    { at: '1s', for: '2s', restart: { nodes: 'v2' } },
    { for: '1s', pause: { nodes: 'v2' } },
    { at: '700ms', for: '2s', ...skew },
    { for: '700ms', ...skew },
    { at: '1500ms', for: '200ms', kill: { nodes: ['v3', 'v4'] } },
    { at: '1600ms', for: '1s', pause: { nodes: 'v3' } },
  ]
  const watched = await watch({ ...alone, faults }, 1)
  expect(untruthsIn(watched)).toEqual([])
  const about = (ms: number) => expect.closeTo(ms, -2)
  expect(watched.report.faults.toSorted((a, b) => a.fault - b.fault)).toMatchObject([
    { text: 'v2 restarted', skipped: undefined, toMs: about(1_000) },
    { toMs: about(1_000) },
    { toMs: about(2_700) },
    { toMs: about(700) },
    { toMs: about(2_600), short: [{ node: 'v4', toMs: about(1_700) }] },
    { skipped: undefined, text: expect.stringMatching(/^v3 not paused, but kept down until 2\.6/) },
  ])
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
