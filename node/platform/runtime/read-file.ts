// Reads files that people name, never more than a limit, and says where a JSON file is wrong.
import { closeSync, openSync, readFileSync, readSync, type Stats, statSync } from 'node:fs'
import { printParseErrorCode, visit } from 'jsonc-parser'
import { type ErrorCode, MupibError } from '../../../proto/errors.ts'
import { repeatedKeyIn } from '../../../proto/json.ts'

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
  for (let total = 0; total <= bytesMax;) {
    const length = readSync(handle, buffer, 0, buffer.length, null)
    if (length === 0) return Buffer.concat(pieces)
    pieces.push(Buffer.from(buffer.subarray(0, length)))
    total += length
  }
  throw new MupibError(code, `${file} has more than the ${bytesMax} bytes that are allowed`)
}

/** Throws `bad_config` with the line if an object in valid JSON has a key twice. */
export function checkUniqueKeys(json: string, file: string): void {
  const { key, line } = repeatedKeyIn(json) ?? {}
  if (line)
    throw new MupibError('bad_config', `${file}: line ${line}: ${JSON.stringify(key)} stands twice`, {
      line,
      hint: 'remove one of them',
    })
}

/** Returns the error for a text that JSON.parse has refused, with line and cause. It quotes no text, which may be part of a key. */
export function notJson(text: string, file: string, code: ErrorCode): MupibError {
  const onError = (fault: number, _offset: number, _length: number, linesBefore: number): never => {
    const [cause, line] = [
      printParseErrorCode(fault)
        .replace(/\B[A-Z]/g, ' $&')
        .toLowerCase(),
      linesBefore + 1,
    ]
    throw new MupibError(code, `${file} is not JSON: line ${line}: ${cause}`, { line })
  }
  try {
    visit(text.trimEnd(), { onError }, { disallowComments: true })
  } catch (error) {
    if (error instanceof MupibError) return error
  }
  return new MupibError(code, `${file} is not JSON`)
}
