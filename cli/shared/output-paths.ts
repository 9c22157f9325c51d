// Checks the places that a command is to write to before its work begins, so that a mistyped path costs no results.
// Those that return the path serve as parsers of options. They create nothing.
import { accessSync, constants, readdirSync } from 'node:fs'
import { dirname } from 'node:path'
import { MupibError } from '../../proto/errors.ts'
import { statOf } from './files.ts'

/** Checks that a file can be written, in a folder that exists. Throws `usage`, `permission`. */
export function outputFile(file: string): string {
  const found = statOf(file)
  if (found?.isDirectory() || file === '' || file.endsWith('/'))
    throw new MupibError('usage', `"${file}" names no file`, { hint: 'name a file, not a folder' })
  const folder = dirname(file)
  if (!statOf(folder)?.isDirectory())
    throw new MupibError('usage', `there is no folder ${folder}`, { hint: 'create it, or name another file' })
  checkWritable(found ? file : folder)
  return file
}

/** Does the same and refuses a file that exists, since a mistyped path may name a key. Throws `usage`, `permission`. */
export function newFile(file: string): string {
  if (statOf(outputFile(file))) throw new MupibError('usage', `${file} is there already`, { hint: 'name another file' })
  return file
}

/** Checks that a folder can be written into, or created with its parents. Throws `usage`, `permission`. */
export function outputFolder(folder: string): string {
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
