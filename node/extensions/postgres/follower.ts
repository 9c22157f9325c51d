// Keeps a cache up to date with PostgreSQL, and becomes the owner once the former owner's lease has run out.
//
// No two clocks are compared. The owner counts its lease from before it sends a renewal. A follower counts from after
// it has first seen that renewal, and waits a little longer. Its takeover fails if there has been another renewal since.
//
// A standby fetches later batches four times a second, about 4 MiB at most with each query. After a timeout, the load
// begins again with smaller pages. It takes over once the head has stood still for 5 % longer than the lease.
//
// Limit: An owner whose virtual machine is frozen together with its clocks may answer for up to `leaseMs` after it wakes,
// although the standby has taken over.
import { randomUUID } from 'node:crypto'
import { hostname } from 'node:os'
import { setTimeout as pause } from 'node:timers/promises'
import { bytesOfHex } from '../../../proto/bytes.ts'
import { MupibError } from '../../../proto/errors.ts'
import type { PostgresSetting } from '../../party/postgres-setting.ts'
import { abandon } from '../../platform/runtime/shut-down.ts'
import type { OpenOptions } from '../../platform/storage/level-database.ts'
import { Cache } from './cache.ts'
import { hasTimedOut } from './connection.ts'
import { beginTerm, lastTerm, type Position, standingOf } from './history.ts'
import { OwnedStore, setBack } from './owned-store.ts'
import { type Head, type Owner, Tables } from './tables.ts'

/** A bank or an auditor whose store is in PostgreSQL. */
export interface StoreHome {
  readonly name: string
  readonly network: string
  /** The folder of the cache. */
  readonly store: string
  readonly postgres: PostgresSetting
  /** For a service, which must stop then: see `OpenOptions`. Its next start loads the cache anew. */
  readonly onDamage?: OpenOptions['onDamage']
}

export const followEveryMs = 250
/** A follower waits this much longer than the lease, in case the owner's clock runs slow. */
const leaseMargin = 1.05
/** After each timeout, a load begins again with pages of a quarter of the size. */
const pageBytesMax = 4 * 1024 * 1024
const pageBytesMin = 64 * 1024

export class Follower {
  readonly tables: Tables
  readonly cache: Cache
  readonly #home: StoreHome
  /** The last head, and since when it has been the same, by the monotonic clock. */
  #seen: { readonly head: Head; readonly since: number } | undefined

  private constructor(home: StoreHome, tables: Tables, cache: Cache) {
    this.#home = home
    this.tables = tables
    this.cache = cache
  }

  /** Opens the cache, and replaces a damaged one if PostgreSQL has the store. Throws like `openLevelDatabase`. */
  static async open(home: StoreHome): Promise<Follower> {
    const tables = new Tables(home.postgres, home.network, home.name)
    const openCache = (): Promise<Cache> => Cache.open(home.store, bytesOfHex(home.network), home.onDamage)
    try {
      const cache = await openCache().catch(async (error: MupibError) => {
        if (error.code !== 'store_corrupt' || (await tables.head())?.state !== 'open') throw error
        return Cache.openEmptied(home.store, bytesOfHex(home.network), { keepsCopy: true })
      })
      return new Follower(home, tables, cache)
    } catch (error) {
      return abandon(error, tables.connection)
    }
  }

  /** The head as last seen; undefined while PostgreSQL is away or has no store. */
  get head(): Head | undefined {
    return this.#seen?.head
  }

  /** Whether the last owner can answer no more, as of the last head. */
  get isVacant(): boolean {
    if (!this.#seen) return false
    const { head, since } = this.#seen
    return head.owner === null || performance.now() - since > head.owner.leaseMs * leaseMargin
  }

  /** Reads the head. Throws like `Connection.query`. */
  async look(): Promise<Head | undefined> {
    const before = this.#seen
    // After an outage the wait begins again, so that the owner gets its chance to renew the lease.
    const head = await this.tables.head().catch(error => {
      this.#seen = undefined
      throw error
    })
    const isSame = head && head.beat === before?.head.beat && lastTerm(head).id === lastTerm(before.head).id
    this.#seen = head && { head, since: isSame ? before.since : performance.now() }
    return head
  }

  /**
   * Fetches what the cache lacks. Returns the head, or undefined if there is no store yet. Throws `store_behind`,
   * `bad_config` if the store is elsewhere, and like `Connection.query`.
   */
  async follow(): Promise<Head | undefined> {
    const head = await this.look()
    await this.#checkIsHome(head)
    const { position } = this.cache
    if (head?.state === 'behind' || (position && !head)) throw setBack(this.tables)
    if (!head) return undefined
    const standing = position && standingOf(position, head)
    // The mark stops a standby whose cache is too old to show it. It changes the head, which a recovery must know.
    if (standing === 'ahead' && (await this.tables.mark(head, 'behind'))) await this.look()
    if (standing === 'ahead' || standing === 'diverged') throw setBack(this.tables)
    await this.catchUp(head)
    return head
  }

  async #checkIsHome(head: Head | undefined): Promise<void> {
    const { name, store } = this.#home
    if (head?.state === 'exported')
      throw new MupibError('bad_config', `the store of ${name} was moved out of PostgreSQL`, {
        hint: 'run it where it was exported, without the setting "postgres"; "mupib postgres import" moves it back',
      })
    if (await this.cache.isOriginal())
      throw new MupibError('bad_config', `${store} is a store of its own, and no cache of PostgreSQL`, {
        hint: head ? 'PostgreSQL has a store too: move this folder away' : '"mupib postgres import" moves it in',
      })
  }

