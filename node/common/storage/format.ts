// The numbers of a store's formats. A program reads its own and all earlier ones, and refuses a later one.
// 2 brought the value log.
// 3 brought rows that leave out what follows from others.
// 4 brought rows that earlier programs would misread: charters, what pruning leaves, and paid HTTP calls. A store gets
//   this format only with the first such row, so that its operator can go back to the earlier program until then.
import type { WriteOp } from './database.ts'
import { metaKey } from './keys.ts'

/** The format that a store gets with its first write. */
export const usualFormat = 3
export const newestFormat = 4

// The rows that a store keeps about itself.
export const formatKey = metaKey('format')
export const genesisKey = metaKey('genesis')
export const valueLogKey = metaKey('value-log')

/** Belongs in every batch that writes a row of format 4. */
export const newestFormatOperation: WriteOp = { type: 'put', key: formatKey, value: Uint8Array.of(newestFormat) }
