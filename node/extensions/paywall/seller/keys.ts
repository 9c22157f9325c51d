// Decides which requests are attempts of one call, so that a buyer pays only for the first (PW8).
import { type Digest, sha256Hex } from '../../../../proto/crypto/hash.ts'
import { identifierIn } from '../../../../proto/x402/identifier.ts'

/** Callers that share a wallet may choose the same `Idempotency-Key`. These headers tell them and their requests apart. */
const callerHeaders = ['authorization', 'cookie', 'x-api-key', 'api-key', 'baggage', 'x-correlation-id', 'range']

/** Returns a request's idempotency key: the identifier among its payment's extensions, or else its header. */
export function keyIn(extensions: unknown, header: (name: string) => unknown): string | undefined {
  const given = header('idempotency-key')
  return identifierIn(extensions) ?? (given ? JSON.stringify([given, ...callerHeaders.map(header)]) : undefined)
}

/** Returns the digest under which the till stores a key. A key holds only for one buyer and one item. */
export const keyOf = (user: string, item: string, key: string | undefined): Digest | undefined =>
  key === undefined ? undefined : sha256Hex(Buffer.from(JSON.stringify([user, item, key])))
