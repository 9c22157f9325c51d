// Reads the body of a request for its hash, and leaves it in the request for the handler.

import type { IncomingMessage } from 'node:http'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { MupibError } from '../../../../proto/errors.ts'

/** Returns the bytes that stand for a body which a framework has parsed. */
export const bytesOfParsed = (body: unknown): Buffer =>
  body instanceof Uint8Array
    ? Buffer.from(body)
    : Buffer.from(typeof body === 'string' ? body : (JSON.stringify(body) ?? ''))

const tooLarge = (bytesMax: number): MupibError =>
  new MupibError('too_large', `the body of a paid request has at most ${bytesMax} bytes here`)

/** Makes a request look unread again. Hono, like `fetch`, refuses a body of which Node says that somebody has read it. */
function putBack(request: IncomingMessage, body: Buffer): void {
  request.unshift(body)
  const get = (): boolean => request.readableLength < body.length
  Object.defineProperty(request, 'readableDidRead', { configurable: true, get })
}

/** Returns the whole body. Throws `too_large`, `stopped` if the client leaves, and `usage` if it was read and not kept. */
export async function peekBody(request: IncomingMessage & { body?: unknown }, bytesMax: number): Promise<Buffer> {
  const length = Number(request.headers['content-length'] ?? Number.NaN)
  const isChunked = request.headers['transfer-encoding'] !== undefined || request.httpVersionMajor > 1
  if (!(length > 0 || isChunked)) return Buffer.alloc(0)
  if (length > bytesMax) throw tooLarge(bytesMax)
  if (request.readableDidRead || request.readableEnded) {
    if (request.body !== undefined) return bytesOfParsed(request.body)
    throw new MupibError('usage', 'the body was read before the paywall saw it', { hint: 'put the paywall first' })
  }
  // Lets the parser finish what has arrived. A listener that came just before an empty body's end would use that end up.
  await nextTurn()
  return new Promise((resolve, reject) => {
    const chunks: Buffer[] = []
    let bytes = 0
    const finish = (result: Buffer | MupibError): true => {
      request.off('readable', read).off('close', leave)
      if (result instanceof MupibError) reject(result)
      else resolve(result)
      return true
    }
    const leave = (): true => finish(new MupibError('stopped', 'the client has left'))
    /** Returns whether it is done. Asks only for bytes that are there, because a read at the end would emit 'end'. */
    const read = (): boolean => {
      if (request.readableLength > 0) {
        bytes += request.readableLength
        chunks.push(request.read(request.readableLength))
      }
      if (bytes > bytesMax) return finish(tooLarge(bytesMax))
      if (!request.complete && bytes !== length) return request.destroyed && leave()
      const body = Buffer.concat(chunks)
      finish(body)
      putBack(request, body)
      return true
    }
    if (!read()) request.on('readable', read).on('close', leave)
  })
}
