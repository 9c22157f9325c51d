// An admitted peer that writes its own frames of yamux.
import type { Socket } from 'node:net'
import type { MessageStream } from '@libp2p/interface'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { admit, createTestHost, startHost } from '../../testing/p2p.ts'
import { until } from '../../testing/waiting.ts'
import type { Host } from './host.ts'
import { networkLimits } from './limits.ts'
import type { PeerRole } from './places.ts'

interface Layers {
  readonly maConn: { readonly socket: Socket }
  readonly muxer: EventTarget & {
    readonly maConn: MessageStream & { onData(packet: Uint8Array): void; onTransportClosed(): void }
    send(frame: Uint8Array): void
    onData(bytes: Uint8Array): void
    handleStreamMessage(): void
    createStream(): Promise<unknown>
    abort(error: Error): void
    readonly decoder: { readonly buffer: Iterable<Uint8Array> & { readonly byteLength: number } }
    readonly streams: readonly {
      send(bytes: Uint8Array): boolean
      readonly writeBuffer: Iterable<Uint8Array>
      readonly streamId: number
      readonly protocol: string
      readonly readBuffer: Iterable<Uint8Array> & { readonly byteLength: number }
    }[]
  }
}

const layersOf = (host: Host, peer: Host): Layers => host.connections(peer.peerId)[0] as unknown as Layers

async function connect() {
  const [victim, attacker] = [await startHost(1), await startHost(2)]
  await attacker.dial(victim.peerId, victim.multiaddrs())
  await until(() => victim.isConnected(attacker.peerId))
  const ours = layersOf(attacker, victim)
  ours.maConn.socket.pause()
  const isCut = (): boolean => !victim.isConnected(attacker.peerId)
  const send = (bytes: Uint8Array): boolean => ours.muxer.maConn.send(bytes)
  return { send, socket: ours.maConn.socket, attacker, victim, theirs: layersOf(victim, attacker), isCut }
}

/** Stands for the megabytes that the kernel takes first. */
function fill(socket) {
  vi.spyOn(socket, 'write').mockReturnValue(false)
  vi.spyOn(socket, 'writableLength', 'get').mockReturnValue(socket.writableHighWaterMark)
}

const [syn, reset] = [1, 8]

function header(type: number, flag: number, stream: number, length: number): Buffer {
  const bytes = Buffer.from([0, type, 0, flag, ...Array(8).fill(0)])
  bytes.writeUInt32BE(stream, 4)
  bytes.writeUInt32BE(length, 8)
  return bytes
}

