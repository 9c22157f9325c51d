// Copies a party's stores. LevelDB's files change while they are copied, so a running service copies its own.
import { join } from 'node:path'
import { bytesOfHex } from '../../proto/bytes.ts'
import { copyStore } from '../platform/storage/level-database.ts'
import { storeFolderState } from '../platform/storage/leveldb-files.ts'
import { channelsFolder, type PartyHome } from './party-home.ts'

type Stores = Pick<PartyHome, 'dir' | 'role' | 'store' | 'network'>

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
