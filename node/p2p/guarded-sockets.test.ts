// A stranger with plain sockets.
import { once } from 'node:events'
import net from 'node:net'
import { expect, it } from 'vitest'
import { createTestHost, stopAfter, until, validators } from '../testing/p2p.ts'
import type { Host } from './host.ts'
import { networkLimits } from './limits.ts'

async function startHost(number: number): Promise<Host> {
  const { host } = await createTestHost(number, validators(3))
  await host.start()
  return host
}

async function open(victim: Host): Promise<net.Socket> {
  const port = Number(victim.multiaddrs()[0]!.split('/')[4])
  const socket = net.connect({ port, host: '127.0.0.1', noDelay: true }).on('error', () => {})
  stopAfter(() => void socket.destroy())
  await once(socket, 'connect')
  return socket.resume()
}

it('silent connections give way to new ones, but known peers do not', async () => {
  const [victim, earlier, later] = [await startHost(1), await startHost(2), await startHost(3)]
  await earlier.dial(victim.peerId, victim.multiaddrs())
  await until(() => victim.isConnected(earlier.peerId))
  const silent: net.Socket[] = []
  for (let count = 0; count < networkLimits.pendingConnections; count++) silent.push(await open(victim))
  await later.dial(victim.peerId, victim.multiaddrs())
  await until(() => victim.connectedPeers().length === 2 && silent[0]!.closed, networkLimits.upgradeTimeoutMs / 2)
  expect(silent.filter(({ closed }) => closed)).toHaveLength(1)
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
