// Remembers requests in bounded space. When in doubt it errs in one direction: a request that is as old as one that was
// forgotten counts as known.
//
// Limit: When an eavesdropper replays a user's request, the copy counts against that user's share of a service. If the
// request is a vendor's, a bank's or an auditor's, only one copy counts against its signer. One more copy can count
// after the service restarts, or after 512 other parties have called. An eavesdropper whose copies arrive first can
// have the originals refused; only TLS prevents that.

import type { Digest } from '../../../proto/crypto/hash.ts'
import { createLru } from '../runtime/lru.ts'
import type { ReceivedRequest } from './signed-http.ts'

interface OfCaller {
  /** When each request was signed, by its key, in the order in which they were added. */
  readonly times: Map<number, number>
  /** The latest such time that was forgotten. */
  forgotten: number
}

/** 52 bits tell the requests of one caller apart, and take half the memory of a digest. */
const keyOf = ({ digest }: ReceivedRequest): number => Number.parseInt(digest.slice(0, 13), 16)

export class RequestMemory {
  /** By the caller's certificate. */
  readonly #callers
  readonly #ofCallerMax: number

  constructor(most: { readonly callers: number; readonly ofCaller: number }) {
    this.#callers = createLru<Digest, OfCaller>(most.callers)
    this.#ofCallerMax = most.ofCaller
  }

  /** Returns whether the request is certainly new. */
  add(request: ReceivedRequest): boolean {
    if (this.mayHold(request)) return false
    const { caller, time } = request.facts
    const own = this.#callers.get(caller) ?? { times: new Map<number, number>(), forgotten: -1 }
    this.#callers.set(caller, own)
    if (own.times.set(keyOf(request), time).size <= this.#ofCallerMax) return true
    const [oldest, signedAt] = own.times.entries().next().value!
    own.times.delete(oldest)
    own.forgotten = Math.max(own.forgotten, signedAt)
    return true
  }

  /** Returns whether a request was added, or is as old as one that is forgotten. */
  mayHold(request: ReceivedRequest): boolean {
    const { caller, time } = request.facts
    const own = this.#callers.get(caller)
    return own !== undefined && (own.times.has(keyOf(request)) || time <= own.forgotten)
  }
}
