// The shipped experiment in which one user keeps paying with forged tokens.
import { expect, it } from 'vitest'
import { runExperiment } from '../../../experiments.ts'
import { eventsOf } from '../checkers/inquiry.ts'
import othersWait from '../library/others-wait.ts'

it("a persistent cheat shares no batch, and at most doubles the others' median wait", {
  timeout: 400_000,
}, async () => {
  const run = await runExperiment('persistent-cheat')
  const { expectations, findings } = run.report
  expect(expectations).toContainEqual({ text: 'others-wait', holds: true })
  expect(expectations.filter(({ holds }) => !holds)).toEqual([])
  expect(findings.filter(({ verdict }) => verdict === 'broken')).toEqual([])

  // A batch is followed by its token blocks, and a lone token block runs before the batches of its ledger block.
  // The auditor suspects the cheat only after its first verdict.
  const records = [...eventsOf(run, 'record')]
  const isBatched = ({ height }, at) =>
    records.slice(0, at).some(one => one.height === height && one.kind === 'tokenBatch')
  const ofCheat = records.flatMap((record, at) => (record.verdicts['00'] > 0 ? isBatched(record, at) : []))
  expect(ofCheat.length).toBeGreaterThan(5)
  expect(ofCheat).toEqual(ofCheat.map((_, at) => at === 0))

  const faultsAt = [...eventsOf(run, 'phase')].find(({ phase }) => phase === 'faults').at
  const history = run.history.map(event =>
    event.type === 'payment' && event.at - event.latencyMs >= faultsAt ? { ...event, lateMs: 100 } : event,
  )
  expect(othersWait({ ...run, history })).toEqual([expect.stringContaining('the median wait rose')])
})
