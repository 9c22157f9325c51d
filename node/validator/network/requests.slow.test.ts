import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { MupibError } from '../../../proto/errors.ts'
import { FramedStream } from '../../platform/p2p/framed-stream.ts'
import type { Host } from '../../platform/p2p/host.ts'
import { networkLimits } from '../../platform/p2p/limits.ts'
import type { PeerRole } from '../../platform/p2p/places.ts'
import {
  admit,
  createTestHost,
  numbered,
  numberOf,
  peerIdOf,
  stopAfter,
  type TestHost,
  validators,
} from '../../testing/p2p.ts'
import { until } from '../../testing/waiting.ts'
import { createRequests, type Requests } from './requests.ts'

type Answer = (peerId: string, request: Uint8Array) => Promise<Uint8Array>

async function createNode(
  number: number,
  admitted: Map<string, PeerRole>,
  onRequest: Answer,
): Promise<TestHost & { requests: Requests }> {
  const { host, events } = await createTestHost(number, admitted)
  const requests = await createRequests({ host, random: () => 0.5, onRequest })
  stopAfter(() => requests.stop())
  await host.start()
  return { host, events, requests }
}

async function pair(onRequest: Answer): Promise<{ requests: Requests; asker: Host; server: TestHost; to: string }> {
  const admitted = validators(2)
  const asker = await createNode(1, admitted, async () => new Uint8Array(1))
  const server = await createNode(2, admitted, onRequest)
  await asker.host.dial(server.host.peerId, server.host.multiaddrs())
  await until(() => asker.requests.reachablePeers().length === 1)
  return { requests: asker.requests, asker: asker.host, server, to: server.host.peerId }
}

const generous = { silenceMs: 10_000, timeoutMs: 10_000, maxResponseBytes: 16 * 1024 * 1024 }

