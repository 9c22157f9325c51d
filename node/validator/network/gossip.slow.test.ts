import { createHash } from 'node:crypto'
import { RPC } from '@chainsafe/libp2p-gossipsub/message'
import type { Stream } from '@libp2p/interface'
import protobuf from 'protobufjs/minimal.js'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { FrameDecoder } from '../../platform/p2p/frames.ts'
import { networkLimits } from '../../platform/p2p/limits.ts'
import type { PeerRole } from '../../platform/p2p/places.ts'
import { createRedialer } from '../../platform/p2p/redial.ts'
import { PeerTimeLimiter } from '../../platform/p2p/time-shares.ts'
import {
  admit,
  createTestHost,
  numbered,
  numberOf,
  peerIdOf,
  stopAfter,
  type TestHost,
  validators,
  workFor,
} from '../../testing/p2p.ts'
import { until } from '../../testing/waiting.ts'
import { createGossip, type Gossip, type GossipOptions } from './gossip.ts'

interface Node extends TestHost {
  gossip: Gossip
  /** Decides on each message; accepts by default. */
  judge: GossipOptions['onMessage']
  received: { bytes: Uint8Array; at: number }[]
}

/** Where gossipsub keeps what it has heard. */
interface Remembering {
  readonly seenCache: { readonly size: number; put(id: string): boolean }
  readonly mcache: { readonly msgs: Map<string, { readonly message: RPC.Message }> }
  readonly score: { readonly deliveryRecords: { readonly records: ReadonlyMap<string, unknown> } }
}

async function createNode(number: number, admitted: Map<string, PeerRole>, networkTag = 'abcd1234'): Promise<Node> {
  const { host, events } = await createTestHost(number, admitted, { networkTag })
  const received: Node['received'] = []
  const gossip = await createGossip({
    host,
    topics: ['publications', 'blocks'],
    onMessage(peerId, bytes) {
      received.push({ bytes, at: Date.now() })
      return node.judge(peerId, bytes)
    },
  })
  const node: Node = { host, events, gossip, received, judge: () => 'accept' }
  stopAfter(() => gossip.stop())
  await host.start()
  await gossip.start()
  return node
}

function connect(nodes: Node[], newcomer: Node): void {
  for (const node of nodes) {
    if (node === newcomer) continue
    const redialer = createRedialer({
      host: newcomer.host,
      peers: [{ peerId: node.host.peerId, multiaddrs: node.host.multiaddrs() }],
      isMutual: false,
      random: Math.random,
    })
    stopAfter(() => redialer.stop())
  }
}

async function network(count: number): Promise<Node[]> {
  const nodes: Node[] = []
  for (let number = 1; number <= count; number += 1) {
    const node = await createNode(number, validators(count + 1))
    connect(nodes, node)
    nodes.push(node)
  }
  await until(() => nodes.every(node => node.gossip.subscribers('blocks').length === count - 1))
  return nodes
}

/** Returns two nodes, and what the second one remembers. */
async function openPair(): Promise<[Node, Node, Remembering]> {
  const listen = vi.spyOn(EventTarget.prototype, 'addEventListener')
  const [a, b] = (await network(2)) as [Node, Node]
  const beating = listen.mock.contexts[listen.mock.calls.findLastIndex(([type]) => type === 'gossipsub:heartbeat')]
  listen.mockRestore()
  return [a, b, beating as Remembering]
}

/** For tests that flood, or that lose no message. On a busy machine the sender would lose its stream, and what is queued on it. */
function withoutTimeShares(): void {
  const waitMs = vi.spyOn(PeerTimeLimiter.prototype, 'waitMs').mockReturnValue(0)
  onTestFinished(() => waitMs.mockRestore())
}

const openRaw = (from: Node, to: Node) => from.host.connections(to.host.peerId)[0]!.newStream(['/meshsub/1.2.0'])

const blocksTopic = 'mupib/abcd1234/blocks'

function frameOf(message: Partial<RPC.Message>, control?: Partial<RPC.ControlMessage>): Uint8Array {
  const rpc = { messages: [{ ...message, topic: blocksTopic }], ...(control && { control }) }
  return protobuf.Writer.create()
    .bytes(RPC.encode(rpc as RPC))
    .finish()
}

/** Lets `reader` stop reading once it has heard `writer`. */
async function stopReading(writer: Node, reader: Node): Promise<void> {
  await until(
    () => writer.gossip.publish('blocks', crypto.getRandomValues(new Uint8Array(8))) && reader.received.length > 0,
  )
  for (const stream of reader.host.connections(writer.host.peerId).flatMap(({ streams }) => streams)) stream.pause()
}

/** Then publishes until too much is queued for it. */
async function clog(writer: Node, reader: Node): Promise<void> {
  await stopReading(writer, reader)
  let number = 0
  await until(() => !writer.gossip.publish('blocks', numbered(number++, 1024 * 1024)))
}

