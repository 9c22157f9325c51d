// An admitted peer that writes its own frames of yamux.
import type { Socket } from 'node:net'
import type { MessageStream } from '@libp2p/interface'
import { describe, expect, it, vi } from 'vitest'
import { createTestHost, until, validators } from '../testing/p2p.ts'
import type { Host } from './host.ts'

interface Layers {
  readonly maConn: { readonly socket: Socket }
  readonly muxer: { readonly maConn: MessageStream }
}

const layersOf = (host: Host, peer: Host): Layers => host.connections(peer.peerId)[0] as unknown as Layers

async function connect() {
  const { host: victim } = await createTestHost(1, validators(2))
  const { host: attacker } = await createTestHost(2, validators(2))
  await victim.start()
  await attacker.start()
  await attacker.dial(victim.peerId, victim.multiaddrs())
  await until(() => victim.isConnected(attacker.peerId))
  const ours = layersOf(attacker, victim)
  ours.maConn.socket.pause()
  const isCut = (): boolean => !victim.isConnected(attacker.peerId)
  return { send: (bytes: Uint8Array) => ours.muxer.maConn.send(bytes), theirs: layersOf(victim, attacker), isCut }
}

function header(type: number, flag: number, stream: number, length: number): Buffer {
  const bytes = Buffer.from([0, type, 0, flag, ...Array(8).fill(0)])
  bytes.writeUInt32BE(stream, 4)
  bytes.writeUInt32BE(length, 8)
  return bytes
}

const pings = (count: number): Buffer => Buffer.concat(Array(count).fill(header(2, 1, 0, 7)))

describe('a connection', () => {
  it('is cut if a frame is longer than any window', async () => {
    const { send, isCut } = await connect()
    send(header(0, 0, 1, 0xffff_ffff))
    send(new Uint8Array(5 * 1024 * 1024))
    await until(isCut)
  })

  it('is cut if the peer pings and reads no answers', async () => {
    const { send, theirs, isCut } = await connect()
    // stands for the megabytes that the kernel takes first
    vi.spyOn(theirs.maConn.socket, 'write').mockReturnValue(false)
    send(pings(5_000))
    await until(isCut)
  })

  it('is not read while its frames have taken their share of the time', async () => {
    const { send, theirs } = await connect()
    send(pings(500))
    await until(() => theirs.maConn.socket.isPaused())
    await until(() => !theirs.maConn.socket.isPaused())
    expect(theirs.muxer.maConn.status).toBe('open')
  })
})
