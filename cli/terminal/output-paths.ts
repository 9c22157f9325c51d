// The guard of every place that a command writes to. No output replaces an input of its command, a key, or a file that
// a network or a party lives on. Commands check before their work begins, so that a mistyped path costs no results.
// The checks that return a path serve as parsers of options. They create nothing.
import { accessSync, constants, readdirSync, readlinkSync, realpathSync, writeFileSync } from 'node:fs'
import { basename, dirname, join, resolve } from 'node:path'
import { toMupibError } from '../../node/platform/runtime/errors.ts'
import { statOf, unlessMissing, writeAtomic } from '../../node/platform/runtime/files.ts'
import { MupibError } from '../../proto/errors.ts'
import { vitalContent, vitalPlace } from './vital-files.ts'

/** Returns the absolute path without any link, also for a file that does not exist yet. */
function realPath(path: string): string {
  const real = unlessMissing(() => realpathSync(path))
  if (real !== undefined) return real
  const folder = realPath(dirname(path))
  const target = unlessMissing(() => readlinkSync(path))
  return target === undefined ? join(folder, basename(path)) : realPath(resolve(folder, target))
}

/** Returns whether a path names a pipe or a device, such as /dev/stdout. */
function isStream(path: string): boolean {
  const found = statOf(path)
  return found !== undefined && !found.isFile() && !found.isDirectory()
}

/** Returns the file that a symbolic link leads to, since a rename would replace the link. Returns other paths unchanged. */
export function followLinks(path: string): string {
  if (isStream(path)) return path
  const real = realPath(path)
  return real === join(realPath(dirname(path)), basename(path)) ? path : real
}

/** Checks that a file can be written, in a folder that exists. Returns it as `followLinks` does. */
function writableFile(given: string): string {
  const found = statOf(given)
  if (found?.isDirectory() || given === '' || given.endsWith('/'))
    throw new MupibError('usage', `"${given}" names no file`, { hint: 'name a file, not a folder' })
  const file = followLinks(given)
  const folder = dirname(file)
  if (!statOf(folder)?.isDirectory())
    throw new MupibError('usage', `there is no folder ${folder}`, { hint: 'create it, or name another file' })
  checkWritable(found ? file : folder)
  return file
}

function refuseToReplace(file: string, kind: string): never {
  throw new MupibError('usage', `${file} is ${kind}, and no output may replace it`, { hint: 'name another place' })
}

/**
 * Checks that a file can be written, and that it is not vital. A command that writes a vital kind of content names it
 * as `ownKind`, so that it can replace its earlier output. Throws `usage`, `permission`.
 */
export function guardedFile(given: string, ownKind?: string): string {
  const file = writableFile(given)
  if (isStream(file)) return file
  const content = vitalContent(file)
  const kind = (content === ownKind ? undefined : content) ?? vitalPlace(given) ?? vitalPlace(realPath(given))
  return kind === undefined ? file : refuseToReplace(given, kind)
}

/** Parses a file that a command may create or replace. Throws as `guardedFile` does. */
export const outputFile = (file: string): string => guardedFile(file)

/** Does the same, and refuses any file that exists. */
export function newFile(file: string): string {
  if (statOf(writableFile(file)))
    throw new MupibError('usage', `${file} is there already`, { hint: 'name another file' })
  return guardedFile(file)
}

/** Returns whether two paths lead to one file, which need not exist yet. */
export function isSameFile(one: string, other: string): boolean {
  const [first, second] = [statOf(one), statOf(other)]
  if (first && second) return first.isFile() && first.dev === second.dev && first.ino === second.ino
  return realPath(one) === realPath(other)
}

/** Throws `usage` if one of a command's outputs is the file that it reads, under whatever name. */
export function checkNotInput(outputs: readonly string[], input: string): void {
  const same = outputs.find(output => isSameFile(output, input))
  if (same !== undefined) refuseToReplace(same, 'an input of this command')
}

/** Writes a command's result, completely or not at all. Checks again, since its work may have made the file vital. */
export function writeOutput(given: string, content: string | Uint8Array, ownKind?: string, mode?: number): void {
  const file = guardedFile(given, ownKind)
  try {
    if (isStream(file)) writeFileSync(file, content)
    else writeAtomic(file, content, mode)
  } catch (error) {
    throw toMupibError(error)
  }
}

/** Does the same for a result with customers' names, IBANs or amounts, which only the file's owner may read. */
export const writePrivateOutput = (given: string, content: string): void =>
  writeOutput(given, content, undefined, 0o600)

/** Checks that a folder can be written into, or created with its parents. Throws `usage`, `permission`. */
export function outputFolder(given: string): string {
  const folder = statOf(given) ? given : followLinks(given)
  let nearest = folder
  while (nearest !== '' && !statOf(nearest) && nearest !== dirname(nearest)) nearest = dirname(nearest)
  if (!statOf(nearest)?.isDirectory())
    throw new MupibError('usage', `"${nearest}" is no folder`, { hint: 'name a folder; it may be a new one' })
  checkWritable(nearest)
  return folder
}

/** Throws `usage` unless a folder is absent, or holds nothing but the tolerated names. */
export function checkFree(folder: string, tolerated: readonly string[] = []): void {
  const found = statOf(folder)
  if (!found) return
  const hint = 'name a folder that is new or empty'
  if (!found.isDirectory()) throw new MupibError('usage', `${folder} is no folder`, { hint })
  const other = readdirSync(folder).find(name => !tolerated.includes(name))
  if (other !== undefined) throw new MupibError('usage', `${folder} holds other files, such as ${other}`, { hint })
}

function checkWritable(path: string): void {
  try {
    accessSync(path, constants.W_OK)
  } catch (cause) {
    throw new MupibError('permission', `${path} may not be written to`, { hint: 'name another place', cause })
  }
}
