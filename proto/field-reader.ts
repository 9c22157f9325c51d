// Reads configs, requests and replies, where a field may be absent or null and then has a default. It finds fields by
// name, and refuses unknown ones only at `end`. Every error names the field. For a document whose exact form is
// specified, such as genesis or a proof, use `parseStrictJson`.

import { type ErrorCode, MupibError } from './errors.ts'
import { shortened } from './formatting.ts'
import { isObject, JsonField } from './json.ts'

/** Of a field's name in an error. Another party may have made it megabytes long. */
const nameCharsMax = 256

/** Reads the fields of a JSON object. A wrong or unknown one throws the reader's error code. */
export class FieldReader {
  readonly #fields: Record<string, unknown>
  readonly #where: string
  readonly #code: ErrorCode
  readonly #seen = new Set<string>()

  constructor(value: unknown, where: string, code: ErrorCode) {
    if (!isObject(value)) throw new MupibError(code, `${where} must be a JSON object`)
    this.#fields = value
    this.#where = where
    this.#code = code
  }

  /** Throws an error about a field. */
  fail(name: string, wanted: string): never {
    const field = shortened(name, nameCharsMax)
    throw new MupibError(this.#code, `${this.#where}: ${field} must be ${wanted}`, { field })
  }

  names(): string[] {
    return Object.keys(this.#fields)
  }

  has(name: string): boolean {
    return this.#fields[name] !== undefined
  }

  raw(name: string): unknown {
    this.#seen.add(name)
    return this.#fields[name]
  }

  text(name: string, fallback?: string): string {
    const value = this.raw(name) ?? fallback
    return typeof value === 'string' && value !== '' ? value : this.fail(name, 'a text')
  }

  /** Reads an integer within limits. */
  integer(name: string, min: number, max: number, fallback?: number): number {
    return this.#field(name, fallback).integer(min, max)
  }

  /** Reads an amount in minor units from a decimal string. */
  amount(name: string, max: bigint): bigint {
    const value = this.raw(name)
    if (typeof value === 'string' && /^(0|[1-9][0-9]{0,18})$/.test(value) && BigInt(value) <= max) return BigInt(value)
    return this.fail(name, 'whole minor units in quotes, such as "500" for 5.00')
  }

  /** Reads lower-case hex of this many bytes. */
  hex(name: string, bytes: number): string {
    return this.#field(name).hexText(bytes, true)
  }

  boolean(name: string, fallback?: boolean): boolean {
    const value = this.raw(name) ?? fallback
    return typeof value === 'boolean' ? value : this.fail(name, 'true or false')
  }

  oneOf<T extends string>(name: string, choices: readonly T[], fallback?: T): T {
    const value = this.raw(name) ?? fallback
    return choices.find(choice => choice === value) ?? this.fail(name, `"${choices.join('" or "')}"`)
  }

  array(name: string, max: number): readonly unknown[] {
    const value = this.raw(name)
    if (Array.isArray(value) && value.length <= max) return value
    return this.fail(name, `a list of at most ${max} items`)
  }

  /** Reads a list with at least one text. */
  texts(name: string, max: number, wanted = 'a list of texts'): readonly string[] {
    const values = this.array(name, max)
    if (values.length === 0 || !values.every(value => typeof value === 'string')) this.fail(name, wanted)
    return values as readonly string[]
  }

  object(name: string): FieldReader {
    return new FieldReader(this.raw(name) ?? {}, `${this.#where}: ${name}`, this.#code)
  }

  #field(name: string, fallback?: unknown): JsonField {
    return new JsonField(this.raw(name) ?? fallback, name, (field, wanted) => this.fail(field, wanted))
  }

  /** Refuses fields that nobody has read. Call it last. */
  end(): void {
    const unknown = this.names().find(name => !this.#seen.has(name))
    if (unknown === undefined) return
    const field = shortened(unknown, nameCharsMax)
    throw new MupibError(this.#code, `${this.#where}: no field ${field} is known here`, { field })
  }
}
