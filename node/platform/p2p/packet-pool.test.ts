// Reused packets on a real socket whose reader is slow.
import { once } from 'node:events'
import net from 'node:net'
import { expect, it, onTestFinished } from 'vitest'
import { reusePacketsOf, roomForPacket } from './packet-pool.ts'

it('reuses a buffer, but never before a slow reader can have all of it', async () => {
  const server = net.createServer({ pauseOnConnect: true }).listen(0, '127.0.0.1')
  await once(server, 'listening')
  const sender = net.connect(server.address().port, '127.0.0.1')
  const [[reader]] = await Promise.all([once(server, 'connection'), once(sender, 'connect')])
  onTestFinished(() => void server.close())
  reusePacketsOf(sender)

  const [length, packets, buffers] = [60_000, 600, new Set()]
  let received: Promise<Buffer[]> | undefined
  let mostWaiting = 0
  for (let packet = 0; packet < packets; packet++) {
    const room = roomForPacket(length).fill(packet % 251)
    buffers.add(room.buffer)
    // libp2p may cut a packet anywhere.
    for (const piece of [room.subarray(0, packet), room.subarray(packet)]) sender.write(piece)
    mostWaiting = Math.max(mostWaiting, sender.writableLength)
    if (packet === 400) received = reader.toArray()
    await new Promise(setImmediate)
  }
  sender.end()

  const bytes = Buffer.concat(await received)
  const sent = Buffer.concat(Array.from({ length: packets }, (_, packet) => Buffer.alloc(length, packet % 251)))
  expect(bytes.equals(sent)).toBe(true)
  expect(mostWaiting).toBeGreaterThan(10 * length)
  expect(buffers.size).toBeLessThan(packets)
})
