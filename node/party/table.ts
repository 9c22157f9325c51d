// Typed tables in a party's store. A row's key is the table's prefix followed by the key's columns, so rows sort by
// their columns, and a scan can select by the first ones. Each party declares its tables beside the code that uses them.
//
//   const blocks = table(0x23, [column.hex(32), column.number], codec.json<Block>())
//   await database.write([blocks.put([user, 7], block)])
//   for await (const { key, value } of blocks.scan(database, { under: [user] })) …
import { bytesOfHex, Reader, toHex, Writer } from '../../proto/bytes.ts'
import type { Database, WriteOp } from '../platform/storage/database.ts'
import type { KeyRange } from '../platform/storage/keys.ts'
import { putPacked, unpack } from './packing.ts'

/** One part of a key. */
export interface Column<T> {
  encode(value: T): Uint8Array
  /** Reads the column at the start of `rest`, and returns how many bytes it takes. */
  decode(rest: Buffer): readonly [value: T, bytes: number]
}

/** How a row's value is stored. */
export interface Codec<T> {
  encode(value: T): Uint8Array
  decode(row: Uint8Array): T
  readonly isPacked?: boolean
}

/**
 * Has a table pack its rows (packing.ts). It still reads plain ones, so no plain row of the codec may begin with 0xff.
 */
export const packed = <T>(plain: Codec<T>): Codec<T> => ({ ...plain, isPacked: true })

const u64: Codec<number> = {
  encode: value => new Writer(8).u64(value).finish(),
  decode: row => new Reader(row).u64(),
}

export const column = {
  /** Eight bytes, big-endian, so that keys sort like the numbers. */
  number: { encode: u64.encode, decode: rest => [u64.decode(rest), 8] } satisfies Column<number>,
  bytes: (length: number): Column<Uint8Array> => ({
    encode: value => value,
    decode: rest => [new Uint8Array(rest.subarray(0, length)), length],
  }),
  /** Bytes that the code handles as hex, such as a digest or a public key. */
  hex: (length: number): Column<string> => ({
    encode: bytesOfHex,
    decode: rest => [toHex(rest.subarray(0, length)), length],
  }),
  /** Text up to the end of the key; only for the last column. */
  text: {
    encode: (value: string): Uint8Array => Buffer.from(value),
    decode: rest => [rest.toString(), rest.length],
  } satisfies Column<string>,
  /** Text that ends with a zero byte, so that a scan under `bank` leaves out `bank-2`. */
  terminatedText: {
    encode: (value: string): Uint8Array => Buffer.from(`${value}\0`),
    decode: rest => [rest.toString('utf8', 0, rest.indexOf(0)), rest.indexOf(0) + 1],
  } satisfies Column<string>,
}

export const codec = {
  /** For rows whose key says everything. */
  flag: { encode: () => new Uint8Array(0), decode: () => true } as Codec<true>,
  number: u64,
  bytes: { encode: value => value, decode: row => row } as Codec<Uint8Array>,
  hex: { encode: bytesOfHex, decode: toHex } as Codec<string>,
  /**
   * JSON, with bigints as decimal text. `from` and `to` convert what JSON cannot hold. The form of a row is not checked,
   * because the party wrote it itself.
   */
  json: <T, Json = T>(
    convert: { readonly from?: (json: Json) => T; readonly to?: (value: T) => unknown } = {},
    write: (value: unknown) => string = jsonWriter(),
  ): Codec<T> => ({
    encode: value => Buffer.from(write(convert.to ? convert.to(value) : value)),
    decode(row) {
      const json = JSON.parse(Buffer.from(row.buffer, row.byteOffset, row.length).toString())
      return convert.from ? convert.from(json) : json
    },
  }),
}

/** JSON.stringify is much slower with a replacer, so a table uses one only after a row has had a bigint. */
function jsonWriter(): (value: unknown) => string {
  let hasBigints = false
  return value => {
    try {
      if (!hasBigints) return JSON.stringify(value)
    } catch {
      hasBigints = true
    }
    return JSON.stringify(value, bigintAsText)
  }
}

const bigintAsText = (_name: string, value: unknown): unknown => (typeof value === 'bigint' ? String(value) : value)

/** The first columns of a key, or all of them. */
type Leading<Key extends readonly unknown[]> = Key extends readonly [...infer First, unknown]
  ? Readonly<Key> | Leading<First>
  : readonly []

export interface ScanOptions<Key extends readonly unknown[]> {
  /** Only keys that begin with these columns. */
  readonly under?: Leading<Key> | undefined
  /** Only keys from these columns on, after them, or before them. A bound replaces that side of `under`. */
  readonly from?: Leading<Key> | undefined
  readonly after?: Leading<Key> | undefined
  readonly before?: Leading<Key> | undefined
  readonly reverse?: boolean
  readonly limit?: number
}

