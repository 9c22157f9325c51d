// A purchase trace: a CSV file with one purchase per line, `time,user,vendor,item,price[,behaviour]`.
import { readFileSync } from 'node:fs'
import { CsvError, parse } from 'csv-parse/sync'
import { toMupibError } from '../../../cli/shared/errors.ts'
import { MupibError } from '../../../proto/errors.ts'
import { limits } from '../../../proto/limits.ts'
import { isName } from '../../../proto/records.ts'
import { csv } from '../../shared/csv.ts'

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

/** Most purchases in a trace, and most bytes of an item's name. */
export const traceLimits = { purchases: 1_000_000, itemBytes: 128, doubleSpends: 1_000_000 } as const

const required = ['time', 'user', 'vendor', 'item', 'price'] as const
const columns: readonly string[] = [...required, 'behaviour']

type Row = Readonly<Record<string, string>>

function refuse(line: number, message: string, hint: string): never {
  throw new MupibError('bad_input', `line ${line}: ${message}`, { hint, line })
}

/** Names of a network's own processes: their addresses are found by name, so nobody else may have them. */
const reserved = /^(bank|relay|authority|auditor(-\d+)?|v\d+)$/

function checkHeader(header: readonly string[]): string[] {
  for (const name of required)
    if (!header.includes(name))
      refuse(1, `there is no column "${name}"`, `the first line must be ${required.join(',')}[,behaviour]`)
  for (const [index, name] of header.entries()) {
    if (!columns.includes(name)) refuse(1, `no column is called "${name}"`, `columns are ${columns.join(', ')}`)
    if (header.indexOf(name) !== index) refuse(1, `the column "${name}" stands twice`, 'remove one of them')
  }
  return [...header]
}

// With a zone it is that instant; without one it is taken as UTC, never as the machine's own zone.
const timeForm = /^(\d{4}-\d{2}-\d{2})[T ]\d{2}:\d{2}(:\d{2}(\.\d{1,9})?)?(Z|[+-]\d{2}:\d{2})?$/

// Date.parse takes 30 February for 2 March.
function isDay(text: string): boolean {
  const time = Date.parse(text)
  return !Number.isNaN(time) && new Date(time).toISOString().startsWith(text)
}

/** Milliseconds since 1970; what is finer is cut off. */
function readTime(text: string, line: number): number {
  const [, day, , , zone] = timeForm.exec(text) ?? []
  const time = day !== undefined && isDay(day) ? Date.parse(text.replace(' ', 'T') + (zone ? '' : 'Z')) : Number.NaN
  if (Number.isNaN(time)) refuse(line, `"${text}" is no time`, 'write times such as 2026-03-02T08:15:00Z')
  return time
}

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

function readPrice(text: string, line: number): bigint {
  const price = /^[0-9]{1,19}$/.test(text) ? BigInt(text) : 0n
  if (price <= 0n || price > limits.amount)
    refuse(line, `"${text}" is no price`, 'a price is a whole number of minor units, at least 1')
  return price
}

function readBehaviour(text: string, line: number): Pick<Purchase, 'behaviour' | 'doubleSpends'> {
  if (text === '') return { behaviour: 'honest' }
  const [name, count, ...more] = text.split(':')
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

function readPurchase(row: Row, line: number): Purchase {
  const item = row.item ?? ''
  if (item === '' || Buffer.byteLength(item) > traceLimits.itemBytes)
    refuse(line, 'the item has no name or too long a one', `an item is 1 to ${traceLimits.itemBytes} bytes of text`)
  return {
    time: readTime(row.time ?? '', line),
    user: readName(row.user ?? '', 'user', line),
    vendor: readName(row.vendor ?? '', 'vendor', line),
    item,
    price: readPrice(row.price ?? '', line),
    ...readBehaviour(row.behaviour ?? '', line),
  }
}

/** Spreadsheets separate fields by what their language leaves free. */
function delimiterOf(text: string): string {
  const header = /^.*/.exec(text)![0]
  return [',', ';', '\t'].find(delimiter => header.includes(delimiter)) ?? ','
}

function parseRows(text: string): { record: Row; info: { lines: number } }[] {
  try {
    return parse(text, {
      bom: true,
      columns: checkHeader,
      delimiter: delimiterOf(text),
      info: true,
      record_delimiter: ['\r\n', '\n', '\r'],
      skip_empty_lines: true,
      skip_records_with_empty_values: true,
      trim: true,
      max_record_size: 4096,
    }) as unknown as { record: Row; info: { lines: number } }[]
  } catch (error) {
    if (!(error instanceof CsvError)) throw error
    const line = typeof error.lines === 'number' ? error.lines : 1
    if (error.code === 'CSV_RECORD_INCONSISTENT_COLUMNS')
      refuse(line, 'more or fewer fields than the first line names', 'quote a field that holds a comma: "a, b"')
    return refuse(line, error.message, 'the file must be CSV as RFC 4180 has it')
  }
}

const clockHint =
  'sort the purchases by time; where clocks were set back an hour, write the offset from UTC: 2026-10-25T02:30:00+01:00'

/**
 * Reads a trace. The purchases come in the file's order, which must be that of time.
 * Throws `bad_input` with the line and what would be right.
 */
export function parseTrace(text: string): Purchase[] {
  const rows = parseRows(text)
  if (rows.length === 0) refuse(1, 'there is no purchase', `write ${columns.join(',')} and a line for each purchase`)
  if (rows.length > traceLimits.purchases)
    refuse(traceLimits.purchases + 2, 'too many purchases', `a trace holds at most ${traceLimits.purchases}`)
  let before = Number.NEGATIVE_INFINITY
  return rows.map(({ record, info }) => {
    const purchase = readPurchase(record, info.lines)
    if (purchase.time < before) refuse(info.lines, 'earlier than the line before', clockHint)
    before = purchase.time
    return purchase
  })
}

/** Text in UTF-8, or in UTF-16 with a byte-order mark as Windows saves it. Throws `bad_input` with the line of the first other byte. */
function decodeText(bytes: Uint8Array): string {
  const encoding = bytes[0] === 0xff && bytes[1] === 0xfe ? 'utf-16le' : 'utf-8'
  try {
    return new TextDecoder(encoding, { fatal: true }).decode(bytes)
  } catch {
    // what is no UTF-8 comes back as U+FFFD
    const line = new TextDecoder().decode(bytes).split('\ufffd')[0]!.split('\n').length
    return refuse(line, 'a character that is no UTF-8', 'save the file as "CSV UTF-8"')
  }
}

/** Reads a trace from a file. Throws `bad_input` with file and line. */
export function readTrace(file: string): Purchase[] {
  let bytes: Uint8Array
  try {
    bytes = readFileSync(file)
  } catch (error) {
    throw toMupibError(error)
  }
  try {
    return parseTrace(decodeText(bytes))
  } catch (error) {
    if (!(error instanceof MupibError)) throw error
    throw new MupibError(error.code, `${file}: ${error.message}`, {
      ...error.fields,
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

/** Returns whether the user does nothing wrong in a purchase. In a replay, it is the vendor who cheats. */
export const isHonestUser = ({ behaviour }: Purchase): boolean => behaviour === 'honest' || behaviour === 'replay'
