// Reads a table from CSV as spreadsheets and other systems export it: with any usual separator, a title above the header,
// headings in any case, more columns than are wanted, and empty rows.
import { CsvError, type Options, parse } from 'csv-parse/sync'
import { MupibError } from '../../../proto/errors.ts'

/** The table that a caller expects. */
export interface Layout {
  readonly required: readonly string[]
  readonly optional: readonly string[]
  /** Other headings for these columns, in lower case. */
  readonly synonyms: ReadonlyMap<string, string>
  readonly rowsMax: number
  /** What the rows are, in the plural. */
  readonly rowsName: string
}

/** The cells of a row by column. */
export type Row = Readonly<Record<string, string>>

interface Header {
  /** Position in the file, in bytes. */
  readonly start: number
  readonly line: number
  readonly delimiter: string
  readonly headings: readonly string[]
  /** The column that each heading stands for. */
  readonly names: readonly string[]
}

const delimiters = [',', ';', '\t', '|'] as const
/** The header must be among so many first lines. */
const headerLinesMax = 100
const rowBytesMax = 64 * 1024

const [lineFeed, carriageReturn] = Buffer.from('\n\r')

const dialect: Options = {
  record_delimiter: ['\r\n', '\n', '\r'],
  relax_column_count: true,
  trim: true,
  max_record_size: rowBytesMax,
  // Empty cells do not count for that size. Beyond so many, separators are the text of the last cell.
  ignore_last_delimiters: rowBytesMax,
}

/** Throws `bad_input` for a line of the file. */
export function refuse(line: number, message: string, hint: string): never {
  throw new MupibError('bad_input', `line ${line}: ${message}`, { hint, line })
}

const endsLine = (bytes: Buffer, at: number): boolean =>
  bytes[at] === lineFeed || (bytes[at] === carriageReturn && bytes[at + 1] !== lineFeed)

/** Returns the first row of some bytes, or no cells if they are not CSV, as a title may well be. */
function firstRow(bytes: Buffer, delimiter: string): string[] {
  try {
    return parse(bytes, { ...dialect, delimiter, to: 1 })[0] ?? []
  } catch (error) {
    if (error instanceof CsvError) return []
    throw error
  }
}

/** Returns the first line that names all required columns, or else the line that names most of them. */
function likeliestHeader(bytes: Buffer, { required, synonyms }: Layout): Header {
  let best: Header = { start: 0, line: 1, delimiter: ',', headings: [], names: [] }
  const found = ({ names }: Header): number => required.filter(name => names.includes(name)).length
  for (let [start, line] = [0, 1]; line <= headerLinesMax && start < Math.min(bytes.length, rowBytesMax); line++) {
    for (const delimiter of delimiters) {
      const headings = firstRow(bytes.subarray(start, start + rowBytesMax), delimiter).map(cell => cell.trim())
      const names = headings.map(heading => synonyms.get(heading.toLowerCase()) ?? heading.toLowerCase())
      const header = { start, line, delimiter, headings, names }
      if (found(header) === required.length) return header
      if (found(header) > found(best)) best = header
    }
    while (start < bytes.length && !endsLine(bytes, start)) start += 1
    start += 1
  }
  return best
}

function findHeader(bytes: Buffer, layout: Layout): Header {
  const { required, optional } = layout
  const header = likeliestHeader(bytes, layout)
  const { line, names } = header
  for (const name of required)
    if (!names.includes(name))
      refuse(line, `there is no column "${name}"`, `the header must be ${required.join(',')}[,${optional.join(',')}]`)
  for (const name of [...required, ...optional])
    if (names.indexOf(name) !== names.lastIndexOf(name))
      refuse(line, `the column "${name}" stands twice`, 'remove one of them')
  return header
}

/**
 * A separator inside an unquoted cell, such as a decimal comma, moves the later cells to the right. So a row may be
 * longer than the headings only by empty cells, and only if no ignored last column could hide such a move.
 */
function checkWidth(cells: readonly string[], line: number, { names, delimiter }: Header, isWanted: boolean[]): void {
  const named = names.findLastIndex(name => name !== '') + 1
  const isEmptyBeyond = cells.slice(named).every(cell => cell === '')
  if (cells.length >= named && isEmptyBeyond && (cells.length <= names.length || isWanted[named - 1])) return
  refuse(
    line,
    `${cells.length} fields where the header names ${named}`,
    `give every column a heading, and quote a field that holds the separator: "a${delimiter}b"`,
  )
}

/**
 * Calls `onRow` with each row, the line on which it starts, and the separator. Returns the headings of the columns that were ignored.
 * Throws `bad_input` with the line.
 */
export function readTable(
  utf8: Uint8Array,
  layout: Layout,
  onRow: (row: Row, line: number, delimiter: string) => void,
): string[] {
  const bytes = Buffer.from(utf8.buffer, utf8.byteOffset, utf8.length)
  const header = findHeader(bytes, layout)
  const { start, delimiter, headings, names } = header
  const isWanted = names.map(name => layout.required.includes(name) || layout.optional.includes(name))
  // The parser counts CR LF inside quotes as two lines, so lines are counted here.
  let [position, line, rows] = [start, header.line, 0]
  const onRecord = (cells: string[], { bytes: end }: { readonly bytes: number }): null => {
    if (position > start && cells.some(cell => cell !== '')) {
      if (++rows > layout.rowsMax) refuse(line, `more than ${layout.rowsMax} ${layout.rowsName}`, 'split the file')
      checkWidth(cells, line, header, isWanted)
      const row: Record<string, string> = {}
      for (const [at, name] of names.entries()) if (isWanted[at]) row[name] = cells[at]!
      onRow(row, line, delimiter)
    }
    for (; position < start + end; position++) if (endsLine(bytes, position)) line += 1
    return null
  }
  try {
    parse(bytes.subarray(start), { ...dialect, delimiter, on_record: onRecord })
  } catch (error) {
    if (!(error instanceof CsvError)) throw error
    if (error.code === 'CSV_MAX_RECORD_SIZE')
      refuse(line, `a row of more than ${rowBytesMax} bytes`, 'look for a quote that is never closed')
    const fault = error.code === 'CSV_QUOTE_NOT_CLOSED' ? 'a quote is never closed' : 'a quote in the middle of a field'
    refuse(line, fault, 'put such a field in quotes, and double the quotes in it: "a 12"" record"')
  }
  return headings.filter((heading, at) => heading !== '' && !isWanted[at])
}
