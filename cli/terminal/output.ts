// What commands print: results on stdout (tables on a terminal, JSON for scripts), progress on stderr.

import type { Invocation } from '../../node/platform/runtime/invocation.ts'
import { printableLine, shortened } from '../../proto/formatting.ts'

/** Options that every command has. */
export interface CommonOptions {
  /** Folder of a network or a party. */
  readonly dir: string
  readonly json: boolean
  readonly quiet: boolean
  readonly yes: boolean
}

/** How a command talks to whoever started it. */
export interface Output extends CommonOptions, Invocation {
  /** Prints the command's only result: `value` as JSON, or its `text` for people. */
  result<T>(value: T, text: (value: T) => string): void
  /** Prints one item of a stream, as a line of JSON or text. */
  item<T>(value: T, text: (value: T) => string): void
}

export const defaultDir = './.mupib'

export interface Column<T> {
  readonly head: string
  readonly cell: (row: T) => string | number | bigint
  /** Aligned right, for numbers. */
  readonly right?: boolean
}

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

/** Returns how often each name occurs, such as "2 × 11, 1 × 10". */
export const tally = (names: readonly string[]): string =>
  [...Map.groupBy(names, name => name)].map(([name, { length }]) => `${length} × ${name}`).join(', ')
