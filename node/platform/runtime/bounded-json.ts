// Parses JSON that another party sent. JSON.parse cannot be interrupted, and 64 MB of empty objects take it half a
// minute and 1.6 GB. So the structure is measured first.
import { MupibError } from '../../../proto/errors.ts'

/** Several times as deep as any of our documents; code that walks one may recurse. */
const depthMax = 32

/**
 * V8 hashes a string of more than 16,383 characters by its length alone, so the time for field names of that size grows
 * with the square of their number.
 */
const nameBytesMax = 8 * 1024

/** Near 2²³ fields in one object, JSON.parse takes many minutes. */
const fieldsMax = 2 ** 20

const [quote, backslash, comma, colon, openList, closeList, openObject, closeObject] = Buffer.from('"\\,:[]{}')

/** Returns the position of the quote that ends a string, or the length if none does. */
function endOfString(bytes: Uint8Array, opening: number): number {
  let at = opening + 1
  while (at < bytes.length && bytes[at] !== quote) at += bytes[at] === backslash ? 2 : 1
  return at
}

/** A field `toString` makes `String` and templates throw, which would pass for a bug of the reader. */
function hidesMethod(value: unknown): boolean {
  if (typeof value !== 'object' || value === null) return false
  return Object.hasOwn(value, 'toString') || Object.values(value).some(hidesMethod)
}

/**
 * Parses UTF-8 with at most this many elements and fields in all. Throws `too_large` for more, for deep nesting,
 * a huge object or a long field name, `bad_input` for a field named `toString`, and SyntaxError.
 */
export function parseBounded(bytes: Uint8Array, valuesMax: number): unknown {
  let values = 0
  let depth = 0
  let stringBytes = 0
  /** Of the open objects, by depth. */
  const fields = new Uint32Array(depthMax + 1)
  for (let at = 0; at < bytes.length; at++) {
    const byte = bytes[at]
    const opens = byte === openList || byte === openObject
    if (byte === quote) {
      stringBytes = endOfString(bytes, at) - at - 1
      at += stringBytes + 1
    } else if (byte === closeList || byte === closeObject) depth -= 1
    else if (byte === colon && stringBytes > nameBytesMax)
      throw new MupibError('too_large', `JSON with a field name of more than ${nameBytesMax} bytes`)
    else if (byte === colon && ++fields[depth]! > fieldsMax)
      throw new MupibError('too_large', `JSON with more than ${fieldsMax} fields in one object`)
    if (opens && ++depth > depthMax) throw new MupibError('too_large', `JSON nested more than ${depthMax} deep`)
    if (opens) fields[depth] = 0
    if ((opens || byte === comma) && ++values > valuesMax)
      throw new MupibError('too_large', `JSON with more than ${valuesMax} values`)
  }
  const parsed: unknown = JSON.parse(Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString())
  if (hidesMethod(parsed)) throw new MupibError('bad_input', 'JSON with a field named "toString"')
  return parsed
}
