// How damage to a store shows: the codes with which a validator refuses to start or stops.
import type { ErrorCode } from '../../../proto/errors.ts'

/** Includes `store_missing` and `store_foreign`, which a flipped bit in CURRENT or in the network's name can cause. */
export const damageCodes: ReadonlySet<ErrorCode> = new Set<ErrorCode>([
  'store_corrupt',
  'store_foreign',
  'store_newer',
  'store_missing',
])
