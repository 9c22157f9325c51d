// What the bank stores for its notes: the items that are not noted yet, and those that an old copy lacks. Changes are
// returned as operations, and the caller holds the `books` mutex until it has written them.
import { MupibError } from '../../../proto/errors.ts'
import type { Calendar } from '../../party/journal/calendar.ts'
import { codec, column, table } from '../../party/table.ts'
import type { Database, WriteOp } from '../../platform/storage/database.ts'
import { type Dismissal, fitsNote, type Imported, type Item } from './note.ts'

/** The debit for an order that a lost store has filled. `holder` is a key in hex, and `time` is the publication's `issuedAt`. */
export interface LostWithdrawal {
  readonly kind: 'withdrawal'
  readonly holder: string
  readonly order: string
  readonly time: number
}

/** What a recovered store lacks. */
export type Lacking =
  | Exclude<Item, { kind: 'dismissal' | 'upgrade' }>
  | LostWithdrawal
  /** A publication that the bank could not read. */
  | { readonly kind: 'sealed' }
  /** Whatever was booked between the copy's last entry and the bank's first note. The time is 0 without any entry. */
  | { readonly kind: 'unnoted'; readonly since: number }

/** The number of a publication, and of an item or an order in it from 1 on. 0 stands for the whole publication. */
export type NotePlace = readonly [publication: number, item: number]

export interface Missing {
  readonly item: Lacking
  /** Why the last attempt to book it has failed. */
  readonly cause?: string | undefined
}

/** Where the `unnoted` item is. */
export const beforeNotes: NotePlace = [0, 0]

/** The most items in a note. */
const itemsMax = 1_000

/** Number → an item of which the ledger has no note yet. The item `upgrade` has the number 0. */
const unnoted = table(0xc9, [column.number], codec.json<Item>())
const lastItem = table(0xca, [], codec.number)
const missing = table(0xcb, [column.number, column.number], codec.json<Missing>())
/**
 * Has its row from the first start with notes. A store is `blocked` while anything is missing, and `unconfirmed` if that
 * is only the item `unnoted`.
 */
const standing = table(0xcc, [], codec.json<NoteStanding>())
/** Mark of an imported statement or notification. */
const imported = table(0xcd, [column.text], codec.flag)
/** Mark of an import that is missing. The ledger has its note, so its file needs no second one. */
const awaited = table(0xbf, [column.text], codec.flag)
/** Id of a missing item → its dismissal. */
const dismissals = table(0xce, [column.text], codec.json<Dismissal>())

export type NoteStanding = 'whole' | 'unconfirmed' | 'blocked'

export class NoteStore {
  readonly #database: Database
  readonly #calendar: Calendar
  #lastItem: number
  #isRebooking = false

  constructor(database: Database, calendar: Calendar) {
    this.#database = database
    this.#calendar = calendar
    this.#lastItem = lastItem.get(database, []) ?? 0
  }

  /** No stored item has a higher number. */
  get lastItem(): number {
    return this.#lastItem
  }

  /** True while the bank books what its notes have. */
  get isRebooking(): boolean {
    return this.#isRebooking
  }

  /**
   * Stores an item for the next note. It belongs in the write of its booking (BN1). An item that fits no note would hold
   * up all later ones, so a kind without a bound on its size needs `shorten`, which returns a smaller item or throws.
   */
  put<Booking extends Item>(booking: Booking, shorten?: (time: number) => Booking): WriteOp[] {
    if (this.#isRebooking) return []
    const item = { time: this.#calendar.dateOf(Date.now()), ...booking }
    const fitting = shorten && !fitsNote(item) ? shorten(item.time) : item
    this.#lastItem += 1
    return [unnoted.put([this.#lastItem], fitting), lastItem.put([], this.#lastItem)]
  }

  /** Stores that a statement or a notification is booked, unless that is known. It belongs in the import's last write. */
  putImport({ mark, title, file }: Imported): WriteOp[] {
    if (this.isImported(mark)) return []
    const noted = awaited.has(this.#database, [mark]) ? [] : this.put({ kind: 'import', mark, title, file })
    return [imported.put([mark], true), ...noted]
  }

  isImported(mark: string): boolean {
    return imported.has(this.#database, [mark])
  }

  /** Stores the item that comes before all others (BN8). */
  putUpgrade(): WriteOp {
    return unnoted.put([0], { kind: 'upgrade' })
  }

  /** Runs work that books what the ledger's notes have already, so that it adds no items. */
  async rebooking(work: () => Promise<void>): Promise<void> {
    this.#isRebooking = true
    try {
      await work()
    } finally {
      this.#isRebooking = false
    }
  }

  /** Returns the oldest items that are not noted. */
  async unnoted(limit = itemsMax): Promise<{ number: number; item: Item }[]> {
    const rows = await unnoted.list(this.#database, { limit })
    return rows.map(({ key: [number], value: item }) => ({ number, item }))
  }

  dropUnnoted(number: number): WriteOp {
    return unnoted.delete([number])
  }

  /** Returns undefined for a new store, and for one from before notes. */
  standing(): NoteStanding | undefined {
    return standing.get(this.#database, [])
  }

  putStanding(now: NoteStanding): WriteOp {
    return standing.put([], now)
  }

  lacksAnything(): boolean {
    return (this.standing() ?? 'whole') !== 'whole'
  }

  /** Throws `stopped` while a noted item is missing. An `unconfirmed` store passes, because its operator has to book by hand. */
  checkNotBlocked(what: string): void {
    if (this.standing() === 'blocked')
      throw new MupibError('stopped', `the bank ${what} while its restored books lack something`, {
        hint: 'mupib bank missing',
      })
  }

  /** Yields what is missing, in the order in which it was booked. */
  async *missing(): AsyncIterable<Missing & { readonly place: NotePlace }> {
    for await (const { key, value } of missing.scan(this.#database)) yield { ...value, place: key }
  }

  putMissing(place: NotePlace, { item, cause }: Missing): WriteOp[] {
    return [missing.put(place, { item, cause }), ...(item.kind === 'import' ? [awaited.put([item.mark], true)] : [])]
  }

  dropMissing(place: NotePlace, item?: Lacking): WriteOp[] {
    return [missing.delete(place), ...(item?.kind === 'import' ? [awaited.delete([item.mark])] : [])]
  }

  isDismissed(id: string): boolean {
    return dismissals.has(this.#database, [id])
  }

  async dismissals(): Promise<Dismissal[]> {
    return (await dismissals.list(this.#database)).map(({ value }) => value)
  }

  putDismissal({ id, what, reason, time }: Dismissal): WriteOp {
    return dismissals.put([id], { id, what, reason, time })
  }
}
