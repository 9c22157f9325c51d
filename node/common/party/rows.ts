// Reads and writes the kinds of rows that the stores of all parties have. Their keys are in store-keys.ts.

import { Reader, Writer } from '../../../proto/bytes.ts'
import type { Database, IterateOptions, WriteOp } from '../storage/database.ts'

const nothing = new Uint8Array(0)

/** Sets a row. Leave out the value if only the key matters. */
export const put = (key: Uint8Array, value: Uint8Array = nothing): WriteOp => ({ type: 'put', key, value })

/** Deletes a row, if it exists. */
export const drop = (key: Uint8Array): WriteOp => ({ type: 'delete', key })

/** Sets a row to a number, in 8 bytes. */
export const putNumber = (key: Uint8Array, number: number | bigint): WriteOp =>
  put(key, new Writer(8).u64(number).finish())

/** Reads what `putNumber` wrote; undefined if there is no such row. Throws `malformed` from 2^53 on. */
export function numberAt(database: Database, key: Uint8Array): number | undefined {
  const row = database.get(key)
  return row && new Reader(row).u64()
}

/** Encodes plain JSON only: amounts as text, bytes as hex. */
export const encodeJson = (value: unknown): Uint8Array => Buffer.from(JSON.stringify(value))

/** Parses a row of JSON. Its form is not checked, because the party wrote it itself. */
export const decodeJson = <T = Record<string, unknown>>(row: Uint8Array): T =>
  JSON.parse(Buffer.from(row).toString('utf8')) as T

/** Returns what `read` makes of each row of a range, in the range's order. Throws `store_corrupt`. */
export async function listRows<T>(
  database: Database,
  range: IterateOptions,
  read: (key: Uint8Array, row: Uint8Array) => T,
): Promise<T[]> {
  const list: T[] = []
  for await (const [key, row] of database.iterate(range)) list.push(read(key, row))
  return list
}
