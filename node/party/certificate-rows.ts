// A till and an auditor store each certificate once. Their rows of payments hold its SHA-256 in its place.
import { bytesOfHex, toHex } from '../../proto/bytes.ts'
import { fingerprintOf } from '../../proto/payment/certificate-text.ts'
import type { Database, WriteOp } from '../platform/storage/database.ts'
import { CorruptionError } from '../platform/storage/errors.ts'
import { codec, column, table } from './table.ts'

/** No certificate is as short as this. */
const referenceBytes = 32

/** SHA-256 of a certificate → its DER. Rows are never deleted. */
const certificates = table(0xe0, [column.bytes(referenceBytes)], codec.bytes)

/** The certificates that `referTo` has found in each store. No row is ever deleted, so it looks each up only once. */
const found = new WeakMap<Database, WeakSet<Uint8Array>>()

/** Returns what a row holds in place of a certificate, and the changes that belong in the same batch as that row. */
export function referTo(database: Database, der: Uint8Array): { reference: Uint8Array; operations: WriteOp[] } {
  const reference = bytesOfHex(fingerprintOf(der))
  const stored = found.getOrInsertComputed(database, () => new WeakSet())
  if (!stored.has(der) && !certificates.has(database, [reference]))
    return { reference, operations: [certificates.put([reference], der)] }
  stored.add(der)
  return { reference, operations: [] }
}

/** Returns the certificate that a row refers to. Rows from before format 8 hold the certificate itself. */
export function certificateIn(database: Database, held: Uint8Array): Uint8Array {
  const der = held.length === referenceBytes ? certificates.get(database, [held]) : held
  if (!der) throw new CorruptionError(`store is damaged: certificate ${toHex(held)} is missing`)
  return der
}
