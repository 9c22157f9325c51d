// Runs the purchases of all users: as fast as they are answered, or each when it is due.
import { setMaxListeners } from 'node:events'
import { forAll, pause } from '../shared/waiting.ts'
import { asUser } from './placement.ts'
import type { Outcome, Shopper } from './shopper.ts'
import type { Purchase } from './trace/trace.ts'

/** A user and its purchases in order of time, possibly without end. */
export interface Customer {
  readonly shopper: Shopper
  readonly purchases: Iterable<Purchase>
}

export interface ShoppingOptions {
  /** When a purchase is due, as a time of performance.now(). By default it follows the answer to the one before. */
  readonly dueAt?: (purchase: Purchase) => number
  /** Payments that one user may have in flight. Further ones wait. */
  readonly atOnce: number
  /** Ends the load. Purchases that were due by then and have not begun are reported as `unsent`. */
  readonly ending: AbortSignal
  /** Called with every outcome. The user continues once the call has finished. */
  readonly see: (outcome: Outcome, shopper: Shopper) => void | Promise<void>
}

/** Resolves when every due purchase has been reported. Throws the first bug after the other users have finished. */
export async function shop(customers: readonly Customer[], options: ShoppingOptions): Promise<void> {
  // every user and every waiting purchase adds a listener
  setMaxListeners(0, options.ending)
  await forAll(customers, customer => asUser(customer.shopper.name, () => shopOne(customer, options)))
}

async function shopOne({ shopper, purchases }: Customer, options: ShoppingOptions): Promise<void> {
  const { dueAt, atOnce, ending, see } = options
  // A user added after the end would miss the abort event, and report its endless purchases as unsent.
  if (ending.aborted) return
  let endsAt = Number.POSITIVE_INFINITY
  const end = (): void => {
    endsAt = performance.now()
  }
  ending.addEventListener('abort', end, { once: true })
  const planned = (function* () {
    yield* purchases
  })()
  const lane = async (): Promise<void> => {
    while (!ending.aborted) {
      const { value: purchase } = planned.next()
      if (!purchase) return
      if (dueAt) await pause(dueAt(purchase) - performance.now(), ending)
      if (dueAt && dueAt(purchase) > endsAt) return
      await see(await shopper.buy(purchase, dueAt?.(purchase)), shopper)
    }
  }
  await Promise.all(Array.from({ length: atOnce }, lane))
  ending.removeEventListener('abort', end)
  if (!dueAt || !ending.aborted) return
  for (const purchase of planned) {
    if (dueAt(purchase) > endsAt) return
    await see(shopper.leaveOut(purchase), shopper)
  }
}
