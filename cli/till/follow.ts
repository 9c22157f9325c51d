// Follows the sales or the events of a running till for its operator, also across the till's restarts.

import { setTimeout as pause } from 'node:timers/promises'
import { openVendorHome } from '../../node/extensions/till.ts'
import { identityOf, runningService } from '../../node/party/party-home.ts'
import { ownService } from '../../node/platform/http/client.ts'
import { remoteCalls } from '../../node/platform/http/operation.ts'
import { toMupibError } from '../../node/platform/runtime/errors.ts'
import type { EventsStart } from '../../node/till/event-log.ts'
import { type EventRow, pollMs } from '../../node/till/events.ts'
import { salesPageMax, vendorFolder } from '../../node/till/home.ts'
import type { SaleRow } from '../../node/till/json.ts'
import { tillOperations } from '../../node/till/operations.ts'
import { isOpen } from '../../node/till/rules.ts'
import { transientCodes } from '../../proto/errors.ts'

export interface Following {
  readonly dir: string
  readonly name: string | undefined
  /** How many earlier sales to begin with. */
  readonly earlier: number
  readonly take: (sale: SaleRow) => void
  readonly progress: (text: string) => void
  readonly signal: AbortSignal
}

/**
 * Hands each sale to `take` once, when it is delivered or refused, until the signal aborts. Never opens the store, which
 * would keep the till from starting.
 */
export async function followSales({ dir, name, earlier, take, progress, signal }: Following): Promise<void> {
  const home = openVendorHome(dir, name)
  /** Payments of the sales that were open at the last look. */
  const open = new Set<string>()
  let seen: number | undefined
  const see = (sale: SaleRow): void => {
    if (isOpen(sale.state)) open.add(sale.payment)
    else {
      open.delete(sale.payment)
      take(sale)
    }
  }
  const look = async (base: string): Promise<void> => {
    const ask = ownService(identityOf(home), base, { signal })
    const status = await ask<{ sales: number }>('GET', '/status')
    for (const payment of open) {
      const { evidence: _, ...sale } = await ask<SaleRow & { evidence: unknown }>('GET', `/sales/${payment}`)
      see(sale)
    }
    // A till that was restored from an old copy counts from a lower number again.
    seen = Math.min(seen ?? Math.max(0, status.sales - earlier), status.sales)
    while (seen < status.sales) {
      const from: number = seen
      const limit = Math.min(status.sales - from, salesPageMax)
      const page = await ask<SaleRow[]>('GET', `/sales?limit=${limit}&before=${from + limit + 1}`)
      // The newest sales may have their numbers, and not be stored yet.
      const fresh = page.filter(({ number }) => number > from).reverse()
      if (fresh.length === 0) return
      for (const sale of fresh) see(sale)
      seen = fresh.at(-1)!.number
    }
  }
  const atTill = whileRunning(dir, name, progress)
  while (!signal.aborted) {
    await atTill(look)
    await pause(pollMs)
  }
}

/** Returns a function that asks the till at its present address, and returns undefined while the till is away. */
function whileRunning(dir: string, name: string | undefined, progress: Following['progress']) {
  const home = openVendorHome(dir, name)
  let wasRunning: boolean | undefined
  return async <T>(ask: (base: string) => Promise<T>): Promise<T | undefined> => {
    const running = runningService(dir, 'vendor', vendorFolder(name))
    if ((running !== undefined) !== wasRunning)
      progress(running ? `following the sales of ${home.name}; Ctrl-C stops that` : `waiting for ${home.name} to run`)
    wasRunning = running !== undefined
    try {
      return running && (await ask(running.http))
    } catch (error) {
      if (!transientCodes.includes(toMupibError(error).code)) throw error
      return undefined
    }
  }
}

/** Returns a function that reads a page of events from the running till. The page is empty while the till is away. */
export function eventsOfRunning(dir: string, name: string | undefined, progress: Following['progress']) {
  const [home, atTill] = [openVendorHome(dir, name), whileRunning(dir, name, progress)]
  return async (start: EventsStart): Promise<readonly EventRow[]> =>
    (await atTill(base => remoteCalls(tillOperations, identityOf(home), base).events(start))) ?? []
}
