// Values as JSON for scripts, and as text that is safe to show to people.
import { toHex } from './bytes.ts'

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

/** Cuts a text that another party may have chosen. The result is a copy: a slice would keep the whole text in memory. */
export const shortened = (text: string, charsMax: number): string =>
  text.length > charsMax ? `${[...text.slice(0, charsMax)].join('')}…` : text

/** Writes a count with its noun: `1 payment`, `2 payments`. The count may be formatted already, as in `1,000`. */
export const counted = (count: number | bigint | string, one: string, many = `${one}s`): string =>
  `${count} ${`${count}` === '1' ? one : many}`

/** Shortens a digest or a key for tables. The id of a payment or a channel is shown whole, because commands need all of it. */
export const short = (hex: string): string => (hex.length > 16 ? `${hex.slice(0, 12)}…` : hex)

/** Returns the digits of a key or an id that was copied from a table, with or without its dots; undefined for any other text. */
export const beginningOf = (text: string): string | undefined => /^([0-9a-f]{12,64})(?:…|\.{3})?$/.exec(text)?.[1]
