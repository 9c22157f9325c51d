// Experiments on consensus alone: their figures against the closed form, what bad leaders cost, and each fault.
import { describe, expect, test } from 'vitest'
import { runExperiment } from '../../experiments/api.ts'
import { eventsOf } from '../../experiments/checkers/inquiry.ts'
import { manifestSchema } from '../../experiments/file/manifest.ts'
import { consensusActions } from '../../experiments/file/scope.ts'
import { buildReport } from '../../experiments/report/build.ts'
import { reportPage } from '../../experiments/report/page.ts'
import { warningsOf } from '../../experiments/report/text.ts'
import { simulatedEngine } from '../../experiments/simulated-engine.ts'
import { shippedRegions, shippedRoundTripMs } from '../../network/fault-proxy/round-trips.ts'
import { closedForm } from '../../testing/closed-form.ts'

async function run(network: object, lasts: string, { faults = [] as object[], rate = 5, seed = 1 } = {}) {
  const phases = { warmUp: '0s', faults: lasts, settle: '0s' }
  const file = { name: 'a', title: 'a', network: { scope: 'consensus', ...network }, load: { rate }, phases, faults }
  const manifest = manifestSchema.parse(file)
  const options = { seed, folder: '', progress: () => {}, signal: new AbortController().signal }
  const seen = await simulatedEngine(manifest, options)
  const report = buildReport(manifest, seen, '')
  expect(report.reasons).toEqual([])
  return { seen, report, figures: report.consensus! }
}

const isWithin = (share: number, expected: number) => (ms: number) => Math.abs(ms - expected) <= share * expected

describe('figures', { timeout: 240_000 }, () => {
  test('in ten regions, period and finality are those of the closed form, and notarizations cost little', async () => {
    const regions = shippedRegions.slice(0, 10)
    const placed = Array.from({ length: 16 }, (_, at) => regions[at % regions.length]!)
    const expected = closedForm(
      placed.map((from, i) => placed.map((to, j) => (i === j ? 0 : shippedRoundTripMs(from, to)! / 2))),
    )
    const { figures, report } = await run({ validators: 16, regions }, '6500ms', { rate: 20 })
    expect(figures.blockPeriodMs).toSatisfy(isWithin(0.05, expected.periodMs))
    expect(figures.finality!.p50).toSatisfy(isWithin(0.05, expected.medianMs))
    expect(figures.finality!.mean).toSatisfy(isWithin(0.05, expected.meanMs))
    // If everybody sent each notarization to everybody, there would be 16 · 15 of them.
    expect(figures.kinds.find(({ kind }) => kind === 'certificate')!.messages).toBeLessThan(50)
    expect(reportPage(report)).toContain('16 validators alone')
  })

  test('each of the three steps to finality pays for a synced write, and so does the commit', async () => {
    const finalityAt = async (syncTime: string) =>
      (await run({ delay: '10ms', syncTime }, '1s')).figures.finality!.mean!
    const [free, slow] = [await finalityAt('0ms'), await finalityAt('2.5ms')]
    expect([free, slow - free]).toEqual([expect.closeTo(30.5, -0.2), expect.closeTo(10, -0.2)])
  })

  test('a bandwidth limits what the validators send', async () => {
    const { figures } = await run({ delay: '1ms', bandwidth: '80kbit' }, '3s', { rate: 50 })
    expect(figures.bytesPerBlock! / (figures.blockPeriodMs! / 1_000)).toSatisfy(isWithin(0.25, 4 * 10_000))
  })

  test('one validator is enough', async () => {
    expect((await run({ validators: 1 }, '1s')).figures.messagesPerBlock).toBe(0)
  })
})

describe('one bad leader of seven', { timeout: 240_000 }, () => {
  const seven = { validators: 7, delay: '25ms' }

  test.for([
    ['non-proposer', { byzantine: { v7: 'non-proposer' } }, [], { failed: 3, slow: 0 }],
    ['late-proposer', { byzantine: { v7: 'late-proposer' } }, [], { failed: 0, slow: 3 }],
    ['slow links', {}, [{ delay: { links: { of: 'v7' }, by: '300ms' } }], { failed: 0 }],
  ] as const)('costs little: %s', async ([, network, faults, lost]) => {
    const { report, figures } = await run({ ...seven, ...network }, '60s', { faults: [...faults] })
    expect(report.verdictLatency!.mean).toBeLessThan(120)
    expect(figures.leaders).toMatchObject([{ leader: 'v7', ...lost }])
  })

  test('framers get no honest leader skipped, and prolong no penalty that a fault has caused', async () => {
    const byzantine = { v3: 'framer', v6: 'framer' }
    const faults = [{ at: '4s', for: '2500ms', followLeader: {} }]
    const { seen } = await run({ ...seven, byzantine }, '20s', { faults })
    const times = [...eventsOf(seen, 'skipped')].map(({ at }) => at)
    expect(times.length).toBeGreaterThan(0)
    expect(times.filter(at => at < 4_000 || at > 15_000)).toEqual([])
  })
})

