// The in-memory file system of a simulated machine. Files outlive the process that wrote them.
import * as path from 'node:path'
import { perWorld } from './scheduler.ts'

/** An in-memory store that is attached to a file, and is copied and removed with that file. */
export interface Attachment {
  copy(): Attachment
}

/**
 * Inode numbers are unique across simulations, because modules keep their caches of files from one simulation to the
 * next.
 */
let inodes = 0

export class File {
  readonly inode = ++inodes
  readonly mode: number
  attachment: Attachment | undefined
  #chunks: Buffer[] = []
  #size = 0

  constructor(mode: number) {
    this.mode = mode
  }

  get size(): number {
    return this.#size
  }

  get bytes(): Buffer {
    if (this.#chunks.length !== 1) this.#chunks = [Buffer.concat(this.#chunks)]
    return this.#chunks[0]!
  }

  set bytes(bytes: Buffer) {
    this.#chunks = [bytes]
    this.#size = bytes.length
  }

  append(bytes: Uint8Array): void {
    this.#chunks.push(Buffer.from(bytes))
    this.#size += bytes.length
  }

  copy(): File {
    const copy = new File(this.mode)
    copy.bytes = Buffer.from(this.bytes)
    copy.attachment = this.attachment?.copy()
    return copy
  }
}

export class Folder {
  readonly mode: number
  readonly entries = new Map<string, Entry>()

  constructor(mode: number) {
    this.mode = mode
  }

  copy(): Folder {
    const copy = new Folder(this.mode)
    for (const [name, entry] of this.entries) copy.entries.set(name, entry.copy())
    return copy
  }
}

export type Entry = File | Folder

/** An error as Node's own functions throw it. */
export function systemError(code: string, call: string, place: string): NodeJS.ErrnoException {
  return Object.assign(new Error(`${code}: ${call} '${place}'`), { code, syscall: call, path: place })
}

export class Files {
  readonly #root = new Folder(0o755)
  readonly #watchers = new Map<string, Set<(name: string) => void>>()

  constructor() {
    this.makeFolder('/tmp')
    this.makeFolder('/proc/self')
    for (const name of ['cmdline', 'mounts']) this.write(`/proc/self/${name}`, Buffer.alloc(0))
  }

  find(place: string): Entry | undefined {
    let entry: Entry | undefined = this.#root
    for (const name of place.split('/')) {
      if (name === '') continue
      if (!(entry instanceof Folder)) return undefined
      entry = entry.entries.get(name)
    }
    return entry
  }

  get(place: string, call: string): Entry {
    const entry = this.find(place)
    if (!entry) throw systemError('ENOENT', call, place)
    return entry
  }

  file(place: string, call: string): File {
    const entry = this.get(place, call)
    if (entry instanceof Folder) throw systemError('EISDIR', call, place)
    return entry
  }

  folder(place: string, call: string): Folder {
    const entry = this.get(place, call)
    if (entry instanceof File) throw systemError('ENOTDIR', call, place)
    return entry
  }

  makeFolder(place: string, mode = 0o777): void {
    let folder = this.#root
    for (const name of place.split('/')) {
      if (name === '') continue
      const next = folder.entries.get(name) ?? new Folder(mode)
      if (next instanceof File) throw systemError('EEXIST', 'mkdir', place)
      folder.entries.set(name, next)
      folder = next
    }
  }

  write(place: string, bytes: Buffer, mode = 0o666): File {
    const known = this.find(place)
    if (known instanceof Folder) throw systemError('EISDIR', 'open', place)
    const file = known ?? new File(mode)
    file.bytes = bytes
    this.put(place, file)
    return file
  }

  /** Puts an entry in the place of whatever was there. */
  put(place: string, entry: Entry): void {
    this.folder(path.dirname(place), 'open').entries.set(path.basename(place), entry)
    this.changed(place)
  }

  remove(place: string): void {
    const parent = this.find(path.dirname(place))
    if (parent instanceof Folder && parent.entries.delete(path.basename(place))) this.changed(place)
  }

  /** Notifies the watchers of the file's folder. */
  changed(place: string): void {
    for (const watcher of this.#watchers.get(path.dirname(place)) ?? []) watcher(path.basename(place))
  }

  /** Calls back with the name of what changes in a folder, until the returned function is called. */
  watch(folder: string, watcher: (name: string) => void): () => void {
    const watchers = this.#watchers.getOrInsertComputed(folder, () => new Set())
    watchers.add(watcher)
    return () => watchers.delete(watcher)
  }
}

/** Returns the files of the current simulation. */
export const worldFiles = perWorld(() => new Files())
