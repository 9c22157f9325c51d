// The figures of consensus of made-up histories, and what a report says beside them.
import { expect, test } from 'vitest'
import { plausibleManifest, plausibleRun } from '../../testing/experiments.ts'
import type { HistoryEvent } from '../history.ts'
import { reportText } from '../summary.ts'
import { buildReport } from './build.ts'
import { consensusOf } from './consensus.ts'
import { consensusPart } from './page.ts'
import { warningsOf } from './text.ts'

const zeroTime = 1_000_000
const run = plausibleRun()
const final = (height: number, at: number, tookMs = 150, view = height) =>
  ({
    type: 'final',
    node: 'v1',
    height,
    view,
    records: [`r${height}`],
    at,
    time: zeroTime + at - tookMs,
  }) as HistoryEvent
const healed: HistoryEvent = { type: 'phase', phase: 'healed', at: 1_000 }
const figuresOf = (...history: HistoryEvent[]) => consensusOf({ ...run, zeroTime, history })

test('blocks before the load do not count, and a stall at the end of the faults does', () => {
  const traffic: HistoryEvent = { type: 'traffic', at: 1_000, sent: { vote: { messages: 48, bytes: 4_000 } } }
  const blocks = [
    final(1, -500),
    final(2, 100, 120),
    final(3, 200),
    healed,
    traffic,
    final(4, 1_100, 900),
    final(5, 9_000),
  ]
  expect(figuresOf(...blocks)).toMatchObject({
    blocks: 2,
    blockPeriodMs: 500,
    // Block 2 was proposed before the load began.
    finality: { count: 1, max: 150 },
    messagesPerBlock: 24,
    bytesPerBlock: 2_000,
  })
  expect(figuresOf(final(1, -500), healed)).toBeUndefined()
})

test('the block period includes a stall before the first block, but not its ordinary time to finality', () => {
  const submitted = { type: 'invoke', record: 'r1', at: 0 } as HistoryEvent
  const periodFrom = (at: number) =>
    figuresOf(submitted, final(1, at), final(2, at + 200), final(3, at + 400))?.blockPeriodMs
  expect([periodFrom(300), periodFrom(5_600)]).toEqual([200, 2_000])
})

test('a report says what a short run adds to the traffic, and why it lists no leader', () => {
  const report = buildReport(plausibleManifest, run, '')
  const withFigures = (figures: object) => ({
    ...report,
    consensus: { ...report.consensus!, messagesPerBlock: 30, ...figures },
  })
  for (const show of [consensusPart, one => reportText(one, undefined)] as (typeof consensusPart)[])
    expect([5, 20].map(blocks => show(withFigures({ blocks })).includes('still under way'))).toEqual([true, false])
  expect(consensusPart(withFigures({ leaders: [], longestStallMs: 180 }))).toContain('wait in that time was 180 ms')
  expect(consensusPart(withFigures({ leaders: [{ leader: 'v4' }], longestStallMs: 900 }))).not.toContain('longest wait')
  expect(consensusPart(report)).toContain('Verdict, median of the whole run')
})

test('the wait for a block that never comes is a stall, with or without probes', () => {
  const submitted = { type: 'invoke', call: 1, record: 'r3', at: 400 } as HistoryEvent
  const held = (height: number) => ({ type: 'sample', node: 'v2', height, pending: 1, at: 500 }) as HistoryEvent
  const settled: HistoryEvent = { type: 'phase', phase: 'settled', at: 9_000 }
  const stallWith = (...seen: HistoryEvent[]) =>
    figuresOf(final(1, 100), final(2, 200), healed, ...seen, settled)?.longestStallMs
  expect([stallWith(submitted), stallWith(held(2))]).toEqual([8_600, 8_500])
  // An idle ledger does not stall, nor does one of which a validator lags behind.
  expect([stallWith(), stallWith(held(1))]).toEqual([0, 0])
  const manifest = { ...plausibleManifest, expect: { ...plausibleManifest.expect, stalls: undefined } }
  const consensus = figuresOf(final(1, 100), final(2, 200), healed, submitted, settled)
  const report = { ...buildReport(plausibleManifest, run, ''), manifest, consensus }
  expect(consensusPart(report)).toContain('records waited 8.60 s for a block that never came')
  expect(consensusPart(report)).not.toContain('longest wait')
  expect(warningsOf(report)).toEqual(['Nothing became final for 8.60 s while records waited'])
})

