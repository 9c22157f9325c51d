// File access for the command line: writes files completely or not at all, keeps keys private, and names the file in
// errors.
import { randomBytes } from 'node:crypto'
import {
  chmodSync,
  closeSync,
  fsyncSync,
  linkSync,
  openSync,
  readdirSync,
  readSync,
  renameSync,
  rmdirSync,
  rmSync,
  type Stats,
  statSync,
  writeSync,
} from 'node:fs'
import { readdir, stat } from 'node:fs/promises'
import { dirname, isAbsolute, join } from 'node:path'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { fromHex, toHex } from '../../../proto/bytes.ts'
import { publicKeyBytes, signingKeyFromSeed } from '../../../proto/crypto/keys.ts'
import { type ErrorCode, MupibError } from '../../../proto/errors.ts'
import { FieldReader } from '../../../proto/field-reader.ts'
import { asUtf8, type ByteSource, decodeText, textPieces } from '../../../proto/text.ts'
import { parseBounded } from './bounded-json.ts'
import { systemCodeOf, toMupibError } from './errors.ts'
import { syncPath } from './folders.ts'
import { checkUniqueKeys, notJson, readAtMost, statPath } from './read-file.ts'

/** Resolves a path found in a file, relative to that file's folder. */
export const besideFile = (file: string, path: string): string => (isAbsolute(path) ? path : join(dirname(file), path))

/** Returns whether an error of the operating system says that there is no such file. */
const isMissing = (error: unknown): boolean => ['ENOENT', 'ENOTDIR'].includes(systemCodeOf(error))

/** Returns undefined if the file that `use` needs is missing. Looking first is no help if another process may remove it. */
export function unlessMissing<T>(use: () => T): T | undefined {
  try {
    return use()
  } catch (error) {
    if (isMissing(error) || isMissing((error as Error).cause)) return undefined
    throw toMupibError(error)
  }
}

/** Returns a file's or folder's stats, or undefined if it does not exist. Throws any other error. */
export const statOf = (path: string): Stats | undefined => unlessMissing(() => statPath(path))

/** Removes a folder if it exists and is empty. */
export function removeIfEmpty(folder: string): void {
  try {
    if (readdirSync(folder).length === 0) rmdirSync(folder)
  } catch (error) {
    if (!isMissing(error) && systemCodeOf(error) !== 'ENOTEMPTY') throw error
  }
}

/** Reads a file's bytes. Throws the given code if it is missing, `permission` if it may not be read. */
export function readBytes(file: string, code: ErrorCode, bytesMax: number, hint?: string): Uint8Array {
  try {
    if (statPath(file).isDirectory())
      throw new MupibError(code, `${file} is a folder`, { hint: hint ?? 'name a file in it' })
    return readAtMost(file, bytesMax, code)
  } catch (error) {
    if (error instanceof MupibError) throw error
    const failure = toMupibError(error)
    if (failure.code !== 'bad_input') throw failure
    throw new MupibError(code, `no file at ${file}`, { cause: error, ...(hint === undefined ? {} : { hint }) })
  }
}

/** Reads a text file in UTF-8 or UTF-16. Throws as `readBytes` does, and the given code for other bytes. */
export const readText = (file: string, code: ErrorCode, bytesMax: number, hint?: string): string =>
  decodeText(readBytes(file, code, bytesMax, hint), file, code)

/** Largest JSON file that is read, such as genesis, config or blocks. */
const jsonBytesMax = 16 * 1024 * 1024
/** Most elements and fields in a file of any size: enough for the largest backup, and at worst about 1 GB in memory. */
const jsonValuesMax = 2 ** 24

/** Reads and parses a JSON file of the usual size. Throws as `readBytes` and `parseJsonFile` do. */
export const readJson = (file: string, code: ErrorCode, hint?: string): unknown =>
  parseJsonFile(readBytes(file, code, jsonBytesMax, hint), file, code)

/** Parses a file's bytes, which may come from anybody. If they are not JSON, throws the given code with the cause. */
export function parseJsonFile(bytes: Uint8Array, file: string, code: ErrorCode): unknown {
  return parseJsonText(asUtf8(bytes, file, code), file, code)
}

/** Parses JSON that is known to be UTF-8, such as a line from `linesOf`. Throws like `parseJsonFile`. */
export function parseJsonText(utf8: Uint8Array, file: string, code: ErrorCode): unknown {
  let parsed: unknown
  try {
    parsed = parseBounded(utf8, jsonValuesMax)
  } catch (error) {
    if (error instanceof MupibError) throw new MupibError(code, `${file} cannot be read: ${error.message}`)
    throw notJson(Buffer.from(utf8).toString(), file, code)
  }
  if (code === 'bad_config') checkUniqueKeys(Buffer.from(utf8).toString(), file)
  return parsed
}

const lineCharsMax = 64 * 1024

/**
 * Yields the lines of a text file of any size, in UTF-8. Unlike `readline`, it throws the given code before an endless line
 * fills the memory.
 */
