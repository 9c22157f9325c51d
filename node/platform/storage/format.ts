// A program opens stores of its own format and of all earlier ones, and refuses a later one with `store_newer`. It
// stamps a store with its own format at the first write, so an earlier release never meets rows that it would misread.
//
// Earlier versions have written the formats 1 to 11, and their rows stay as they are. A reader tells an old row by its content,
// and a migration marks its completion with a row of its own: the stamp only says which program may open the store.
import type { WriteOp } from './database.ts'
import { metaKey } from './keys.ts'

export const newestFormat = 12

// The rows that a store keeps about itself.
export const formatKey = metaKey('format')
export const genesisKey = metaKey('genesis')
export const valueLogKey = metaKey('value-log')

/** Gives a store this program's format. */
export const formatStamp: WriteOp = { type: 'put', key: formatKey, value: Uint8Array.of(newestFormat) }
