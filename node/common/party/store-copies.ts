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
import type { PartyHome, ServiceHome } from './party-home.ts'

type Stores = Pick<PartyHome, 'dir' | 'role' | 'store' | 'network'>

/** Abandoned copies are removed by name, so it must be none that an operator gives a copy, such as store.copy-1. */
const copiesOf = (store: string): string => `${store}.mupib-copy-`

/**
 * Returns where to create the copy for a process: beside the store, because a service may not be able to write
 * elsewhere.
 */
export const copyFolder = ({ store }: Pick<PartyHome, 'store'>, process: number): string =>
  `${copiesOf(store)}${process}`

/** Copies a party's stores into a folder: `store`, and `channels` if there is one. Throws like `copyStore`. */
export async function copyStores({ dir, role, store, network }: Stores, to: string): Promise<void> {
  await copyStore(store, join(to, 'store'), bytesOfHex(network))
  if (role !== 'vendor') return
  const channels = join(dir, 'channels')
  if ((await storeFolderState(channels)) === 'store')
    await copyStore(channels, join(to, 'channels'), bytesOfHex(network))
}

/** Adds `POST /copies`, with which the operator has the service copy its stores. The caller removes the copy. */
export function addCopyRoute(server: FastifyInstance, home: ServiceHome): void {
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
