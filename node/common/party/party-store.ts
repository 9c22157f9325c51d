// Opens the store of a bank or an auditor, wherever it is: in its folder, or in PostgreSQL.
//
// Limit: A command that opens the store of a stopped service first verifies its newest 2 GiB, at 1 to 3 s for each GiB.
import { bytesOfHex } from '../../../proto/bytes.ts'
import { MupibError } from '../../../proto/errors.ts'
import { isCache } from '../postgres/cache.ts'
import { postgresVariable } from '../postgres/setting.ts'
import { abandon } from '../runtime/shut-down.ts'
import type { Database } from '../storage/database.ts'
import { type OpenOptions, openLevelDatabase } from '../storage/level-database.ts'
import type { ActorHome } from './party-home.ts'

/**
 * In PostgreSQL, the process becomes the owner as for one command, and never takes over from a service. Throws like
 * `openLevelDatabase` and `ownStore`.
 */
export async function openPartyStore(
  { name, network, store, postgres }: Pick<ActorHome, 'name' | 'network' | 'store' | 'postgres'>,
  { createIfMissing = true, onDamage }: Pick<OpenOptions, 'createIfMissing' | 'onDamage'> = {},
): Promise<Database> {
  if (postgres) {
    const { ownStore } = await import('../postgres/ownership.ts')
    return ownStore({ name, network, store, postgres }, { isCommand: true, createIfMissing })
  }
  const database = await openLevelDatabase(store, { genesisHash: bytesOfHex(network), createIfMissing, onDamage })
  if (!isCache(database)) return database
  // Running on a cache would make a second owner that nothing fences.
  const error = new MupibError('bad_config', `${store} is only a cache of a store in PostgreSQL`, {
    hint: `name the database in the setting "postgres" or in ${postgresVariable}; "mupib postgres export" moves the store out`,
  })
  return abandon(error, database)
}
