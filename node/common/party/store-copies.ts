// Copies a party's stores. LevelDB's files change while they are copied, so a running service copies its own.
import { join } from 'node:path'
import type { FastifyInstance } from 'fastify'
import { bytesOfHex } from '../../../proto/bytes.ts'
import { MupibError } from '../../../proto/errors.ts'
import { FieldReader } from '../../../proto/field-reader.ts'
import { statOf } from '../runtime/files.ts'
import { removeAbandoned } from '../runtime/own-folders.ts'
import { isAlive } from '../runtime/run-file.ts'
import { copyStore } from '../storage/level-database.ts'
import { storeFolderState } from '../storage/leveldb-files.ts'
import { channelsFolder, type PartyHome, type ServiceHome } from './party-home.ts'
import { addPagesRoute } from './service/copy-pages.ts'

type Stores = Pick<PartyHome, 'dir' | 'role' | 'store' | 'network'>

/** Abandoned copies are removed by name, so it must be none that an operator gives a copy, such as store.copy-1. */
const copiesOf = (store: string): string => `${store}.mupib-copy-`

/**
 * Returns where to create the copy for a process: beside the store, because a service may not be able to write
 * elsewhere.
 */
export const copyFolder = ({ store }: Pick<PartyHome, 'store'>, process: number): string =>
  `${copiesOf(store)}${process}`

/** Returns a party's stores by their names in a copy: `store`, and `channels` if there is one. */
export async function storesOf(home: Stores): Promise<[name: 'store' | 'channels', location: string][]> {
  const channels = channelsFolder(home)
  const hasChannels = home.role === 'vendor' && (await storeFolderState(channels)) === 'store'
  return hasChannels
    ? [
        ['store', home.store],
        ['channels', channels],
      ]
    : [['store', home.store]]
}

/** Copies a party's stores into a folder. Throws like `copyStore`. */
export async function copyStores(home: Stores, to: string): Promise<void> {
  for (const [name, location] of await storesOf(home))
    await copyStore(location, join(to, name), bytesOfHex(home.network))
}

/**
 * Adds the routes for backups. With `POST /copies`, which releases up to 0.3.0 call, the service makes a whole copy
 * beside its store. The caller removes that.
 */
export function addCopyRoute(server: FastifyInstance, home: ServiceHome): void {
  addPagesRoute(server, home)
  const removeLeft = (): void => removeAbandoned(copiesOf(home.store))
  removeLeft()
  server.post('/copies', async request => {
    const fields = new FieldReader(request.body, 'the copy', 'bad_input')
    const process = fields.integer('process', 1, 2 ** 31 - 1)
    fields.end()
    // or each replay of the request would copy the store again
    if (!isAlive(process)) throw new MupibError('not_found', `no process ${process} waits for a copy on this machine`)
    const folder = copyFolder(home, process)
    removeLeft()
    // a repeat of the request must not touch what the backup is reading
    if (statOf(folder)) throw new MupibError('conflict', `${folder} is there already`)
    // the backup may have been interrupted meanwhile
    await copyStores(home, folder).finally(removeLeft)
    return {}
  })
}
