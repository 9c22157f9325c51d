// Finds the owner among the addresses of a service that has a hot standby. Only the owner answers `GET /health` with
// 200. An address proves nothing, since every reply is checked by its signature, and every request may be repeated.
//
// A paused owner accepts connections and never answers, and a live one may be far away or flooded. So a caller asks the
// other addresses for their health when a request fails, and every second while it waits. It moves, and repeats the
// request, if another address ranks above the first: 200 ranks highest, then 429, then silence, then any refusal. A
// standby signs nothing, so no refusal of its own can pass for the party's.
import { MupibError } from '../../../proto/errors.ts'
import { following } from '../runtime/deadline.ts'
import { exchange, type HttpReply, type HttpRequest, tlsHint } from './exchange.ts'

/** A paused owner takes requests and never answers, so callers that wait look for another one this often. */
const lookEveryMs = 1_000
/** While all addresses are silent, the caller's own line may be slow, so its wait for each doubles up to this. */
const probeMsMax = 4_000

/** How likely an address is the owner's. Silence ranks above a refusal, because the owner may be far away or overloaded. */
const ranks = { refusing: 0, silent: 1, rateLimited: 2, healthy: 3 } as const

/** Adds the failure to `tlsFailures` if TLS may be its cause. */
async function rankOf(origin: string, limitMs: number, tlsFailures: MupibError[] = []): Promise<number> {
  const url = new URL('/health', origin)
  const request = { method: 'GET', url, headers: {}, body: new Uint8Array(), signal: undefined }
  try {
    const { status } = await exchange({ ...request, limitMs, replyBytesMax: 4_096 })
    if (status === 200) return ranks.healthy
    // Anybody can use up the owner's share for unsigned requests. A standby limits nobody.
    return status === 429 ? ranks.rateLimited : ranks.refusing
  } catch (error) {
    if (tlsHint(url, (error as MupibError).cause)) tlsFailures.push(error as MupibError)
    return (error as MupibError).code === 'timeout' ? ranks.silent : ranks.refusing
  }
}

/** Returns whether a standby has answered, or nothing listens. */
const showsNoOwner = (outcome: HttpReply | Error): boolean =>
  outcome instanceof Error
    ? (outcome.cause as NodeJS.ErrnoException)?.code === 'ECONNREFUSED'
    : standbyHeader in outcome.headers

/** The addresses of one service, shared by all its callers in this process. */
class Addresses {
  readonly origins: readonly string[]
  /** Where requests go. */
  current: string
  /** Requests that are under way to `current`. */
  readonly #open = new Set<AbortController>()
  #timer: NodeJS.Timeout | undefined
  #looking: Promise<void> | undefined
  #probeMs: number = lookEveryMs
  /** Of the last look at the other addresses. */
  #tlsFailures: MupibError[] = []

  constructor(origins: readonly string[]) {
    this.origins = origins
    this.current = origins[0]!
  }

  /** Moves to another address if that ranks above the current one. Ends the requests to the old one. */
  #look(): Promise<void> {
    this.#looking ??= (async () => {
      const others = this.origins.filter(origin => origin !== this.current)
      this.#tlsFailures = []
      const ofOthers = await Promise.all(others.map(origin => rankOf(origin, this.#probeMs, this.#tlsFailures)))
      const best = Math.max(ranks.refusing, ...ofOthers)
      const ofCurrent = best === ranks.refusing ? best : await rankOf(this.current, this.#probeMs)
      const areSilent = best === ranks.silent && ofCurrent === ranks.silent
      this.#probeMs = areSilent ? Math.min(2 * this.#probeMs, probeMsMax) : lookEveryMs
      if (best > ofCurrent) {
        this.current = others[ofOthers.indexOf(best)]!
        for (const request of this.#open) request.abort()
      }
      this.#looking = undefined
    })()
    return this.#looking
  }

  async #attempt(request: HttpRequest): Promise<HttpReply> {
    const moved = request.signal ? following(request.signal) : new AbortController()
    this.#open.add(moved)
    this.#timer ??= setInterval(() => void this.#look(), lookEveryMs).unref()
    try {
      const url = new URL(`${this.current}${request.url.pathname}${request.url.search}`)
      return await exchange({ ...request, url, signal: moved.signal })
    } finally {
      moved.abort()
      this.#open.delete(moved)
      if (this.#open.size === 0) {
        clearInterval(this.#timer)
        this.#timer = undefined
      }
    }
  }

  async exchange(request: HttpRequest): Promise<HttpReply> {
    const endsAt = performance.now() + request.limitMs
    for (;;) {
      const asked = this.current
      const outcome = await this.#attempt({ ...request, limitMs: endsAt - performance.now() }).catch(
        (error: Error) => error,
      )
      if (!(outcome instanceof Error) && outcome.status !== 503 && !(standbyHeader in outcome.headers)) return outcome
      if (this.current === asked && !request.signal?.aborted) await this.#look()
      if (this.current !== asked && !request.signal?.aborted && performance.now() < endsAt) continue
      // If the owner is not at this address and TLS keeps the caller from another one, that failure is the one to mend.
      if (this.#tlsFailures[0] && showsNoOwner(outcome)) throw this.#tlsFailures[0]
      if (!(outcome instanceof Error)) return outcome
      const wasMoved = (outcome as MupibError).code === 'stopped' && !request.signal?.aborted
      throw wasMoved ? new MupibError('timeout', `${request.url} took the request and did not answer`) : outcome
    }
  }
}

const known = new Map<string, Addresses>()

/** Notes that these addresses belong to one service. Returns the one at which its owner answered last. */
export function ownerAmong(addresses: readonly string[]): string {
  const origins = addresses.map(address => new URL(address).origin)
  if (String(known.get(origins[0]!)?.origins) !== String(origins)) {
    const service = new Addresses(origins)
    for (const origin of origins) known.set(origin, service)
  }
  return known.get(origins[0]!)!.current
}

/** Forgets the standbys of a service that has one address now. */
export function onlyAt(address: string): string {
  if (known.size > 0) known.delete(new URL(address).origin)
  return address
}

/** Does what `exchange` does, at whichever address of the service its owner is. */
export const exchangeWithOwner = (request: HttpRequest): Promise<HttpReply> =>
  known.get(request.url.origin)?.exchange(request) ?? exchange(request)

/** A standby sets this header on every reply, none of which it signs. */
export const standbyHeader = 'mupib-standby'
/** A service that is starting sets it too, to this value. */
export const startingMark = 'starting'
