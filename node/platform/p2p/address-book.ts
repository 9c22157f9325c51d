// The file with the validators' addresses. It is read again when it changes, because a validator may move while
// others run.
import * as fs from 'node:fs'
import { multiaddr } from '@multiformats/multiaddr'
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

/**
 * How often the file is looked at, in milliseconds. A watcher would miss a file that is replaced behind a link, as a
 * ConfigMap is, and a host may have no inotify watches left.
 */
const lookEveryMs = 250

/** Files that this process has accepted once. A later mistake in one must not end a takeover or a change of key. */
const accepted = new Set<string>()

type Warn = (error: unknown) => void

function isDialable(address: string): boolean {
  try {
    return /^(tcp|unix|dnsaddr)$/.test(multiaddr(withoutPeerId(address)).getComponents().at(-1)!.name)
  } catch {
    return false
  }
}

/**
 * Reads the file. A malformed address is refused with `bad_config` at this process's first reading. Later it is left out,
 * and `warn` gets that error. A validator never dials itself, so an address under `ownName` is never refused. Also
 * throws `permission`, `too_many_files`.
 */
export function readAddresses(file: string, warn: Warn = () => {}, ownName?: string): Map<string, readonly string[]> {
  const peers = new Map(readPeers(file))
  for (const [name, addresses] of peers) {
    for (const address of addresses.filter(address => !isDialable(address))) {
      const hint = 'an address looks like /dns/HOST/tcp/PORT or /ip4/127.0.0.1/tcp/4001'
      const error = new MupibError('bad_config', `${file}: ${name} has the malformed address "${address}"`, { hint })
      if (!accepted.has(file) && name !== ownName) throw error
      warn(error)
    }
    peers.set(name, addresses.filter(isDialable))
  }
  accepted.add(file)
  return peers
}

/** Returns what tells one state of a file from another, behind any links. */
function stampOf(file: string): string {
  try {
    const { ino, size, mtimeMs } = fs.statSync(file)
    return `${ino} ${size} ${mtimeMs}`
  } catch {
    return 'missing'
  }
}

/** Opens the file and calls `onChange` with each later content that can be read. Throws like `readAddresses`. */
export function openAddressBook(
  file: string,
  onChange: (book: AddressBook) => void,
  onError: Warn,
  ownName?: string,
): AddressBook {
  let stamp = stampOf(file)
  let peers = readAddresses(file, onError, ownName)
  const book: AddressBook = {
    addresses: name => peers.get(name) ?? [],
    nodes: () =>
      [...peers].flatMap(([name, multiaddrs]) => {
        const peerId = multiaddrs.map(address => address.split('/p2p/')[1]).find(Boolean)
        return peerId ? [{ name, peerId, multiaddrs }] : []
      }),
    close: () => clearInterval(looking),
  }
  const looking = setInterval(() => {
    const now = stampOf(file)
    if (now === stamp) return
    stamp = now
    try {
      peers = readAddresses(file, onError)
    } catch (error) {
      // The rest of a half-finished write changes the stamp again, but a freed descriptor does not.
      if (error instanceof MupibError && error.code === 'too_many_files') stamp = 'unread'
      return onError(error)
    }
    onChange(book)
  }, lookEveryMs)
  return book
}
