// One point of the shipped sweep: the whole protocol against the first paper's model, on the very same purchases.
import { expect, it } from 'vitest'
import { runExperiment } from '../../../experiments.ts'
import { simulateTrace } from '../../testing/replayed.ts'
import { eventsOf } from '../checkers/inquiry.ts'
import { plansOf } from '../load/purchase-plans.ts'
import { resultOf } from '../measures.ts'

it('loses, waits and lowers W as the trust model says', { timeout: 300_000 }, async () => {
  const set = {
    trustModel: 'pessimistic',
    users: 2,
    rate: 4,
    blockSize: 20,
    'phases.faults': '6s',
    'network.timeout': '200ms',
  }
  const result = await runExperiment('trust-models', { set })
  const { measures } = resultOf(result.report)
  expect(measures.reasons).toEqual([])

  const payments = [...eventsOf(result, 'payment')]
  const network = { vendors: ['vendor-1'], banks: ['bank'], auditors: ['auditor'], newcomers: [], tokenValue: 1n }
  const planned = plansOf(result.report.manifest.load, { ...network, seconds: 1, seed: 1 }).flatMap(plan => {
    const purchases = plan.purchases[Symbol.iterator]()
    return payments.filter(({ user }) => user === plan.name).map(() => purchases.next().value)
  })
  const modelled = model =>
    simulateTrace(planned, {
      terms: { model, w0: 20, rounding: 'floor' },
      withholdingBp: 0,
      earlyBp: 10_000,
      tokenValue: 1n,
    }).answers
  const answers = modelled('pessimistic')
  const waits = all => all.filter(({ hasWaited }) => hasWaited).length
  // The run ends by sending all queues to the ledger, which can spare each user one wait.
  expect(waits(answers) - 2).toBeGreaterThan(waits(modelled('neutral')))
  expect([0, 1, 2]).toContain(waits(answers) - payments.filter(({ waited }) => waited).length)
  expect(measures.waitedShare).toBe(
    result.report.waiting.count / payments.filter(({ reason }) => reason !== 'blocked').length,
  )
  expect(measures.meanWaitMs).toBeCloseTo(result.report.waiting.mean * measures.waitedShare, 0)
  expect(measures.loss).toBe(answers.reduce((sum, one) => sum + (one.answer === 'declined' ? 0 : one.charged), 0))
  expect(measures.meanBlockSize).toBeCloseTo(answers.reduce((sum, one) => sum + one.blockSize, 0) / answers.length, 0)
})
