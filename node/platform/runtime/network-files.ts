// Reads the files that every participant of a network has: genesis, its own key, and the address book.
import type { Stats } from 'node:fs'
import { fromHex, toHex } from '../../../proto/bytes.ts'
import { publicKeyBytes, type SigningKey, seedBytes, signingKeyFromSeed } from '../../../proto/crypto/keys.ts'
import { type ErrorCode, MupibError } from '../../../proto/errors.ts'
import { FieldReader } from '../../../proto/field-reader.ts'
import { type Genesis, genesisKeys, parseGenesis } from '../../../proto/genesis.ts'
import { limits } from '../../../proto/limits.ts'
import { decodeText } from '../../../proto/text.ts'
import { checkUniqueKeys, notJson, readAtMost, statPath } from './read-file.ts'
import { hex, oneOf } from './settings/readers.ts'
import { readTable, required } from './settings/table.ts'

/** Largest config, key file or address book. */
const settingsBytesMax = 4 * 1024 * 1024

/**
 * Reads a text file. Throws `bad_config` (missing or unreadable), `permission`, `too_many_files`, and `code` if the file
 * is too large or not text.
 */
export function readTextFile(
  file: string,
  what: string,
  code: ErrorCode = 'bad_config',
  bytesMax = settingsBytesMax,
): string {
  try {
    return decodeText(readAtMost(file, bytesMax, code), file, code)
  } catch (error) {
    if (error instanceof MupibError) throw error
    const reason = (error as NodeJS.ErrnoException).code
    if (reason === 'EACCES' || reason === 'EPERM')
      throw new MupibError('permission', `may not read ${what} ${file}`, { hint: 'check who owns the file' })
    if (reason === 'EMFILE' || reason === 'ENFILE')
      throw new MupibError('too_many_files', `cannot read ${what} ${file}: too many files are open`, {
        hint: 'raise the limit (ulimit -n), or stop what holds so many',
      })
    throw new MupibError('bad_config', `cannot read ${what} ${file} (${reason ?? String(error)})`, {
      hint: 'check the path',
      cause: error,
    })
  }
}

export function parseJson(text: string, file: string, code: ErrorCode = 'bad_config'): unknown {
  let parsed: unknown
  try {
    parsed = JSON.parse(text)
  } catch {
    throw notJson(text, file, code)
  }
  if (code === 'bad_config') checkUniqueKeys(text, file)
  return parsed
}

export type Fields = Record<string, unknown>

export function fail(file: string, field: string, wanted: string): never {
  throw new MupibError('bad_config', `${file}: "${field}" must be ${wanted}`, { field })
}

/** Reads and checks the genesis file. Throws `bad_genesis` or `bad_config`. */
export function readGenesis(file: string): Genesis {
  const text = readTextFile(file, 'the genesis file', 'bad_genesis', limits.genesisChars)
  try {
    return parseGenesis(text)
  } catch (cause) {
    // A file that lacks most fields of a genesis is another kind of file, so its first wrong field would only mislead.
    const fields = Object.keys(genesisKeys)
    if (fields.filter(name => text.includes(`"${name}"`)).length * 2 > fields.length) throw cause
    throw new MupibError('bad_genesis', `${file} is no genesis file`, {
      hint: "give the network's genesis.json",
      cause,
    })
  }
}

/** A seed with its signing key. */
export interface SeededKey {
  readonly seed: Uint8Array
  readonly key: SigningKey
}

/**
 * Throws `permission` unless only its owner has access to a key file. Root may also let a group of this process read it,
 * which is how Kubernetes mounts a Secret.
 */
function checkPrivate(file: string, { mode, uid, gid }: Stats): void {
  const isLent = uid === 0 && (mode & 0o077) === 0o040 && process.getgroups?.().includes(gid)
  if ((mode & 0o077) === 0 || isLent) return
  throw new MupibError('permission', `${file} can be read by others`, {
    hint: `chmod 600 ${file}; or mount it with owner root, mode 0440 and a group of this process`,
  })
}

export const keyFileKeys = {
  algorithm: required(oneOf(['ed25519']), 'always `ed25519`'),
  seed: required(hex(seedBytes), `the secret: ${seedBytes} bytes in hex`),
  publicKey: required(hex(publicKeyBytes), 'the public key of the seed, in hex'),
}

/**
 * Reads a key file. Whoever reads it can act as its owner, so it is refused if other users may read it. Throws
 * `permission`, `bad_config` if it is missing, and `bad_key` if it is damaged.
 */
export function readIdentity(file: string): SeededKey {
  const text = readTextFile(file, 'the key file', 'bad_key')
  if (process.platform !== 'win32') checkPrivate(file, statPath(file))
  const read = readTable(keyFileKeys, new FieldReader(parseJson(text, file, 'bad_key'), file, 'bad_key'), { file })
  const seed = fromHex(read.seed)
  const key = signingKeyFromSeed(seed)
  if (read.publicKey !== toHex(key.publicKey))
    throw new MupibError('bad_key', `${file}: publicKey is not the public key of the seed`)
  return { seed, key }
}

/** Reads the address book. The caller ignores names that genesis does not know. */
export function readPeers(file: string): ReadonlyMap<string, readonly string[]> {
  const fields = parseJson(readTextFile(file, 'the peers file'), file)
  const peers = new Map<string, readonly string[]>()
  if (typeof fields !== 'object' || fields === null || Array.isArray(fields))
    fail(file, '(all)', '{"NAME": ["/ip4/…/tcp/…"]}')
  for (const [name, addresses] of Object.entries(fields)) {
    if (!Array.isArray(addresses) || !addresses.every(address => typeof address === 'string'))
      fail(file, name, 'a list of multiaddrs')
    peers.set(name, addresses as string[])
  }
  return peers
}
