// Listens to a validator's /events (server-sent events, WHATWG HTML section 9.2) instead of polling.
import { Agent as HttpAgent, request as httpRequest, type IncomingMessage } from 'node:http'
import { Agent as HttpsAgent, request as httpsRequest } from 'node:https'
import { createParser } from 'eventsource-parser'
import { proxyAgentFor } from '../../node/platform/http/env-proxy.ts'
import { ValidatorAddress } from '../../node/platform/http/validator-address.ts'
import type { NodeEvent } from '../../node/validator/monitoring/http.ts'
import { MupibError } from '../../proto/errors.ts'

/** Most characters of one event. A validator of ours never sends more. */
const eventCharsMax = 1024 * 1024

/** Node's global agents would send a request for this machine to a proxy too, and its secret with it. */
const agents = { http: new HttpAgent(), https: new HttpsAgent() }

const ignore = (): void => {}

/**
 * Yields a node's events until the signal aborts or the node stops. The first has the type `status`. Throws
 * `unreachable` if nothing answers, and `permission` if the node's secret is missing or wrong.
 */
export async function* nodeEvents(http: ValidatorAddress | string, signal: AbortSignal): AsyncGenerator<NodeEvent> {
  const { url, headers } = (typeof http === 'string' ? new ValidatorAddress(http) : http).requestFor('/events')
  const agent = proxyAgentFor(url) ?? (url.protocol === 'https:' ? agents.https : agents.http)
  const request = (url.protocol === 'https:' ? httpsRequest : httpRequest)(url, { signal, headers, agent })
  // Node leaves nobody to hear of an abort that comes just as the response ends. A refused request's socket is used again.
  request.once('socket', socket => socket.off('error', ignore).on('error', ignore))
  let response: IncomingMessage
  try {
    response = await new Promise((resolve, reject) =>
      request.on('response', resolve).on('error', reject).on('close', reject).end(),
    )
  } catch (error) {
    if (signal.aborted) return
    throw new MupibError('unreachable', `nothing answers at ${http}`, { cause: error })
  }
  const events: NodeEvent[] = []
  const parser = createParser({
    maxBufferSize: eventCharsMax,
    onEvent: ({ data }) => events.push(JSON.parse(data)),
    onError: ({ type }) => {
      if (type === 'max-buffer-size-exceeded')
        throw new MupibError('too_large', `${http} sends an event without an end`)
    },
  })
  try {
    if (response.statusCode === 403) throw new MupibError('permission', `${url} needs the validator's secret`)
    if (response.statusCode !== 200) throw new MupibError('unreachable', `${url} answers ${response.statusCode}`)
    for await (const text of response.setEncoding('utf8')) {
      parser.feed(text)
      yield* events.splice(0)
    }
  } catch (error) {
    // a killed node resets the connection, which simply ends its events
    if (!signal.aborted && (error as NodeJS.ErrnoException).code !== 'ECONNRESET') throw error
  } finally {
    request.destroy()
  }
}
