import * as fc from 'fast-check'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { encodeFrames, FrameDecoder, frameBytesAhead } from './frames.ts'

function decodeAll(decoder: FrameDecoder): Uint8Array[] {
  const frames: Uint8Array[] = []
  for (let frame = decoder.next(); frame !== undefined; frame = decoder.next()) frames.push(frame)
  return frames
}

function encode(frames: Uint8Array[]): Uint8Array {
  return encodeFrames(
    frames,
    frames.reduce((sum, frame) => sum + frame.byteLength, 0),
  )
}

describe('frames of libp2p', () => {
  it('come out whole and with their lengths, byte by byte', () => {
    const frames = [[0], [1, 7], [0xac, 0x02, ...Array(300).fill(0xff)]].map(bytes => Uint8Array.from(bytes))
    const decoder = new FrameDecoder(300)
    const received = [...Buffer.concat(frames)].flatMap(byte => {
      decoder.push(Uint8Array.of(byte))
      return decoder.nextWithVarint() ?? []
    })
    expect(received).toEqual(frames)
  })

  it.each([[[0xad, 0x02]], [[0x80, 0x80]]])('are refused as soon as their length is too large: %j', bytes => {
    const decoder = new FrameDecoder(300)
    decoder.push(Uint8Array.from(bytes))
    expect(() => decoder.nextWithVarint()).toThrow(expect.objectContaining({ code: 'too_large' }))
  })
})

describe('frames', () => {
  it('come out as they went in, however the bytes are cut', async () => {
    await fc.assert(
      fc.property(
        fc.array(fc.uint8Array({ minLength: 1, maxLength: 300 }), { maxLength: 30 }),
        fc.array(fc.integer({ min: 1, max: 50 }), { minLength: 1 }),
        (frames, cuts) => {
          const bytes = encode(frames)
          const decoder = new FrameDecoder(300)
          const received: Uint8Array[] = []
          for (let at = 0, cut = 0; at < bytes.byteLength; cut += 1) {
            const length = cuts[cut % cuts.length]!
            decoder.push(bytes.subarray(at, at + length))
            at += length
            if (cut % 3 === 0) received.push(...decodeAll(decoder))
          }
          received.push(...decodeAll(decoder))
          expect(received.map(frame => [...frame])).toEqual(frames.map(frame => [...frame]))
          expect(decoder.bufferedBytes).toBe(0)
        },
      ),
    )
  })

  it('refuse a frame over the limit as soon as its length is known, and an empty one', () => {
    const tooLarge = new FrameDecoder(10)
    tooLarge.push(Uint8Array.of(0, 0, 0, 11))
    expect(() => tooLarge.next()).toThrow(expect.objectContaining({ code: 'too_large' }))
    const empty = new FrameDecoder(10)
    empty.push(Uint8Array.of(0, 0, 0, 0))
    expect(() => empty.next()).toThrow(expect.objectContaining({ code: 'malformed' }))
  })

  it('take little more memory than was received, whatever length is announced', () => {
    const allocate = vi.spyOn(Buffer, 'allocUnsafeSlow')
    onTestFinished(() => allocate.mockRestore())
    const frame = Uint8Array.from({ length: 1_000_000 }, (_, at) => at % 251)
    const bytes = encode([frame])
    const decoder = new FrameDecoder(frame.length)
    allocate.mockClear()
    for (let end = 4; end < bytes.length; end += 1_000) {
      decoder.push(bytes.subarray(Math.max(0, end - 1_000), end))
      expect(decoder.next()).toBeUndefined()
      expect(decoder.bufferedBytes).toBe(end)
      expect(allocate.mock.lastCall?.[0] ?? 0).toBeLessThanOrEqual(Math.max(frameBytesAhead, 2 * end))
    }
    decoder.push(bytes.subarray(-1_000))
    expect(Buffer.compare(decoder.next()!, frame)).toBe(0)
    expect(allocate.mock.calls.length).toBeLessThan(8)
  })

  it('keep no packet alive', () => {
    const decoder = new FrameDecoder(300)
    decoder.push(encode([new Uint8Array(100), new Uint8Array(200)]))
    expect(decodeAll(decoder).map(({ buffer }) => buffer.byteLength)).toEqual([100, 200])
  })
})
