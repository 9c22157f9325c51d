// Reuses the buffers of large encrypted packets. V8 collects its whole heap after every 64 MiB of new buffers, and a client
// encrypts each record once for every validator.
import type { Socket } from 'node:net'

/** The largest packet of Noise. Only packets of at least half that size come from the pool. */
const packetBytes = 65_535
const sparesMax = 64

const spares: ArrayBufferLike[] = []
/** Where the packet ends in each buffer that is in use. */
const lent = new WeakMap<ArrayBufferLike, number>()

/** Returns room for a packet, which the caller must fill completely. */
export function roomForPacket(length: number): Buffer {
  if (length < packetBytes / 2 || length > packetBytes) return Buffer.allocUnsafe(length)
  const buffer = spares.pop() ?? new ArrayBuffer(packetBytes)
  lent.set(buffer, length)
  return Buffer.from(buffer, 0, length)
}

/**
 * Takes a packet's buffer back once the socket has handed its last byte to the system. Bytes leave in order, so nothing
 * reads the buffer after that. A packet that was copied on its way, or never written, is left to the collector.
 */
export function reusePacketsOf(socket: Socket): void {
  const write = socket.write.bind(socket)
  socket.write = (chunk: Uint8Array): boolean => {
    const { buffer, byteOffset, length } = chunk
    if (lent.get(buffer) !== byteOffset + length) return write(chunk)
    lent.delete(buffer)
    return write(chunk, error => {
      if (!error && spares.length < sparesMax) spares.push(buffer)
    })
  }
}
