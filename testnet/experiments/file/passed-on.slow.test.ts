// The auditors' settings, those of genesis and a variant of the rules reach the participants, in both scopes.
import { describe, expect, test } from 'vitest'
import { runExperiment } from '../api.ts'

const phases = { warmUp: '0s', faults: '3s', settle: '0s' }
const run = (network: object, rest: object = {}) =>
  runExperiment({ name: 'a', title: 'a', network, phases, ...rest }).then(({ report }) => report)
const library = 'mupib/testnet/experiments/library'

describe('consensus alone', { timeout: 240_000 }, () => {
  const scope = 'consensus'

  test('an idle network makes a block in each idleMs, and a full block keeps records waiting', async () => {
    const idle = await run({ scope, genesis: { timing: { idleMs: 500 } } }, { load: { rate: 0.01 } })
    expect(idle.consensus!.blockPeriodMs).toSatisfy((ms: number) => ms > 400 && ms < 550)
    const full = await run(
      { scope, delay: '20ms', genesis: { limits: { proposalRecords: 1 } } },
      { load: { rate: 40 } },
    )
    expect(full.verdictLatency!.p50).toBeGreaterThan(500)
  })

  test('blocks are judged by the drift that genesis allows', async () => {
    const faults = [{ clockSkew: { nodes: 'v1', by: '+20s' } }]
    expect((await run({ scope, genesis: { timing: { driftMs: 30_000 } } }, { faults })).reasons).toEqual([])
  })

  test("a variant's validators forward the votes of others", async () => {
    const network = { scope, topology: 'line', delay: '10ms' }
    const plain = await run(network)
    const varied = await run({ ...network, variant: { file: `${library}/loud-notarizations.ts`, share: 0 } })
    expect([varied.outcome, varied.traceHash]).toEqual(['pass', plain.traceHash])
  })

  test('the report names the rule that a variant breaks', async () => {
    const { reasons } = await run({ scope, delay: '700ms', variant: `${library}/finalize-anyway.ts` })
    expect(reasons.join()).toContain('I7')
  })
})

test('the whole system takes all three', { timeout: 240_000 }, async () => {
  const { outcome, insurance, consensus, trust } = await run(
    {
      auditorConfig: { withholding: 0, early: { share: 1 } },
      genesis: { timing: { idleMs: 50 } },
      variant: `${library}/loud-notarizations.ts`,
    },
    { load: { users: 1, vendors: 1, rate: 3, probes: 0, blockSize: 4 } },
  )
  const certificates = consensus!.kinds.find(({ kind }) => kind === 'certificate')!.messages
  expect([outcome, insurance[0]!.withheld, trust!.waitedShare]).toEqual(['pass', '0', 0])
  expect(consensus!.blockPeriodMs).toBeLessThan(100)
  // Each of four validators sends each notarization to three others.
  expect(certificates).toBeGreaterThanOrEqual(12)
})
