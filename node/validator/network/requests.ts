// Requests and answers between validators, many at a time on one stream for each ordered pair. A frame is id (u32),
// kind (u8), then for a request the size of the largest acceptable answer (u32) and its bytes, for an answer its
// bytes, for a refusal an error code.

import { type ErrorCode, errorCodes, MupibError } from '../../../proto/errors.ts'
import { limits } from '../../../proto/limits.ts'
import { FramedStream, isPeersFault } from '../../platform/p2p/framed-stream.ts'
import type { Host } from '../../platform/p2p/host.ts'
import { networkLimits } from '../../platform/p2p/limits.ts'
import { createOutgoing } from '../../platform/p2p/outgoing.ts'
import { isNode, nodeRoles } from '../../platform/p2p/places.ts'
import { PeerTimeLimiter } from '../../platform/p2p/time-shares.ts'
import { KeyedMutex } from '../../platform/runtime/mutex.ts'

const kinds = { request: 0, answer: 1, refusal: 2 } as const
const headerBytes = 5
const requestHeaderBytes = headerBytes + 4
const frameBytesMax = limits.fetchBytes + headerBytes

export interface RequestsOptions {
  host: Host
  /** Uniform in [0, 1). */
  random: () => number
  /**
   * Answers a peer's request. If it rejects with a MupibError, the code is sent as a refusal; `malformed` and
   * `too_large` also cost the peer points.
   */
  onRequest: (peerId: string, request: Uint8Array) => Promise<Uint8Array>
  /** One more peer can be asked. */
  onReachable?: (peerId: string) => void
}

export interface RequestOptions {
  /** How long the peer may send nothing while its answer is awaited. */
  silenceMs: number
  /** How long the whole answer may take before its transfer is cut off. */
  timeoutMs: number
  maxResponseBytes: number
}

export interface Requests {
  /**
   * Sends a request. Throws `unreachable` (no stream, or the peer disconnected), `timeout`, `too_large` (the answer),
   * `rate_limited` (too many of our requests wait for this peer), or the code with which the peer refused.
   */
  request(peerId: string, request: Uint8Array, options: RequestOptions): Promise<Uint8Array>
  /** Returns the peers that can be asked now. */
  reachablePeers(): string[]
  stop(): Promise<void>
}

interface Waiting {
  maxResponseBytes: number
  settle: (outcome: Uint8Array | MupibError) => void
}

function encode(id: number, kind: number, ...parts: Uint8Array[]): Uint8Array {
  const frame = new Uint8Array(headerBytes + parts.reduce((sum, part) => sum + part.byteLength, 0))
  new DataView(frame.buffer).setUint32(0, id)
  frame[4] = kind
  let at = headerBytes
  for (const part of parts) {
    frame.set(part, at)
    at += part.byteLength
  }
  return frame
}

function encodeRefusal(id: number, code: ErrorCode): Uint8Array {
  return encode(id, kinds.refusal, new TextEncoder().encode(code))
}

function header(frame: Uint8Array): { id: number; kind: number; view: DataView } {
  if (frame.byteLength < headerBytes) throw new MupibError('malformed', 'a fetch frame shorter than its header')
  const view = new DataView(frame.buffer, frame.byteOffset, frame.byteLength)
  return { id: view.getUint32(0), kind: view.getUint8(4), view }
}

function toErrorCode(bytes: Uint8Array): ErrorCode {
  const code = new TextDecoder().decode(bytes.subarray(0, 64))
  return errorCodes.find(known => known === code) ?? 'refused'
}

