// What commands print: results on stdout (tables on a terminal, JSON for scripts), progress on stderr.
import { toHex } from '../../../proto/bytes.ts'

/** Options that every command has. */
export interface CommonOptions {
  /** Folder of a network or a party. */
  readonly dir: string
  readonly json: boolean
  readonly quiet: boolean
  readonly yes: boolean
}

/** How a command talks to whoever started it. */
export interface Output extends CommonOptions {
  /** Completes the commands that a text advises with the --dir and --user of this one. */
  advise(text: string): string
  /** Prints the command's only result: `value` as JSON, or its `text` for people. */
  result<T>(value: T, text: (value: T) => string): void
  /** Prints one item of a stream, as a line of JSON or text. */
  item<T>(value: T, text: (value: T) => string): void
  /** Prints progress for people on stderr, unless --quiet. */
  progress(text: string): void
}

/** A JSON object whose fields have no type of their own. */
export type Json = Record<string, unknown>

/** Formats JSON for scripts: amounts as decimal strings, bytes as hex, undefined values omitted. */
export function toJson(value: unknown, indent?: number): string {
  return JSON.stringify(
    value,
    (_, item: unknown) => {
      if (typeof item === 'bigint') return item.toString()
      return item instanceof Uint8Array ? toHex(item) : item
    },
    indent,
  )
}

/** What a receiver of a value's JSON gets: amounts and bytes become text. */
export type Plain<T> = T extends bigint | Uint8Array ? string : T extends object ? { [K in keyof T]: Plain<T[K]> } : T

/** Converts a value to what a receiver of its JSON gets. */
export const plain = <T>(value: T): Plain<T> => JSON.parse(toJson(value))

// Otherwise, text from other parties could rewrite the reader's screen or reorder what is beside it.
const escaped = (text: string, unsafe: RegExp): string =>
  text.replace(unsafe, character => `\\u{${character.codePointAt(0)!.toString(16)}}`)

/** Makes text safe for a terminal: spells out control characters other than line breaks. */
export const printable = (text: string): string => escaped(text, /(?!\n)[\p{Cc}\p{Bidi_Control}]/gu)

/** Does the same for text that must stay on its line. */
export const printableLine = (text: string): string => escaped(text, /[\p{Cc}\p{Bidi_Control}]/gu)

export const defaultDir = './.mupib'

export interface Column<T> {
  readonly head: string
  readonly cell: (row: T) => string | number | bigint
  /** Aligned right, for numbers. */
  readonly right?: boolean
}

/** Cuts a text that another party may have chosen. The result is a copy: a slice would keep the whole text in memory. */
export const shortened = (text: string, charsMax: number): string =>
  text.length > charsMax ? `${[...text.slice(0, charsMax)].join('')}…` : text

/** Every row is padded to the longest. */
const cellCharsMax = 1_024

/** Formats a plain table with a header; returns `empty` if there are no rows. */
export function table<T>(rows: readonly T[], columns: readonly Column<T>[], empty = 'none'): string {
  if (rows.length === 0) return empty
  const lines = [
    columns.map(column => column.head),
    ...rows.map(row => columns.map(column => printableLine(shortened(String(column.cell(row)), cellCharsMax)))),
  ]
  const widths = columns.map((_, at) => lines.reduce((most, line) => Math.max(most, line[at]!.length), 0))
  return lines
    .map(line =>
      line
        .map((cell, at) => (columns[at]!.right === true ? cell.padStart(widths[at]!) : cell.padEnd(widths[at]!)))
        .join('  ')
        .trimEnd(),
    )
    .join('\n')
}

/** Formats names and values, one pair per line. */
export function pairs(entries: readonly (readonly [string, unknown])[]): string {
  const shown = entries.filter(([, value]) => value !== undefined)
  const width = Math.max(...shown.map(([name]) => name.length))
  return shown.map(([name, value]) => `${name.padEnd(width)}  ${printableLine(String(value))}`).join('\n')
}

/** Shortens a digest or a key for tables. */
export const short = (hex: string): string => (hex.length > 16 ? `${hex.slice(0, 12)}…` : hex)