describe('gossip', () => {
  it('reaches everybody on one address, a late joiner included, and survives a burst of 2,000', async () => {
    withoutTimeShares()
    const nodes = await network(4)
    const late = await createNode(5, validators(5))
    connect(nodes, late)
    nodes.push(late)
    await until(() => nodes.every(node => node.gossip.subscribers('blocks').length === 4))
    const [first] = nodes
    // meshes form with each heartbeat, so publish until the late node has heard something
    await until(() => {
      first!.gossip.publish('blocks', crypto.getRandomValues(new Uint8Array(32)))
      return late.received.length > 0
    })
    for (const node of nodes) node.received.length = 0
    const forgottenAt = Date.now() + networkLimits.gossipSeenMs
    for (let number = 0; number < 2_000; number += 1) {
      first!.gossip.publish('publications', numbered(number, 1_000))
      if (number % 100 === 99) await new Promise(resolve => setImmediate(resolve))
    }
    const heard = ({ received }: Node, before = Number.POSITIVE_INFINITY): number[] =>
      received.filter(({ bytes, at }) => bytes.length === 1_000 && at < before).map(({ bytes }) => numberOf(bytes))
    await until(() => nodes.slice(1).every(node => new Set(heard(node)).size >= 1_000))
    // some may be lost, since nothing depends on them, but none may come twice while it is remembered
    for (const numbers of nodes.slice(1).map(node => heard(node, forgottenAt)))
      expect(numbers).toHaveLength(new Set(numbers).size)
  }, 60_000)

  it('passes on only what is accepted, and only rejects cost the sender', async () => {
    withoutTimeShares()
    const [a, b, { mcache }] = await openPair()
    const kept = vi.spyOn(mcache.msgs, 'set')
    b.judge = async (_peerId, [first]) => {
      if (first === 4) throw new Error('a bug of ours')
      return first === 1 ? 'accept' : first === 2 ? 'ignore' : 'reject'
    }
    await until(() => {
      a.gossip.publish('blocks', Uint8Array.of(1, ...crypto.getRandomValues(new Uint8Array(8))))
      return b.received.length > 0
    })
    a.gossip.publish('blocks', Uint8Array.of(2))
    a.gossip.publish('blocks', Uint8Array.of(3))
    a.gossip.publish('publications', Uint8Array.of(4))
    await until(() => b.received.filter(({ bytes }) => bytes[0] !== 1).length === 3)
    expect(new Set(kept.mock.calls.map(([, { message }]) => message.data![0]))).toEqual(new Set([1]))
    expect(b.events.filter(event => event.kind === 'peer_penalized')).toHaveLength(1)
    expect(b.host.score.points(a.host.peerId)).toBeGreaterThan(0)
    expect(b.events.some(event => event.kind === 'gossip_validator_failed')).toBe(true)
  })

  it('ignores messages while too much waits for its check, and takes them again afterwards', async () => {
    withoutTimeShares()
    const [a, b, { seenCache }] = await openPair()
    const seen = vi.spyOn(seenCache, 'put')
    const { promise: checked, resolve } = Promise.withResolvers<'accept'>()
    const bytes = 1024 * 1024
    const most = networkLimits.gossipValidatingBytes / bytes
    let waiting = 0
    b.judge = () => {
      waiting += 1
      return checked
    }
    let number = 0
    await until(() => {
      a.gossip.publish('blocks', numbered(number++, bytes))
      return seen.mock.calls.length > most
    })
    expect(waiting).toBe(most)
    resolve('accept')
    await until(() => {
      a.gossip.publish('blocks', numbered(number++))
      return waiting > most
    })
  })

  it('stops although a peer does not read what is queued for it', async () => {
    const [a, b] = (await network(2)) as [Node, Node]
    await clog(a, b)
    await a.gossip.stop()
  })

  it('takes a repeated publication in silence, and skips when too much is queued', async () => {
    withoutTimeShares()
    const [a, b] = (await network(2)) as [Node, Node]
    await until(() => {
      a.gossip.publish('blocks', crypto.getRandomValues(new Uint8Array(8)))
      return b.received.length > 0
    })
    const before = b.received.length
    for (let count = 0; count < 10; count += 1) expect(a.gossip.publish('blocks', Uint8Array.of(7))).toBe(true)
    a.gossip.publish('blocks', Uint8Array.of(8))
    await until(() => b.received.some(({ bytes }) => bytes.byteLength === 1 && bytes[0] === 8))
    expect(b.received.slice(before).filter(({ bytes }) => bytes.byteLength === 1 && bytes[0] === 7)).toHaveLength(1)

    // nothing drains within one tick, so the limit is reached however fast the peer is
    let skipped = 0
    for (let number = 0; number < 60; number += 1) {
      if (!a.gossip.publish('blocks', numbered(number, 1024 * 1024))) skipped += 1
      await Promise.resolve()
    }
    expect(skipped).toBeGreaterThan(0)
    expect(skipped).toBe(a.gossip.skipped())
  })

  it('goes on publishing while one of three peers does not read', async () => {
    withoutTimeShares()
    const [a, deaf, ...others] = (await network(4)) as [Node, Node, Node, Node]
    await stopReading(a, deaf)
    for (const node of others) node.judge = () => 'ignore'
    const { streams } = a.host.connections(deaf.host.peerId)[0]!
    let number = 0
    await until(() => {
      a.gossip.publish('blocks', numbered(number++, 1024 * 1024))
      return streams.some(stream => stream.writeBufferLength > networkLimits.gossipSkipBytes)
    })
  })

  it('soon forgets messages that it has ignored', async () => {
    const [a, b, { seenCache, score }] = await openPair()
    b.judge = () => 'ignore'
    await until(() => a.gossip.publish('blocks', crypto.getRandomValues(new Uint8Array(8))) && seenCache.size > 0)
    await a.gossip.stop()
    vi.useFakeTimers({ toFake: ['Date'], now: Date.now() + networkLimits.gossipSeenMs, shouldAdvanceTime: true })
    onTestFinished(() => void vi.useRealTimers())
    await until(() => seenCache.size + score.deliveryRecords.records.size === 0)
  })

  it('is not for clients', async () => {
    const admitted = admit({ 1: 'validator', 2: 'bank' })
    const node = await createNode(1, admitted)
    const bank = await createNode(2, admitted)
    await bank.host.dial(node.host.peerId, node.host.multiaddrs())
    await until(() => node.events.some(event => event.kind === 'peer_penalized' && event.peerId === peerIdOf(2)))
    expect(node.gossip.subscribers('blocks')).toEqual([])
  })

  it('outlives garbage and an oversized message on its streams', async () => {
    const [a, b, c] = (await network(3)) as [Node, Node, Node]
    const oversized = Uint8Array.of(0xff, 0xff, 0xff, 0x7f, 1, 2, 3)
    for (const [at, bytes] of [new Uint8Array(100_000).fill(0xff), oversized].entries()) {
      const raw = await openRaw(a, [b, c][at]!)
      raw.send(bytes)
    }
    await until(() => {
      c.gossip.publish('blocks', crypto.getRandomValues(new Uint8Array(16)))
      return b.received.length > 2
    })
  })

  it('cuts the stream of a peer whose messages take more than its share of the time', async () => {
    const [a, b] = (await network(2)) as [Node, Node]
    b.judge = () => {
      workFor(100)
      return 'ignore'
    }
    await until(() => {
      a.gossip.publish('blocks', crypto.getRandomValues(new Uint8Array(16)))
      return b.gossip.subscribers('blocks').length === 0
    })
    expect(b.host.isConnected(a.host.peerId)).toBe(true)
  })

  it.for([false, true])('does so in the middle of a packet; if that ends with a reset: %s', async isReset => {
    const [a, b] = (await network(2)) as [Node, Node]
    let checked = 0
    b.judge = () => {
      checked += 1
      workFor(100)
      return 'ignore'
    }
    const raw = await openRaw(a, b)
    raw.send(Buffer.concat(Array.from({ length: 50 }, (_, number) => frameOf({ data: numbered(number) }))))
    if (isReset) raw.abort(new Error('reset'))
    await until(() => checked > 0 && raw.status !== 'open')
    expect(checked).toBeLessThan(25)
  })

  it('keeps nothing of a frame but its messages, and takes none with an id that no message has', async () => {
    withoutTimeShares()
    const [a, b, { mcache }] = await openPair()
    const padding = new Uint8Array(100_000)
    const raw = await openRaw(a, b)
    raw.send(frameOf({ data: numbered(1) }, { ihave: [{ topicID: blocksTopic, messageIDs: [padding] }] }))
    raw.send(frameOf({ data: numbered(2), from: padding }))
    await until(() => b.received.length > 0)
    expect(b.received.map(({ bytes }) => [numberOf(bytes), bytes.buffer.byteLength < 1_000])).toEqual([[2, true]])
    expect([...mcache.msgs.values()].map(({ message }) => message.from)).toEqual([undefined])
  })

  it('answers a request for two large messages with a frame that a peer accepts', async () => {
    withoutTimeShares()
    const [a] = (await network(1)) as [Node]
    const { host } = await createTestHost(2, validators(2), { networkTag: 'abcd1234' })
    const answers: RPC.Message[][] = []
    const decoder = new FrameDecoder(4 * networkLimits.gossipFrameBytes)
    const listen = async (stream: Stream): Promise<void> => {
      for await (const chunk of stream) {
        decoder.push(chunk.subarray())
        for (let frame = decoder.nextWithVarint(); frame; frame = decoder.nextWithVarint()) {
          const reader = protobuf.Reader.create(frame)
          answers.push(RPC.decode(reader.bytes()).messages)
        }
      }
    }
    // the stream is reset when the test ends
    await host.handle('/meshsub/1.2.0', ['validator'], stream => void listen(stream).catch(() => {}))
    await host.start()
    await host.dial(a.host.peerId, a.host.multiaddrs())
    // its subscriptions; this peer subscribes to nothing, so it gets only what it asks for
    await until(() => answers.length > 0)
    const records = [1, 2].map(number => numbered(number, networkLimits.gossipMessageBytes))
    for (const record of records) a.gossip.publish('blocks', record)
    const messageIDs = records.map(record =>
      createHash('sha256').update(`${blocksTopic}\0`).update(record).digest().subarray(0, 20),
    )
    const raw = await host.connections(a.host.peerId)[0]!.newStream('/meshsub/1.2.0')
    raw.send(frameOf({ data: numbered(3) }, { iwant: [{ messageIDs }] }))
    await until(() => answers.flat().length > 0)
    expect(answers.flat().map(({ data }) => numberOf(data!))).toEqual([1])
  })

  it('speaks one version, since a peer may hold streams for each', async () => {
    const [a, b] = (await network(2)) as [Node, Node]
    await expect(a.host.connections(b.host.peerId)[0]!.newStream('/meshsub/1.1.0')).rejects.toThrow()
  })

  it('opens its stream to a newcomer while another peer does not answer, and asks that one once', async () => {
    const [a, silent] = (await network(2)) as [Node, Node]
    const connection = a.host.connections(silent.host.peerId)[0]!
    const asked = vi.spyOn(connection, 'newStream').mockReturnValue(new Promise(() => {}))
    for (const stream of connection.streams) stream.abort(new Error('lost'))
    for (let count = 0; count < 2; count++) await openRaw(silent, a)
    await until(() => asked.mock.calls.length > 0)
    const late = await createNode(3, validators(3))
    connect([a], late)
    await until(() => late.gossip.subscribers('blocks').length === 1)
    expect(asked).toHaveBeenCalledOnce()
  })

  it('keeps no queue for a stream that it has replaced', async () => {
    const [a, b] = (await network(2)) as [Node, Node]
    await clog(a, b)
    const clogged = a.host.connections(b.host.peerId)[0]!.streams.find(stream => stream.writeBufferLength > 0)!
    b.host
      .connections(a.host.peerId)[0]!
      .streams.find(({ direction }) => direction === 'outbound')!
      .abort(new Error('lost'))
    await until(() => a.gossip.subscribers('blocks').length === 0)
    await openRaw(b, a)
    await until(() => clogged.writeBufferLength === 0)
  })

  it('keeps few of the streams that it has given up, if the peer never closes them', async () => {
    withoutTimeShares()
    const [a] = (await network(1)) as [Node]
    const { host } = await createTestHost(2, validators(2), { networkTag: 'abcd1234' })
    const streams: Stream[] = []
    await host.handle('/meshsub/1.2.0', ['validator'], stream => void streams.push(stream))
    await host.start()
    await host.dial(a.host.peerId, a.host.multiaddrs())
    for (let count = 0; count < 6; count++) {
      const raw = await host.connections(a.host.peerId)[0]!.newStream('/meshsub/1.2.0')
      // its subscriptions show that it has taken the stream into use
      await until(() => streams[count]?.readBufferLength)
      raw.send(Uint8Array.of(0xff, 0xff, 0xff, 0x7f))
      await until(() => streams[count]!.remoteWriteStatus === 'closed')
      raw.abort(new Error('done'))
    }
    await until(() => streams.filter(({ status }) => status === 'open').length <= 2, 5_000)
  })

  it('restores a stream that was lost while the connection stands', async () => {
    const [a, b] = (await network(2)) as [Node, Node]
    const heard = async (): Promise<void> => {
      const before = b.received.length
      await until(() => {
        a.gossip.publish('blocks', crypto.getRandomValues(new Uint8Array(16)))
        return b.received.length > before
      })
    }
    await heard()
    const streams = a.host.connections(b.host.peerId).flatMap(connection => connection.streams)
    for (const stream of streams) if (stream.protocol.startsWith('/meshsub/')) stream.abort(new Error('lost'))
    const knowEachOther = (): boolean => [a, b].every(node => node.gossip.subscribers('blocks').length === 1)
    await until(() => !knowEachOther())
    await until(knowEachOther)
    await heard()
    expect(a.events.some(event => event.kind === 'peer_disconnected')).toBe(false)
  }, 30_000)
})
