// Remembers which requests a service has refused. Their senders have given them up, so whoever recorded one must not get
// it accepted after all, for example once there is enough money.
import { LRUCache } from 'lru-cache'
import type { ErrorCode } from '../../proto/errors.ts'
import type { Digest } from '../../proto/hash.ts'

const callersMax = 4_096
/** A caller can push out only its own. */
const ofCallerMax = 256

export class Refusals {
  /** Codes by the digest of the request, oldest first, by the caller's certificate. */
  readonly #codes = new LRUCache<Digest, Map<Digest, ErrorCode>>({ maxSize: callersMax, sizeCalculation: () => 1 })

  add(caller: Digest, request: Digest, code: ErrorCode): void {
    const codes = this.#codes.get(caller) ?? new Map<Digest, ErrorCode>()
    this.#codes.set(caller, codes.set(request, code))
    if (codes.size > ofCallerMax) codes.delete(codes.keys().next().value!)
  }

  of(caller: Digest, request: Digest): ErrorCode | undefined {
    return this.#codes.get(caller)?.get(request)
  }
}
