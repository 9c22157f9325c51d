// A purchase trace: a CSV file with one purchase per line, `time,user,vendor,item,price[,behaviour]`.
import { csv, textOfCell } from '../../../node/platform/runtime/csv.ts'
import { readBytes } from '../../../node/platform/runtime/files.ts'
import { MupibError } from '../../../proto/errors.ts'
import { limits } from '../../../proto/limits.ts'
import { isName } from '../../../proto/records.ts'
import { asUtf8 } from '../../../proto/text.ts'
import { LargePrices, type PriceOptions, readPrice } from './prices.ts'
import { type Layout, type Row, readTable, refuse } from './table.ts'

const yearFirst = /^(?<year>\d{4})[-/.](?<month>\d\d?)[-/.](?<day>\d\d?)(?<rest>.*)$/
/** Wherever dates are written with dots, the day comes before the month. */
const dayFirst = /^(?<day>\d\d?)\.(?<month>\d\d?)\.(?<year>\d{4})(?<rest>.*)$/
/** Day and month are in either order, depending on the country. */
const eitherFirst = /^\d\d?[-/]\d\d?[-/]\d{2,4}\b/
const clock =
  /^(?:T|,?\s+)(\d\d?):(\d\d)(?::(\d\d)(?:[.,](\d{1,9}))?)?\s*([AP]M)?\s*(?:Z|UTC|GMT)?(?:([+-]\d\d)(?::?(\d\d))?)?$/i

const pad = (digits: string): string => digits.padStart(2, '0')

/** Date.parse takes 30 February for 2 March. */
function isDay(text: string): boolean {
  const time = Date.parse(text)
  return !Number.isNaN(time) && new Date(time).toISOString().startsWith(text)
}

/** Returns NaN for a text that is not a time. */
function timeOf(text: string): number {
  const date = (yearFirst.exec(text) ?? dayFirst.exec(text))?.groups
  const parts = clock.exec(date?.rest ?? '')
  if (!date || !parts) return Number.NaN
  const [, hour, minute, second = '00', fraction = '0', half, zoneHours = '+00', zoneMinutes = '00'] = parts
  const day = `${date.year}-${pad(date.month!)}-${pad(date.day!)}`
  if (!isDay(day) || (half && Number(hour) > 12)) return Number.NaN
  const hours = half ? (Number(hour) % 12) + (half.toUpperCase() === 'PM' ? 12 : 0) : hour
  return Date.parse(`${day}T${pad(String(hours))}:${minute}:${second}.${fraction}${zoneHours}:${zoneMinutes}`)
}

/**
 * Reads the time of a purchase in the spellings that have only one meaning. A time without a zone is UTC, never the
 * machine's own zone, so a trace means the same everywhere.
 * Returns milliseconds since 1970; what is finer is cut off. Throws `bad_input` with the line.
 */
function readTime(text: string, line: number): number {
  const time = timeOf(text)
  if (!Number.isNaN(time)) return time
  const fault = eitherFirst.test(text) ? 'does not say whether the day or the month comes first' : 'is no time'
  return refuse(line, `"${text}" ${fault}`, 'write times such as 2026-03-02T08:15:00Z')
}

/** What a buyer (or, with `replay`, a vendor) does with the purchase's tokens. */
export const behaviours = ['honest', 'double-spend', 'altered', 'forged', 'replay'] as const
export type Behaviour = (typeof behaviours)[number]

export interface Purchase {
  /** Milliseconds since 1970. */
  readonly time: number
  readonly user: string
  readonly vendor: string
  readonly item: string
  /** In minor units. */
  readonly price: bigint
  readonly behaviour: Behaviour
  /** With `double-spend`: how many of the purchase's tokens, in the trace as `double-spend:K`; left out, all of them. */
  readonly doubleSpends?: number
  /** Of a forged one: how many of its tokens are forged at most; by default one. Trace files do not hold it. */
  readonly forgeries?: number | undefined
}

/** Most purchases in a trace, most bytes of its file and of an item's name, and the largest K of `double-spend:K`. */
export const traceLimits = {
  purchases: 1_000_000,
  fileBytes: 512 * 1024 * 1024,
  itemBytes: 128,
  doubleSpends: 1_000_000,
} as const

const layout: Layout = {
  required: ['time', 'user', 'vendor', 'item', 'price'],
  optional: ['behaviour'],
  // Without this synonym, the column would be ignored, and every cheat replayed as an honest purchase.
  synonyms: new Map([['behavior', 'behaviour']]),
  rowsMax: traceLimits.purchases,
  rowsName: 'purchases',
}

/** How a trace is going to be used. */
export interface TraceOptions extends PriceOptions {
  /** Is told once of ignored columns, and once if the purchases had to be sorted. */
  readonly note?: (text: string) => void
}

/** Names of a network's own processes: their addresses are found by name, so nobody else may have them. */
const reserved = /^(bank|relay|authority|auditor(-\d+)?|v\d+)$/

function readName(text: string, column: string, line: number): string {
  if (!isName(text))
    refuse(
      line,
      `"${text}" is no name of a ${column}`,
      `1 to ${limits.nameBytes} lower-case letters, digits, dots and dashes, a letter or digit at both ends`,
    )
  if (column === 'vendor' && reserved.test(text))
    refuse(
      line,
      `no ${column} can be called "${text}"`,
      "bank, relay, authority, auditors and validators are the network's own",
    )
  return text
}