export interface TableRow<Key, Value> {
  readonly key: Key
  readonly value: Value
}

type Source = Pick<Database, 'get' | 'has' | 'iterate'>

/** Reads throw `store_corrupt` like the database. Changes are returned, so that the caller joins them in one batch. */
export class Table<Key extends readonly unknown[], Value> {
  readonly #prefix: Uint8Array
  readonly #columns: readonly Column<unknown>[]
  readonly #codec: Codec<Value>

  constructor(prefix: number, columns: readonly Column<unknown>[], codec: Codec<Value>) {
    this.#prefix = Uint8Array.of(prefix)
    this.#columns = columns
    this.#codec = codec
  }

  get(database: Source, key: Readonly<Key>): Value | undefined {
    const encoded = this.#encodeKey(key)
    const row = database.get(encoded)
    return row && this.#decodeValue(encoded, row)
  }

  has(database: Source, key: Readonly<Key>): boolean {
    return database.has(this.#encodeKey(key))
  }

  /** A row that `isShortLived` will soon be replaced, and is not worth the time that packing takes. */
  put(key: Readonly<Key>, value: Value, { isShortLived = false } = {}): WriteOp {
    const [encoded, row] = [this.#encodeKey(key), this.#codec.encode(value)]
    return this.#codec.isPacked && !isShortLived ? putPacked(encoded, row) : { type: 'put', key: encoded, value: row }
  }

  delete(key: Readonly<Key>): WriteOp {
    return { type: 'delete', key: this.#encodeKey(key) }
  }

  /** Yields rows in the order of their keys, as they were at the first step. */
  async *scan(database: Source, options: ScanOptions<Key> = {}): AsyncGenerator<TableRow<Key, Value>> {
    for await (const [key, row] of database.iterate(this.range(options))) yield this.decodeRow(key, row)
  }

  /** Returns all rows of a scan. */
  async list(database: Source, options: ScanOptions<Key> = {}): Promise<TableRow<Key, Value>[]> {
    const rows: TableRow<Key, Value>[] = []
    for await (const [key, row] of database.iterate(this.range(options))) rows.push(this.decodeRow(key, row))
    return rows
  }

  /** Returns the database's options for a scan. */
  range({ under, from, after, before, ...order }: ScanOptions<Key> = {}): KeyRange {
    const start = this.#encodeKey(under ?? [])
    const gte = after ? this.#firstAfter(after) : from ? this.#encodeKey(from) : start
    return { ...order, gte, lt: before ? this.#encodeKey(before) : firstBeyond(start) }
  }

  decodeRow(key: Uint8Array, row: Uint8Array): TableRow<Key, Value> {
    let rest = Buffer.from(key.buffer, key.byteOffset + 1, key.length - 1)
    const columns = this.#columns.map(column => {
      const [value, bytes] = column.decode(rest)
      rest = rest.subarray(bytes)
      return value
    })
    return { key: columns as unknown as Key, value: this.#decodeValue(key, row) }
  }

  #decodeValue(key: Uint8Array, row: Uint8Array): Value {
    return this.#codec.decode(this.#codec.isPacked ? unpack(key, row) : row)
  }

  /** A whole key may end in text, so `bank-2` follows `bank` although it begins with it. */
  #firstAfter(columns: readonly unknown[]): Uint8Array {
    const key = this.#encodeKey(columns)
    return columns.length === this.#columns.length ? Uint8Array.of(...key, 0) : firstBeyond(key)
  }

  #encodeKey(columns: readonly unknown[]): Uint8Array {
    // A part of Node's pool, because LevelDB would have to move a short array out of V8's heap.
    const key = Buffer.concat([this.#prefix, ...columns.map((value, at) => this.#columns[at]!.encode(value))])
    return new Uint8Array(key.buffer, key.byteOffset, key.length)
  }
}

/** Returns the first key that is above all keys with this beginning. Prefixes stay below 0xff, so there is one. */
function firstBeyond(beginning: Uint8Array): Uint8Array {
  const last = beginning.findLastIndex(byte => byte < 0xff)
  return beginning.slice(0, last + 1).with(last, beginning[last]! + 1)
}

/** Declares a table. Prefixes below 0x10 belong to the store itself. A prefix that was released is never used again; nor are 0x3a and 0x3b, which old stores of banks may hold. */
export const table = <Key extends readonly unknown[], Value>(
  prefix: number,
  columns: readonly [...{ [At in keyof Key]: Column<Key[At]> }],
  values: Codec<Value>,
): Table<Key, Value> => new Table(prefix, columns as readonly Column<unknown>[], values)
