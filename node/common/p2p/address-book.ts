// The file with the validators' addresses. It is watched, because addresses may change while a validator or a client
// runs.
import * as fs from 'node:fs'
import * as path from 'node:path'
import { MupibError } from '../../../proto/errors.ts'
import { readPeers } from '../runtime/network-files.ts'

/** A node whose addresses end with its peer id. */
export interface ListedNode {
  readonly name: string
  readonly peerId: string
  readonly multiaddrs: readonly string[]
}

export const withoutPeerId = (address: string): string => address.split('/p2p/')[0]!

export interface AddressBook {
  /** Returns a validator's addresses; none if the file has none. */
  addresses(name: string): readonly string[]
  /** Returns the nodes that can be dialled without knowing the charter that names them. */
  nodes(): ListedNode[]
  close(): void
}

/** Waits this long, in milliseconds, so that the several events of one replacement cause one reading. */
const settleMs = 20
/** Pause before reading the file again if the process had run out of file descriptors, in milliseconds. */
const rereadMs = 1_000
/**
 * No event of its folder names a file that is replaced behind a link, as a ConfigMap is, or that is mounted by itself.
 * So the file is also looked at this often, in milliseconds.
 */
const lookEveryMs = 2_000

/** Returns what tells one state of a file from another, behind any links. */
function stampOf(file: string): string {
  try {
    const { ino, size, mtimeMs } = fs.statSync(file)
    return `${ino} ${size} ${mtimeMs}`
  } catch {
    return 'missing'
  }
}

/**
 * Opens the file and calls `onChange` with each later content that is valid. Throws `bad_config`, `permission`,
 * `too_many_files`.
 */
export function openAddressBook(
  file: string,
  onChange: (book: AddressBook) => void,
  onError: (error: unknown) => void,
): AddressBook {
  let stamp = stampOf(file)
  let peers = readPeers(file)
  let timer: NodeJS.Timeout | undefined
  const book: AddressBook = {
    addresses: name => peers.get(name) ?? [],
    nodes: () =>
      [...peers].flatMap(([name, multiaddrs]) => {
        const peerId = multiaddrs.map(address => address.split('/p2p/')[1]).find(Boolean)
        return peerId ? [{ name, peerId, multiaddrs }] : []
      }),
    close() {
      clearTimeout(timer)
      clearInterval(looking)
      watcher.close()
    },
  }
  const read = (): void => {
    stamp = stampOf(file)
    try {
      peers = readPeers(file)
    } catch (error) {
      onError(error)
      // probably a half-finished write, and the next event brings the rest; but no event reports free descriptors
      if (error instanceof MupibError && error.code === 'too_many_files') timer = setTimeout(read, rereadMs)
      return
    }
    onChange(book)
  }
  // watches the folder, because a file replaced by renaming is a different file
  const watcher = fs.watch(path.dirname(path.resolve(file)), (_event, name) => {
    if (name !== null && name !== path.basename(file)) return
    clearTimeout(timer)
    timer = setTimeout(read, settleMs)
  })
  watcher.on('error', onError)
  const looking = setInterval(() => stampOf(file) === stamp || read(), lookEveryMs).unref()
  try {
    // no event tells of a change since the first reading
    peers = readPeers(file)
  } catch {
    timer = setTimeout(read, settleMs)
  }
  return book
}
