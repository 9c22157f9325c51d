// node:fs of the simulated build: the files of the simulated machine, and the project's own to read.
import * as real from 'node:fs'
import * as path from 'node:path'
import { fileURLToPath } from 'node:url'
import { root } from '../../../cli/built.js'
import { type Entry, File, type Files, Folder, systemError, worldFiles } from '../files.ts'
import { currentScheduler } from '../scheduler.ts'
import { randomBytes } from './node-crypto.ts'
import { resolve } from './path.ts'

export * from 'node:fs'

type Place = string | URL

const placeOf = (place: Place): string => resolve(typeof place === 'string' ? place : fileURLToPath(place))

/**
 * Returns the simulated file system and the path in it. Undefined for the project's own files, and outside a
 * simulation.
 */
function simulated(given: Place): { readonly files: Files; readonly place: string } | undefined {
  const place = placeOf(given)
  return currentScheduler() && !place.startsWith(root) ? { files: worldFiles(), place } : undefined
}

const own = (given: Place): { readonly files: Files; readonly place: string } => {
  const found = simulated(given)
  if (!found) throw systemError('EROFS', 'write', String(given))
  return found
}

const bytesOf = (content: string | Uint8Array): Buffer =>
  typeof content === 'string' ? Buffer.from(content) : Buffer.from(content)

const encodingOf = (options: unknown): BufferEncoding | undefined =>
  typeof options === 'string' ? (options as BufferEncoding) : (options as { encoding?: BufferEncoding })?.encoding

function statsOf(entry: Entry) {
  const isFile = entry instanceof File
  return {
    size: isFile ? entry.size : 0,
    ino: isFile ? entry.inode : 0,
    mode: entry.mode,
    isFile: () => isFile,
    isDirectory: () => !isFile,
    mtimeMs: 0,
  }
}

export function existsSync(given: Place): boolean {
  const at = simulated(given)
  return at ? at.files.find(at.place) !== undefined : real.existsSync(given)
}

export function statSync(given: Place, options?: { throwIfNoEntry?: boolean }) {
  const at = simulated(given)
  if (!at) return real.statSync(given, options)
  if (options?.throwIfNoEntry === false && !at.files.find(at.place)) return undefined
  return statsOf(at.files.get(at.place, 'stat'))
}

/** The simulated machine has only one user, who may do anything. */
export const accessSync = (given: Place): void => void statSync(given)

export function readFileSync(given: Place | number, options?: unknown): Buffer | string {
  const at = typeof given === 'number' ? undefined : simulated(given)
  if (!at) return real.readFileSync(given, options as BufferEncoding)
  const { bytes } = at.files.file(at.place, 'open')
  const encoding = encodingOf(options)
  return encoding ? bytes.toString(encoding) : Buffer.from(bytes)
}

interface WriteOptions {
  readonly mode?: number
  readonly flag?: string
}

export function writeFileSync(given: Place, content: string | Uint8Array, options?: WriteOptions | string): void {
  const { files, place } = own(given)
  const { mode, flag } = typeof options === 'object' ? options : {}
  if (flag === 'wx' && files.find(place)) throw systemError('EEXIST', 'open', place)
  if (flag === 'a') appendFileSync(given, content)
  else files.write(place, bytesOf(content), mode)
}

export function appendFileSync(given: Place, content: string | Uint8Array): void {
  const { files, place } = own(given)
  const file = files.find(place) ?? files.write(place, Buffer.alloc(0))
  if (file instanceof File) file.append(bytesOf(content))
  files.changed(place)
}

// Open files by descriptor: in a simulated world, numbers that no real one has.
const descriptors = new Map<number, { readonly file: File; readonly place: string }>()
let lastDescriptor = 1_000_000

export function openSync(given: Place, flags = 'r', mode = 0o666): number {
  const { files, place } = own(given)
  const known = files.find(place)
  if (flags === 'r' && !known) throw systemError('ENOENT', 'open', place)
  if (flags === 'wx' && known) throw systemError('EEXIST', 'open', place)
  // a folder is opened only to be synced
  if (known && !(known instanceof File)) return 0
  const file = known && flags !== 'w' ? files.file(place, 'open') : files.write(place, Buffer.alloc(0), mode)
  lastDescriptor += 1
  descriptors.set(lastDescriptor, { file, place })
  return lastDescriptor
}

