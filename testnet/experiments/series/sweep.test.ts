// Sweeps and seeds without running anything: trials in, results in, reports, tables, charts and a page out.
import { describe, expect, it } from 'vitest'
import { plausibleManifest, plausibleRun } from '../../testing/experiments.ts'
import type { Manifest } from '../file/manifest.ts'
import { findExperiment } from '../library.ts'
import { type Measures, type RunResult, resultOf } from '../measures.ts'
import { buildReport } from '../report/build.ts'
import { seedsReport } from '../seeds.ts'
import { seedsText, sweepText } from '../summary.ts'
import { trialOf } from '../trial.ts'
import { allQuantities } from './quantities.ts'
import { curveChart } from './runs-folder.ts'
import { runsPage } from './runs-page.ts'
import { addSweep, sweepReport, sweepTrials, valueFolder } from './sweep.ts'
import { sweepCharts } from './sweep-picture.ts'
import { meansCsv, runsCsv, seriesCsv } from './tables.ts'
import { timeCharts } from './time-charts.ts'

const plausible = buildReport(plausibleManifest, plausibleRun(), '')
const measured = (change: Partial<Measures>): RunResult => ({
  ...resultOf(plausible),
  measures: {
    outcome: 'pass',
    reasons: [],
    warnings: [],
    load: { offered: 30, sent: 29, delivered: 25, declined: 4, unanswered: 0 },
    tokensPerSecond: 100,
    latencyP50: 20,
    latencyP99: 90,
    recoveryMs: 400,
    recoveryBoundMs: 3_000,
    blockPeriodMs: 104,
    finalityMs: 155,
    verdictP50: 207,
    finalityMeanMs: 160.5,
    verdictMeanMs: 310,
    messagesPerBlock: 27,
    bytesPerBlock: 5_000,
    loss: 40,
    withheld: 55,
    deficit: 3,
    meanWaitMs: 12.5,
    waitedShare: 0.125,
    meanBlockSize: 18,
    traceHash: 'abc',
    ...change,
  },
})

const experiment = findExperiment('calm')

function swept(parameter: string, measuresFor: (value: string, seed: number) => Partial<Measures>) {
  const sweep = addSweep(parameter, undefined)
  const trials = sweepTrials(experiment, [], sweep, 'simulated', [1, 2, 3])
  const results = trials.map(({ value = '', seed }) => measured(measuresFor(value, seed)))
  return sweepReport(experiment, sweep, trials, results, trialOf(experiment, [], 'simulated', 1).command)
}

