// The authority's folder: its key and root certificate, and files with what it has signed.
import { join } from 'node:path'
import { bytesEqual, toHex } from '../../proto/bytes.ts'
import type { Certificate } from '../../proto/certificates.ts'
import { Epochs } from '../../proto/charter/epochs.ts'
import type { Digest } from '../../proto/crypto/hash.ts'
import type { SigningKey } from '../../proto/crypto/keys.ts'
import { MupibError } from '../../proto/errors.ts'
import { toJson } from '../../proto/formatting.ts'
import type { Genesis } from '../../proto/genesis.ts'
import { parseCharters } from '../../proto/verify/verify.ts'
import { openKey, publicKeyIn } from '../platform/runtime/encrypted-key.ts'
import { readJson, statOf, writeAtomic } from '../platform/runtime/files.ts'
import { readGenesis, type SeededKey } from '../platform/runtime/network-files.ts'

/** The folder with an authority's key, also before it has the charter that names this key. */
export interface AuthorityFolder {
  readonly folder: string
  readonly genesis: Genesis
  readonly network: Digest
  /** With the charters in the folder. `withLedger` adds later ones. */
  readonly epochs: Epochs
  readonly publicKey: Uint8Array
  /** Reading either throws `bad_passphrase` if the key is encrypted and the place named no passphrase. */
  readonly seed: Uint8Array
  readonly key: SigningKey
  readonly peersFile: string
}

export interface AuthorityHome extends AuthorityFolder {
  readonly root: Certificate
}

/** Where the authority's files are. Genesis and peers may be elsewhere. */
export interface AuthorityPlace {
  readonly dir: string
  readonly genesis?: string
  readonly peers?: string
  /** Opens an encrypted key. Whoever only reads the register needs none. */
  readonly passphrase?: string | undefined
}

export function folderOf(dir: string): string {
  const inside = join(dir, 'authority')
  if (statOf(join(inside, 'key.json'))) return inside
  if (statOf(join(dir, 'key.json')) && !statOf(join(dir, 'config.json'))) return dir
  throw new MupibError('bad_config', `no key of an authority in ${dir}`, {
    hint: "name the directory of a network, or the authority's own folder, with --dir",
  })
}

export const authorityKeyFile = (dir: string): string => join(folderOf(dir), 'key.json')

/** Finds a file that the network shares, in the folder itself or above it. */
export function sharedFile(folder: string, name: string): string {
  const own = join(folder, name)
  return statOf(own) ? own : join(folder, '..', name)
}

/** Commands that work offline know from this file which roots count. */
const chartersFile = (folder: string): string => join(folder, 'charters.json')

function storedCharters(folder: string): Uint8Array[] {
  const file = chartersFile(folder)
  return statOf(file) ? parseCharters(JSON.stringify(readJson(file, 'bad_input')), file) : []
}

/** Stores the charters that the folder lacks, once the network has had a second authority. */
export function keepCharters({ folder, epochs }: AuthorityFolder): void {
  if (epochs.roots.present.epoch > 0 && epochs.charters.length > storedCharters(folder).length)
    writeAtomic(chartersFile(folder), `${toJson({ charters: epochs.charters.map(toHex) }, 2)}\n`)
}

/** Opens the authority's folder. Throws `bad_key` if its key is not the present authority's, and like `openFolder`. */
export function openAuthorityHome(place: AuthorityPlace): AuthorityHome {
  const opened = openFolder(place)
  const { roots } = opened.epochs
  const isOwn = (key: Uint8Array): boolean => bytesEqual(key, opened.publicKey)
  const root = roots.all.find(({ facts }) => isOwn(facts.publicKey))
  if (root && isOwn(roots.present.publicKey)) return Object.assign(opened, { root })
  throw new MupibError(
    'bad_key',
    `${join(opened.folder, 'key.json')} is not the key of the authority of this network`,
    {
      hint: 'check that key and genesis belong together; a new authority begins with "mupib authority take-over"',
    },
  )
}

/** Opens a folder with a key. Throws `bad_config`, `bad_genesis`, `bad_key`, `bad_passphrase`, `bad_proof`, `permission`. */
export function openFolder(place: AuthorityPlace): AuthorityFolder {
  const folder = folderOf(place.dir)
  const genesis = readGenesis(place.genesis ?? sharedFile(folder, 'genesis.json'))
  const keyFile = join(folder, 'key.json')
  const epochs = new Epochs(genesis, storedCharters(folder))
  const peersFile = place.peers ?? sharedFile(folder, 'peers.json')
  let identity = place.passphrase === undefined ? undefined : openKey(keyFile, place.passphrase)
  const opened = (): SeededKey => {
    identity ??= openKey(keyFile, undefined)
    return identity
  }
  return {
    folder,
    genesis,
    network: epochs.network,
    epochs,
    publicKey: publicKeyIn(keyFile),
    peersFile,
    get seed() {
      return opened().seed
    },
    get key() {
      return opened().key
    },
  }
}

/** Checks a certificate against the network's roots, also those that have ended. Throws `bad_certificate`. */
export function checkIssued(home: AuthorityHome, certificate: Certificate, file: string): void {
  try {
    home.epochs.roots.checkIssued(certificate)
  } catch (cause) {
    throw new MupibError('bad_certificate', `${file} was not issued by a root of this network`, {
      hint: 'mupib authority issue makes certificates',
      cause,
    })
  }
}
