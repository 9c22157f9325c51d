// A standby: follows a bank's or an auditor's store in PostgreSQL, and takes over when the owner's lease runs out.

import type { FastifyInstance } from 'fastify'
import { MupibError } from '../../../proto/errors.ts'
import type { ActorHome } from '../../party/party-home.ts'
import { createWaitingServer } from '../../party/service/waiting-server.ts'
import { runService } from '../../platform/http/server.ts'
import type { ServerLog } from '../../platform/http/tls.ts'
import { retryUntil } from '../../platform/runtime/retry.ts'
import { abandon } from '../../platform/runtime/shut-down.ts'
import { Follower, followEveryMs, type StoreHome } from './follower.ts'
import { lastTerm } from './history.ts'
import type { OwnedStore } from './owned-store.ts'
import { measureOwnership } from './ownership-routes.ts'

export class Standby {
  readonly #follower: Follower
  readonly #log: ServerLog
  /** Why the last attempt to follow failed. */
  #outage: MupibError | undefined
  /** As of the last attempt, because the cache is closed for a moment when it is loaded anew. */
  #batch = 0

  constructor(follower: Follower, log: ServerLog) {
    this.#follower = follower
    this.#log = log
  }

  /** Returns the store once this process owns it, or undefined if the signal aborts first. Throws like `Follower.follow`. */
  async takeOver(signal: AbortSignal): Promise<OwnedStore | undefined> {
    let store: OwnedStore | undefined
    const attempt = async (): Promise<boolean> => {
      try {
        const head = await this.#follower.follow()
        this.#batch = head?.batch ?? 0
        // If there is no store yet, the first of the party's processes creates it.
        store = signal.aborted ? undefined : await this.#follower.takeLease()
        this.#outage = undefined
      } catch (error) {
        if (!(error instanceof MupibError) || error.code !== 'unreachable') throw error
        if (!this.#outage) this.#log.warn({ event: 'postgres_away' }, error.message)
        this.#outage = error
      }
      return store !== undefined
    }
    await retryUntil(attempt, { signal, firstMs: followEveryMs, capMs: followEveryMs })
    return store
  }

  get #lagBatches(): number {
    return Math.max(0, (this.#follower.head?.batch ?? 0) - this.#batch)
  }

  #status({ name }: ActorHome): Record<string, unknown> {
    const { head } = this.#follower
    const reason = this.#outage?.message ?? (head ? null : 'it is connecting to PostgreSQL')
    const epoch = head ? lastTerm(head).epoch : null
    const postgres = { isOwner: false, epoch, batch: this.#batch, lagBatches: this.#lagBatches, reason }
    return { name, pid: process.pid, state: 'standby', postgres }
  }

  createServer(home: ActorHome): FastifyInstance {
    const { server, registry } = createWaitingServer(home, 'standby')
    server.get('/status', () => this.#status(home))
    measureOwnership(registry, () => ({ isOwner: false, isPostgresUp: !this.#outage, lagBatches: this.#lagBatches }))
    return server
  }
}

/**
 * Runs a standby at the party's address. Returns the store after the takeover, or undefined after SIGINT or SIGTERM.
 * Throws like `runService` and `Follower.follow`, and what `damaged` rejects with.
 */
export async function standBy(
  home: ActorHome & StoreHome,
  log: ServerLog,
  onReady: (url: string) => void,
  damaged: Promise<never>,
): Promise<OwnedStore | undefined> {
  const follower = await Follower.open(home)
  const standby = new Standby(follower, log)
  const stopping = new AbortController()
  let takenOver: Promise<OwnedStore | undefined> = Promise.resolve(undefined)
  // It begins only once it listens, so that a process that could not serve never fences the owner.
  const work = (): Promise<unknown> => {
    takenOver = standby.takeOver(stopping.signal)
    return Promise.race([takenOver, damaged])
  }
  const service = { server: standby.createServer(home), peerId: '', work, close: async () => stopping.abort() }
  try {
    const ending = await runService(service, home, onReady, log)
    const store = await takenOver
    if (store && ending === 'done') return store
    await (store ?? follower).close()
    return undefined
  } catch (error) {
    return abandon(error, await takenOver.catch(() => undefined), follower)
  }
}