export async function createRequests(options: RequestsOptions): Promise<Requests> {
  const { host } = options
  const protocol = host.protocol('fetch')
  const incoming = new Map<string, FramedStream>()
  const ofAll = new KeyedMutex<'all'>(networkLimits.requestsTotal)
  // A stream's limit is not enough: a peer can replace its stream while the requests of the old one still run.
  const ofPeer = new KeyedMutex<string>(networkLimits.requestsPerPeer)
  const shares = new PeerTimeLimiter()

  const compute = async (peerId: string, stream: FramedStream, request: Uint8Array): Promise<Uint8Array> => {
    // Requests that rested together must not all go on: the first may use up the share again.
    while (shares.waitMs(peerId) > 0) await shares.rest(peerId)
    return ofAll.run('all', async () => {
      if (!stream.isOpen) return new Uint8Array()
      const begun = performance.now()
      const response = options.onRequest(peerId, request)
      // Most answers are read at once, and the peer's next request follows in the same tick.
      const rest = shares.chargeSince(peerId, begun, networkLimits.requestChargeMs)
      return response.finally(() => shares.chargeSince(peerId, rest, networkLimits.requestChargeMs))
    })
  }

  const answer = async (peerId: string, stream: FramedStream, frame: Uint8Array): Promise<void> => {
    const { id, kind, view } = header(frame)
    if (kind !== kinds.request || frame.byteLength < requestHeaderBytes)
      throw new MupibError('malformed', 'a fetch frame that is no request')
    const request = frame.subarray(requestHeaderBytes)
    const responseBytesMax = Math.min(view.getUint32(headerBytes), limits.fetchBytes)
    let reply: Uint8Array
    try {
      const response = await ofPeer.run(peerId, () => compute(peerId, stream, request))
      reply =
        response.byteLength <= responseBytesMax ? encode(id, kinds.answer, response) : encodeRefusal(id, 'too_large')
    } catch (error) {
      const code = error instanceof MupibError ? error.code : 'bug'
      if (code === 'malformed' || code === 'too_large') {
        host.penalize(peerId, networkLimits.penaltyMalformed, `request_${code}`)
      }
      if (code === 'bug') host.log({ kind: 'request_failed', peerId, reason: String(error) })
      reply = encodeRefusal(id, code)
    }
    if (!stream.isOpen) return
    stream.send(reply)
    // counts as in flight until written, so a peer that does not read gets no more answers computed
    await stream.drained()
  }

  await host.handle(protocol, nodeRoles, (raw, peerId) => {
    const stream: FramedStream = new FramedStream(raw, {
      frameBytesMax,
      readBytesMax: requestHeaderBytes + networkLimits.requestBytes,
      queueBytesMax: (networkLimits.requestsPerPeer + 1) * frameBytesMax,
      queueFramesMax: networkLimits.requestsPerPeer + 1,
      inFlightMax: networkLimits.requestsPerPeer,
      onFrame: frame => answer(peerId, stream, frame),
      onEnd(end) {
        if (incoming.get(peerId) === stream) incoming.delete(peerId)
        if (isPeersFault(end) || end === 'handler')
          host.penalize(peerId, networkLimits.penaltyMalformed, `fetch_${end}`)
      },
    })
    const earlier = incoming.get(peerId)
    incoming.set(peerId, stream)
    earlier?.abort('local')
  })

  const waitingByPeer = new Map<string, Map<number, Waiting>>()
  /** Requests on the stream to each peer that it has not answered, including those that timed out. */
  const unanswered = new Map<string, number>()
  let lastId = 0

  const onAnswer = (peerId: string, frame: Uint8Array): void => {
    const { id, kind } = header(frame)
    if (kind === kinds.request) throw new MupibError('malformed', 'a request where an answer is expected')
    // Answers count against no share of the time, so their number has to be limited.
    const owed = unanswered.get(peerId)
    if (!owed) throw new MupibError('malformed', 'more answers than requests')
    unanswered.set(peerId, owed - 1)
    // an answer that nobody waits for arrived after its timeout
    const waiting = waitingByPeer.get(peerId)?.get(id)
    if (waiting === undefined) return
    const body = frame.subarray(headerBytes)
    if (kind === kinds.refusal)
      waiting.settle(new MupibError(toErrorCode(body), 'the peer refuses the request', { peerId }))
    else if (body.byteLength <= waiting.maxResponseBytes) waiting.settle(body)
    else {
      waiting.settle(
        new MupibError(
          'too_large',
          `an answer of ${body.byteLength} bytes where ${waiting.maxResponseBytes} were asked for`,
          { peerId },
        ),
      )
      host.penalize(peerId, networkLimits.penaltyMalformed, 'answer_too_large')
    }
  }

  const outgoing = createOutgoing({
    host,
    protocol,
    random: options.random,
    isWanted: peerId => isNode(host.roleOf(peerId)),
    framing: peerId => ({
      frameBytesMax,
      queueBytesMax: networkLimits.requestsOutgoing * (networkLimits.requestBytes + requestHeaderBytes),
      queueFramesMax: networkLimits.requestsOutgoing,
      onFrame: frame => onAnswer(peerId, frame),
    }),
    onUp(peerId) {
      waitingByPeer.set(peerId, new Map())
      options.onReachable?.(peerId)
    },
    onDown(peerId, end) {
      const waiting = waitingByPeer.get(peerId)
      waitingByPeer.delete(peerId)
      unanswered.delete(peerId)
      if (isPeersFault(end) || end === 'handler') host.penalize(peerId, networkLimits.penaltyMalformed, `fetch_${end}`)
      for (const { settle } of [...(waiting?.values() ?? [])])
        settle(new MupibError('unreachable', `${peerId} went away`, { peerId }))
    },
  })

  return {
    request(peerId, request, { silenceMs, timeoutMs, maxResponseBytes }) {
      if (request.byteLength > networkLimits.requestBytes) {
        return Promise.reject(
          new MupibError(
            'bug',
            `a request of ${request.byteLength} bytes cannot be sent: at most ${networkLimits.requestBytes}`,
          ),
        )
      }
      const stream = outgoing.get(peerId)
      const waiting = waitingByPeer.get(peerId)
      if (stream === undefined || waiting === undefined)
        return Promise.reject(new MupibError('unreachable', `no stream to ${peerId}`, { peerId }))
      if (waiting.size >= networkLimits.requestsOutgoing) {
        return Promise.reject(new MupibError('rate_limited', `${waiting.size} requests wait for ${peerId}`, { peerId }))
      }
      lastId = (lastId + 1) >>> 0
      const id = lastId
      unanswered.set(peerId, (unanswered.get(peerId) ?? 0) + 1)
      return new Promise((resolve, reject) => {
        const begunAt = performance.now()
        const giveUpAt = begunAt + timeoutMs
        const watch = (): void => {
          const now = performance.now()
          const until = Math.min(giveUpAt, Math.max(begunAt, stream.heardAt) + silenceMs)
          if (now < until) {
            timer = setTimeout(watch, until - now)
            return
          }
          waiting
            .get(id)
            ?.settle(new MupibError('timeout', `no answer after ${Math.round(now - begunAt)} ms`, { peerId }))
          // Otherwise, what is still on its way would delay the next answer.
          if (now >= giveUpAt) stream.abort('local')
        }
        let timer = setTimeout(watch, Math.min(silenceMs, timeoutMs))
        waiting.set(id, {
          maxResponseBytes,
          settle(outcome) {
            clearTimeout(timer)
            waiting.delete(id)
            if (outcome instanceof MupibError) reject(outcome)
            else resolve(outcome)
          },
        })
        const responseBytesMax = new Uint8Array(4)
        new DataView(responseBytesMax.buffer).setUint32(0, maxResponseBytes)
        if (!stream.send(encode(id, kinds.request, responseBytesMax, request)))
          waiting.get(id)?.settle(new MupibError('unreachable', `no stream to ${peerId}`, { peerId }))
      })
    },
    reachablePeers: () => [...outgoing.entries()].map(([peerId]) => peerId),
    async stop() {
      await host.unhandle(protocol)
      await outgoing.stop()
      for (const stream of [...incoming.values()]) stream.abort('local')
    },
  }
}
