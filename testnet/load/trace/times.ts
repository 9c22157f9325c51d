// Reads the time of a purchase in the spellings that have only one meaning. A time without a zone is UTC, never the
// machine's own zone, so a trace means the same everywhere.
import { refuse } from './table.ts'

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

/** Returns milliseconds since 1970; what is finer is cut off. Throws `bad_input` with the line. */
export function readTime(text: string, line: number): number {
  const time = timeOf(text)
  if (!Number.isNaN(time)) return time
  const fault = eitherFirst.test(text) ? 'does not say whether the day or the month comes first' : 'is no time'
  return refuse(line, `"${text}" ${fault}`, 'write times such as 2026-03-02T08:15:00Z')
}
