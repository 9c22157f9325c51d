// The ways in which a process comes to own a store in PostgreSQL, and moves one in or out.
import { MupibError } from '../../../proto/errors.ts'
import { abandon } from '../../platform/runtime/shut-down.ts'
import { Follower, type StoreHome } from './follower.ts'
import { standingOf } from './history.ts'
import type { OwnedStore } from './owned-store.ts'

export interface OwnOptions {
  /** The store is wanted for one command. */
  readonly isCommand?: boolean
  /** Go on although the database was set back. */
  readonly recover?: boolean
  /** Default true. */
  readonly createIfMissing?: boolean
}

/**
 * Becomes the owner of a store that nobody serves, after waiting out the lease of an owner that has crashed. Throws
 * `not_owner`, `store_missing`, and like `Follower.open` and `Follower.follow`.
 */
export async function ownStore(home: StoreHome, options: OwnOptions = {}): Promise<OwnedStore> {
  const { isCommand = false, recover = false, createIfMissing = true } = options
  const follower = await Follower.open(home)
  try {
    for (;;) {
      await follower.outwait({ isCommand })
      try {
        await follower.follow()
      } catch (error) {
        if (!recover || (error as MupibError).code !== 'store_behind') throw error
        await chooseNewerCopy(follower)
      }
      if (!follower.head && !createIfMissing) throw noStore(follower, home)
      const store = await follower.takeLease({ isCommand, isRecovery: recover })
      if (store) return store
    }
  } catch (error) {
    return abandon(error, follower)
  }
}

const noStore = ({ tables }: Follower, { name }: StoreHome): MupibError =>
  new MupibError('store_missing', `PostgreSQL at ${tables.connection.place} has no store of ${name}`)

const isCacheAhead = ({ cache: { position }, head }: Follower): boolean =>
  position !== undefined && (!head || standingOf(position, head) === 'ahead')

/** Gives PostgreSQL the cache's rows if they include all of its own. Otherwise the cache gives way. */
async function chooseNewerCopy(follower: Follower): Promise<void> {
  if (!isCacheAhead(follower)) return follower.catchUp(follower.head!)
  await follower.upload()
  await follower.look()
}

async function withFollower<T>(home: StoreHome, work: (follower: Follower) => Promise<T>): Promise<T> {
  const follower = await Follower.open(home)
  try {
    await follower.outwait({ isCommand: true })
    return await work(follower)
  } finally {
    await follower.close()
  }
}

/**
 * Moves a stopped party's store into PostgreSQL. May be repeated after a failure. Throws `store_missing`, `conflict` if
 * PostgreSQL has another store of the party, and like `ownStore`.
 */
export const importStore = (home: StoreHome): Promise<void> =>
  withFollower(home, async follower => {
    const { cache, head, tables } = follower
    const { position } = cache
    const isTaken = head !== undefined && head.state !== 'exported'
    if (isTaken && position && standingOf(position, head) === 'follows') return
    if (isTaken)
      throw new MupibError('conflict', `PostgreSQL at ${tables.connection.place} has a store of ${home.name} already`, {
        hint: 'use another database, or export that store first',
      })
    if (!isCacheAhead(follower) && !(await cache.isOriginal()))
      throw new MupibError('store_missing', `there is no store of its own in ${home.store}`)
    await follower.upload()
  })

/**
 * Moves a stopped party's store out of PostgreSQL. Its rows stay there, marked so that nobody serves them. May be
 * repeated after a failure. Throws `conflict` if the store has moved into another folder, and like `ownStore`.
 */
export const exportStore = (home: StoreHome): Promise<void> =>
  withFollower(home, async follower => {
    const { cache, tables } = follower
    if (follower.head?.state !== 'exported') {
      const head = await follower.follow()
      if (!head) throw noStore(follower, home)
      await cache.beginExport(head)
      if (!follower.isVacant || !(await tables.mark(head, 'exported')))
        throw new MupibError('not_owner', `another process has just taken the store of ${home.name}`, {
          hint: 'stop its standby first',
        })
    } else if (await cache.isOriginal()) return
    const exported = (await follower.look())!
    // After an import that was cut off, the cache is newer than the rows that the last export has left behind.
    if (isCacheAhead(follower)) return cache.promote()
    if (!cache.hasBegunExport(exported))
      throw new MupibError('conflict', `the store of ${home.name} was already exported into another folder`, {
        hint: 'run it there; if that store is lost, see "Moving a store out" in docs/operating/postgres.md',
      })
    await follower.catchUp(exported)
    await cache.promote()
  })
