// The name of an order, in hex: time (6 bytes) ‖ random (4) ‖ authentication code under the wallet's key (6). From the
// name alone, an old copy of the wallet can tell its own orders from those that the bank's operator placed or made up.
import { randomBytes } from 'node:crypto'
import { digestOf } from '../../proto/crypto/hash.ts'

const withCode = (head: string, seed: Uint8Array): string =>
  head + digestOf('orderName', seed, Buffer.from(head)).slice(0, 12)

/** Returns a new name for an order at this time, in milliseconds since 1970. */
export const orderName = (time: number, seed: Uint8Array): string =>
  withCode(time.toString(16).padStart(12, '0') + randomBytes(4).toString('hex'), seed)

/** Returns when the wallet with this seed named an order; undefined if it did not. */
export const orderedAt = (name: string, seed: Uint8Array): number | undefined =>
  withCode(name.slice(0, 20), seed) === name ? Number.parseInt(name.slice(0, 12), 16) : undefined
