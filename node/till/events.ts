// Reads a till's events (event-log.ts) page by page, for `vendor events` and for the library.

import { setTimeout as pause } from 'node:timers/promises'
import { isoTime } from '../../proto/time.ts'
import { inTurns } from '../platform/runtime/timers.ts'
import type { EventsStart } from './event-log.ts'
import { saleToJson } from './json.ts'
import type { VendorStore } from './store.ts'

/** `amount` is in minor units: the price of a sale, or what a refund has given back. */
export interface EventRow {
  readonly event: number
  readonly cursor: string
  readonly type: 'sale' | 'refund'
  readonly time: string
  readonly payment: string
  readonly user: string
  readonly item: string
  readonly amount: string
  readonly reference?: string
}

const eventsPerPage = 1_000

/** How often a reader that has caught up asks again, in milliseconds. */
export const pollMs = 250

/** Throws like `EventLog.page`. */
export async function eventsPage(store: VendorStore, start: EventsStart): Promise<EventRow[]> {
  const rows: EventRow[] = []
  for await (const { event, cursor, time, payment, refund } of inTurns(await store.events.page(start, eventsPerPage))) {
    const { user, item, price } = saleToJson(store.sale(payment)!)
    const type = refund ? 'refund' : 'sale'
    rows.push({ event, cursor, type, time: isoTime(time), payment, user, item, amount: String(price), ...refund })
  }
  return rows
}

/** Yields the events from a start on, until the signal aborts. With `follow`, it then waits for new ones. */
export async function* readEvents(
  page: (start: EventsStart) => Promise<readonly EventRow[]>,
  {
    after,
    from,
    follow,
    signal,
  }: EventsStart & { readonly follow?: boolean | undefined; readonly signal: AbortSignal },
): AsyncGenerator<EventRow> {
  for (let start: EventsStart = { after, from }; !signal.aborted;) {
    const rows = await page(start)
    for (const row of rows) {
      if (signal.aborted) return
      yield row
      start = { after: row.cursor }
    }
    if (rows.length === eventsPerPage) continue
    if (!follow) return
    await pause(pollMs)
  }
}