describe('faults', { timeout: 240_000 }, () => {
  const halves = [
    ['v1', 'v2'],
    ['v3', 'v4'],
  ]
  const two = ['v1', 'v2']
  /** Each leaves no quorum, or slows one down. With it comes the least that a verdict must then take, in milliseconds. */
  const cases = {
    delay: [{ by: '200ms' }, 600],
    throttle: [{ kilobytesPerSecond: 2 }, 300],
    loss: [{ rate: 0.3 }, 200],
    reset: [{}, 200],
    halfOpen: [{}, 1_800],
    flap: [{ down: '1500ms', up: '100ms' }, 1_300],
    cut: [{ from: two, to: ['v3', 'v4'] }, 1_800],
    partition: [{ groups: halves }, 1_800],
    isolate: [{ nodes: two }, 1_800],
    bridge: [{ via: 'v1', sides: [['v2'], ['v3', 'v4']] }, 60],
    topology: [{ graph: halves }, 1_800],
    followLeader: [{}, 900],
    kill: [{ nodes: two }, 1_800],
    killAtBoundary: [{ nodes: two }, 500],
    pause: [{ nodes: two }, 1_800],
    restart: [{ nodes: 'all' }, 200],
    slowCpu: [{ nodes: 'validators' }, 60],
    powerLoss: [{ nodes: 'all' }, 1_800],
    clockSkew: [{ nodes: two, by: '+10s' }, 1_000],
    clockJump: [{ nodes: 'v1', by: '+2500ms' }, 300],
  } as const

  test.for(consensusActions.filter(action => action !== 'clockDrift'))(
    '%s delays verdicts, and breaks no rule',
    async action => {
      const [keys, leastMs] = cases[action]
      const { report } = await run({ delay: '10ms' }, '5s', { faults: [{ at: '1s', for: '2s', [action]: keys }] })
      expect(report.faults).toMatchObject([{ action, skipped: undefined }])
      expect(report.verdictLatency!.max).toBeGreaterThan(leastMs)
    },
  )

  test('slowCpu with a share of 0 is the harshest, and not none', async () => {
    const { report } = await run({}, '2s', { faults: [{ for: '1s', slowCpu: { nodes: two, share: 0 } }] })
    expect(report.verdictLatency!.max).toBeGreaterThan(50)
  })

  test('clockDrift dates blocks ahead', async () => {
    const { seen } = await run({}, '2s', { faults: [{ clockDrift: { nodes: 'v1', rate: 0.5 } }] })
    const aheadMs = [...eventsOf(seen, 'final')].map(({ at, time }) => time - seen.zeroTime! - at)
    expect(Math.max(...aheadMs)).toBeGreaterThan(500)
  })

  test('a seed gives one trace, and another seed another', async () => {
    const faults = [{ at: '1s', for: '1s', kill: { nodes: 'leader' } }]
    const runs = []
    for (const seed of [1, 1, 2]) runs.push((await run({ delay: '9ms', jitter: '5ms' }, '3s', { faults, seed })).report)
    expect(runs.map(({ traceHash }) => traceHash === runs[0]!.traceHash)).toEqual([true, true, false])
    expect(runs[0]!.findings.find(({ invariant }) => invariant === 'I4')!.verdict).toBe('holds')
  })

  test('a report warns of a long stall, although the run passes', async () => {
    const { report } = await run({}, '7s', { faults: [{ at: '1s', for: '5s', partition: { groups: halves } }] })
    expect(warningsOf(report)).toEqual([expect.stringMatching(/^Nothing became final for [56]\.\d+ s/)])
  })

  test('a report warns of a stall that fills almost all of a short fault phase', async () => {
    const { report } = await run({}, '3s', { faults: [{ at: '500ms', kill: { nodes: two } }] })
    expect(warningsOf(report)).toEqual([expect.stringMatching(/^Nothing became final for [23]\.\d+ s/)])
  })

  test('more liars than are tolerated split the chain, and the report draws it', async () => {
    const splitter = { file: 'mupib/testnet/experiments/library/splitter.ts' }
    const { report } = await runExperiment({
      name: 'split',
      title: 'split',
      network: { scope: 'consensus', delay: '5ms', byzantine: { v3: splitter, v4: splitter } },
      phases: { warmUp: '0s', faults: '3s', settle: '0s' },
      faults: [{ delay: { links: { between: ['v1', 'v2'] }, by: '500ms' } }],
      expect: { broken: ['I1'], mayBreak: ['I4', 'I5', 'I9', 'I11'] },
    })
    expect([report.reasons, report.diagram?.invariant]).toEqual([[], 'I1'])
    expect(report.diagram!.steps.some(({ isEvidence }) => isEvidence)).toBe(true)
  })
})
