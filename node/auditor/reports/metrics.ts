// The auditor's own metrics: its float and exposure, what banks have not carried out, its queues, and its answers.
// Amounts are in minor units.
import { Counter, Gauge, type Registry } from '@prometheus-io/client'
import { limits } from '../../../proto/limits.ts'
import { storeLost } from '../../../proto/statements.ts'
import type { Auditor } from '../auditor.ts'
import { refusalReasons } from '../authorization/rules.ts'

/** Each sample is the value of the gauge's label, if it has one, and a number. */
type Samples = readonly (readonly [label: string, value: bigint | number])[]

const sumOf = (amounts: readonly bigint[]): bigint => amounts.reduce((sum, amount) => sum + amount, 0n)

/** For how long scrapes share one pass over all queues and open orders, in milliseconds. Anybody may scrape. */
const sharedMs = 1_000

/** Goes through all queues and open orders. */
function survey({ queues, outbox }: Auditor) {
  const states = [...queues.states().values()]
  const count = (of: (state: (typeof states)[number]) => number | boolean): number =>
    states.reduce((sum, state) => sum + Number(of(state)), 0)
  const frozen = new Set(outbox.frozen())
  const transfers = { unpaid: outbox.openTransfers().filter(open => !frozen.has(open)), frozen: [...frozen] }
  const amountOf = (open: typeof transfers.unpaid): bigint =>
    sumOf(open.map(({ transfer }) => transfer!.statement.amount))
  const redemptions = outbox.openRedemptions()
  return {
    payments: Object.entries({
      queued: count(({ queue }) => queue.length),
      held: count(({ held }) => held.length),
      submitted: count(({ block }) => block?.payments.length ?? 0),
    }),
    users: Object.entries({
      trusted: count(({ blockSize, refusal }) => blockSize > 0 && refusal === undefined),
      blocked: count(({ blockSize }) => blockSize === 0),
      refused: count(({ blockSize, refusal }) => blockSize > 0 && refusal !== undefined),
    }),
    transfers: Object.entries({ unpaid: transfers.unpaid.length, frozen: frozen.size }),
    transferAmounts: Object.entries({ unpaid: amountOf(transfers.unpaid), frozen: amountOf(transfers.frozen) }),
    oldestUnpaidAt: transfers.unpaid.reduce((oldest, { time }) => Math.min(oldest, time), Number.POSITIVE_INFINITY),
    redemptions: redemptions.length,
  }
}

/** Adds the auditor's metrics. */
export function measureAuditor(registry: Registry, auditor: Auditor): void {
  const gauge = (name: string, help: string, label: string | undefined, read: () => Samples): void => {
    new Gauge({
      name: `mupib_auditor_${name}`,
      help,
      labelNames: label ? [label] : [],
      registers: [registry],
      collect() {
        this.reset()
        for (const [key, value] of read()) this.set(label ? { [label]: key } : {}, Number(value))
      },
    })
  }
  let last: { readonly at: number; readonly found: ReturnType<typeof survey> } | undefined
  const surveyed = (): ReturnType<typeof survey> => {
    if (!last || performance.now() - last.at > sharedMs) last = { at: performance.now(), found: survey(auditor) }
    return last.found
  }
  const banks = () => auditor.home.members.all('bank').map(({ name }) => auditor.banks.of(name))
  gauge('float', "The auditor's balance in minor units, as each bank last reported it", 'bank', () => [
    ...auditor.context.balances,
  ])
  gauge('exposure', 'Minor units that are delivered and not redeemed yet', 'bank', () =>
    banks().map(({ bank, atRisk }) => [bank, atRisk]),
  )
  gauge('exposure_limit', 'The limit on the exposure, for banks that have one and are accepted', 'bank', () =>
    banks().flatMap(({ bank, limit }) => (limit > 0n && limit < limits.amount ? [[bank, limit] as const] : [])),
  )
  gauge('open_transfers', 'Transfers to vendors that no bank has confirmed', 'state', () => surveyed().transfers)
  gauge('open_transfers_amount', 'Their sum in minor units', 'state', () => surveyed().transferAmounts)
  gauge('oldest_unpaid_transfer_seconds', 'Age of the oldest open transfer that is not frozen', undefined, () => [
    ['', Math.max(0, Date.now() - surveyed().oldestUnpaidAt) / 1_000],
  ])
  gauge('open_redemptions', 'Token blocks that a bank has not paid for', undefined, () => [
    ['', surveyed().redemptions],
  ])
  gauge('open_payments', 'Payments without a verdict', 'state', () => surveyed().payments)
  gauge(
    'users',
    'Users who have paid here; refused means that the ledger refused their block',
    'state',
    () => surveyed().users,
  )
  countAnswers(registry, auditor)
}

function countAnswers(registry: Registry, auditor: Auditor): void {
  const registers = [registry]
  const approved = new Counter({ name: 'mupib_auditor_approved_total', help: 'Payments approved', registers })
  const declined = new Counter({
    name: 'mupib_auditor_declined_total',
    help: 'Payments declined, by reason',
    labelNames: ['reason'],
    registers,
  })
  const reasons = new Set<string>([...refusalReasons, storeLost])
  // Start each reason at 0, or an alert would miss its first decline.
  for (const reason of reasons) declined.inc({ reason }, 0)
  auditor.onAnswer(({ answer, reason }) => {
    if (answer === 'approved') approved.inc()
    else if (answer === 'declined' && reasons.has(reason)) declined.inc({ reason })
  })
}
