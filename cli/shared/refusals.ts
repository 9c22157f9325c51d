// Remembers which requests a service has refused. Their senders have given them up, so whoever recorded one must not get
// it accepted after all, for example once there is enough money.
import { createLru } from '../../node/lru.ts'
import type { Digest } from '../../proto/hash.ts'
import type { ReceivedRequest } from './signed-http.ts'

const callersMax = 4_096
const ofCallerMax = 256

interface OfCaller {
  /** When each refused request was signed, by its digest, in the order of their refusals. */
  readonly times: Map<Digest, number>
  /** The latest such time that was forgotten. Others can have requests refused by repeating them, and so push any out. */
  forgotten: number
}

export class Refusals {
  /** By the caller's certificate. */
  readonly #callers = createLru<Digest, OfCaller>(callersMax)

  add(request: ReceivedRequest): void {
    if (this.mayHold(request)) return
    const { caller, time } = request.facts
    const own = this.#callers.get(caller) ?? { times: new Map<Digest, number>(), forgotten: -1 }
    this.#callers.set(caller, own)
    if (own.times.set(request.digest, time).size <= ofCallerMax) return
    const [oldest, signedAt] = own.times.entries().next().value!
    own.times.delete(oldest)
    own.forgotten = Math.max(own.forgotten, signedAt)
  }

  /** Returns whether a request was refused, or is as old as one whose refusal is forgotten. */
  mayHold({ digest, facts }: ReceivedRequest): boolean {
    const own = this.#callers.get(facts.caller)
    return own !== undefined && (own.times.has(digest) || facts.time <= own.forgotten)
  }
}
