// The figures of consensus against the theory of Simplex, and what regions and a bandwidth do to a simulated run.
import { expect, test } from 'vitest'
import { percentile } from '../../cli/terminal/statistics.ts'
import { eventsOf } from '../experiments/checkers/inquiry.ts'
import { manifestSchema } from '../experiments/file/manifest.ts'
import { findExperiment } from '../experiments/library.ts'
import { buildReport } from '../experiments/report/build.ts'
import { problemsIn } from '../experiments/runner/endurance.ts'
import { simulatedEngine } from '../experiments/simulated-engine.ts'

async function run(network: object, load: object, faults: string, more: object = {}) {
  const phases = { warmUp: '0s', faults, settle: '0s' }
  const manifest = manifestSchema.parse({
    name: 'a',
    title: 'a',
    network,
    load: { probes: 0, ...load },
    phases,
    ...more,
  })
  const options = { seed: 1, folder: '', progress: () => {}, signal: new AbortController().signal }
  const seen = await simulatedEngine(manifest, options)
  expect(problemsIn(seen)).toEqual([])
  return { seen, report: buildReport(manifest, seen, '') }
}

const isNear = (expected: number) => (ms: number) => Math.abs(ms - expected) <= expected / 10

test('with a uniform delay δ, a block comes every 2δ and is final after 3δ', { timeout: 120_000 }, async () => {
  const { report } = await run({ delay: '100ms' }, { rate: 15, blockSize: 1 }, '3s')
  const { blocks, blockPeriodMs, finality, kinds } = report.consensus!
  expect([report.outcome, blocks > 10]).toEqual(['pass', true])
  expect(blockPeriodMs).toSatisfy(isNear(200))
  expect(finality!.p50).toSatisfy(isNear(300))
  // The leader sends its proposal to 3 others, and each of 4 validators sends them 2 votes. Blocks that are still under
  // way at the end add a little.
  const sent = Object.fromEntries(kinds.map(({ kind, messages }) => [kind, messages]))
  expect([Math.floor(sent.proposal! / 3), Math.floor(sent.vote! / 24)]).toEqual([1, 1])
  expect(sent.vote).toBeLessThan(24 * 1.2)
})

test('regions delay validators, the auditor and each user', { timeout: 120_000 }, async () => {
  const regions = { a: ['v1', 'vendor-1', 'auditor', 'users'], b: ['v2'], c: ['v3'], d: ['v4', 'user-2'] }
  const [ms, names] = ['200ms', Object.keys(regions)]
  const roundTrips = Object.fromEntries(
    names.map((one, at) => [one, Object.fromEntries(names.slice(0, at).map(other => [other, ms]))]),
  )
  const { seen, report } = await run({ regions, roundTrips }, { users: 2, vendors: 1, rate: 8 }, '3s')
  expect(report.outcome).toBe('pass')
  expect(report.consensus!.finality!.p50).toSatisfy(isNear(300))
  // A token block first travels to the leader, and its verdict is final 3δ after the proposal.
  expect(report.verdictLatency!.p50).toBeGreaterThan(400)
  const quickest = (name: string) =>
    percentile(
      [...eventsOf(seen, 'payment')].flatMap(({ user, outcome, latencyMs }) =>
        user === name && outcome === 'delivered' ? latencyMs : [],
      ),
      0,
    )!
  expect(quickest('user-1')).toBeLessThan(100)
  expect(quickest('user-2')).toBeGreaterThan(200)
})

test('the load waits for a far validator, so that its start is not in the figures', { timeout: 120_000 }, async () => {
  const regions = { near: ['v1', 'v2', 'v3'], far: ['v4'] }
  const roundTrips = { near: { near: '20ms', far: '400ms' } }
  const { report } = await run({ regions, roundTrips }, { rate: 10, blockSize: 1 }, '2s')
  expect(report.nodes.map(({ states }) => states[0])).toEqual(Array(4).fill({ fromMs: 0, state: 'voting' }))
  // No view runs into its timeout of a second.
  expect(report.verdictLatency!.max).toBeLessThan(1_000)
  expect(report.consensus!.finality!.max).toBeLessThan(1_000)
})

test('one till delivers 1,500 purchases a second if computing takes no time', { timeout: 240_000 }, async () => {
  const { report } = await run({ validators: 1 }, { users: 100, vendors: 1, rate: 1_500, tokens: 2 }, '1500ms')
  expect(report.load.delivered).toBe(report.load.offered)
  expect(report.latency!.p50).toBeLessThan(100)
})

test('four tills and auditors carry a load that one of each cannot', { timeout: 240_000 }, async () => {
  const { network, load } = findExperiment('divided-load').manifest
  const { users, rate, tokens } = load
  const among = async (count: number) => {
    const counted = { validators: 1, processors: network.processors, auditors: count }
    return (await run(counted, { users, rate, tokens, vendors: count }, '500ms')).report
  }
  const [one, four] = [await among(1), await among(4)]
  expect(four.load.delivered).toBe(four.load.offered)
  expect(four.latency!.p50).toBeLessThan(one.latency!.p50 / 4)
})

test("with counted processors, a till serves other buyers during a user's flood", { timeout: 240_000 }, async () => {
  const faults = [{ at: '0s', for: '2s', flood: { by: 'user', what: 'requests', perSecond: 4_000 } }]
  const { report } = await run({ validators: 1, processors: 16 }, { users: 6, vendors: 1, rate: 20 }, '2s', { faults })
  // 40 purchases are due while the flood lasts.
  const duringFlood = report.series.delivered.slice(0, 2_000 / report.series.everyMs)
  expect(duringFlood.reduce((sum, count) => sum + count)).toBeGreaterThan(20)
})