describe('a connection', () => {
  it('is cut if a frame is longer than any window', async () => {
    const { send, isCut } = await connect()
    send(header(0, 0, 1, 0xffff_ffff))
    send(new Uint8Array(5 * 1024 * 1024))
    await until(isCut)
  })

  it.each([
    ['answers', 5_000, 12],
    ['data', 40, 1024 * 1024],
  ])('is cut if %s pile up for a peer that does not read', async (_, frames, bytes) => {
    const { theirs, isCut } = await connect()
    fill(theirs.maConn.socket)
    for (let frame = 0; frame < frames; frame++) theirs.muxer.send(new Uint8Array(bytes))
    expect(theirs.muxer.maConn.status).toBe('aborted')
    await until(isCut)
  })

  it('ends without an uncaught error if that happens while yamux resets its streams', async () => {
    const { send, theirs, isCut } = await connect()
    send(Buffer.concat(Array.from({ length: 20 }, (_, at) => header(1, syn, 101 + 2 * at, 0))))
    await until(() => theirs.muxer.streams.length === 20)
    fill(theirs.maConn.socket)
    for (let frame = 0; frame < networkLimits.unsentFrames - 10; frame++) theirs.muxer.send(new Uint8Array(12))
    expect(() => theirs.muxer.abort(new Error('a bad frame'))).not.toThrow()
    await until(isCut)
  })

  it('is cut at an empty packet', async () => {
    const { socket, isCut } = await connect()
    socket.write(new Uint8Array(2))
    await until(isCut, 5_000)
  })

  it('keeps the bytes that wait in a stream in few buffers of their own size', async () => {
    const { send, theirs, victim } = await connect()
    await victim.handle('/a', ['validator'], () => {})
    const data = (bytes: Buffer, flag = 0): Buffer => Buffer.concat([header(0, flag, 101, bytes.length), bytes])
    send(data(Buffer.from('\x13/multistream/1.0.0\n\x03/a\n'), syn))
    await until(() => theirs.muxer.streams[0]?.protocol === '/a')
    const sent = Buffer.from(Array.from({ length: 1_500 }, (_, at) => at))
    send(Buffer.concat([...sent].map(byte => data(Buffer.of(byte)))))
    const { readBuffer } = theirs.muxer.streams[0]!
    await until(() => readBuffer.byteLength === sent.length)
    const buffers = [...readBuffer]
    expect(Buffer.concat(buffers)).toEqual(sent)
    expect(buffers.length).toBeLessThan(networkLimits.waitingFrames)
    expect(buffers.at(-1)!.buffer.byteLength).toBe(1)
  })

  it('keeps a frame in few buffers that comes byte by byte while it is paused', async () => {
    const { theirs } = await connect()
    const { maConn: connection, decoder } = theirs.muxer
    connection.pause()
    // stands for the rest of a read, which is decrypted although the pause has begun
    connection.onData(header(0, 0, 101, 2_000))
    for (let byte = 0; byte < 1_500; byte++) connection.onData(Uint8Array.of(1))
    connection.resume()
    await until(() => decoder.buffer.byteLength === 12 + 1_500)
    expect([...decoder.buffer].length).toBeLessThan(networkLimits.packetsPerFrame)
  })

  it('keeps writes that wait for window in few buffers, and fills a small window with one frame', async () => {
    const { send, theirs } = await connect()
    send(header(1, syn, 101, 0))
    await until(() => theirs.muxer.streams.length === 1)
    const stream = theirs.muxer.streams[0]!
    Object.assign(stream, { sendWindowCapacity: 0 })
    const written = Buffer.from(Array.from({ length: 5_000 }, (_, at) => at % 251))
    for (const byte of written) stream.send(Uint8Array.of(byte))
    expect(Buffer.concat([...stream.writeBuffer])).toEqual(written)
    expect([...stream.writeBuffer].length).toBeLessThan(2 * networkLimits.waitingFrames)
    const sent = vi.spyOn(theirs.muxer, 'send')
    send(header(1, 0, 101, 13))
    await until(() => Buffer.concat([...stream.writeBuffer]).length === written.length - 13)
    expect(sent).toHaveBeenCalledTimes(1)
  })

  it('does not cut what waits into pieces for a peer that grants window byte by byte', async () => {
    const { send, theirs } = await connect()
    send(header(1, syn, 101, 0))
    await until(() => theirs.muxer.streams.length === 1)
    const stream = Object.assign(theirs.muxer.streams[0]!, { sendWindowCapacity: 0 })
    stream.send(new Uint8Array(100_000))
    for (let granted = 1; granted <= 5; granted++) {
      send(header(1, 0, 101, 1))
      await until(() => Buffer.concat([...stream.writeBuffer]).length === 100_000 - granted)
    }
    expect([...stream.writeBuffer]).toHaveLength(1)
  })

  it.each([
    ['bytes for no stream', Array<Buffer>(16).fill(Buffer.concat([header(0, 0, 101, 1e6), Buffer.alloc(1e6)]))],
    ['grants of window', [Buffer.concat(Array(400).fill(header(1, 0, 101, 1)))]],
  ])('pauses for many %s', async (_, frames) => {
    const { send, theirs } = await connect()
    const paused = vi.spyOn(theirs.muxer.maConn, 'pause')
    const clock = vi.spyOn(performance, 'now').mockReturnValue(performance.now())
    onTestFinished(() => clock.mockRestore())
    for (const frame of frames) send(frame)
    await until(() => paused.mock.calls.length > 0)
  })

  it.each(['the peer', 'this host'])('does not answer each small frame on a new stream of %s', async opener => {
    const { send, theirs } = await connect()
    if (opener === 'the peer') send(header(1, syn, 101, 0))
    else await theirs.muxer.createStream()
    await until(() => theirs.muxer.streams.length === 1)
    const [handled, answered] = [vi.spyOn(theirs.muxer, 'handleStreamMessage'), vi.spyOn(theirs.muxer, 'send')]
    send(Buffer.concat(Array(100).fill(Buffer.from([...header(0, 0, theirs.muxer.streams[0]!.streamId, 1), 0x80]))))
    await until(() => handled.mock.calls.length === 100)
    expect(answered.mock.calls.length).toBeLessThan(5)
  })

  it('is cut in the middle of a packet that opens thousands of streams', async () => {
    const { send, theirs, isCut } = await connect()
    let opened = 0
    theirs.muxer.addEventListener('stream', () => opened++)
    send(Buffer.concat(Array.from({ length: 5_000 }, (_, at) => header(1, syn | reset, 101 + 2 * at, 0))))
    await until(isCut)
    expect(opened).toBeLessThan(5_000)
  })

  it.each([
    ['100 streams', Array.from({ length: 100 }, (_, at) => header(1, syn | reset, 101 + 2 * at, 0))],
    ['400 farewells', Array<Buffer>(400).fill(header(3, 0, 0, 1))],
  ])('is cut for %s at once, and no other takes its place while the peer has to wait', async (_, frames) => {
    const { send, socket, attacker, victim, isCut } = await connect()
    const clock = vi.spyOn(performance, 'now').mockReturnValue(performance.now())
    onTestFinished(() => clock.mockRestore())
    send(Buffer.concat(frames))
    socket.resume()
    await until(() => isCut() && !attacker.isConnected(victim.peerId))
    await attacker.dial(victim.peerId, victim.multiaddrs()).catch(() => {})
    await until(() => !attacker.isConnected(victim.peerId))
  })

  it('pauses, and loses nothing, when a backlog of small packets comes at once', async () => {
    const { send, theirs, isCut } = await connect()
    const { socket } = theirs.maConn
    const handled = vi.spyOn(theirs.muxer, 'handleStreamMessage')
    // however slow this machine is, they all come in no time
    const clock = vi.spyOn(performance, 'now').mockReturnValue(performance.now())
    for (let packet = 0; packet < 4_000; packet++) send(header(1, 0, 101, 0))
    await until(() => socket.isPaused() || isCut())
    clock.mockRestore()
    await until(() => handled.mock.calls.length === 4_000 || isCut())
    expect(isCut()).toBe(false)
  })
})

