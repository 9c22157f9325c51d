// Reads files that people name, never more than a limit, and says where a JSON file is wrong.
import { closeSync, openSync, readFileSync, readSync, type Stats, statSync } from 'node:fs'
import { type ErrorCode, MupibError } from '../proto/errors.ts'
import { lineBreaksIn } from '../proto/text.ts'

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

/** Turns an error of JSON.parse into one that names the file, and the line if the parser gave a position. */
export function notJson(error: Error, text: string, file: string, code: ErrorCode): MupibError {
  const [, cause, position] = /^(.*?)(?: in JSON)? at position (\d+)/.exec(error.message) ?? []
  if (cause === undefined) return new MupibError(code, `${file} is not JSON: ${error.message}`)
  const line = 1 + lineBreaksIn(text.slice(0, Number(position)))
  return new MupibError(code, `${file} is not JSON: line ${line}: ${cause}`, { line })
}
