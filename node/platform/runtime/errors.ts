// Turns errors into exit codes and into text on stderr: one line for people, one JSON document for scripts.
import { type ErrorCode, MupibError, transientCodes } from '../../../proto/errors.ts'
import { printable, toJson } from '../../../proto/formatting.ts'
import { printableJson } from '../../../proto/json.ts'

/** Exit codes of every command; scripts rely on them. */
export const exitCodes = { done: 0, refused: 1, usage: 2, unreachable: 3, unknown: 4, bug: 70 } as const

const usageCodes: ReadonlySet<ErrorCode> = new Set<ErrorCode>([
  'usage',
  'bad_genesis',
  'bad_config',
  'bad_input',
  'bad_key',
  'bad_certificate',
  'malformed',
  'too_large',
  'trailing_bytes',
  'unknown_kind',
  'wrong_network',
])

const unreachableCodes: ReadonlySet<ErrorCode> = new Set<ErrorCode>(['unreachable', 'timeout'])

/** Codes by which a service admits a fault of its own. */
export const ownFaults: readonly ErrorCode[] = ['bug', 'store_corrupt', 'store_write_failed', 'disk_full']

/** Returns whether work that ends with this error may have had its effect all the same. `rate_limited` may answer a copy of the request. */
export const isOutcomeUnknown = (code: ErrorCode): boolean => transientCodes.includes(code) || ownFaults.includes(code)

/** Returns the exit code for an error. An error without a code is a bug. */
export function exitCodeOf(error: unknown): number {
  const code = toMupibError(error).code
  if (code === 'bug') return exitCodes.bug
  if (usageCodes.has(code)) return exitCodes.usage
  return unreachableCodes.has(code) ? exitCodes.unreachable : exitCodes.refused
}

/** Returns the operating system's code of an error, such as `ENOENT`; empty if it has none. */
export function systemCodeOf(error: unknown): string {
  return error instanceof Error && 'code' in error && typeof error.code === 'string' ? error.code : ''
}

/** Says how to make room for a file. The system reports a lack of inodes as one of space, although `df` shows room. */
export function makeRoomAt(path: string | undefined): string {
  if (path === undefined) return 'free some space'
  // A browser loads this file too, so it imports nothing from Node.
  const [fs, { dirname }] = [process.getBuiltinModule('node:fs'), process.getBuiltinModule('node:path')]
  try {
    const { files, ffree } = fs.statfsSync(path)
    // The work that has failed may have removed a few files of its own since.
    return files > 0 && ffree < 16 ? 'the disk has no inodes left (df -i): delete files of any size' : 'free some space'
  } catch {
    return makeRoomAt(dirname(path) === path ? undefined : dirname(path))
  }
}

/** Gives errors of the operating system their stable code. Anything else without a code becomes `bug`. */
export function toMupibError(error: unknown): MupibError {
  if (error instanceof MupibError) return error
  const message = error instanceof Error ? error.message : String(error)
  const path = error instanceof Error && 'path' in error && typeof error.path === 'string' ? error.path : undefined
  const what = path ?? message
  switch (systemCodeOf(error)) {
    case 'EACCES':
    case 'EPERM':
    case 'EROFS':
      return new MupibError('permission', `not permitted: ${what}`, { cause: error })
    case 'ENOSPC':
    case 'EDQUOT':
    case 'EFBIG':
      return new MupibError('disk_full', `no space left: ${what}`, {
        hint: `${makeRoomAt(path)} and repeat`,
        cause: error,
      })
    case 'EIO':
      return new MupibError('store_write_failed', `the disk reports an error: ${what}`, { cause: error })
    case 'EMFILE':
    case 'ENFILE':
      return new MupibError('too_many_files', `too many files are open: ${what}`, {
        hint: 'raise the limit (ulimit -n), or stop what holds so many',
        cause: error,
      })
    case 'EADDRINUSE':
      return new MupibError('port_taken', message, { hint: 'stop what uses the port, or choose another', cause: error })
    case 'EADDRNOTAVAIL':
    case 'ENOTFOUND':
      return new MupibError('bad_config', `no address of this machine: ${message}`, { cause: error })
    case 'ECONNREFUSED':
    case 'ECONNRESET':
    case 'EPIPE':
    case 'UND_ERR_SOCKET':
      return new MupibError('unreachable', `nothing answers: ${message}`, { cause: error })
    case 'ENOENT':
    case 'ENOTDIR':
    case 'EISDIR':
    case 'ENAMETOOLONG':
    case 'ELOOP':
      return new MupibError('bad_input', `no such file: ${what}`, { cause: error })
    default:
      return new MupibError('bug', message, {
        hint: 'this is a bug of mupib: please report it with the command and MUPIB_DEBUG=1',
        cause: error,
      })
  }
}

/** Formats an error for stderr, with a final newline. */
export function errorText(error: unknown, json: boolean): string {
  const failure = toMupibError(error)
  if (json) return `${printableJson(toJson({ error: failure.toJSON() }))}\n`
  const hint = failure.hint === undefined ? '' : ` (${failure.hint})`
  const stack = failure.code === 'bug' && failure.cause instanceof Error ? `\n${failure.cause.stack}` : ''
  // a message may quote another party, whose next line must not pass for a report of the command
  const text = `mupib: ${failure.message} [${failure.code}]${hint}`.replaceAll('\n', '\n  ')
  return `${printable(`${text}${stack}`)}\n`
}

/** Creates a handler that rethrows errors, with a name in place of a key that has no account. The bank knows no name for it. */
export const naming =
  (key: string, name: string) =>
  (error: unknown): never => {
    if (name === key || !(error instanceof MupibError) || error.code !== 'no_account' || !error.message.includes(key))
      throw error
    throw new MupibError('no_account', `${name} has no account at this bank`, {
      ...error.fields,
      hint: `mupib bank open ${name} (or the file of that party's certificate)`,
    })
  }

/** The hint for an address at which nothing answers. */
export const notRunningHint = 'is it running?'
