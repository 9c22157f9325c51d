// Storage errors with stable codes. Translates errors of LevelDB and the system.
import { toHex } from '../../../proto/bytes.ts'
import { MupibError } from '../../../proto/errors.ts'
import { makeRoomAt } from '../runtime/errors.ts'
import { codeOf, isSendersFault } from '../runtime/faults.ts'

const corruptHint =
  'Nothing was changed. A validator: move the store away, run `mupib node rejoin --config FILE`, and start it. Anybody else: bring back the newest backup. See "A store is damaged" in docs/operating/recovery.md.'

/** Stored bytes are not what was written, or a page or row is missing. They are never returned. */
export class CorruptionError extends MupibError {
  constructor(message: string, fields: { cause?: unknown } & Record<string, unknown> = {}) {
    super('store_corrupt', message, { hint: corruptHint, ...fields })
    this.name = 'CorruptionError'
  }
}

/** Creates the error for a value whose checksum does not match. */
export function corruptValue(key: Uint8Array): CorruptionError {
  return new CorruptionError(`store is damaged: the value of key ${toHex(key)} fails its checksum`, { key: toHex(key) })
}

/** Creates the error for a damaged file, with the position of the damage. */
export function corruptFile(file: string, offset: number, reason: string): CorruptionError {
  return new CorruptionError(`store is damaged: ${file}, byte ${offset}: ${reason}`, { file, offset })
}

/** Returns the messages and codes of an error and its causes, for matching. */
function describe(error: unknown): string {
  const parts: string[] = []
  let current: unknown = error
  for (let depth = 0; depth < 8 && current instanceof Error; depth++) {
    const code = (current as { code?: unknown }).code
    parts.push(typeof code === 'string' ? `${code} ${current.message}` : current.message)
    current = current.cause
  }
  return parts.join(' | ')
}

/** Creates the error for a store that is open in another process, or elsewhere in this one. */
export function storeLocked(location: string): MupibError {
  return new MupibError('store_locked', `store ${location} is in use by another process`, {
    hint: 'One store belongs to one process. If its service is still starting, wait and try again; otherwise stop that process.',
    location,
  })
}

/**
 * Translates a failure of LevelDB or the file system.
 * @param fallback what an unexplained failure means: a failed write, or a store that cannot be read.
 */
export function toStoreError(
  error: unknown,
  location: string,
  fallback: 'store_write_failed' | 'store_corrupt',
): MupibError {
  // checks of files and rows do not know their store, and a till or a wallet has two
  if (error instanceof CorruptionError)
    return new CorruptionError(
      error.message.replace(/^store is/, () => `store ${location} is`),
      { ...error.fields, location, cause: error },
    )
  if (error instanceof MupibError) return error
  const text = describe(error)
  const fields = { location, cause: error }
  if (/LEVEL_LOCKED/.test(text)) return storeLocked(location)
  if (/No space left|ENOSPC|quota exceeded|EDQUOT|File too large|EFBIG/i.test(text)) {
    return new MupibError('disk_full', `disk full: store ${location} could not be written`, {
      hint: `${makeRoomAt(location)}; everything that was acknowledged is stored. A service must be started again. See "A disk fills up" in docs/operating/troubleshooting.md`,
      ...fields,
    })
  }
  if (/Permission denied|EACCES|EPERM|EROFS|Read-only file system/i.test(text)) {
    return new MupibError('permission', `no permission for store ${location}`, {
      hint: 'The folder and every file in it must be readable and writable for the user that runs the node.',
      ...fields,
    })
  }
  if (/ENOTDIR|EEXIST|Not a directory/i.test(text)) {
    return new MupibError('bad_config', `store ${location} is not a folder`, {
      hint: 'Name a folder for the store in the configuration.',
      ...fields,
    })
  }
  if (/Too many open files|EMFILE|ENFILE/i.test(text)) {
    return new MupibError('store_write_failed', `store ${location}: too many open files`, {
      hint: 'Raise the limit of open files (ulimit -n).',
      ...fields,
    })
  }
  if (/LEVEL_CORRUPTION/.test(text) || fallback === 'store_corrupt') {
    return new CorruptionError(`store ${location} is damaged: ${text}`, fields)
  }
  return new MupibError('store_write_failed', `store ${location} could not be written: ${text}`, {
    hint: 'Look for disk errors in the system log. A service must be started again',
    ...fields,
  })
}

/**
 * Reads something from the store. If that fails, the store is damaged, whoever sent the bytes once. Throws
 * CorruptionError.
 */
export function ofStore<T>(what: string, read: () => T): T {
  try {
    return read()
  } catch (error) {
    if (!isSendersFault(codeOf(error))) throw error
    throw new CorruptionError(`the store is damaged: ${what} cannot be read`, { cause: error })
  }
}
