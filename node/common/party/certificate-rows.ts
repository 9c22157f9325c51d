// A till and an auditor store each certificate once. Their rows of payments hold its SHA-256 in its place.
import { toHex } from '../../../proto/bytes.ts'
import { sha256 } from '../../../proto/crypto/hash.ts'
import type { Database, WriteOp } from '../storage/database.ts'
import { CorruptionError } from '../storage/errors.ts'
import { codec, column, table } from './table.ts'

/** No certificate is as short as this. */
const referenceBytes = 32

/** SHA-256 of a certificate → its DER. Rows are never deleted. */
const certificates = table(0xe0, [column.bytes(referenceBytes)], codec.bytes)

/** Returns what a row holds in place of a certificate, and the changes that belong in the same batch as that row. */
export function referTo(database: Database, der: Uint8Array): { reference: Uint8Array; operations: WriteOp[] } {
  const reference = sha256(der)
  return { reference, operations: certificates.has(database, [reference]) ? [] : [certificates.put([reference], der)] }
}

/** Returns the certificate that a row refers to. Rows from before format 8 hold the certificate itself. */
export function certificateIn(database: Database, held: Uint8Array): Uint8Array {
  const der = held.length === referenceBytes ? certificates.get(database, [held]) : held
  if (!der) throw new CorruptionError(`store is damaged: certificate ${toHex(held)} is missing`)
  return der
}
