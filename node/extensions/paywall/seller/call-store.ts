// What a paywall remembers in its till's store: which payments have run a handler, their idempotency keys, and the
// responses for repeats.
//
// A call stays charged if the till drops its stored response, for its age or for lack of room, before the buyer
// has fetched it. The only remedy is a refund.

import { Reader, Writer } from '../../../../proto/bytes.ts'
import { type Digest, sha256Hex } from '../../../../proto/crypto/hash.ts'
import { passing } from '../../../../proto/memory/slab.ts'
import { type Codec, codec, column, table } from '../../../party/table.ts'
import { SingleFlight } from '../../../platform/runtime/mutex.ts'
import type { Values } from '../../../platform/runtime/settings/table.ts'
import type { Database, WriteOp } from '../../../platform/storage/database.ts'
import type { TillHome } from '../../../till/home.ts'
import type { TillParts } from '../../../till/till.ts'
import type { TillTabs } from '../../tabs/seller/tabs.ts'
import type { paywallSettings } from './paywall-settings.ts'

/** What a paywall needs of its till. */
export interface CallSupport extends TillParts {
  readonly home: TillHome & { readonly own: Values<typeof paywallSettings> }
  readonly tabs: TillTabs
}

/** A handler's whole response. */
export interface StoredResponse {
  readonly status: number
  readonly headers: Readonly<Record<string, string | readonly string[]>>
  readonly body: Uint8Array
}

/** Marks a payment that the paywall has accepted for a call, so that it runs a handler at most once. */
export interface Marker {
  /** SHA-256 of the buyer's secret. */
  readonly secret: Digest
  /** `paying`: the payment is presented first, and then runs the handler. `run`: its last run has begun. */
  readonly stage: 'paying' | 'run'
  /** How often the payment may still run the handler, if that has answered with a download (PW2). */
  readonly rerunsLeft?: number | undefined
  /** Where the payment has bought a pass at a fixed price (passes.ts). */
  readonly place?: string | undefined
  /** Why the payment will never be presented, if that is known. */
  readonly failure?: string
}

const responseCodec: Codec<StoredResponse> = {
  encode: ({ status, headers, body }) =>
    new Writer().u16(status).text(JSON.stringify(headers)).bytes(body).finish(passing),
  decode(row) {
    const reader = new Reader(row)
    return { status: reader.u16(), headers: JSON.parse(reader.text(row.length)), body: reader.bytes(row.length) }
  },
}

const payment = column.hex(32)

const tables = {
  marker: table(0x57, [payment], codec.json<Marker>()),
  /** By the time at which a marker or a key may be deleted, and its payment or key. */
  markerByEnd: table(0x58, [column.number, payment], codec.flag),
  response: table(0x59, [payment], responseCodec),
  /** By the time at which a response was stored, and its payment: its size. */
  responseByTime: table(0x5a, [column.number, payment], codec.number),
  /** The sum of those sizes. */
  responseBytes: table(0x5b, [], codec.number),
  /** By the digest of `keyOf`: the name of the newest call with that key, and when the row may be deleted. */
  key: table(
    0x5d,
    [column.hex(32)],
    codec.json<{ readonly name: string; readonly end: number; readonly rerunsLeft?: number }>(),
  ),
}

/** A call's name is its payment's digest or, on a tab, its `callName`. Only the latter has a colon. */
export const isOnTab = (name: string): boolean => name.includes(':')

/** Returns the digest under which a call's response is stored. */
const rowOf = (name: string): Digest => (isOnTab(name) ? sha256Hex(Buffer.from(name)) : name)

const keyRows = (key: Digest, name: string, end: number, rerunsLeft = 0): WriteOp[] => [
  tables.key.put([key], { name, end, ...(rerunsLeft > 0 && { rerunsLeft }) }),
  tables.markerByEnd.put([end, key], true),
]

/** About what the keys of a response take. */
const overheadBytes = 128
const sweptAtOnce = 1_024
const sweepMsMax = 60_000

export class CallStore {
  readonly #till: CallSupport
  readonly #database: Database
  readonly #keepMs: number
  readonly #sweeping = new SingleFlight<'sweep', void>()
  /** Includes writes that have not finished. */
  #responseBytes: number

