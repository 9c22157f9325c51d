// Strict reading of JSON files that people exchange, such as genesis and proofs: every field is checked, and none may
// be unknown, missing or repeated.
import { visit } from 'jsonc-parser'
import { bytesOfHex, isHex } from './bytes.ts'
import type { Digest } from './crypto/hash.ts'
import { type ErrorCode, MupibError } from './errors.ts'

/**
 * Escapes the control characters that `JSON.stringify` leaves as they are. JSON is read on terminals too, and text in
 * it may come from other parties.
 */
export const printableJson = (json: string): string =>
  json.replace(
    /[\u007f-\u009f\p{Bidi_Control}]/gu,
    unsafe => `\\u${unsafe.charCodeAt(0).toString(16).padStart(4, '0')}`,
  )

export const isObject = (value: unknown): value is Record<string, unknown> =>
  typeof value === 'object' && value !== null && !Array.isArray(value)

/** Throws the error of a document, for a field that is not what it should be. */
type Refusal = (path: string, wanted: string, cause?: unknown) => never

/** A value in a JSON document with its path, so errors can name the field. Each kind of value is checked here, once. */
export class JsonField {
  readonly value: unknown
  readonly path: string
  readonly #refusal: Refusal

  constructor(value: unknown, path: string, refusal: Refusal) {
    this.value = value
    this.path = path
    this.#refusal = refusal
  }

  /** Throws, and says what the field should be. */
  refuse(wanted: string, cause?: unknown): never {
    return this.#refusal(this.path, wanted, cause)
  }

  /** An object with exactly these fields; the optional ones may be absent. */
  object<R extends string, O extends string = never>(
    required: readonly R[],
    optional: readonly O[] = [],
  ): Record<R, JsonField> & Partial<Record<O, JsonField>> {
    const { value } = this
    if (!isObject(value)) this.refuse('an object')
    const known: readonly string[] = [...required, ...optional]
    const entries = Object.entries(value)
    for (const [name] of entries)
      if (!known.includes(name)) this.#child(name).refuse(`absent: the fields here are ${known.join(', ')}`)
    const fields: Partial<Record<string, JsonField>> = Object.create(null)
    for (const [name, inner] of entries) fields[name] = this.#child(name, inner)
    for (const name of required) if (!fields[name]) this.#child(name).refuse('present: it is missing')
    return fields as Record<R, JsonField> & Partial<Record<O, JsonField>>
  }

  list(min: number, max: number): JsonField[] {
    const { value } = this
    if (!Array.isArray(value) || value.length < min || value.length > max)
      this.refuse(`a list of ${min} to ${max} entries`)
    return value.map((inner, i) => new JsonField(inner, `${this.path}[${i}]`, this.#refusal))
  }

  text(maxLength: number): string {
    const { value } = this
    if (typeof value !== 'string' || value.length > maxLength) this.refuse(`a text of at most ${maxLength} characters`)
    return value
  }

  integer(min: number, max: number): number {
    const { value } = this
    if (typeof value !== 'number' || !Number.isSafeInteger(value) || Object.is(value, -0) || value < min || value > max)
      this.refuse(`a whole number from ${min} to ${max}`)
    return value
  }

  oneOf<T extends string>(values: readonly T[]): T {
    for (const known of values) if (this.value === known) return known
    return this.refuse(`one of ${values.join(', ')}`)
  }

  /** Reads lower-case hex of at most (or exactly) this many bytes. */
  hexText(maxBytes: number, exactly = false): string {
    const { value } = this
    const fits = typeof value === 'string' && (exactly ? value.length === 2 * maxBytes : value.length <= 2 * maxBytes)
    return fits && isHex(value) ? value : this.refuse(`${exactly ? '' : 'at most '}${maxBytes} bytes in lower-case hex`)
  }

  hex(maxBytes: number, exactly = false): Uint8Array {
    return bytesOfHex(this.hexText(maxBytes, exactly))
  }

  digest(): Digest {
    return this.hexText(32, true)
  }

  /** Reads a time as `Date.toISOString` writes it; returns milliseconds since 1970. */
  time(): number {
    const { value } = this
    const ms = typeof value === 'string' ? Date.parse(value) : Number.NaN
    if (!(ms >= 0) || new Date(ms).toISOString() !== value) this.refuse('a UTC time such as 2026-01-31T12:00:00.000Z')
    return ms
  }

  #child(name: string, value?: unknown): JsonField {
    return new JsonField(value, this.path === '' ? name : `${this.path}.${name}`, this.#refusal)
  }
}

/** Returns the first key that stands twice in an object of valid JSON, with its line. JSON.parse takes the last value. */
export function repeatedKeyIn(json: string): { key: string; line: number } | undefined {
  const openObjects: Set<string>[] = []
  let repeated: { key: string; line: number } | undefined
  visit(json, {
    onObjectBegin: () => void openObjects.push(new Set()),
    onObjectEnd: () => void openObjects.pop(),
    onObjectProperty: (key, _offset, _length, linesBefore) => {
      if (openObjects.at(-1)!.has(key)) repeated ??= { key, line: linesBefore + 1 }
      openObjects.at(-1)!.add(key)
    },
  })
  return repeated
}

/** Parses a document. Refuses one that is too long, is not JSON, or repeats a field. */
export function parseStrictJson(text: string, maxLength: number, code: ErrorCode): JsonField {
  if (text.length > maxLength)
    throw new MupibError(code, `a document of ${text.length} characters where at most ${maxLength} are allowed`)
  const refusal: Refusal = (field, wanted, cause) => {
    const where = field === '' ? 'the document' : field
    throw new MupibError(code, `${where}: ${wanted}`, {
      field,
      hint: `make ${where} ${wanted}`,
      ...(cause !== undefined && { cause }),
    })
  }
  try {
    const value: unknown = JSON.parse(text)
    if (!repeatedKeyIn(text)) return new JsonField(value, '', refusal)
  } catch (cause) {
    throw new MupibError(code, 'not a JSON document', {
      cause,
      hint: 'check that the file is whole and is the right one',
    })
  }
  throw new MupibError(code, 'a field is named twice', { hint: 'remove one of the two' })
}

/** Parses JSON that is only to be written again. Each number keeps its digits, which a double would round. */
export const parseExactly = (json: string): unknown =>
  JSON.parse(json, (_key, value, { source }) => (typeof value === 'number' ? JSON.rawJSON(source!) : value))