/** The file of a descriptor that `openSync` gave. */
export const openFile = (descriptor: number): File => descriptors.get(descriptor)!.file

export function closeSync(descriptor: number): void {
  descriptors.delete(descriptor)
}

export function writeSync(descriptor: number, bytes: Uint8Array, offset = 0, length = bytes.length - offset): number {
  openFile(descriptor).append(bytes.subarray(offset, offset + length))
  return length
}

export function readSync(descriptor: number, into: Buffer, offset: number, length: number, position: number): number {
  return openFile(descriptor).bytes.copy(into, offset, position, position + length)
}

/** The standard output is no file. */
export const fstatSync = (descriptor: number) =>
  descriptor === 1 ? { isFile: () => false } : statsOf(openFile(descriptor))
export const fsyncSync = (): void => {}

export function renameSync(from: Place, to: Place): void {
  const { files, place } = own(from)
  const entry = files.get(place, 'rename')
  files.remove(place)
  files.put(own(to).place, entry)
}

export function linkSync(from: Place, to: Place): void {
  const { files, place } = own(from)
  const target = own(to).place
  if (files.find(target)) throw systemError('EEXIST', 'link', target)
  files.put(target, files.file(place, 'link'))
}

export function copyFileSync(from: Place, to: Place): void {
  const { files, place } = own(from)
  files.put(own(to).place, files.file(place, 'copyfile').copy())
}

export function cpSync(from: Place, to: Place): void {
  const { files, place } = own(from)
  const source = files.get(place, 'cp')
  const target = own(to).place
  files.makeFolder(path.dirname(target))
  const there = files.find(target)
  if (source instanceof Folder && there instanceof Folder)
    for (const [name, entry] of source.copy().entries) files.put(path.join(target, name), entry)
  else files.put(target, source.copy())
}

export function rmSync(given: Place, options: { force?: boolean } = {}): void {
  const { files, place } = own(given)
  if (!options.force) files.get(place, 'rm')
  files.remove(place)
}

export function rmdirSync(given: Place): void {
  const { files, place } = own(given)
  if (files.folder(place, 'rmdir').entries.size > 0) throw systemError('ENOTEMPTY', 'rmdir', place)
  files.remove(place)
}

export function mkdirSync(given: Place, options?: { recursive?: boolean; mode?: number }): undefined {
  const { files, place } = own(given)
  if (!options?.recursive && files.find(place)) throw systemError('EEXIST', 'mkdir', place)
  files.makeFolder(place, options?.mode)
}

export function mkdtempSync(prefix: string): string {
  const place = `${prefix}${randomBytes(3).toString('hex')}`
  mkdirSync(place)
  return place
}

function namesBelow(folder: Folder, prefix = ''): string[] {
  return [...folder.entries].flatMap(([name, entry]) => [
    prefix + name,
    ...(entry instanceof Folder ? namesBelow(entry, `${prefix}${name}/`) : []),
  ])
}

export function readdirSync(given: Place, options?: { recursive?: boolean; withFileTypes?: boolean }): unknown[] {
  const at = simulated(given)
  if (!at) return real.readdirSync(given, options as Parameters<typeof real.readdirSync>[1])
  const folder = at.files.folder(at.place, 'scandir')
  const names = options?.recursive ? namesBelow(folder) : [...folder.entries.keys()]
  return options?.withFileTypes ? names.map(name => ({ name, ...statSync(`${at.place}/${name}`) })) : names
}

export function realpathSync(given: Place): string {
  const at = simulated(given)
  if (!at) return real.realpathSync(given)
  at.files.get(at.place, 'realpath')
  return at.place
}

/** Links are files that hold a path. */
export const readlinkSync = (given: Place): string => readFileSync(given, 'utf8') as string
