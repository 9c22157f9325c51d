// `openTill`: runs a vendor's till inside an application. It answers the vendor's commands as `mupib vendor serve` does.

import { EventEmitter } from 'node:events'
import { MupibError } from '../../../../proto/errors.ts'
import { parseAmount } from '../../../../proto/money.ts'
import { checkDigest } from '../../../../proto/payment/payment.ts'
import { networkId } from '../../../../proto/x402/headers.ts'
import { currencyOf } from '../../../party/currency.ts'
import { checkUnexpired } from '../../../party/own-certificate.ts'
import type { PartyLog } from '../../../party/party-log.ts'
import { keepRenewing, renewIfDue } from '../../../party/renewal.ts'
import { watchCertificate } from '../../../party/service/certificate-watch.ts'
import { addPagesRoute } from '../../../party/service/copy-pages.ts'
import { addHealthRoutes } from '../../../party/service/health.ts'
import { addMetrics } from '../../../party/service-metrics.ts'
import { checkEncrypted, listenAsService } from '../../../platform/http/listening.ts'
import type { ServerLog } from '../../../platform/http/tls.ts'
import { toMupibError } from '../../../platform/runtime/errors.ts'
import { removeRunFile, runOnce, writeRunFile } from '../../../platform/runtime/run-file.ts'
import { abandon, shutDown } from '../../../platform/runtime/shut-down.ts'
import { tokenValueMaxOf } from '../../../till/bank.ts'
import { readEvents } from '../../../till/events.ts'
import { saleToJson } from '../../../till/json.ts'
import type { Sale as StoredSale } from '../../../till/store.ts'
import type { TillCore } from '../../../till/till.ts'
import { type OpenVendor, openVendorHome, openVendorService } from '../../till.ts'
import { Seller, sellerKey } from './seller.ts'
import type { EventsOptions, Refund, RefundOptions, SaleEvent, Till, TillEvents, TillOptions } from './types.ts'

const warnOnConsole: Seller['warn'] = (message, cause) => console.warn(`mupib: ${message}`, ...(cause ? [cause] : []))

/** How often a till asks its bank whether it issues larger tokens now, in milliseconds. */
const askBankMs = 60_000

/**
 * Opens the till of the vendor in a folder, such as `.mupib/vendors/shop`. Only one process can have it open. Throws
 * `already_running`, `bad_config`, `certificate_dead`, and what opening a store throws.
 * @example
 * const till = await openTill('.mupib/vendors/shop')
 * app.use(paywall(till, { 'GET /articles/*': 2 }))
 */
export async function openTill(dir: string, { vendor, onWarning = warnOnConsole }: TillOptions = {}): Promise<Till> {
  const home = openVendorHome(dir, vendor)
  checkEncrypted(home.http)
  await renewIfDue(home)
  checkUnexpired(home)
  let opened!: Till
  const delivered: string[] = []
  const log: PartyLog = ({ kind, payment }) => {
    if (kind === 'delivered' && !opened) delivered.push(String(payment))
  }
  await runOnce(home.runFile, async () => {
    const service = await openVendorService(home, { log })
    const { server, failed, close: closeVendor } = service
    const warnings: ServerLog = { info() {}, warn: (_, text) => onWarning(text) }
    const stopRenewing = keepRenewing(home)
    const stopWatching = watchCertificate(home, warnings)
    const close = (): Promise<void> =>
      shutDown(
        stopRenewing,
        stopWatching,
        () => removeRunFile(home.runFile),
        () => server.close(),
        closeVendor,
      )
    try {
      addMetrics(server, home)
      addHealthRoutes(server, home, failed)
      addPagesRoute(server, home)
      const { http } = await listenAsService(server, home.http, warnings)
      const startedAt = new Date().toISOString()
      writeRunFile(home.runFile, { pid: process.pid, startedAt, peerId: '', multiaddrs: [], http })
      opened = await publicTill(service, { onWarning, close, delivered })
    } catch (error) {
      await abandon(toMupibError(error), { close })
    }
    // On a later turn, so that an application without a listener ends with this error, as it does with any emitter's.
    failed.catch(error => setImmediate(() => opened.emit('error', error)))
  })
  return opened
}

interface PublicOptions extends TillOptions {
  readonly close?: () => Promise<void>
  /** Payments of the sales that were delivered while the till opened. */
  readonly delivered?: readonly string[]
}

/**
 * Returns a till as applications see it. Call it once for each till.
 * @internal
 */
export async function publicTill({ home, till, tabs }: OpenVendor, options: PublicOptions = {}): Promise<Till> {
  const { onWarning = warnOnConsole, close = () => till.close(), delivered = [] } = options
  const { signal, sales } = till.parts
  const seller = new Seller({ ...till.parts, home, tabs }, onWarning)
  const events = new EventEmitter<TillEvents>()
  const listening = Promise.withResolvers<void>()
  let hasHadTurn = false
  void listening.promise.then(() => (hasHadTurn = true))
  const announce = (sale: StoredSale): void => {
    if (sale.state !== 'delivered' || (hasHadTurn && events.listenerCount('sale') === 0)) return
    const { number, payment, time, user, item, price } = saleToJson(sale)
    const via = seller.calls.store.marker(payment) ? 'paywall' : 'till'
    // An exception in a listener belongs to the application, and must not pass through the till.
    void listening.promise.then(() =>
      events.emit('sale', { number, payment, time, user, item, price: Number(price), via }),
    )
  }
  for (const payment of delivered) announce(till.sale(payment))
  sales.onDecided(announce)

  const askBank = async (): Promise<void> => {
    seller.tokenValueMax = await tokenValueMaxOf(home, signal).catch(() => seller.tokenValueMax)
  }
  await askBank()
  const timer = setInterval(askBank, askBankMs).unref()
  signal.addEventListener('abort', () => clearInterval(timer))
  // Sales that were open at the last stop may be delivered by now. The application gets one turn to add its listener.
  setImmediate(listening.resolve)

  let closed: Promise<void> | undefined
  const members: Omit<Till, keyof EventEmitter> = {
    name: home.name,
    network: networkId(home.network),
    refund: (payment, asked) => refund(till, payment, asked),
    events: asked => eventsOf(till, asked),
    close() {
      closed ??= close()
      return closed
    },
  }
  return Object.defineProperty(Object.assign(events, members), sellerKey, { value: seller })
}

async function* eventsOf(till: TillCore, asked: EventsOptions = {}): AsyncGenerator<SaleEvent> {
  const { after, from = 1, follow = false } = asked
  if (!Number.isSafeInteger(from) || from < 1)
    throw new MupibError('bad_input', '"from" is the number of an event, from 1', { field: 'from' })
  const closing = till.parts.signal
  const signal = AbortSignal.any(asked.signal ? [closing, asked.signal] : [closing])
  try {
    for await (const row of readEvents(start => till.events(start), { after, from, follow, signal }))
      yield { ...row, amount: Number(row.amount) }
  } catch (error) {
    if (!signal.aborted) throw error
  }
  // A reader that does not follow would take an early end for the end of all events.
  if (closing.aborted && !follow) throw new MupibError('stopped', 'the till is closed')
}

async function refund(till: TillCore, payment: string, asked: RefundOptions = {}): Promise<Refund> {
  const wanted = asked.amount === undefined ? undefined : parseAmount(String(asked.amount), currencyOf(till.home))
  const result = await till.refund(checkDigest(payment), { amount: wanted, reference: asked.reference })
  const { state, reference, amount, refunded } = result
  return { state, payment, reference, amount: Number(amount), refunded: Number(refunded) }
}