function readBehaviour(text: string, line: number): Pick<Purchase, 'behaviour' | 'doubleSpends'> {
  if (text === '') return { behaviour: 'honest' }
  const [name, count, ...more] = text.toLowerCase().split(':')
  const behaviour = behaviours.find(known => known === name)
  if (!behaviour) refuse(line, `"${text}" is no behaviour`, `behaviours are ${behaviours.join(', ')}`)
  if (count === undefined) return { behaviour }
  const doubleSpends = /^[0-9]{1,7}$/.test(count) ? Number(count) : 0
  const isCount = doubleSpends >= 1 && doubleSpends <= traceLimits.doubleSpends && more.length === 0
  if (behaviour !== 'double-spend' || !isCount)
    refuse(
      line,
      `"${text}" is no behaviour`,
      'double-spend:3 spends 3 of the tokens again; other behaviours take no number',
    )
  return { behaviour, doubleSpends }
}

function readItem(text: string, line: number): string {
  if (text === '' || Buffer.byteLength(text) > traceLimits.itemBytes)
    refuse(line, 'the item has no name or too long a one', `an item is 1 to ${traceLimits.itemBytes} bytes of text`)
  return text
}

/** Returns the purchases of a table in the order of its rows, and the columns that were ignored. */
function readPurchases(utf8: Uint8Array, options: PriceOptions): { purchases: Purchase[]; ignored: string[] } {
  // Names repeat, so purchases share them. That lets the longest trace fit into a small heap.
  const texts = new Map<string, string>()
  const shared = (cell: string): string => texts.getOrInsertComputed(cell, () => textOfCell(cell))
  const purchases: Purchase[] = []
  const large = new LargePrices(options)
  const ignored = readTable(utf8, layout, (row: Row, line, delimiter) => {
    const time = readTime(row.time!, line)
    const user = readName(shared(row.user!), 'user', line)
    const vendor = readName(shared(row.vendor!), 'vendor', line)
    const item = readItem(shared(row.item!), line)
    const { behaviour, doubleSpends } = readBehaviour(row.behaviour ?? '', line)
    const price = readPrice(row.price!, line, delimiter, options)
    const purchase = { time, user, vendor, item, price, behaviour }
    large.check(purchase, isHonestUser(purchase), line)
    purchases.push(doubleSpends === undefined ? purchase : { ...purchase, doubleSpends })
  })
  return { purchases, ignored }
}

/** Sorts by time, and returns whether that moved anything. Purchases of one time stay in the order in which they were made. */
function sortByTime(purchases: Purchase[]): boolean {
  const isOrdered = (direction: number): boolean =>
    purchases.every(({ time }, at) => at === 0 || direction * (time - purchases[at - 1]!.time) >= 0)
  if (isOrdered(1)) return false
  if (isOrdered(-1)) purchases.reverse()
  else purchases.sort((a, b) => a.time - b.time)
  return true
}

/** Reads a trace, given as text or UTF-8, and returns its purchases by time. Throws `bad_input` with line and hint. */
export function parseTrace(content: string | Uint8Array, { note, ...options }: TraceOptions = {}): Purchase[] {
  const { purchases, ignored } = readPurchases(typeof content === 'string' ? Buffer.from(content) : content, options)
  if (purchases.length === 0) refuse(1, 'there is no purchase', 'write a line for each purchase below the header')
  if (ignored.length > 0) note?.(`ignoring the columns ${ignored.map(name => JSON.stringify(name)).join(', ')}`)
  if (sortByTime(purchases))
    note?.('the rows are not in the order of time, and were sorted; times without a zone are UTC')
  return purchases
}

/** Reads a trace from a file. Throws `bad_input` with file and line. */
export function readTrace(file: string, options: TraceOptions = {}): Purchase[] {
  const utf8 = asUtf8(readBytes(file, 'bad_input', traceLimits.fileBytes), file, 'bad_input')
  try {
    return parseTrace(utf8, options)
  } catch (error) {
    if (!(error instanceof MupibError)) throw error
    throw new MupibError(error.code, `${file}: ${error.message}`, {
      ...error.fields,
      file,
      ...(error.hint === undefined ? {} : { hint: error.hint }),
    })
  }
}

/** A purchase as the cells of its line. */
export const purchaseRow = ({ time, user, vendor, item, price, behaviour, doubleSpends }: Purchase) => ({
  time: new Date(time).toISOString().replace('.000Z', 'Z'),
  user,
  vendor,
  item,
  price,
  behaviour: doubleSpends === undefined ? behaviour : `${behaviour}:${doubleSpends}`,
})

/** The trace as CSV; `parseTrace` of it gives the same purchases. */
export const formatTrace = (purchases: readonly Purchase[]): string => csv(purchases.map(purchaseRow))

/** Returns whether the user is honest in a purchase. With the behaviour `replay`, only the vendor cheats. */
export const isHonestUser = ({ behaviour }: Purchase): boolean => behaviour === 'honest' || behaviour === 'replay'