test("finality leaves out the blocks whose leader's clock may be wrong", () => {
  const skew: HistoryEvent = {
    type: 'fault',
    at: 150,
    fault: 0,
    action: 'clockSkew',
    edge: 'begins',
    nodes: [],
    text: '',
  }
  expect(figuresOf(final(1, 100, 50), skew, final(2, 200, 190))?.finality).toMatchObject({ count: 1, max: 50 })
})

test('finality has a mean, and leaves out the blocks that a validator missed while it was away', () => {
  const life = (state: string, at: number) => ({ type: 'life', node: 'v1', state, at }) as HistoryEvent
  const away = [life('ends', 150), life('ready', 600)]
  const missed = [final(2, 700, 580), final(3, 700, 400)]
  const history = [final(1, 100, 50), ...away, ...missed, final(4, 800, 100), final(5, 900, 60)]
  expect(figuresOf(...history)?.finality).toMatchObject({ count: 3, mean: 70, p50: 60, max: 100 })
})

test('failed, skipped and slow views are counted by leader, and a pause without records is not slow', () => {
  const verdict = (height: number, latencyMs: number) =>
    ({ type: 'verdict', record: `r${height}`, latencyMs, at: 0 }) as HistoryEvent
  const skipped = { type: 'skipped', view: 6, at: 0 } as HistoryEvent
  const blocks = [final(1, 100), final(2, 1_200, 50, 3), final(3, 1_900, 50, 4), final(4, 9_000, 50, 5)]
  const history = [...blocks, final(5, 9_100, 50, 7), verdict(2, 1_050), verdict(3, 2_000), verdict(4, 50), skipped]
  const validators = ['v1', 'v2', 'v3', 'v4']
  expect(consensusOf({ ...run, validators, timeoutMs: 1_000, zeroTime, history })).toMatchObject({
    longestStallMs: 1_050,
    leaders: [
      { leader: 'v1', views: 1, failed: 0, skipped: 0, slow: 1, lostMs: 700 },
      { leader: 'v3', views: 2, failed: 1, skipped: 1, slow: 0, lostMs: 1_050 },
    ],
  })
})

test('a report says when probes count in its figures, and when regions had no effect', () => {
  const report = buildReport(plausibleManifest, run, '')
  const { load, network } = plausibleManifest
  const withProbes = (probes: number) => ({ ...report, manifest: { ...plausibleManifest, load: { ...load, probes } } })
  expect([4, 0].map(probes => consensusPart(withProbes(probes)).includes('Probes count'))).toEqual([true, false])
  const manifest = { ...plausibleManifest, network: { ...network, regions: { 'eu-west-1': ['v1', 'bank'] } } }
  expect(warningsOf({ ...report, manifest, engine: 'real' }).join()).toContain('gives a region to bank:')
  expect(warningsOf({ ...report, manifest, engine: 'simulated' }).join()).not.toContain('region')
})

test('a report says that a validator has halted before what that left open, and why I9 asks nothing of it', () => {
  const halt = { type: 'sample', at: 99_000, node: 'v1', state: 'halted', height: 0, view: 0 } as HistoryEvent
  const what = ['payments stay open', ...Array.from({ length: 130 }, (_, at) => `p${at}`)].join('; ')
  const open: HistoryEvent = { type: 'unfinished', at: 99_000, what }
  const split = { ...run, adversaries: ['v5', 'v6', 'v7'], history: [...run.history, open, halt] }
  const { warnings, reasons, unfinished } = buildReport(plausibleManifest, split, '')
  expect(unfinished).toEqual([what])
  expect(reasons.join()).not.toContain('p3')
  expect(warnings).toEqual([
    expect.stringMatching(/^v1 has halted at height \d+$/),
    'At the end, payments stay open; p0; p1; p2; and 127 more',
    expect.stringMatching(/^I9 was not checked: .* no quorum$/),
  ])
})