  constructor(till: CallSupport) {
    this.#till = till
    this.#database = till.store.database
    this.#keepMs = till.home.own.responses.keepSeconds * 1_000
    this.#responseBytes = tables.responseBytes.get(this.#database, []) ?? 0
    const timer = setInterval(() => void this.sweep(), Math.min(this.#keepMs, sweepMsMax)).unref()
    till.signal.addEventListener('abort', () => clearInterval(timer))
  }

  marker(digest: Digest): Marker | undefined {
    return tables.marker.get(this.#database, [digest])
  }

  response(name: string): StoredResponse | undefined {
    return tables.response.get(this.#database, [rowOf(name)])
  }

  /** Returns the name of the newest call with an idempotency key. */
  callWith(key: Digest): string | undefined {
    return tables.key.get(this.#database, [key])?.name
  }

  /** Stores a marker. It stays at least until the payment's deadline, after which the till refuses the payment. */
  putMarker(digest: Digest, marker: Marker, deadline: number, key?: Digest): Promise<void> {
    const end = deadline + this.#till.home.genesis.timing.driftMs + this.#keepMs
    const rows = [tables.marker.put([digest], marker), tables.markerByEnd.put([end, digest], true)]
    return this.#write(key ? [...rows, ...keyRows(key, digest, end)] : rows)
  }

  /** Stores that a call on a tab has used up its key, and the call's response if a repeat may get that. */
  putTabCall(key: Digest, name: string, response?: StoredResponse, rerunsLeft = 0): Promise<void> {
    const rows = keyRows(key, name, Date.now() + this.#keepMs, rerunsLeft)
    return this.#write(response ? [...this.responseRows(rowOf(name), response), ...rows] : rows)
  }

  /** Uses up one rerun of the download that a tab has paid under a key. Returns false if there is none. */
  async takeRerun(key: Digest): Promise<boolean> {
    const { name, end, rerunsLeft } = tables.key.get(this.#database, [key])!
    if (rerunsLeft) await this.#write(keyRows(key, name, end, rerunsLeft - 1))
    return rerunsLeft !== undefined
  }

  putResponse(digest: Digest, response: StoredResponse): Promise<void> {
    return this.#write(this.responseRows(digest, response))
  }

  /** Returns the rows that store a response. They hold a running sum, so the caller must write them before any await. */
  responseRows(digest: Digest, response: StoredResponse): WriteOp[] {
    const size = response.body.length + JSON.stringify(response.headers).length + overheadBytes
    const rows = [tables.response.put([digest], response), tables.responseByTime.put([Date.now(), digest], size)]
    rows.push(this.#count(size))
    if (this.#responseBytes > this.#till.home.own.responses.storeBytes) void this.sweep()
    return rows
  }

  /** Deletes what is too old, and the oldest responses while there are too many bytes of them. Never rejects. */
  sweep(): Promise<void> {
    const sweepAll = async (): Promise<void> => {
      while (await this.#sweepResponses());
      while (await this.#sweepMarkers());
    }
    return this.#sweeping.run('sweep', () => sweepAll().catch(this.#till.failStop.stop))
  }

  /** Returns whether it has deleted any. Makes a tenth more room than it must, so that a full store is not swept at every call. */
  async #sweepResponses(): Promise<boolean> {
    const { storeBytes } = this.#till.home.own.responses
    const oldest = await tables.responseByTime.list(this.#database, { limit: sweptAtOnce })
    const excess = this.#responseBytes > storeBytes ? this.#responseBytes - 0.9 * storeBytes : 0
    const deletions: WriteOp[] = []
    let freed = 0
    for (const { key, value: size } of oldest) {
      if (freed >= excess && key[0] + this.#keepMs > Date.now()) break
      deletions.push(tables.responseByTime.delete(key), tables.response.delete([key[1]]))
      freed += size
    }
    if (freed > 0) await this.#write([...deletions, this.#count(-freed)])
    return freed > 0
  }

  async #sweepMarkers(): Promise<boolean> {
    const ended = await tables.markerByEnd.list(this.#database, { before: [Date.now()], limit: sweptAtOnce })
    const deletions = ended.flatMap(({ key: [end, id] }) => [
      tables.markerByEnd.delete([end, id]),
      // A key whose first call was not charged may belong to a later call by now, and then has a later end.
      (tables.key.get(this.#database, [id])?.end === end ? tables.key : tables.marker).delete([id]),
    ])
    if (ended.length > 0) await this.#write(deletions)
    return ended.length > 0
  }

  #count(bytes: number): WriteOp {
    this.#responseBytes += bytes
    return tables.responseBytes.put([], this.#responseBytes)
  }

  #write(operations: readonly WriteOp[]): Promise<void> {
    return this.#till.failStop.guard(this.#database.write(operations))
  }
}
