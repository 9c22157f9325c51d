// The authority's folder: its key and root certificate, and files with what it has signed.
import { join } from 'node:path'
import { statOf } from '../../node/common/runtime/files.ts'
import { type Identity, readGenesis } from '../../node/common/runtime/network-files.ts'
import { bytesEqual } from '../../proto/bytes.ts'
import { type Certificate, checkIssuer, parseCertificate } from '../../proto/certificates.ts'
import type { Digest } from '../../proto/crypto/hash.ts'
import type { SigningKey } from '../../proto/crypto/keys.ts'
import { MupibError } from '../../proto/errors.ts'
import { type Genesis, genesisHash } from '../../proto/genesis.ts'
import { openKey, publicKeyIn } from '../key/encrypted-key.ts'

export interface AuthorityHome {
  readonly folder: string
  readonly genesis: Genesis
  readonly network: Digest
  readonly roots: readonly Certificate[]
  readonly root: Certificate
  /** Reading either throws `bad_passphrase` if the key is encrypted and the place named no passphrase. */
  readonly seed: Uint8Array
  readonly key: SigningKey
  readonly peersFile: string
}

/** Where the authority's files are. Genesis and peers may be elsewhere. */
export interface AuthorityPlace {
  readonly dir: string
  readonly genesis?: string
  readonly peers?: string
  /** Opens an encrypted key. Whoever only reads the register needs none. */
  readonly passphrase?: string | undefined
}

function folderOf(dir: string): string {
  const inside = join(dir, 'authority')
  if (statOf(join(inside, 'key.json'))) return inside
  if (statOf(join(dir, 'key.json')) && !statOf(join(dir, 'config.json'))) return dir
  throw new MupibError('bad_config', `no key of an authority in ${dir}`, {
    hint: "name the directory of a network, or the authority's own folder, with --dir",
  })
}

export const authorityKeyFile = (dir: string): string => join(folderOf(dir), 'key.json')

/** Finds a file that the network shares, in the folder itself or above it. */
function sharedFile(folder: string, name: string): string {
  const own = join(folder, name)
  return statOf(own) ? own : join(folder, '..', name)
}

/** Opens the authority's folder. Throws `bad_config`, `bad_genesis`, `bad_key`, `bad_passphrase`, `bad_certificate`, `permission`. */
export function openAuthorityHome(place: AuthorityPlace): AuthorityHome {
  const folder = folderOf(place.dir)
  const genesis = readGenesis(place.genesis ?? sharedFile(folder, 'genesis.json'))
  const keyFile = join(folder, 'key.json')
  if (!bytesEqual(publicKeyIn(keyFile), genesis.authority.publicKey))
    throw new MupibError('bad_key', `${keyFile} is not the key of the authority of this network`, {
      hint: 'check that key and genesis belong together',
    })
  const roots = genesis.roots.map(({ der }) => parseCertificate(der))
  const root = roots.find(({ facts }) => facts.fingerprint === genesis.authority.fingerprint)
  if (!root) throw new MupibError('bad_genesis', 'the authority of this genesis has no root certificate in it')
  const peersFile = place.peers ?? sharedFile(folder, 'peers.json')
  let identity = place.passphrase === undefined ? undefined : openKey(keyFile, place.passphrase)
  const opened = (): Identity => {
    identity ??= openKey(keyFile, undefined)
    return identity
  }
  return {
    folder,
    genesis,
    network: genesisHash(genesis),
    roots,
    root,
    peersFile,
    get seed() {
      return opened().seed
    },
    get key() {
      return opened().key
    },
  }
}

/** Checks a certificate against the network's roots. Throws `bad_certificate`. */
export function checkIssued(home: AuthorityHome, certificate: Certificate, file: string): void {
  try {
    checkIssuer(certificate, home.roots)
  } catch (cause) {
    throw new MupibError('bad_certificate', `${file} was not issued by a root of this network`, {
      hint: 'mupib authority issue makes certificates',
      cause,
    })
  }
}