describe('a sweep', () => {
  const report = swept('validators=4,7,10', (value, seed) => ({
    tokensPerSecond: 1_000 / Number(value) + seed,
    ...(value === '10' && seed === 2 ? { outcome: 'fail', reasons: ['I1 <broken>'], recoveryMs: null } : {}),
  }))

  it('runs each value with each seed, takes medians, and fails if one run fails', () => {
    expect(report.runs.map(({ value, seed }) => `${value}/${seed}`).join(' ')).toBe(
      '4/1 4/2 4/3 7/1 7/2 7/3 10/1 10/2 10/3',
    )
    expect(report.medians.map(({ tokensPerSecond }) => tokensPerSecond)).toEqual([252, 1_000 / 7 + 2, 102])
    expect(report).toMatchObject({ outcome: 'fail', parameter: 'network.validators', seeds: [1, 2, 3] })
    expect(report.runs[4]!.command).toBe('mupib experiment run calm --set network.validators=7 --simulated --seed 2')
    expect(report.command).toBe(
      'mupib experiment run calm --simulated --seed 1 --seeds 3 --sweep network.validators=4,7,10',
    )
  })

  it('is unknown if one run shows nothing', () => {
    expect(swept('validators=4,7', value => (value === '7' ? { outcome: 'unknown' } : {})).outcome).toBe('unknown')
    expect(swept('validators=4,7', () => ({})).outcome).toBe('pass')
  })

  it('shows the means of means.csv on the terminal, and how many runs of each row passed', () => {
    const unsure = swept('validators=4,7', (value, seed) =>
      value === '7' ? { outcome: 'unknown' } : { finalityMeanMs: seed ** 3 },
    )
    expect(sweepText(unsure, 'out')).toMatch(/^4 .* 12 .* 3 of 3\n7 +0 of 3$/m)
    expect(meansCsv(unsure)).toMatch(/^4,finality_mean_ms,12,0,45\.\d+,3$/m)
  })

  it('refuses a key that is also set', () => {
    const set = [{ path: ['network', 'validators'], value: '5' }]
    expect(() => sweepTrials(experiment, set, addSweep('validators=4,7', undefined), 'simulated', [1])).toThrow(
      'network.validators is both set and swept',
    )
  })

  it('draws an unknown run as a cross, and no line through it', () => {
    const stuck = { outcome: 'unknown', tokensPerSecond: 0 } as const
    const unsure = swept('rate=10,20,40', value => (value === '40' ? stuck : { tokensPerSecond: Number(value) }))
    for (const chart of [curveChart(unsure).get('latency-throughput')!, sweepCharts(unsure).get('sweep-throughput')!]) {
      expect(chart).toContain('×: outcome unknown')
      expect(chart).toMatch(/<path [^>]*d="M[^"]*M/)
      expect(chart).toMatch(/d="M[\d.]+,[\d.]+L[\d.]+,[\d.]+"/)
      expect(chart).not.toMatch(/d="M[\d.]+,[\d.]+L[\d.]+,[\d.]+L[^"Z]*"/)
    }
  })

  it('is a table for others to read', () => {
    const lines = runsCsv(report).trimEnd().split('\n')
    expect(lines[0]).toBe(
      'network.validators,seed,outcome,purchases_due,purchases_sent,purchases_delivered,purchases_declined,latency_p50_ms,latency_p99_ms,tokens_per_s,recovery_ms,recovery_bound_ms,trace_hash,block_period_ms,finality_ms,verdict_p50_ms,messages_per_block,bytes_per_block,finality_mean_ms,verdict_mean_ms,loss,wait_mean_ms,waited_share,w_mean,withheld,deficit',
    )
    expect(lines[4]).toBe(
      '7,1,pass,30,29,25,4,20,90,143.857,400,3000,abc,104,155,207,27,5000,160.5,310,40,12.5,0.125,18,55,3',
    )
    expect(lines[8]).toBe(
      '10,2,fail,30,29,25,4,20,90,102,,3000,abc,104,155,207,27,5000,160.5,310,40,12.5,0.125,18,55,3',
    )
  })

  it.each([
    ['delay=0.5ms,2s', 'network.delay_ms', ['0.5', '2000']],
    ['bandwidth=500kbit,1.5Gbit', 'network.bandwidth_bits_per_s', ['500000', '1500000000']],
  ])('has the values of %s as numbers in every table', (parameter, column, numbers) => {
    const sweep = swept(parameter, () => ({}))
    const results = sweep.runs.map(() => measured({}))
    for (const table of [runsCsv(sweep), meansCsv(sweep), seriesCsv(sweep, results)]) {
      const lines = table
        .trimEnd()
        .split('\n')
        .map(line => line.split(','))
      expect([...new Set(lines.map(cells => cells.at(-1)))]).toEqual([column, ...numbers])
      expect([...new Set(lines.map(cells => cells[0]))]).toEqual([sweep.parameter, ...sweep.values])
    }
  })

  it('keeps a small negative value a number, and names the means like the columns of runs', () => {
    expect(runsCsv({ ...report, runs: [{ ...report.runs[0]!, value: '-0.0001' }] })).toContain('\n-0.0001,1,pass')
    const quantities = meansCsv(report).match(/(?<=^4,)\w+/gm)!
    expect(quantities).toHaveLength(allQuantities.length)
    expect(runsCsv(report).split(/[,\n]/)).toEqual(expect.arrayContaining(quantities))
  })

  it('is charts with a dot for each run, and a page that needs nothing else', () => {
    const charts = [...sweepCharts(report).values()]
    for (const chart of charts) {
      expect(chart).toMatch(/^<svg xmlns="http:\/\/www\.w3\.org\/2000\/svg"/)
      expect(chart).not.toMatch(/NaN|undefined/)
    }
    // nine runs each, recovery with eight; three means in each line; one entry of the legend for each line
    expect(charts.map(chart => chart.match(/<circle/g)!.length)).toEqual([
      5 * 12 + 1,
      13,
      13,
      13,
      8 + 6 + 2,
      ...Array(7).fill(13),
    ])
    const page = runsPage(report, charts)
    expect(charts.filter(chart => !page.includes(chart))).toEqual([])
    // A chart's file has no caption drawn in, so the page prints it.
    expect(charts.join()).not.toMatch(/<text[^>]*>[^<]*(calm:|bands)/)
    expect(page.match(/<figcaption>simulated; seeds 1 to 3/g)).toHaveLength(charts.length)
    expect(page).toContain('I1 &lt;broken&gt;')
    expect(page).not.toMatch(/<script|https?:\/\/(?!www\.w3\.org)|\ssrc=|url\(/)
  })

  it('gives means with 95 % intervals in its JSON, its table, its page and its charts', () => {
    const lossy = swept('users=4,8', (value, seed) => ({ loss: 10 * Number(value) + seed }))
    // Student's t for three values is 4.303, and their standard deviation is 1.
    const [low, high] = [-1, 1].map(sign => expect.closeTo(42 + (sign * 4.3027) / Math.sqrt(3), 3))
    expect(lossy.means[0]!.loss).toEqual({ mean: 42, low, high, seeds: 3 })
    expect(meansCsv(lossy)).toMatch(/^load\.users,quantity,mean,low,high,seeds\n.*\n8,loss,82,79\.516,84\.484,3\n/s)
    for (const text of [sweepText(lossy, 'out'), runsPage(lossy, [])]) expect(text).toContain('82 ± 2.5')
    expect(sweepCharts(lossy).get('sweep-trust')).toMatch(/fill-opacity="0.18"[^>]*><path [^>]*d="M[^"]+Z"/)
  })

  it('gives the difference from the first value, paired by seed, without the seeds that showed nothing', () => {
    const paired = swept('users=4,8,12', (value, seed) => ({
      loss: 100 * seed - (value === '4' ? 0 : 10 + seed),
      ...(value === '12' && seed === 1 && { outcome: 'unknown' }),
    }))
    const [low, high] = [-1, 1].map(sign => expect.closeTo(-12 + (sign * 4.3027) / Math.sqrt(3), 3))
    expect(paired.differences).toMatchObject([
      { value: '8', loss: { mean: -12, low, high, seeds: 3 } },
      { value: '12', loss: { mean: -12.5, seeds: 2 } },
    ])
    expect(meansCsv(paired, paired.differences)).toContain('\n8,loss,-12,-14.484,-9.516,3\n')
    for (const text of [sweepText(paired, 'out'), runsPage(paired, [])]) expect(text).toContain('-12 ± 2.5')
  })

  it('lets the interval of a difference reach below zero', () => {
    const close = swept('users=4,8', (value, seed) => ({ loss: value === '4' ? 1 : seed }))
    expect(close.differences[0]!.loss!.low).toBeCloseTo(-1.484)
  })

  it('names the folders of long lists so that they fit on a disk, and differ', () => {
    const [one, other] = ['v8', 'v9'].map(last => valueFolder(`[${'[v1,v2],'.repeat(30)}[v1,${last}]]`))
    expect([one!.length <= 255, one === other]).toEqual([true, false])
  })

  it('has failures with their reports, and warnings, above the charts', () => {
    const stalled = swept('delay=1ms,2ms', (value, seed) => ({
      warnings: ['Nothing became final'],
      ...(value === '2ms' && seed === 3 && { outcome: 'fail', reasons: ['I9 is broken'] }),
    }))
    expect(runsPage(stalled, ['<svg>']).split('<svg>')[0]).toMatch(
      /seed 3: I9 is broken \(<a href="runs\/2ms\/3\/report.html">.*Nothing became final \(network.delay=1ms, seed 1, and 5 more\)/s,
    )
  })

  it('has readable axes where all is 0, and no chart where nothing was measured', () => {
    const idle = swept('rate=10,20', () => ({ tokensPerSecond: 0, loss: 0 }))
    const nothing = { ...plausible.series, latencyP50: [], tokens: plausible.series.tokens.map(() => 0) }
    const results = idle.runs.map(() => ({ ...measured({}), series: nothing }))
    const overTime = timeCharts([plausibleManifest, plausibleManifest], idle, results)
    expect(overTime.has('latency')).toBe(false)
    for (const chart of [...overTime.values(), ...sweepCharts(idle).values(), ...curveChart(idle).values()])
      expect(chart).not.toMatch(/>0\.0{3,}</)
  })

  it('draws each value for as long as it ran, and marks only what all values share', () => {
    const sweep = addSweep('phases.warmUp=1s,10s', undefined)
    const chartOf = (...changes: Partial<Manifest>[]): string => {
      const trials = sweepTrials(experiment, [], sweep, 'simulated', [1])
      const results = trials.map(() => measured({}))
      const manifests = changes.map(change => ({ ...plausibleManifest, ...change }))
      return timeCharts(manifests, sweepReport(experiment, sweep, trials, results, ''), results).get('tokens')!
    }
    const short = { phases: { warmUp: 1_000, faults: 2_000, settle: 1_000 }, faults: [] }
    expect(chartOf(short, short)).not.toContain('>18</text>')
    expect(chartOf(short, {})).toContain('>18</text>')
    expect(chartOf({}, {})).toContain('kill v2')
    expect(chartOf({}, short)).not.toContain('kill v2')
    expect(chartOf({}, short)).toContain('v7: equivocating-voter')
  })

  it('keeps the runs of each value in a folder of their own', () => {
    const values = ['-2s', '+2s', '0.5', 'a/b', 'a b', 'a%2Fb', '..']
    expect(values.map(valueFolder)).toEqual(['-2s', '+2s', '0.5', 'a%2Fb', 'a%20b', 'a%252Fb', '%2E.'])
  })

  it('has axes for times and for words', () => {
    const chartsOf = (...of: Parameters<typeof swept>) => sweepCharts(swept(...of))
    expect(chartsOf('delay=0ms,10ms,0.1s', () => ({})).get('sweep-throughput')).toContain('network.delay (ms)')
    const words = chartsOf('network.byzantine.v4=silent,twin,forger', () => ({
      recoveryMs: null,
      recoveryBoundMs: null,
    }))
    for (const word of ['silent', 'twin', 'forger']) expect(words.get('sweep-throughput')).toContain(`>${word}</text>`)
    expect([...words.keys()].filter(name => /recovery|finality/.test(name))).toEqual([
      'sweep-finality',
      'sweep-finality-mean',
    ])
  })

  it('writes no name of a tick over another', () => {
    const chart = sweepCharts(swept('rate=100,101,102,2000', () => ({}))).get('sweep-throughput')!
    expect(chart).toMatch(/>100<\/text>.*<tspan[^>]*>101<\/tspan>.*>2000</s)
    expect(chart).not.toContain('>102<')
    const once = sweepCharts(swept('validators=4,5,7', value => (value === '7' ? {} : { finalityMs: null })))
    expect(once.get('sweep-finality')).toMatch(/translate\(108,312\)"[^>]*>4<.*translate\(664,312\)"[^>]*>7</s)
  })

  it('says in short what did not pass, and how to repeat it', () => {
    expect(sweepText(report, 'out')).toContain(`fail: I1 <broken>: ${report.runs[7]!.command}`)
  })
})

describe('a sweep over two keys', () => {
  const sweeps = addSweep('rate=40,10,20', addSweep('validators=4,7', undefined))
  const trials = sweepTrials(experiment, [], sweeps, 'simulated', [1])
  const results = trials.map(({ value, secondValue }) =>
    measured({ tokensPerSecond: 2 * Number(secondValue), verdictP50: Number(value) * Number(secondValue) }),
  )
  const report = sweepReport(experiment, sweeps, trials, results, 'run')

  it('runs every combination, and names both values everywhere', () => {
    expect(report.medians.map(({ verdictP50 }) => verdictP50)).toEqual([160, 40, 80, 280, 70, 140])
    expect(report.differences.map(({ verdictP50 }) => verdictP50!.mean)).toEqual([120, 30, 60])
    expect(trials[4]!.command).toContain('--set network.validators=7 --set load.rate=10')
    expect(report.command).toBe('run --seeds 1 --sweep network.validators=4,7 --sweep load.rate=40,10,20')
    expect(runsCsv(report)).toMatch(/^network\.validators,load\.rate,seed,.*\n4,40,1,/)
    expect(sweepText(report, 'out')).toMatch(/^7 +10 /m)
    expect(sweepCharts(report).get('sweep-finality')).toContain('>load.rate=20<')
    const manifests = trials.map(() => plausibleManifest)
    expect(timeCharts(manifests, report, results).get('tokens')).toContain('>network.validators=7 load.rate=10<')
  })

  it('draws latency against throughput in the order of the load, with a line for each value of the other key', () => {
    const curve = curveChart(report).get('latency-throughput')!
    expect(curve.match(/>network\.validators=\d</g)).toHaveLength(2)
    const lines = [...curve.matchAll(/d="M([\d.]+),[\d.]+L([\d.]+),[\d.]+L([\d.]+),[\d.]+"/g)]
    expect(lines.map(([, a, b, c]) => Number(a) < Number(b) && Number(b) < Number(c))).toEqual([true, true, true, true])
    expect(curveChart(swept('rate=10,20', () => ({}))).size).toBe(1)
    expect(curveChart(swept('validators=4,7', () => ({}))).size).toBe(0)
  })

  it('refuses a third key, and one key twice', () => {
    expect(() => addSweep('users=1,2', sweeps)).toThrow('two keys can be swept at a time')
    expect(() => addSweep('load.rate=1,2', addSweep('rate=3,4', undefined))).toThrow('load.rate is swept twice')
  })
})

describe('seeds', () => {
  const trials = [5, 6, 7, 8].map(seed => trialOf(experiment, [], 'simulated', seed))

  it('end with the lowest that fails', () => {
    const failed = measured({ outcome: 'fail', reasons: ['I7 is broken'] })
    const report = seedsReport(experiment, trials, [measured({}), measured({ outcome: 'unknown' }), failed])
    expect(report).toMatchObject({
      outcome: 'fail',
      seeds: { first: 5, asked: 4, ran: 3 },
      counts: { pass: 1, fail: 1, unknown: 1 },
      firstFailure: { seed: 7, reasons: ['I7 is broken'], command: 'mupib experiment run calm --simulated --seed 7' },
      command: 'mupib experiment run calm --simulated --seed 5 --seeds 4',
    })
    expect(seedsText(report)).toMatch(/seeds +5 to 7\n.*seed 7: I7 is broken\n.*\n\nFAIL$/s)
  })

  it('are charts over time in which every purchase counts, with what was broken marked', () => {
    const results = [measured({}), measured({})]
    const report = seedsReport(experiment, trials, results)
    const [head, ...lines] = seriesCsv(report, results).trimEnd().split('\n')
    const column = head!.split(',').indexOf('purchases_delivered')
    const delivered = plausibleRun().history.filter(event => event.type === 'payment' && event.outcome === 'delivered')
    const counted = lines.reduce((sum, line) => sum + Number(line.split(',')[column]), 0)
    expect(counted).toBe(results.length * delivered.length)
    const charts = timeCharts([plausibleManifest], report, results)
    expect([...charts.keys()]).toEqual(['purchases', 'latency', 'tokens', 'verdicts', 'views'])
    for (const chart of charts.values())
      expect(['kill v2', 'v7: equivocating-voter', '>median<'].filter(text => !chart.includes(text))).toEqual([])
    expect([...charts.values()].filter(chart => /NaN|undefined/.test(chart))).toEqual([])
  })

  it('pass if some pass and none fails, and are unknown if none shows anything', () => {
    const unknown = measured({ outcome: 'unknown' })
    expect(seedsReport(experiment, trials, [measured({}), unknown]).outcome).toBe('pass')
    expect(seedsReport(experiment, trials, [unknown, unknown]).outcome).toBe('unknown')
  })
})
