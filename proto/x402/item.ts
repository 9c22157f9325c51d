// Binds a payment to one HTTP request. The buyer signs the item, and the seller computes it again from the request that
// brings the payment, so the payment is worth nothing for another method, URL or body. The auditor keeps what the buyer
// has signed, so the buyer signs the item in sealed form.

import { Writer } from '../bytes.ts'
import { type Digest, sha256Hex } from '../crypto/hash.ts'
import { passing } from '../memory/slab.ts'

/** A request as the seller sees it. */
export interface BoundRequest {
  readonly method: string
  /** The whole URL, with its query. */
  readonly url: string
  /** The path, for people who read the item. */
  readonly path: string
  readonly body: Uint8Array
}

const methodCharsMax = 16
const pathCharsMax = 64
const hashBytes = 20

/** Returns the item for a request, such as `GET /articles/7 3f…`. Query and body are only in the hash at its end. */
export function itemOf({ method, url, path, body }: BoundRequest): string {
  const hash = sha256Hex(new Writer().text(method).text(url).digest(sha256Hex(body)).finish(passing))
  const readable = `${method.slice(0, methodCharsMax)} ${path.slice(0, pathCharsMax)}`.replace(/[^ -~]/g, '?')
  return `${readable} ${hash.slice(0, 2 * hashBytes)}`
}

/** What buyer and seller keep beside a payment. Either can show it in a dispute, to prove what the sealed item means. */
export interface UnsealedItem {
  readonly item: string
  /** SHA-256 of the payment's secret. Unlike the secret, it fetches no response and opens no page. */
  readonly salt: Digest
}

/** Returns the item as a buyer signs it, such as `call 9b…`. Without the salt, nobody can test a guess at the request. */
export const sealedItem = ({ item, salt }: UnsealedItem): string =>
  `call ${sha256Hex(new Writer().digest(salt).text(item).finish(passing)).slice(0, 2 * hashBytes)}`