describe('requests', () => {
  it('get their own answers, many at a time, large and empty', async () => {
    const { requests, to } = await pair(async (_peerId, request) =>
      new Uint8Array(numberOf(request)).fill(numberOf(request)),
    )
    const sizes = [0, 1, 70_000, 5, 3_000_000, 2, 16 * 1024 * 1024, ...Array.from({ length: 100 }, (_, index) => index)]
    const answers = await Promise.all(sizes.map(size => requests.request(to, numbered(size), generous)))
    expect(answers.map(answer => answer.byteLength)).toEqual(sizes)
    expect(answers.every((answer, index) => answer.every(byte => byte === sizes[index]! % 256))).toBe(true)
  }, 20_000)

  it('that are expensive to answer leave the thread to others in between', async () => {
    let inARow = 0
    let most = 0
    let now = 0
    const { requests, to } = await pair(async (_peerId, request) => {
      most = Math.max(most, ++inARow)
      now += 20
      return request
    })
    // Time passes only by this work and while others have the thread. A real pause of the process would renew the share.
    now = performance.now()
    const clock = vi.spyOn(performance, 'now').mockImplementation(() => now)
    const others = setInterval(() => {
      now += 5
      inARow = 0
    }, 1)
    onTestFinished(() => {
      clearInterval(others)
      clock.mockRestore()
    })
    await Promise.all(Array.from({ length: 12 }, (_, number) => requests.request(to, numbered(number), generous)))
    expect(most).toBeLessThanOrEqual(4)
  })

  it('time out, and a late answer disturbs nothing', async () => {
    let release = (): void => {}
    const { requests, asker, to } = await pair(async (_peerId, request) => {
      if (numberOf(request) === 1) await new Promise<void>(resolve => (release = resolve))
      return request
    })
    await expect(requests.request(to, numbered(1), { ...generous, silenceMs: 30 })).rejects.toMatchObject({
      code: 'timeout',
    })
    release()
    expect(numberOf(await requests.request(to, numbered(2), generous))).toBe(2)
    expect(asker.score.points(to)).toBe(0)
  })

  it('wait for an answer that keeps coming, but not for one that takes too long in all', async () => {
    const admitted = validators(2)
    const asker = await createNode(1, admitted, async () => new Uint8Array(1))
    const dripper = await createTestHost(2, admitted)
    let isOpen = true
    await dripper.host.handle(dripper.host.protocol('fetch'), ['validator'], raw => {
      raw.addEventListener('close', () => (isOpen = false))
      raw.addEventListener('message', () => {
        // an answer of 1,000 bytes, of which one byte comes every few milliseconds
        const answer = [0, 0, 3, 0xe8, 0, 0, 0, 1, 1, ...new Uint8Array(995)]
        const drip = setInterval(() => {
          if (isOpen && answer.length > 0) raw.send(Uint8Array.of(answer.shift()!))
          else clearInterval(drip)
        }, 5)
      })
    })
    await dripper.host.start()
    await asker.host.dial(dripper.host.peerId, dripper.host.multiaddrs())
    await until(() => asker.requests.reachablePeers().length === 1)
    // Time passes only while the process runs. A real pause would look like the peer's silence.
    let now = performance.now()
    const clock = vi.spyOn(performance, 'now').mockImplementation(() => now)
    const ticking = setInterval(() => (now += 5), 5)
    onTestFinished(() => {
      clearInterval(ticking)
      clock.mockRestore()
    })
    const begunAt = performance.now()
    const answer = asker.requests.request(dripper.host.peerId, numbered(1), {
      ...generous,
      silenceMs: 250,
      timeoutMs: 1_000,
    })
    await expect(answer).rejects.toMatchObject({ code: 'timeout' })
    expect(performance.now() - begunAt).toBeGreaterThanOrEqual(999)
    await until(() => !isOpen)
  })

  it('are refused by the peer if the answer would be too large', async () => {
    const { requests, to } = await pair(async () => new Uint8Array(1_001))
    await expect(requests.request(to, numbered(1), { ...generous, maxResponseBytes: 1_000 })).rejects.toMatchObject({
      code: 'too_large',
    })
    expect((await requests.request(to, numbered(1), { ...generous, maxResponseBytes: 1_001 })).byteLength).toBe(1_001)
  })

  const kinds = { request: 0, answer: 1 }

  /** Connects a node to a peer that sends these frames to each request. */
  async function withLiar(kind: number, ...answers: Uint8Array[]) {
    const admitted = validators(2)
    const asker = await createNode(1, admitted, async () => new Uint8Array(1))
    const liar = await createTestHost(2, admitted)
    await liar.host.handle(liar.host.protocol('fetch'), ['validator'], raw => {
      const stream = new FramedStream(raw, {
        frameBytesMax: 1_000_000,
        queueBytesMax: 1_000_000,
        queueFramesMax: 10,
        onFrame(frame) {
          const id = frame.subarray(0, 4)
          for (const answer of answers) stream.send(Uint8Array.of(...id, kind, ...answer))
        },
      })
    })
    await liar.host.start()
    await asker.host.dial(liar.host.peerId, liar.host.multiaddrs())
    await until(() => asker.requests.reachablePeers().length === 1)
    return { asker, liar }
  }

  it('do not take a larger answer from a peer that sends it nevertheless', async () => {
    const { asker, liar } = await withLiar(kinds.answer, new Uint8Array(5_000))
    const answer = asker.requests.request(liar.host.peerId, numbered(1), { ...generous, maxResponseBytes: 100 })
    await expect(answer).rejects.toMatchObject({ code: 'too_large' })
    expect(asker.host.score.points(liar.host.peerId)).toBeGreaterThan(0)
  })

  it('have one answer each: a peer that sends more loses points', async () => {
    const { asker, liar } = await withLiar(kinds.answer, Uint8Array.of(1), Uint8Array.of(2))
    expect(await asker.requests.request(liar.host.peerId, numbered(1), generous)).toEqual(Uint8Array.of(1))
    await until(() => asker.host.score.points(liar.host.peerId) > 0)
  })

  it('are not answered by a request: its sender loses the stream and points', async () => {
    const { asker, liar } = await withLiar(kinds.request, Uint8Array.of(1))
    await expect(asker.requests.request(liar.host.peerId, numbered(1), generous)).rejects.toThrow('went away')
    expect(asker.host.score.points(liar.host.peerId)).toBeGreaterThan(0)
  })

  it('carry the code of a refusal, and an error of the server stays there', async () => {
    const { requests, server, to } = await pair(async (_peerId, request) => {
      if (numberOf(request) === 1) throw new MupibError('pruned', 'no longer held')
      throw new TypeError('a bug')
    })
    await expect(requests.request(to, numbered(1), generous)).rejects.toMatchObject({ code: 'pruned' })
    await expect(requests.request(to, numbered(2), generous)).rejects.toMatchObject({ code: 'bug' })
    expect(server.events).toContainEqual({ kind: 'request_failed', peerId: peerIdOf(1), reason: 'TypeError: a bug' })
  })

  it('are answered a bounded number at a time', async () => {
    let running = 0
    let most = 0
    const { requests, to } = await pair(async (_peerId, request) => {
      running += 1
      most = Math.max(most, running)
      await new Promise(resolve => setImmediate(resolve))
      running -= 1
      return request
    })
    await Promise.all(Array.from({ length: 200 }, (_, index) => requests.request(to, numbered(index), generous)))
    expect(most).toBe(networkLimits.requestsPerPeer)
  })

  it('are bounded for a peer that replaces its stream again and again, and dropped with their stream', async () => {
    const running: (() => void)[] = []
    const admitted = validators(2)
    const server = await createNode(2, admitted, (_, request) => new Promise(end => running.push(() => end(request))))
    const { host } = await createTestHost(1, admitted)
    await host.start()
    await host.dial(server.host.peerId, server.host.multiaddrs())
    const { requestsPerPeer } = networkLimits
    const request = Uint8Array.of(0, 0, 0, 1, 0, 0, 0, 1, 0, 7)
    const limits = { frameBytesMax: 1_024, queueBytesMax: 1_024, queueFramesMax: 16, inFlightMax: 16 }
    const ask = async (count: number): Promise<FramedStream> => {
      const raw = await host.openStream(server.host.peerId, host.protocol('fetch'))
      const stream = new FramedStream(raw, { ...limits, onFrame: () => {}, onEnd: () => {} })
      for (let sent = 0; sent < count; sent++) stream.send(request)
      await stream.drained()
      return stream
    }
    await ask(requestsPerPeer)
    await until(() => running.length === requestsPerPeer)
    const second = await ask(requestsPerPeer)
    await ask(1)
    await until(() => !second.isOpen)
    expect(running).toHaveLength(requestsPerPeer)
    for (const end of running.splice(0)) end()
    await until(() => running.length > 0)
    expect(running).toHaveLength(1)
  })

  it('of ours that wait are bounded, and fail when the peer goes', async () => {
    const { requests, asker, to } = await pair(() => new Promise(() => {}))
    const outcomes = Array.from({ length: networkLimits.requestsOutgoing + 1 }, () =>
      requests.request(to, numbered(1), generous).catch((error: MupibError) => error.code),
    )
    await expect(outcomes.at(-1)).resolves.toBe('rate_limited')
    asker.dropPeer(to, 'test')
    const codes = new Set(await Promise.all(outcomes.slice(0, -1)))
    expect(codes).toEqual(new Set(['unreachable']))
    await expect(requests.request(to, numbered(1), generous)).rejects.toMatchObject({ code: 'unreachable' })
  })

  it('cannot be made by clients, and malformed ones cost points', async () => {
    const admitted = admit({ 1: 'validator', 2: 'auditor', 3: 'validator', 4: 'validator' })
    const server = await createNode(1, admitted, async (_peerId, request) => request)
    const tooLarge = Buffer.alloc(4 + 9 + networkLimits.requestBytes + 1)
    tooLarge.writeUInt32BE(tooLarge.length - 4)
    for (const [number, bytes] of [
      [2, Uint8Array.of(0, 0, 0, 9, 0, 0, 0, 1, 0, 0, 0, 0, 9)],
      [3, Uint8Array.of(0, 0, 0, 2, 1, 1)],
      [4, tooLarge],
    ] as const) {
      const client = await createTestHost(number, admitted)
      await client.host.start()
      await client.host.dial(server.host.peerId, server.host.multiaddrs())
      const stream = await client.host.openStream(server.host.peerId, server.host.protocol('fetch'))
      if (stream.status === 'open') stream.send(bytes)
      await until(() => server.host.score.points(peerIdOf(number)) > 0)
    }
  })
})
