// Reads files that people name, never more than a limit, and says where a JSON file is wrong.
import { closeSync, openSync, readFileSync, readSync, type Stats, statSync } from 'node:fs'
import { type ErrorCode, MupibError } from '../../../proto/errors.ts'
import { lineBreaksIn } from '../../../proto/text.ts'

/** Like `statSync`, for a path that may be a pipe such as /dev/stdin. */
export function statPath(path: string): Stats {
  const stats = statSync(path)
  // Node's module loader stops following links while its last stat is of a pipe, and would miss the libraries that pnpm links.
  if (!stats.isFile() && !stats.isDirectory()) statSync('/')
  return stats
}

/** Reads a file, a pipe or a device. Throws `code` if it has more than `bytesMax`, and the operating system's errors. */
export function readAtMost(file: string, bytesMax: number, code: ErrorCode): Uint8Array {
  const stats = statPath(file)
  if (stats.size > bytesMax && stats.isFile())
    throw new MupibError(code, `${file} has ${stats.size} bytes where at most ${bytesMax} are allowed`)
  if (stats.isFile()) return readFileSync(file)
  const handle = openSync(file, 'r')
  try {
    return readToEnd(handle, file, bytesMax, code)
  } finally {
    closeSync(handle)
  }
}

/** Reads from a descriptor whose size is unknown, such as stdin. Throws like `readAtMost`. */
export function readToEnd(handle: number, file: string, bytesMax: number, code: ErrorCode): Uint8Array {
  const buffer = Buffer.alloc(64 * 1024)
  const pieces: Buffer[] = []
  for (let total = 0; total <= bytesMax; ) {
    const length = readSync(handle, buffer, 0, buffer.length, null)
    if (length === 0) return Buffer.concat(pieces)
    pieces.push(Buffer.from(buffer.subarray(0, length)))
    total += length
  }
  throw new MupibError(code, `${file} has more than the ${bytesMax} bytes that are allowed`)
}

/** Throws `bad_config` with the line if an object in valid JSON has a key twice. JSON.parse would take the last value. */
export function checkUniqueKeys(json: string, file: string): void {
  const openObjects: Set<string>[] = []
  for (const { 0: token, 1: quoted, 2: colon, index } of json.matchAll(/[{}]|("[^"\\]*(?:\\.[^"\\]*)*")(\s*:)?/g)) {
    if (token === '{') openObjects.push(new Set())
    if (token === '}') openObjects.pop()
    if (!colon) continue
    const [key, keys] = [JSON.parse(quoted!) as string, openObjects.at(-1)!]
    if (keys.has(key)) {
      const line = 1 + lineBreaksIn(json.slice(0, index))
      throw new MupibError('bad_config', `${file}: line ${line}: ${JSON.stringify(key)} stands twice`, {
        line,
        hint: 'remove one of them',
      })
    }
    keys.add(key)
  }
}

/** Longest text in which an unexpected token is searched for, which takes some twenty parses. */
const searchedCharsMax = 4 * 1024 * 1024

/** JSON.parse gives no position for an unexpected token. It is the end of the shortest prefix that has this error. */
function positionOfUnexpected(text: string): number {
  let [good, bad] = [0, text.length]
  while (bad - good > 1) {
    const middle = Math.floor((good + bad) / 2)
    try {
      JSON.parse(text.slice(0, middle))
      good = middle
    } catch (error) {
      if ((error as Error).message.startsWith('Unexpected token')) bad = middle
      else good = middle
    }
  }
  return good
}

/** Turns an error of JSON.parse into one with file, line and cause. It quotes no text, which may be part of a key. */
export function notJson({ message }: Error, text: string, file: string, code: ErrorCode): MupibError {
  const cause = message
    .replace(/(?: in JSON)? at position \d+.*|, (?:\.\.\.)?".*is not valid JSON$/s, '')
    .replace(/\s/g, ' ')
  let position = Number(/ at position (\d+)/.exec(message)?.[1])
  if (message.startsWith('Unexpected end')) position = text.trimEnd().length
  if (message.startsWith('Unexpected token') && text.length <= searchedCharsMax) position = positionOfUnexpected(text)
  if (Number.isNaN(position)) return new MupibError(code, `${file} is not JSON: ${cause}`)
  const line = 1 + lineBreaksIn(text.slice(0, position))
  return new MupibError(code, `${file} is not JSON: line ${line}: ${cause}`, { line })
}