  /** Brings the cache to `head` or further, whatever state the store is in. A cache that does not fit is loaded anew. */
  async catchUp(head: Head): Promise<void> {
    for (let pageBytes = pageBytesMax; ; pageBytes /= 4)
      try {
        return await this.#load(head, pageBytes)
      } catch (error) {
        if (!hasTimedOut(error) || pageBytes <= pageBytesMin) throw error
      }
  }

  async #load(head: Head, pageBytes: number): Promise<void> {
    const { cache, tables } = this
    const fits = (position: Position, to: Head): boolean => standingOf(position, to) === 'follows'
    const before = cache.position
    if (!before || !fits(before, head))
      await cache.clear({ keepsCopy: before !== undefined && before.batch >= head.purged })
    else if (before.batch === head.batch && lastTerm(before).id === lastTerm(head).id) return
    await tables.connection.transaction('BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY', async () => {
      const [now, { position }] = [await tables.head(), cache]
      if (!now || (position && !fits(position, now)))
        throw new MupibError('unreachable', `the store at ${tables.connection.place} was replaced while it was read`)
      for await (const { rows, isLast } of tables.rowsAfter(now, position?.batch ?? 0, pageBytes))
        await cache.load(rows, isLast ? now : undefined)
    })
  }

  /**
   * Becomes the owner, if the store is new or vacant and nobody was quicker. The store that is returned closes cache and
   * connection. Call it after `follow`.
   */
  async takeLease({ isCommand = false, isRecovery = false } = {}): Promise<OwnedStore | undefined> {
    const { tables, cache, head: seen } = this
    if (seen && !this.isVacant) return undefined
    if (!seen) await tables.create()
    const owner: Owner = {
      name: `${hostname()}, process ${process.pid}`,
      isCommand,
      leaseMs: this.#home.postgres.leaseMs,
    }
    const head = await tables.takeHead(seen, beginTerm(seen, randomUUID(), isRecovery), owner)
    if (!head) return undefined
    await this.catchUp(head)
    return OwnedStore.open(tables, cache, head)
  }

  /**
   * Looks until the store is vacant or new. Throws `not_owner` as soon as an owner shows that it is alive. A command
   * never outwaits a service, which may only be paused.
   */
  async outwait({ isCommand = false } = {}): Promise<void> {
    const first = await this.look()
    for (let head = first; head?.owner && !this.isVacant; head = await this.look()) {
      if (head.beat !== first?.beat || (isCommand && !head.owner.isCommand))
        throw new MupibError('not_owner', `the primary of ${this.#home.name} is ${head.owner.name}`, {
          hint: isCommand
            ? 'run the command there; if that process is gone, start the service first'
            : 'with --standby, this process waits to take over',
        })
      await pause(followEveryMs)
    }
  }

  /**
   * Replaces what PostgreSQL has by the local store, which is then its cache. Call it after `outwait`. If it is cut off,
   * PostgreSQL is as before, and the local store is a cache that is ahead of it.
   */
  async upload(): Promise<void> {
    const { tables, cache, head: seen } = this
    await tables.create()
    const from = cache.position ?? seen
    const position = { ...beginTerm(from, randomUUID(), true), batch: (from?.batch ?? 0) + 1 }
    await tables.connection.transaction('BEGIN', async () => {
      const head = await tables.takeHead(seen, position, null)
      if (!head) throw new MupibError('not_owner', `another process has just taken the store of ${this.#home.name}`)
      await tables.replaceRows(head, cache.pages())
      await cache.load([], position)
    })
  }

  async close(): Promise<void> {
    this.tables.connection.close()
    await this.cache.close()
  }
}
