// Reserves blocks of ports, so that a network keeps a port while its process is down.
//
// If a stopped network has lost a port all the same, `up` gives it new ones.
import { randomInt } from 'node:crypto'
import type * as net from 'node:net'
import { MupibError } from '../../proto/errors.ts'
import { holdPort } from './hold-port.ts'

/**
 * The range lies above the ports that browsers refuse, and below CometBFT's and the ephemeral ports of Linux, macOS and
 * Windows. Its bounds are not round, so that ports chosen by hand rarely look like a block.
 */
const [lowest, end] = [10_243, 26_627]
/** A block's first port is its lock: the process that listens on it owns the other ports. */
const blockSize = 32
const blocks = (end - lowest) / blockSize

/** The blocks that this process holds, by their first port. */
const held = new Map<number, { readonly owner: string; readonly lock: net.Server; readonly unused: number[] }>()

/** Resolves with nothing if the port is taken. */
const occupy = (port: number): Promise<net.Server | undefined> =>
  holdPort(port).catch((error: NodeJS.ErrnoException) => {
    if (error.code === 'EADDRINUSE') return undefined
    throw error
  })

/**
 * Takes a block unless any of its ports is in use. The lock alone is not enough, because no process holds it for a
 * detached network.
 */
async function takeBlock(owner: string, first: number): Promise<number[] | undefined> {
  const lock = await occupy(first)
  if (!lock) return undefined
  const ports = Array.from({ length: blockSize - 1 }, (_, index) => first + 1 + index)
  for (const port of ports)
    if (!(await occupy(port))?.close()) {
      lock.close()
      return undefined
    }
  held.set(first, { owner, lock, unused: ports })
  return ports
}

/**
 * Returns free ports that no other owner gets, in any process, until `releasePorts` or the end of this process.
 * Throws `port_taken` if there are not enough.
 */
export async function reservePorts(owner: string, count: number): Promise<number[]> {
  const ports: number[] = []
  const takeFrom = (unused: number[] = []) => ports.push(...unused.splice(0, count - ports.length))
  for (const block of held.values()) if (block.owner === owner) takeFrom(block.unused)
  // Start at a random block, so that a stopped network's ports are likely to be still free when it restarts.
  const start = randomInt(blocks)
  for (let tried = 0; ports.length < count; tried++) {
    if (tried === blocks)
      throw new MupibError('port_taken', `too few ports are free from ${lowest} to ${end - 1}`, {
        hint: 'stop another network, or give --base-port',
      })
    takeFrom(await takeBlock(owner, lowest + ((start + tried) % blocks) * blockSize))
  }
  return ports
}

/** Reserves again what `reservePorts` once returned, and ignores other ports. Returns false if somebody else has any. */
export async function reserveAgain(owner: string, ports: readonly number[]): Promise<boolean> {
  releasePorts(owner)
  // Two processes may have the same port, if a vendor joined while another was down.
  if (new Set(ports).size < ports.length) return false
  for (const first of ports.map(port => port - 1)) {
    if (first < lowest || first >= end || (first - lowest) % blockSize !== 0 || ports.includes(first)) continue
    const lock = await occupy(first)
    if (!lock) return false
    held.set(first, { owner, lock, unused: [] })
  }
  return true
}

export function releasePorts(owner: string): void {
  for (const [first, block] of held)
    if (block.owner === owner) {
      block.lock.close()
      held.delete(first)
    }
}
