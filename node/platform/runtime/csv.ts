// The writer of all CSV (RFC 4180). A spreadsheet that opens its output shows text as text, and numbers as numbers.
import { stringify } from 'csv-stringify/sync'

/** A string is text. Amounts and other numbers must come as numbers, or a negative one would be marked as text. */
type Cell = string | number | bigint | null | undefined

interface Layout {
  /** The header (default: the names of the first row's cells, which all rows have). */
  readonly columns?: readonly string[]
  /** Most digits after a number's point. */
  readonly digits?: number
  readonly lineEnd?: '\n' | '\r\n'
  /** False for the later parts of a long file. */
  readonly hasHeader?: boolean
}

/**
 * Text that a spreadsheet would run as a formula. The writer marks it with an apostrophe. The pattern also matches
 * such text after apostrophes, so that a reader can always tell the mark from an apostrophe of the text.
 */
const formula = /^'*\s*[=+\-@]/

/** Spreadsheets also split at semicolons and tabs, and readers trim what is not quoted. */
const needsQuotes = /[;\t\n\r]|^\s|\s$/

/** Returns the text that was written into a cell, given the cell as a CSV parser yields it. */
export const textOfCell = (cell: string): string => (cell.startsWith("'") && formula.test(cell) ? cell.slice(1) : cell)

/** Formats a header and one line for each row. */
export function csv(rows: readonly Readonly<Record<string, Cell>>[], layout: Layout = {}): string {
  const { columns = Object.keys(rows[0] ?? {}), digits = 12, lineEnd = '\n', hasHeader = true } = layout
  return stringify([...(hasHeader ? [columns] : []), ...rows.map(row => columns.map(column => row[column]))], {
    record_delimiter: lineEnd,
    quoted_match: needsQuotes,
    cast: { string: text => (formula.test(text) ? `'${text}` : text), number: each => String(+each.toFixed(digits)) },
  })
}
