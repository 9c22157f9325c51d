// A peer that negotiates a protocol without end, at each place where libp2p negotiates.
import { once } from 'node:events'
import net from 'node:net'
import type { MessageStream, Stream } from '@libp2p/interface'
import { describe, expect, it, onTestFinished } from 'vitest'
import { peerIdOf, portOf, startHost } from '../../testing/p2p.ts'
import { until } from '../../testing/waiting.ts'
import type { Host } from './host.ts'
import { networkLimits } from './limits.ts'
import { limitNegotiation } from './negotiation.ts'

const line = (text: string): Buffer => Buffer.from(`${String.fromCharCode(text.length + 1)}${text}\n`)
const greeting = line('/multistream/1.0.0')
const proposals = (count: number): Buffer => Buffer.concat([greeting, ...Array(count).fill(line('x'))])
const refusals = Buffer.concat([greeting, ...Array(networkLimits.negotiationMessages - 1).fill(line('na'))])

function received(stream: MessageStream): () => Buffer {
  const chunks: Uint8Array[] = []
  stream.addEventListener('message', ({ data }) => void chunks.push(data.subarray()))
  return () => Buffer.concat(chunks)
}

/** As `received`, before a negotiation. The attacker's own host limits only the first reader. */
function unlimited(stream: MessageStream): () => Buffer {
  stream.addEventListener('message', () => {})
  return received(stream)
}

interface Layers {
  readonly muxer: { createStream(): Promise<Stream> }
}

interface Upgrading {
  _encryptOutbound(connection: MessageStream, options: object): Promise<unknown>
  _multiplexOutbound(connection: MessageStream): Promise<unknown>
}

/** Opens a stream on which nothing is negotiated yet. */
async function openBare(victim: Host): Promise<{ stream: Stream; answers: () => Buffer }> {
  const attacker = await startHost(2)
  await attacker.dial(victim.peerId, victim.multiaddrs())
  await until(() => victim.isConnected(attacker.peerId))
  const stream = await (attacker.connections(victim.peerId)[0] as unknown as Layers).muxer.createStream()
  return { stream, answers: unlimited(stream) }
}

it('keeps no packet in memory for the few bytes of a proposal in it', () => {
  const stream = new EventTarget()
  limitNegotiation(stream as unknown as MessageStream, 0)
  const kept: number[] = []
  stream.addEventListener('message', event => kept.push((event as MessageEvent).data.buffer.byteLength))
  stream.dispatchEvent(new MessageEvent('message', { data: new Uint8Array(65_536).fill(100).subarray(0, 1) }))
  expect(kept).toEqual([1])
})

describe('a stranger', () => {
  async function answersTo(bytes: Buffer): Promise<Buffer> {
    const victim = await startHost(1)
    const socket = net.connect(portOf(victim), '127.0.0.1')
    const chunks: Buffer[] = []
    socket.on('data', chunk => chunks.push(chunk)).on('error', () => {})
    socket.write(bytes)
    await until(() => socket.closed, networkLimits.upgradeTimeoutMs / 2)
    return Buffer.concat(chunks)
  }

  it('is cut off if it proposes thousands of protocols', async () => {
    expect((await answersTo(proposals(3_000))).length).toBeLessThanOrEqual(refusals.length)
  })

  it('is cut off if it sends a length without an end', async () => {
    expect(await answersTo(Buffer.alloc(8_192, 0x80))).toHaveLength(0)
  })

  it('is left if it answers a dial in that way', async () => {
    const server = net.createServer(socket => socket.on('error', () => {}).write(Buffer.alloc(8_192, 0x80)))
    onTestFinished(() => void server.close())
    await once(server.listen(0, '127.0.0.1'), 'listening')
    const address = `/ip4/127.0.0.1/tcp/${(server.address() as net.AddressInfo).port}`
    const dialling = (await startHost(1)).dial(peerIdOf(2), [address])
    await expect(dialling).rejects.toMatchObject({ cause: { message: 'a handshake without an end' } })
  })
})

describe('an admitted peer', () => {
  it('gets answers to a few proposals on a stream, and no more', async () => {
    const { stream, answers } = await openBare(await startHost(1))
    stream.send(proposals(1_000))
    await stream.close()
    await until(() => stream.status !== 'open')
    expect(answers()).toEqual(refusals)
  })

  it('cannot have much kept for a stream on which it never agrees', async () => {
    const { stream } = await openBare(await startHost(1))
    stream.send(Buffer.alloc(2 * networkLimits.negotiationStreamBytes, 0xff))
    await until(() => stream.status !== 'open', networkLimits.negotiationTimeoutMs / 2)
  })

  it('gets no more when it has named no muxer in the handshake', async () => {
    const victim = await startHost(1)
    const attacker = await startHost(2)
    const { upgrader } = (attacker.libp2p as unknown as { components: { upgrader: Upgrading } }).components
    const encrypt = upgrader._encryptOutbound.bind(upgrader)
    upgrader._encryptOutbound = (raw, options) => encrypt(raw, { ...options, skipStreamMuxerNegotiation: true })
    const connection = await new Promise<MessageStream>(resolve => {
      upgrader._multiplexOutbound = secured => {
        resolve(secured)
        return new Promise((_, reject) => secured.addEventListener('close', reject))
      }
      attacker.dial(victim.peerId, victim.multiaddrs()).catch(() => {})
    })
    const answers = unlimited(connection)
    connection.send(proposals(3_000))
    await until(() => connection.status !== 'open', networkLimits.upgradeTimeoutMs / 2)
    expect(answers().length).toBeLessThanOrEqual(refusals.length)
  })

  it.each([
    ['short lines', Buffer.concat(Array.from({ length: 100 }, (_, at) => line(`${at}`)))],
    ['a long length', Buffer.from([1, 2, 0x80, ...Array(50_000).keys()])],
  ])('loses no data that it sends right behind its proposal: %s', async (_, data) => {
    const victim = await startHost(1)
    let heard = (): Buffer => Buffer.alloc(0)
    await victim.handle('/test', ['validator'], stream => {
      heard = received(stream)
    })
    const { stream } = await openBare(victim)
    stream.send(Buffer.concat([greeting, line('/test'), data]))
    await until(() => heard().length >= data.length)
    expect(heard().equals(data)).toBe(true)
  })
})
