// The numbers of a store's formats. A program reads its own and all earlier ones, and refuses a later one.
// 2 brought the value log.
// 3 brought rows that leave out what follows from others.
// 4 brought rows that earlier programs would misread: charters, what pruning leaves, and paid HTTP calls. A store gets
//   this format only with the first such row, so that its operator can go back to the earlier program until then.
// 5 brought tabs, and is only for a channel store that has one. Earlier programs would find no payments in a tab, so a
//   till would claim nothing, and a wallet would close it at 0.
// 6 brought, in the same way, a bank's rows for bank transfers and for the credit of expired tokens.
// 7 brought a bank's overlapping statements, gaps and corrections. Earlier programs would book a repeated wire again.
// 8 brought packed rows, and certificates that are stored once. A wallet, a till or an auditor gets it with its first
//   packed row.
import type { Database, WriteOp } from './database.ts'
import { metaKey } from './keys.ts'

/** The format that a store gets with its first write. */
export const usualFormat = 3
export const newestFormat = 8

// The rows that a store keeps about itself.
export const formatKey = metaKey('format')
export const genesisKey = metaKey('genesis')
export const valueLogKey = metaKey('value-log')

/** Raises a store's format to this one. A store that has a later format keeps it. */
export const formatOperation = (format: number): WriteOp => ({
  type: 'put',
  key: formatKey,
  value: Uint8Array.of(format),
})

/** Belongs in every batch that writes a row of format 4. */
export const fourthFormatOperation = formatOperation(4)

/** Belongs in the batch that creates a tab. */
export const tabFormatOperation = formatOperation(5)

/** Belongs in every batch that writes a bank's row of format 6. */
export const bankFormatOperation = formatOperation(6)

/** Belongs in every batch that writes a row about a bank's real account. */
export const wiresFormatOperation = formatOperation(7)

/** The format of a store that has packed rows. */
export const packedFormat = 8

/** Returns a batch that also raises the store's format, if one of its rows needs a later one than the store has. */
export function withNeededFormat(database: Pick<Database, 'get'>, batch: readonly WriteOp[]): readonly WriteOp[] {
  const needed = batch.reduce((most, op) => Math.max(most, (op.type === 'put' && op.format) || 0), 0)
  return needed > 0 && needed > (database.get(formatKey)?.[0] ?? 0) ? [...batch, formatOperation(needed)] : batch
}

/** Returns a filter for the operations of one batch, which drops each `formatOperation` that would lower the format. */
export function keepingFormat(database: Pick<Database, 'get'>): (op: WriteOp) => boolean {
  let format: number | undefined
  return op => {
    if (op.key !== formatKey || op.type !== 'put') return true
    format = Math.max(format ?? database.get(formatKey)?.[0] ?? 0, op.value[0]!)
    return op.value[0] === format
  }
}
