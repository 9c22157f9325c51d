// Every publication carries an encrypted list of its orders. If the bank loses its store, the list tells it who holds
// which tokens. Only the key that signed the tokens can decrypt it.
//
// The list has each order's holder, name and number of tokens, in 52 bytes. Its key is derived from the bank's signing
// key and the published hashes. With hashes alone, a recovering bank would have to try every account for every order.
// The list also lets a repeated order find its tokens. docs/concepts/privacy.md says what it reveals.
import { createCipheriv } from 'node:crypto'
import { bytesOfHex, Reader, toHex, Writer } from '../../../proto/bytes.ts'
import { hashParts } from '../../../proto/crypto/hash.ts'
import { publicKeyBytes, type SigningKey } from '../../../proto/crypto/keys.ts'
import type { Publication } from '../../../proto/records.ts'
import { type HolderShare, orderBytes, sealedOrderBytes, type TokenOrder } from './rules.ts'

/**
 * Encrypts or decrypts with AES-256 in counter mode. The hashes cover the publication's number and time, so each key is
 * used once, and the counter can start at zero. The record's signature protects the result against changes.
 */
function masked(bytes: Uint8Array, hashes: Uint8Array, key: SigningKey): Uint8Array {
  const secret = hashParts('sealedOrders', key.secret(), hashes)
  return createCipheriv('aes-256-ctr', secret, new Uint8Array(16)).update(bytes)
}

/** Seals orders, given in the order of their tokens, for the publication with these hashes. */
export function sealOrders(orders: readonly TokenOrder[], hashes: Uint8Array, key: SigningKey): Uint8Array {
  const writer = new Writer(orders.length * sealedOrderBytes)
  for (const { holder, order, count } of orders)
    writer.fixed(holder, publicKeyBytes).fixed(bytesOfHex(order), orderBytes).u32(count)
  return masked(writer.finish(), hashes, key)
}

/**
 * Reads what `sealOrders` wrote. Returns undefined unless the list gives each token to somebody, and has at most one
 * order of each holder: a thief of the key can publish anything.
 */
export function unsealOrders(
  { sealedOrders, hashes }: Pick<Publication, 'sealedOrders' | 'hashes'>,
  key: SigningKey,
): HolderShare[] | undefined {
  if (!sealedOrders || sealedOrders.length % sealedOrderBytes !== 0) return undefined
  const reader = new Reader(masked(sealedOrders, hashes, key))
  const shares = new Map<string, HolderShare>()
  let start = 0
  while (reader.remaining > 0) {
    const [holder, order, count] = [reader.fixed(publicKeyBytes), toHex(reader.fixed(orderBytes)), reader.u32()]
    if (count === 0 || shares.has(toHex(holder))) return undefined
    shares.set(toHex(holder), { holder, order, count, start })
    start += count
  }
  return start * 32 === hashes.length ? [...shares.values()] : undefined
}
