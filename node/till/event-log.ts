// A till's numbered events: one for each delivered sale, and one for each refund. An event is stored in the same write
// as what it tells of, so a crash neither loses nor repeats one.
//
// A till that starts on an old copy of its store, or without one, gives the lost numbers to other events. So each event
// has a mark that the till has drawn at its start, and a cursor names both number and mark.

import { randomBytes } from 'node:crypto'
import { Reader, toHex, Writer } from '../../proto/bytes.ts'
import type { Digest } from '../../proto/crypto/hash.ts'
import { MupibError } from '../../proto/errors.ts'
import { lastWhere } from '../party/journal/entries.ts'
import { type Codec, column, table } from '../party/table.ts'
import type { Database, WriteOp } from '../platform/storage/database.ts'

export interface StoredEvent {
  readonly payment: Digest
  /** Milliseconds since 1970. */
  readonly time: number
  /** Absent for a sale. The amount is minor units as decimal text. */
  readonly refund?: { readonly amount: string; readonly reference: string }
}

/** Where a reader begins: after the event with a cursor, or else at a number, or else at the first event. */
export interface EventsStart {
  readonly after?: string | undefined
  readonly from?: number | undefined
}

const markBytes = 8

const eventCodec: Codec<StoredEvent & { readonly mark: Uint8Array }> = {
  encode({ mark, payment, time, refund }) {
    const writer = new Writer(48).fixed(mark, markBytes).digest(payment).u64(time)
    return (refund ? writer.text(refund.amount).text(refund.reference) : writer).finish()
  },
  decode(row) {
    const reader = new Reader(row)
    const event = { mark: reader.fixed(markBytes), payment: reader.digest(), time: reader.u64() }
    if (reader.remaining === 0) return event
    return { ...event, refund: { amount: reader.text(row.length), reference: reader.text(row.length) } }
  },
}

/** By number, from 1. */
const events = table(0x68, [column.number], eventCodec)

export class EventLog {
  readonly #database: Database
  readonly #mark = randomBytes(markBytes)
  /** Includes the events that are on their way to the disk. */
  #last: number

  constructor(database: Database) {
    this.#database = database
    this.#last = lastWhere(Number.MAX_SAFE_INTEGER, number => events.has(database, [number]))
  }

  /** Returns the row for the next event. The caller writes it at once. */
  append(event: StoredEvent): WriteOp {
    return events.put([++this.#last], { ...event, mark: this.#mark })
  }

  /** Returns at most `limit` stored events. Throws `bad_input`, `unknown_cursor`. */
  async page(start: EventsStart, limit: number): Promise<(StoredEvent & { event: number; cursor: string })[]> {
    const rows = await events.list(this.#database, { after: [this.#numberBefore(start)], limit })
    return rows.map(({ key: [event], value }) => ({ ...value, event, cursor: `${event}-${toHex(value.mark)}` }))
  }

  #numberBefore({ after, from = 1 }: EventsStart): number {
    if (after !== undefined && !/^[1-9]\d{0,14}-[0-9a-f]{16}$/.test(after))
      throw new MupibError('bad_input', 'not a cursor', { field: 'after', hint: 'give the "cursor" of an event' })
    const [number, mark] = after?.split('-') ?? [from - 1]
    const event = events.get(this.#database, [Number(number)])
    if (number === 0 || (event && (mark === undefined || mark === toHex(event.mark)))) return Number(number)
    throw new MupibError('unknown_cursor', `this till's store does not have your event ${number}`, {
      hint: 'check the number; if it is right, the store was lost or restored, or is of another till: read all events again, and skip those that you know by their payment, type and reference',
    })
  }
}
