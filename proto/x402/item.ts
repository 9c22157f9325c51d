// Binds a payment to one HTTP request. The buyer signs the item, and the seller computes it again from the request that
// brings the payment, so the payment is worth nothing for another method, URL or body.

import { toHex, Writer } from '../bytes.ts'
import { sha256 } from '../crypto/hash.ts'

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

/**
 * Returns the item for a request, such as `GET /articles/7 3f…`. The auditor sees the item, so query and body are only
 * in the hash at its end.
 */
export function itemOf({ method, url, path, body }: BoundRequest): string {
  const hash = sha256(new Writer().text(method).text(url).fixed(sha256(body), 32).finish())
  const readable = `${method.slice(0, methodCharsMax)} ${path.slice(0, pathCharsMax)}`.replace(/[^ -~]/g, '?')
  return `${readable} ${toHex(hash.subarray(0, hashBytes))}`
}
