// A stranger with plain sockets, and more peers than there is room for.
import { once } from 'node:events'
import net from 'node:net'
import { beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest'
import { admit, createTestHost, peerIdOf, portOf, startHost, stopAfter } from '../../testing/p2p.ts'
import { until } from '../../testing/waiting.ts'
import * as machine from '../runtime/connections-max.ts'
import type { Host } from './host.ts'
import { networkLimits } from './limits.ts'

function allowConnections(most: number): void {
  const connectionsMax = vi.spyOn(machine, 'connectionsMax').mockReturnValue(most)
  onTestFinished(() => connectionsMax.mockRestore())
}

// so that no test depends on this machine's limit
beforeEach(() => allowConnections(4_096))

async function open(victim: Host, localAddress = '127.0.0.1'): Promise<net.Socket> {
  const port = portOf(victim)
  const socket = net.connect({ port, host: '127.0.0.1', localAddress, noDelay: true }).on('error', () => {})
  stopAfter(() => void socket.destroy())
  // a reset may come before the news that it is connected
  await once(socket, 'connect').catch(() => {})
  return socket.resume()
}

it('a connection too many is closed if its own address has most, and a known peer counts for nothing', async () => {
  const [victim, known] = [await startHost(1), await startHost(2)]
  await known.dial(victim.peerId, victim.multiaddrs())
  await until(() => victim.isConnected(known.peerId))
  const silent: net.Socket[] = []
  for (let count = 0; count <= networkLimits.pendingConnections; count++) silent.push(await open(victim))
  await until(() => silent.at(-1)!.closed, networkLimits.upgradeTimeoutMs / 2)
  expect([silent.filter(({ closed }) => closed).length, victim.isConnected(known.peerId)]).toEqual([1, true])
})

// other systems have a single address on loopback
it.runIf(process.platform === 'linux')('silent connections give way to one from another address', async () => {
  const [victim, later] = [await startHost(1), await startHost(2)]
  const silent: net.Socket[] = []
  for (let count = 0; count < networkLimits.pendingConnections; count++) silent.push(await open(victim, '127.0.0.2'))
  await later.dial(victim.peerId, victim.multiaddrs())
  await until(() => victim.isConnected(later.peerId) && silent[0]!.closed, networkLimits.upgradeTimeoutMs / 2)
  expect(silent.filter(({ closed }) => closed)).toHaveLength(1)
})

it('a handshake that is longer than any honest one is cut off', async () => {
  const socket = await open(await startHost(1))
  socket.write('\x13/multistream/1.0.0\n\x07/noise\n')
  await once(socket, 'data')
  socket.write(Buffer.alloc(networkLimits.handshakeBytes, 0xff))
  await until(() => socket.destroyed, networkLimits.upgradeTimeoutMs / 2)
})

it('a handshake that comes byte by byte is cut off', async () => {
  const socket = await open(await startHost(1))
  socket.write('\x13/multistream/1.0.0\n\x07/noise\n')
  await once(socket, 'data')
  // each is read by itself, in the next turn; the first two announce 65,535 more
  let sent = 0
  for (; sent < 2_000 && !socket.destroyed; sent++) {
    socket.write(Uint8Array.of(0xff))
    await new Promise(setImmediate)
  }
  expect(sent).toBeLessThan(2_000)
})

it('a connection that its peer closes without reading the rest is closed here too', async () => {
  const [victim, peer] = [await startHost(1), await startHost(2)]
  await peer.dial(victim.peerId, victim.multiaddrs())
  await until(() => victim.isConnected(peer.peerId))
  const socketOf = (host: Host, other: Host): net.Socket =>
    (host.connections(other.peerId)[0] as unknown as { maConn: { socket: net.Socket } }).maConn.socket
  const [theirs, ours] = [socketOf(victim, peer), socketOf(peer, victim)]
  ours.pause()
  // more than the kernel takes
  theirs.write(new Uint8Array(32 * 1024 * 1024))
  ours.end()
  await until(() => theirs.destroyed, 5_000)
})

// The socket's own timeout is out of reach of fake timers, as it is for a host that goes on writing.
it('a peer is cut off if it is silent for long, and only then', async () => {
  const [victim, peer] = [await startHost(1), await startHost(2)]
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'performance'], shouldAdvanceTime: true })
  onTestFinished(() => void vi.useRealTimers())
  await victim.dial(peer.peerId, peer.multiaddrs())
  const connection = victim.connections(peer.peerId)[0]!
  for (let round = 0; round < 3; round++) {
    // a refusal is an answer too
    await victim.openStream(peer.peerId, '/unknown').catch(() => {})
    vi.advanceTimersByTime(0.6 * networkLimits.socketSilenceMs)
    expect(connection.status).toBe('open')
  }
  vi.advanceTimersByTime(0.6 * networkLimits.socketSilenceMs)
  expect(connection.status).toBe('aborted')
})

describe('a host with few file descriptors', () => {
  beforeEach(() => allowConnections(4))

  it('keeps few strangers', async () => {
    const victim = await startHost(1)
    const silent = [await open(victim), await open(victim)]
    await until(() => silent[1]!.closed, networkLimits.upgradeTimeoutMs / 2)
    expect(silent[0]!.closed).toBe(false)
  })

  /** Starts a host whose two places are taken by numbers 2 and 3. */
  async function full() {
    const admitted = admit({ 1: 'validator', 2: 'bank', 3: 'auditor', 4: 'auditor', 5: 'validator', 6: 'authority' })
    const { host: victim, events } = await createTestHost(1, admitted)
    await victim.start()
    const connect = async (number: number): Promise<Host> => {
      const { host } = await createTestHost(number, admitted)
      await host.start()
      const told = events.length
      // the dialling side may or may not finish its handshake before it is refused
      await host.dial(victim.peerId, victim.multiaddrs()).catch(() => {})
      await until(
        () => victim.isConnected(host.peerId) || events.slice(told).some(({ kind }) => kind === 'peer_refused'),
      )
      return host
    }
    const has = (numbers: number[]) => until(() => `${victim.connectedPeers()}` === `${numbers.map(peerIdOf)}`)
    return { admitted, connect, has, first: await connect(2), second: await connect(3), victim }
  }

  it('refuses a client too many until another leaves, but neither a validator nor the authority', async () => {
    const { connect, has, first } = await full()
    for (const number of [4, 5, 6]) await connect(number)
    await has([2, 3, 5, 6])
    await first.stop()
    await has([3, 5, 6])
    await connect(4)
    await has([3, 5, 6, 4])
  })

  it('takes a new connection of a client in place of its old one', async () => {
    const { connect, has, first, victim } = await full()
    await connect(2)
    await until(() => !first.isConnected(victim.peerId))
    await has([2, 3])
  })

  it('gives the place of a client that is no longer admitted to another', async () => {
    const { admitted, connect, has, second } = await full()
    admitted.delete(second.peerId)
    await connect(4)
    await has([2, 4])
  })
})
