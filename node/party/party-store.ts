// Opens the store of a bank or an auditor, wherever it is: in its folder, or in PostgreSQL.
//
// Limit: A command that opens the store of a stopped service first verifies its newest 2 GiB, at 1 to 3 s for each GiB.
import { bytesOfHex } from '../../proto/bytes.ts'
import { MupibError } from '../../proto/errors.ts'
import { abandon } from '../platform/runtime/shut-down.ts'
import type { Database } from '../platform/storage/database.ts'
import { type OpenOptions, openLevelDatabase } from '../platform/storage/level-database.ts'
import type { ActorHome } from './party-home.ts'
import { isCache, type PostgresSetting, postgresVariable } from './postgres-setting.ts'

type StorePlace = Pick<ActorHome, 'name' | 'network' | 'store' | 'postgres'>

/** What an extension of a bank or an auditor may bring to its store. */
export interface StoreExtension {
  /** Opens a store in PostgreSQL. The process becomes its owner as for one command, and never takes over from a service. */
  readonly openStore?: (
    place: StorePlace & { readonly postgres: PostgresSetting },
    createIfMissing: boolean,
  ) => Promise<Database>
}

interface StoreOptions extends Pick<OpenOptions, 'createIfMissing' | 'onDamage'> {
  readonly extensions?: readonly StoreExtension[]
}

/** Throws like `openLevelDatabase` and `ownStore`, and `bad_config` if no extension opens a store in PostgreSQL. */
export async function openPartyStore(
  { name, network, store, postgres }: StorePlace,
  { extensions = [], createIfMissing = true, onDamage }: StoreOptions = {},
): Promise<Database> {
  if (postgres) {
    const open = extensions.find(({ openStore }) => openStore)?.openStore
    if (open) return open({ name, network, store, postgres }, createIfMissing)
    throw new MupibError('bad_config', `the store of ${name} is in PostgreSQL, and this program lacks that extension`, {
      field: 'postgres',
      hint: 'run it with the command "mupib"',
    })
  }
  const database = await openLevelDatabase(store, { genesisHash: bytesOfHex(network), createIfMissing, onDamage })
  if (!isCache(database)) return database
  // Running on a cache would make a second owner that nothing fences.
  const error = new MupibError('bad_config', `${store} is only a cache of a store in PostgreSQL`, {
    hint: `name the database in the setting "postgres" or in ${postgresVariable}; "mupib postgres export" moves the store out`,
  })
  return abandon(error, database)
}
