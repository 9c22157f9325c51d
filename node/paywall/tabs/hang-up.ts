// Tells which side has ended a connection before its response was whole. A buyer must not be able to make its own
// hang-up look like a failure of the seller, so every doubt counts against the buyer.
import type { ServerResponse } from 'node:http'
import type { Socket } from 'node:net'
import type { Side } from '../../till/tabs/tab.ts'

/** A buyer can send several calls on one connection, and have it closed by ending any of them. */
const closedForBuyer = new WeakSet<Socket>()

export function closeConnection({ req: { socket } }: ServerResponse, by: Side): void {
  if (by === 'buyer' && !socket.destroyed) closedForBuyer.add(socket)
  socket.destroy()
}

/**
 * Calls `onEnd` when the handler destroys a response, and when its connection closes, which also happens to a whole one.
 * Call this before the handler runs, because the handler's own listeners may destroy the response after a hang-up.
 */
export function watchConnection(response: ServerResponse, onEnd: (by: Side) => void): void {
  const { socket } = response.req
  const { bytesRead } = socket
  const destroy = response.destroy.bind(response)
  response.destroy = error => {
    if (!socket.destroyed && !socket.readableEnded) onEnd('seller')
    return destroy(error)
  }
  // A server with a timeout closes the socket of a buyer who has stopped reading.
  const onTimeout = (): unknown => socket.writableLength > 0 && closedForBuyer.add(socket)
  socket.prependListener('timeout', onTimeout)
  response.once('close', () => {
    socket.off('timeout', onTimeout)
    // Express closes the socket if a handler throws midway, and so does a server that stops. Node also closes it without
    // an error for some bytes that a buyer can send.
    const isSilent = !socket.readableEnded && !socket.errored && socket.bytesRead === bytesRead
    onEnd(isSilent && !closedForBuyer.has(socket) ? 'seller' : 'buyer')
  })
}