export async function* linesOf(file: string, code: ErrorCode): AsyncGenerator<Uint8Array> {
  const handle = openSync(file, 'r')
  const read: ByteSource = (position, length) => {
    const buffer = Buffer.alloc(length)
    return buffer.subarray(0, readSync(handle, buffer, 0, length, position))
  }
  try {
    let unfinished = ''
    for (const piece of textPieces(read, file, code)) {
      const lines = (unfinished + piece).split('\n')
      if (lines[0]!.length > lineCharsMax)
        throw new MupibError(code, `${file} has a line of more than ${lineCharsMax} characters`)
      unfinished = lines.pop()!
      for (const line of lines) yield Buffer.from(line)
      await nextTurn()
    }
    if (unfinished !== '') yield Buffer.from(unfinished)
  } finally {
    closeSync(handle)
  }
}

/** Opens a config.json. Throws `bad_config`. */
export function readConfig(file: string, hint?: string): FieldReader {
  return new FieldReader(readJson(file, 'bad_config', hint), file, 'bad_config')
}

/** Returns the genesis file of a network's directory, or of a party's folder, whose config names it. Throws `bad_config`. */
export function genesisFileOf(dir: string): string {
  const config = join(dir, 'config.json')
  return statOf(config)
    ? besideFile(config, readConfig(config).text('genesis', 'genesis.json'))
    : join(dir, 'genesis.json')
}

/**
 * Writes a file completely or not at all: first beside it, synced, then renamed. Without a `mode` the file is
 * public, and the umask takes no right to read from the file that it replaces: a service of another user may need it.
 */
export function writeAtomic(file: string, content: string | Uint8Array, mode?: number): void {
  writeBeside(file, content, mode ?? 0o644, (from, to) => {
    const readers = mode === undefined ? (statOf(to)?.mode ?? 0) & 0o044 : 0
    const made = statSync(from).mode
    if (readers & ~made) chmodSync(from, made | readers)
    renameSync(from, to)
  })
}

function writeBeside(
  file: string,
  content: string | Uint8Array,
  mode: number,
  move: (from: string, to: string) => void,
): void {
  const beside = `${file}.${process.pid}.${randomBytes(4).toString('hex')}.tmp`
  try {
    const handle = openSync(beside, 'wx', mode)
    try {
      const bytes = typeof content === 'string' ? Buffer.from(content, 'utf8') : content
      for (let at = 0; at < bytes.length;) at += writeSync(handle, bytes, at)
      fsyncSync(handle)
    } finally {
      closeSync(handle)
    }
    move(beside, file)
    syncPath(dirname(file))
  } catch (error) {
    rmSync(beside, { force: true })
    throw toMupibError(error)
  }
}

/** Gives a file another name, unless that is taken. */
function moveUnlessTaken(from: string, to: string): void {
  try {
    // unlike a rename, a link replaces nothing
    linkSync(from, to)
    removeFile(from)
  } catch (error) {
    if (!['EPERM', 'ENOTSUP', 'ENOSYS'].includes(systemCodeOf(error))) throw error
    // Memory sticks have no links. There, a crash at this point leaves an empty file.
    closeSync(openSync(to, 'wx', 0o600))
    renameSync(from, to)
  }
}

/** Writes a file like `writeAtomic` unless it exists, even if another process has only just made it. Returns whether it did. */
export function writeOnce(file: string, content: string, mode = 0o644): boolean {
  try {
    writeBeside(file, content, mode, moveUnlessTaken)
    return true
  } catch (error) {
    if (systemCodeOf((error as Error).cause) === 'EEXIST') return false
    throw error
  }
}

/** Removes a file if it exists. */
export function removeFile(file: string): void {
  rmSync(file, { force: true })
}

function keyText(seed: Uint8Array): string {
  const publicKey = toHex(signingKeyFromSeed(seed).publicKey)
  return `${JSON.stringify({ algorithm: 'ed25519', seed: toHex(seed), publicKey })}\n`
}

/** Writes a key file, readable by its owner only. */
export const writeKeyFile = (file: string, seed: Uint8Array): void => writeAtomic(file, keyText(seed), 0o600)

/**
 * Writes a new key file, and never replaces one. Then `complete` writes what belongs to the key. If that fails, the file is
 * removed, so that the command can be repeated. `key` is a seed, or the text of an encrypted key. Throws `bad_input`, and what `complete` throws.
 */
export function createKeyFile(file: string, key: Uint8Array | string, complete = (): void => {}): void {
  if (!writeOnce(file, typeof key === 'string' ? key : keyText(key), 0o600))
    throw new MupibError('bad_input', `${file} is there already`, { hint: 'name another folder' })
  try {
    complete()
  } catch (error) {
    removeFile(file)
    throw error
  }
}

/** Parses a public key given in hex. Throws `bad_input`. */
export function parsePublicKey(text: string, what: string): Uint8Array {
  if (!/^[0-9a-fA-F]*$/.test(text) || text.length !== 2 * publicKeyBytes)
    throw new MupibError('bad_input', `${what} must be a public key: ${publicKeyBytes} bytes in hex`)
  return fromHex(text.toLowerCase())
}

/** Returns the bytes of the files in a folder, ignoring files that disappear meanwhile. */
export async function folderBytes(folder: string): Promise<number> {
  const sizes = (await readdir(folder)).map(name =>
    stat(join(folder, name)).then(
      ({ size }) => size,
      () => 0,
    ),
  )
  return (await Promise.all(sizes)).reduce((sum, size) => sum + size, 0)
}
