// The report says what came of a run: pass, fail or unknown, and why.
import { describe, expect, test } from 'vitest'
import { plausibleManifest, plausibleRun } from '../../testing/experiments.ts'
import type { EngineRun } from '../engine.ts'
import type { Manifest } from '../file/manifest.ts'
import type { HistoryEvent } from '../history.ts'
import { buildReport } from './build.ts'
import { warningsOf } from './text.ts'

const run = plausibleRun()
const command = 'mupib experiment run rough-afternoon --seed 7'
const report = buildReport(plausibleManifest, run, command)

const expecting = (expect: Partial<Manifest['expect']>): Manifest => ({
  ...plausibleManifest,
  expect: { ...plausibleManifest.expect, ...expect },
})
const having = (history: readonly HistoryEvent[]): EngineRun => ({ ...run, history })
const split = having(
  run.history.map(event =>
    event.type === 'final' && event.node === 'v2' && event.height === 40 ? { ...event, digest: 'ff' } : event,
  ),
)

describe('a report', () => {
  test('shows a validator as halted from the first sample that says so', () => {
    const sample = run.history.find(event => event.type === 'sample')!
    const halts = [50_000, 50_500].map(at => ({ ...sample, at, node: 'v2', state: 'halted' }))
    const { nodes } = buildReport(plausibleManifest, having([...run.history, ...halts]), command)
    expect(nodes[1]!.states).toEqual([...report.nodes[1]!.states, { fromMs: 50_000, state: 'halted' }])
  })

  test('passes if every rule and expectation holds, and names what repeats it', () => {
    expect(report.reasons).toEqual([])
    expect(report).toMatchObject({ outcome: 'pass', command, seed: 7, format: 'mupib-experiment/1' })
    expect(report.expectations).toHaveLength(4)
    expect(report.findings.map(({ invariant }) => invariant).slice(-5)).toEqual(['I13', 'I15', 'I16', 'L1', 'F1'])
  })

  test('sums up what was decided, how long it took and how soon it came back', () => {
    const { series, verdicts, recovery, load, latency, verdictLatency, waiting, insurance } = report
    const tokens = Object.values(verdicts).reduce((sum, count) => sum + count, 0)
    expect(series.tokens.reduce((sum, count) => sum + count, 0)).toBe(tokens)
    expect(series.blocks.reduce((sum, count) => sum + count, 0)).toBe(report.nodes[0]!.height)
    expect(series.tokens.length).toBe(Math.ceil(20_001 / series.everyMs))
    expect(recovery).toMatchObject({ boundMs: 2_000 })
    expect(recovery!.ms).toBeGreaterThan(800)
    expect(latency!.p50).toBeLessThan(latency!.p99)
    expect(verdictLatency!.p50).toBeGreaterThan(latency!.p50)
    const { offered, sent, delivered, declined, unanswered } = load!
    expect([sent, delivered + declined + unanswered]).toEqual([offered, offered])
    expect(latency!.count).toBe(delivered)
    expect(waiting!.count).toBeLessThan(delivered)
    expect(insurance.map(({ loss }) => loss)).toEqual(['-18240', '4120'])
  })

  test('leaves out what probes spend, and counts purchases that could not be made', () => {
    const first = run.history.find(
      event => event.type === 'return' && event.result === 'ok' && event.tokens[0]?.verdict,
    )
    const call = first?.type === 'return' ? first.call : 0
    const probed = having(
      run.history.map(event => {
        if (event.type === 'invoke' && event.call === call) return { ...event, client: 'probe-1' }
        if (event.type === 'payment' && event.at > 10_000) return { ...event, outcome: 'unsent', payment: undefined }
        return event
      }),
    )
    const other = buildReport(plausibleManifest, probed, command)
    const tokens = ({ verdicts }: typeof report) => Object.values(verdicts).reduce((sum, count) => sum + count, 0)
    const spent = first?.type === 'return' ? first.tokens.length : 0
    expect(spent).toBeGreaterThan(0)
    expect(tokens(report) - tokens(other)).toBe(spent)
    expect(other.series.tokens.reduce((sum, count) => sum + count, 0)).toBe(tokens(other))
    expect(other.load!.offered).toBe(report.load!.offered)
    expect(warningsOf(other)).toEqual([expect.stringMatching(/not reached: \d+ of/)])
    expect(warningsOf(report)).toEqual([])
  })

  test('says each warning once', () => {
    const idle = report.findings.slice(0, 2).map(one => ({ ...one, verdict: 'idle' as const, evidence: ['no quorum'] }))
    expect(warningsOf({ ...report, findings: idle, unfinished: Array(14).fill('a sale is open') })).toEqual([
      'At the end, a sale is open (14 times)',
      'I1, I2 were not checked: no quorum',
    ])
  })

  test('tells what was broken when, and what this engine could not give', () => {
    expect(report.faults.map(({ action, fromMs, toMs }) => [action, fromMs, toMs])).toEqual([
      ['kill', 4_000, 7_000],
      ['isolate', 5_200, 8_200],
      ['wipe', 8_800, 9_800],
      ['flood', 9_000, 11_500],
      ['clockJump', 10_500, 10_500],
      ['partition', 11_600, 15_000],
    ])
    expect(report.faults.map(({ recovery }) => recovery)).toEqual(
      report.faults.map(({ action }) => (action === 'isolate' ? { ms: 68, boundMs: 2_000 } : undefined)),
    )
    expect(report.faults[4]!.skipped).toBe('no libfaketime here')
    const endless = having(run.history.filter(event => event.type !== 'fault' || event.edge !== 'ends'))
    const until = buildReport(plausibleManifest, endless, command).faults.map(({ toMs }) => toMs)
    expect(until).toEqual([7_000, 8_200, 9_800, 11_500, 10_500, 15_000])
  })

  test('what an engine gives in part is no failure if it breaks nothing, and no pass', () => {
    const fault = { at: 0, lasts: undefined, every: undefined, action: 'killAtBoundary' as const, nodes: ['v1'] }
    const manifest = { ...expecting({ broken: ['I1'] }), faults: [...plausibleManifest.faults, fault] }
    expect(buildReport(manifest, { ...run, engine: 'simulated' }, command).outcome).toBe('fail')
    expect(buildReport(manifest, { ...run, engine: 'real' }, command)).toMatchObject({
      outcome: 'unknown',
      reasons: ['I1 was to be broken, and holds: a real run gives killAtBoundary in part'],
    })
  })

  test('follows what became of each validator', () => {
    const states = Object.fromEntries(report.nodes.map(({ name, states }) => [name, states.map(({ state }) => state)]))
    expect(states.v2).toEqual(['starting', 'following', 'voting', 'down', 'starting', 'voting'])
    expect(states.v5).toEqual(['starting', 'following', 'voting', 'down', 'starting', 'suspended', 'voting'])
    expect(report.nodes.map(({ role }) => role)).toEqual([...Array(6).fill('honest'), 'adversary'])
  })

  test('fails if a rule is broken, unless it was made to be', () => {
    const failed = buildReport(plausibleManifest, split, command)
    expect(failed.outcome).toBe('fail')
    expect(failed.reasons[0]).toContain('I1 is broken')
    expect(buildReport(expecting({ broken: ['I1'] }), split, command).outcome).toBe('pass')
    for (const either of [split, run])
      expect(buildReport(expecting({ mayBreak: ['I1'] }), either, command).outcome).toBe('pass')
    expect(buildReport(expecting({ broken: ['I1'] }), run, command).reasons).toEqual(['I1 was to be broken, and holds'])
  })

  test.each<[string, Partial<Manifest['expect']>]>([
    ['verdicts', { verdicts: { '11': 1_000_000 } }],
    ['stalls', { stalls: false }],
    ['deliveries', { delivered: 1_000_000 }],
    ['recovery', { recoversIn: 10 }],
    ['rate', { rateKept: 1 }],
  ])('fails where the file expects other %s', (_what, expect_) => {
    const { outcome, reasons } = buildReport(expecting(expect_), run, command)
    expect(outcome).toBe('fail')
    expect(reasons).toHaveLength(1)
  })

  test('says so if there is no rate before the faults to compare with', () => {
    const late = having(run.history.filter(event => event.type !== 'payment' || event.at > 4_000))
    expect(buildReport(expecting({ rateKept: 0.3 }), late, command).expectations.at(-1)).toEqual({
      text: expect.stringContaining('nothing was bought in the warm-up'),
      holds: false,
    })
  })

  test.each([
    ['tokenBlock', 'flooder'],
    ['return', 'bank'],
  ])('does not count the tokens of a %s by the %s as purchases', (kind, signer) => {
    const verdicts = { '11': 1, '01': 0, '10': 0, '00': 0 }
    const record = { digest: 'other', kind, signer, role: 'bank', number: 1, height: 40, refusal: undefined, verdicts }
    const other = buildReport(
      plausibleManifest,
      having([{ at: 1, type: 'record', ...record }, ...run.history]),
      command,
    )
    expect(other.verdicts['11']).toBe(report.verdicts['11']! - 1)
  })

  test('warns of what the run has left unfinished', () => {
    const left = having([...run.history, { at: 1, type: 'unfinished', what: 'the books are not counted' }])
    expect(buildReport(plausibleManifest, left, command).outcome).toBe('unknown')
    expect(warningsOf(buildReport(plausibleManifest, left, command))).toEqual(['At the end, the books are not counted'])
  })

  test('fails for a bug that a process tells of, and for a trace that is not the same again', () => {
    const bug: HistoryEvent = { at: 1, type: 'bug', node: 'v1', text: 'it threw' }
    expect(buildReport(plausibleManifest, having([bug, ...run.history]), command).outcome).toBe('fail')
    expect(buildReport(plausibleManifest, { ...run, repeatedTraceHash: 'ff' }, command).outcome).toBe('fail')
    expect(buildReport(plausibleManifest, { ...run, repeatedTraceHash: run.traceHash }, command).outcome).toBe('pass')
  })

  test('allows a validator to report a split chain only if the file expects I1 to be broken', () => {
    const bug: HistoryEvent = { at: 1, type: 'bug', node: 'v2', text: 'it stops' }
    const reasonsOf = (expected: Partial<Manifest['expect']>, event: HistoryEvent) =>
      buildReport(expecting(expected), having([event, ...split.history]), command).reasons
    expect(reasonsOf({ broken: ['I1'] }, { ...bug, shows: 'I1' })).toEqual([])
    expect(reasonsOf({ broken: ['I1'] }, bug)).toEqual(['v2 had a bug: it stops'])
    const { reasons } = buildReport(plausibleManifest, having([{ ...bug, shows: 'I1' }, ...run.history]), command)
    expect(reasons).toEqual([expect.stringMatching(/^I1 is broken.*at v2: it stops/)])
  })

  test('is unknown if blocks came only from before the faults, and before every process was back', () => {
    const plain = expecting({ verdicts: {}, delivered: undefined, recoversIn: undefined, stalls: undefined })
    const [from, to, zeroTime] = [3_000, 3_000 + plain.phases.faults, 1_000_000]
    const alone = { validators: ['v1'], adversaries: [], lost: [] }
    const reasonsWith = (proposedAt: number, at: number, manifest: Manifest = { ...plain, faults: [] }) => {
      const block = { ...run.history.find(({ type }) => type === 'final'), node: 'v1', at, time: zeroTime + proposedAt }
      const phases = Object.entries({ faults: from, healed: to + 400 }).map(([phase, at]) => ({
        type: 'phase',
        phase,
        at,
      }))
      return buildReport(manifest, { ...having([...phases, block] as HistoryEvent[]), ...alone, zeroTime }, command)
        .reasons
    }
    const idle = 'nothing was decided in the fault phase'
    expect(reasonsWith(from + 10, to - 10)).toEqual([])
    expect(reasonsWith(to - 10, to + 200)).toEqual([idle])
    expect(reasonsWith(from - 10, from + 50)).toEqual([idle])
    // The file has a fault of a clock, so the block's own time proves nothing.
    expect(reasonsWith(from - 10, from + 50, plain)).not.toContain(idle)
    expect(reasonsWith(0, 50, { ...plain, faults: [], phases: { ...plain.phases, faults: 0 } })).toEqual([])
  })

  test('is unknown if the run shows nothing', () => {
    const plain: Manifest = expecting({ verdicts: {}, delivered: undefined, recoversIn: undefined, stalls: undefined })
    const outcomeOf = (changed: EngineRun) => buildReport(plain, changed, command)
    expect(outcomeOf(having([])).reasons).toEqual(['nothing was decided', 'no rule was put to the test'])
    const skipped = run.history.map(event => (event.type === 'fault' ? { ...event, edge: 'skipped' as const } : event))
    expect(outcomeOf({ ...having(skipped), adversaries: [], lost: ['v7'] })).toMatchObject({ outcome: 'unknown' })
    const idle = run.history.filter(event => event.type !== 'final' || event.at < 2_500 || event.at > 15_000)
    expect(outcomeOf(having(idle)).outcome).toBe('unknown')
    const unsent = run.history.map(event =>
      event.type === 'payment' ? { ...event, outcome: 'unsent' as const, payment: undefined } : event,
    )
    expect(outcomeOf(having(unsent))).toMatchObject({ outcome: 'unknown', reasons: ['no purchase was sent'] })
  })
})
