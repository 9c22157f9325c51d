// Finds the owner among the addresses of a service that has a standby. Only the owner answers `GET /health` with 200.
// An address proves nothing, since every reply is checked by its signature, and every request may be repeated.
import { MupibError } from '../../../proto/errors.ts'
import { following } from '../runtime/deadline.ts'
import { exchange, type HttpReply, type HttpRequest } from './exchange.ts'

/** A paused owner takes requests and never answers, so callers that wait look for another one this often. */
const lookEveryMs = 1_000

async function isHealthy(origin: string): Promise<boolean> {
  const url = new URL('/health', origin)
  const request = { method: 'GET', url, headers: {}, body: new Uint8Array(), signal: undefined }
  const reply = await exchange({ ...request, limitMs: lookEveryMs, replyBytesMax: 4_096 }).catch(() => undefined)
  return reply?.status === 200
}

/** The addresses of one service, shared by all its callers in this process. */
class Addresses {
  readonly origins: readonly string[]
  /** Where requests go. */
  current: string
  /** Requests that are under way to `current`. */
  readonly #open = new Set<AbortController>()
  #timer: NodeJS.Timeout | undefined
  #looking: Promise<void> | undefined

  constructor(origins: readonly string[]) {
    this.origins = origins
    this.current = origins[0]!
  }

  /** Moves to another address if that is the owner's and the current one is not. Ends the requests to the old one. */
  #look(): Promise<void> {
    this.#looking ??= (async () => {
      const others = this.origins.filter(origin => origin !== this.current)
      const owner = others[(await Promise.all(others.map(isHealthy))).indexOf(true)]
      if (owner !== undefined && !(await isHealthy(this.current))) {
        this.current = owner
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
      if (!(outcome instanceof Error) && outcome.status !== 503) return outcome
      if (this.current === asked && !request.signal?.aborted) await this.#look()
      if (this.current !== asked && !request.signal?.aborted && performance.now() < endsAt) continue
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
