// Recognizes a network of release 4c72fac, which only `migrate`, `verify` and `user restore` can read.
import { join } from 'node:path'
import { besideFile, readJson, statOf } from '../../node/platform/runtime/files.ts'
import { MupibError } from '../../proto/errors.ts'
import type { Json } from '../../proto/formatting.ts'
import { quoted } from '../terminal/advice.ts'

/** Returns no fields for a file that cannot be read, whose command says why, nor for a pipe, which can be read only once. */
function fieldsOf(file: string): Json {
  try {
    return statOf(file)?.isFile() ? Object(readJson(file, 'bad_input')) : {}
  } catch {
    return {}
  }
}

export function isOldGenesisFile(file: string): boolean {
  const { timing, limits } = fieldsOf(file)
  const fields = { ...Object(timing), ...Object(limits) }
  return 'driftMs' in fields && !['settlementMs', 'paymentMs', 'clientBytesPerDay'].some(added => added in fields)
}

/** Returns the genesis file that belongs to a folder or a config. */
function genesisOf(path: string): string {
  for (const config of [path, join(path, 'config.json')]) {
    const { genesis } = fieldsOf(config)
    if (typeof genesis === 'string') return besideFile(config, genesis)
  }
  const own = join(path, 'genesis.json')
  // the authority's folder has a key, but no config
  return statOf(join(path, 'key.json')) && !statOf(own) ? join(path, '..', 'genesis.json') : own
}

/** Throws `bad_genesis` if a path is the folder or the genesis file of an old network, or the folder or config of a party in it. */
export function refuseOldNetwork(path: string): void {
  if (!isOldGenesisFile(path) && !isOldGenesisFile(genesisOf(path))) return
  const isWhole = statOf(join(path, 'genesis.json')) && !statOf(join(path, 'key.json'))
  throw new MupibError('bad_genesis', `${path} is of release 4c72fac, whose networks this version cannot run`, {
    hint: `stop the network with that release, then: mupib migrate ${isWhole ? quoted(path) : 'NETWORK'} --out NEW; see mupib migrate --help`,
  })
}
