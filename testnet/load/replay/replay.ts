// Replays a trace. Each user makes its purchases in order; the users run concurrently, at full speed or at a given pace.
import { customersOf, openCustomers } from '../customers.ts'
import type { Market } from '../market.ts'
import { type Customer, shop } from '../shop.ts'
import type { Shopper } from '../shopper.ts'
import type { Purchase } from '../trace/trace.ts'
import type { Ended } from './outcomes.ts'
import type { UserTrust } from './summary.ts'

/** Long enough to wait for verdicts on the user's earlier payments, in milliseconds. */
const deadlineMs = 600_000

export interface ReplayOptions {
  /** Speed relative to the trace's clock. By default purchases follow each other without a pause. */
  readonly speed?: number | undefined
  /** Whether to ask for the user's trust after every purchase. */
  readonly watchTrust: boolean
  /** Called with the number of finished purchases. */
  readonly onOutcome?: (count: number) => void
}

/** Creates the users of a trace with the tokens that they need. */
export const openReplay = (trace: readonly Purchase[], market: Market): Promise<Customer[]> =>
  openCustomers(market, customersOf(trace, market.tokenValue), deadlineMs)

/** Asks how far the auditor trusts a user. */
export const trustOf = ({ auditor }: Market, { key }: Shopper): Promise<UserTrust> => auditor('GET', `/trust/${key}`)

/** Returns the outcomes in the order in which the purchases ended. */
export async function replay(
  customers: readonly Customer[],
  market: Market,
  { speed, watchTrust, onOutcome }: ReplayOptions,
  signal: AbortSignal,
): Promise<Ended[]> {
  const outcomes: Ended[] = []
  const firstTimes = customers.flatMap(({ purchases: [first] }) => first?.time ?? [])
  const begins = firstTimes.reduce((least, time) => Math.min(least, time), Number.POSITIVE_INFINITY)
  const start = performance.now()
  await shop(customers, {
    ...(speed === undefined ? {} : { dueAt: ({ time }) => start + (time - begins) / speed }),
    atOnce: 1,
    ending: signal,
    see: async (outcome, shopper) => {
      const trustState = watchTrust ? await trustOf(market, shopper) : undefined
      outcomes.push({ ...outcome, trustState })
      onOutcome?.(outcomes.length)
    },
  })
  signal.throwIfAborted()
  return outcomes
}