it('of clients that together hold too much in unfinished frames, the one that holds most is cut', async () => {
  const { host: victim } = await createTestHost(1, admit({ 2: 'validator', 3: 'user', 4: 'user', 5: 'user' }))
  await victim.start()
  const peers = [await startHost(2), await startHost(3), await startHost(4), await startHost(5)]
  for (const peer of peers) await peer.dial(victim.peerId, victim.multiaddrs())
  await until(() => peers.every(({ peerId }) => victim.isConnected(peerId)))
  const muxers = peers.map(peer => layersOf(victim, peer).muxer)
  const states = () => muxers.map(({ maConn }) => maConn.status)
  // stands for dozens of connections each
  const hold = (at: number, part: number): void =>
    muxers[at]!.onData(Buffer.concat([header(0, 0, 1, 0xffff_ffff)], part * networkLimits.unfinishedBytes))
  hold(0, 3 / 4)
  hold(1, 5 / 8)
  expect(states()).toEqual(['open', 'open', 'open', 'open'])
  hold(2, 1 / 2)
  expect(states()).toEqual(['open', 'aborted', 'open', 'open'])
  await peers[2]!.stop()
  await until(() => !victim.isConnected(peers[2]!.peerId))
  hold(3, 3 / 4)
  expect(states()[3]).toBe('open')
})

describe('in a round of the event loop that another peer has filled', () => {
  async function sendFrameAs(role: PeerRole) {
    const { host: victim } = await createTestHost(1, admit({ 2: role, 3: 'user' }))
    await victim.start()
    const [peer, flooder] = [await startHost(2), await startHost(3)]
    for (const host of [peer, flooder]) await host.dial(victim.peerId, victim.multiaddrs())
    await until(() => victim.isConnected(peer.peerId) && victim.isConnected(flooder.peerId))
    const { muxer } = layersOf(victim, peer)
    const handled = vi.spyOn(muxer, 'handleStreamMessage')
    const streams = Array.from({ length: 30 }, (_, at) => header(1, syn | reset, 101 + 2 * at, 0))
    layersOf(victim, flooder).muxer.maConn.onData(Buffer.concat(streams))
    muxer.maConn.onData(header(1, 0, 101, 0))
    return { handled, connection: muxer.maConn }
  }

  it("a client's frame waits for a later one", async () => {
    const { handled } = await sendFrameAs('user')
    expect(handled).not.toHaveBeenCalled()
    await until(() => handled.mock.calls.length === 1)
  })

  it("a client's frame is not lost if its connection ends", async () => {
    const { handled, connection } = await sendFrameAs('user')
    connection.onTransportClosed()
    expect(handled).toHaveBeenCalledOnce()
  })

  it("a validator's frame does not wait", async () => {
    expect((await sendFrameAs('validator')).handled).toHaveBeenCalledOnce()
  })
})

it('a peer that gets no answers goes on pinging, and takes them all when they come', async () => {
  const { pingIntervalMs } = networkLimits
  Object.assign(networkLimits, { pingIntervalMs: 20 })
  onTestFinished(() => void Object.assign(networkLimits, { pingIntervalMs }))
  const { attacker: receiver, victim: sender, socket } = await connect()
  const muxer = layersOf(receiver, sender).muxer as unknown as Record<'sendPing' | 'handlePingResponse', () => void>
  const [pinged, answered] = [vi.spyOn(muxer, 'sendPing'), vi.spyOn(muxer, 'handlePingResponse')]
  await until(() => pinged.mock.calls.length > 5)
  socket.resume()
  await until(() => answered.mock.calls.length > 5)
  expect(receiver.isConnected(sender.peerId)).toBe(true)
})
