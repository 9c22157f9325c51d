// Limits that gossipsub lacks. It expects many peers, of which each matters little; here one of four may be an attacker.
import type { Stream } from '@libp2p/interface'
import { FrameDecoder } from './frames.ts'
import { networkLimits } from './limits.ts'
import type { TimeShares } from './time-shares.ts'

/**
 * Ends a stream whose peer has taken more than its share of the time. Control messages reach no validator of ours, and
 * gossipsub handles them in microtasks, so the time is taken until those are done. It gets whole frames, one at a time:
 * otherwise it would handle a million empty ones without a pause, and keep a whole packet for each byte of a long one.
 */
export function limitTime(stream: Stream, peerId: string, shares: TimeShares): Stream {
  let since: number | undefined
  const charge = (): void => {
    if (since !== undefined) since = shares.chargeSince(peerId, since, networkLimits.gossipRestoreMs)
    if (shares.waitMs(peerId) > networkLimits.peerDebtMs) stream.abort(new Error('too much gossip'))
  }
  const end = (): void => {
    charge()
    since = undefined
  }
  const begin = (): void => {
    if (since !== undefined) return
    since = performance.now()
    queueMicrotask(() => process.nextTick(end))
  }
  async function* frames(): AsyncGenerator<Uint8Array> {
    const decoder = new FrameDecoder(networkLimits.gossipFrameBytes)
    for await (const chunk of stream) {
      begin()
      decoder.push(chunk.subarray())
      for (let frame = decoder.nextWithVarint(); frame; frame = decoder.nextWithVarint()) {
        yield frame
        charge()
        if (stream.status === 'aborted') throw new Error('too much gossip')
      }
    }
  }
  // all that gossipsub uses of an inbound stream
  const used: Partial<Stream> = {
    [Symbol.asyncIterator]: frames,
    close: options => stream.close(options),
    abort: error => stream.abort(error),
  }
  return used as Stream
}
