// Validators need only a path to each other: simulated runs in a ring of seven, a line of four and a star of four.
import { describe, expect, test } from 'vitest'
import { eventsOf, firstFinals, phaseAt } from '../experiments/checkers/inquiry.ts'
import { manifestSchema } from '../experiments/file/manifest.ts'
import { buildReport } from '../experiments/report/build.ts'
import { simulatedEngine } from '../experiments/simulated-engine.ts'

async function run(file: object) {
  const manifest = manifestSchema.parse({ name: 'a', title: 'a', ...file })
  const options = { seed: 1, folder: '', progress: () => {}, signal: new AbortController().signal }
  const seen = await simulatedEngine(manifest, options)
  const report = buildReport(manifest, seen, '')
  expect(report.reasons).toEqual([])
  return { seen, report }
}

describe.each([
  { topology: 'ring', validators: 7, change: { remove: 'v4' } },
  { topology: 'line', validators: 4, change: { add: 'v5', remove: 'v1' } },
  { topology: 'star', validators: 4, change: { add: 'v5', remove: 'v4' } },
])('in a $topology of $validators', { timeout: 240_000 }, ({ topology, validators, change }) => {
  test('validators start, decide, restart and change epoch', async () => {
    const { seen } = await run({
      network: { validators, topology },
      load: { users: 1, vendors: 1, rate: 2, probes: 2 },
      phases: { warmUp: '1s', faults: '5s', settle: '1s' },
      faults: [{ restart: { nodes: 'validators' } }, { at: '3s', changeValidators: change }],
    })
    const restartedAt = [...eventsOf(seen, 'fault')].find(({ edge }) => edge === 'ends')!.at
    const seal = [...eventsOf(seen, 'epoch')].at(-1)!
    const decides = (from: number, to: number): boolean =>
      firstFinals(seen).some(({ at, verdicts }) => from < at && at < to && verdicts[11] > 0)
    expect(seal.validators).not.toContain(change.remove)
    expect([decides(0, phaseAt(seen, 'faults')!), decides(restartedAt, seal.at), decides(seal.at, Infinity)]).toEqual([
      true,
      true,
      true,
    ])
    expect([...eventsOf(seen, 'unfinished')]).toEqual([])
  })

  test('from five seconds after the cuts, each validator has final blocks at most two timeouts apart', async () => {
    const { seen } = await run({
      network: { scope: 'consensus', validators, delay: '20ms' },
      load: { rate: 10 },
      phases: { warmUp: '1s', faults: '15s', settle: '0s' },
      faults: [{ topology: { graph: topology } }],
    })
    const [from, to] = [phaseAt(seen, 'faults')! + 5_000, phaseAt(seen, 'healed')!]
    for (const name of seen.validators) {
      const finals = [...eventsOf(seen, 'final')].filter(({ node, at }) => node === name && from < at && at < to)
      const times = [from, ...finals.map(({ at }) => at), to]
      expect(Math.max(...times.slice(1).map((at, nth) => at - times[nth]!)), name).toBeLessThanOrEqual(
        2 * seen.timeoutMs,
      )
    }
  })
})
