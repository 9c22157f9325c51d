// Which headers the reverse proxy passes on in each direction, and which it sets or rewrites.
//
// The proxy drops a client's own `Mupib-` headers, also on free paths, the payment itself, and passes. It drops headers that
// could lead a request past its price, and those that describe one connection. It rewrites a `Location` or
// `Content-Location` within the upstream's address. A response without a `Date` gets one.

import type { IncomingMessage } from 'node:http'
import { MupibError } from '../../../../proto/errors.ts'
import { isEventStream } from '../../../../proto/tabs/meter.ts'
import { headerNames } from '../../../../proto/x402/headers.ts'
import { chargesOf } from '../../tabs/paywall/charges.ts'
import { type Origin, originOf } from './origin.ts'
import { cookiePrefix, withoutPasses } from './passes.ts'
import { hopHeaders } from './sending.ts'
import type { CallInfo } from './types.ts'
import { chargeField } from './upstream-charge.ts'
import type { UpstreamHeaders } from './upstream-headers.ts'

export type ProxiedRequest = IncomingMessage & { readonly payment?: CallInfo }
type Headers = Record<string, string | string[]>

/** Returns the headers of a message without those that describe its connection. A repeated header keeps all its lines. */
export function endToEnd({ headers, rawHeaders }: IncomingMessage): [name: string, value: string | string[]][] {
  const named = (headers.connection ?? '').toLowerCase().split(/\s*,\s*/)
  const lines = new Map<string, string[]>()
  for (let at = 0; at < rawHeaders.length; at += 2) {
    const name = rawHeaders[at]!.toLowerCase()
    if (hopHeaders.includes(name) || named.includes(name)) continue
    if (!lines.has(name)) lines.set(name, [])
    lines.get(name)!.push(rawHeaders[at + 1]!)
  }
  lines.delete('content-length')
  return [...lines].map(([name, values]) => [name, values.length === 1 ? values[0]! : values])
}

/**
 * Returns the header with a message's length, whatever `Connection` names: a body without its length would pass for a second
 * message. It has to come last, because Node garbles a `Content-Disposition` beyond ASCII that follows it, or throws.
 */
const lengthOf = ({ headers: { 'content-length': length } }: IncomingMessage): Headers =>
  length === undefined ? {} : { 'content-length': length }

/** Headers that only the proxy may set. Servers in the style of CGI read other signs in a name as dashes. */
const ownHeaders = /^(mupib[^a-z0-9]|x[^a-z0-9]forwarded[^a-z0-9]|forwarded$|host$|expect$)/
/** Headers with which some frameworks route a request elsewhere than its first line says, and so past its price. */
const rerouting = /^x[^a-z0-9]((http[^a-z0-9])?method([^a-z0-9]override)?|(original|rewrite)[^a-z0-9]url)$/

/** Headers that would defeat the counting of tokens. With the second, llama.cpp writes on after a hang-up. */
const uncountable = /^(content-encoding|x-conversation-id)$/

/** Returns the headers that the upstream gets. `body` is set if the proxy counts tokens. Throws `bad_input`. */
export function requestHeaders(
  request: ProxiedRequest,
  trustsProxy: boolean,
  ofSeller: UpstreamHeaders | undefined,
  body?: Buffer,
): Headers {
  const { headers, socket, payment } = request
  const coding = headers['transfer-encoding']?.toLowerCase()
  if (coding && coding !== 'chunked') throw new MupibError('bad_input', 'the only transfer coding here is chunked')
  const passed = endToEnd(request).filter(
    ([name]) =>
      !ownHeaders.test(name) &&
      !rerouting.test(name) &&
      name !== headerNames.signature &&
      !(body && uncountable.test(name)),
  )
  const { scheme, host } = originOf(request, trustsProxy)
  return {
    ...Object.fromEntries(passed),
    ...(headers.cookie?.includes(cookiePrefix) && { cookie: withoutPasses(headers.cookie) }),
    ...(body && { 'content-type': 'application/json' }),
    ...ofSeller,
    'x-forwarded-for': [headers['x-forwarded-for'], socket.remoteAddress].filter(Boolean).join(', '),
    'x-forwarded-host': host,
    'x-forwarded-proto': scheme,
    ...(payment && {
      'mupib-payer': payment.user,
      'mupib-payment': payment.payment,
      'mupib-price': `${payment.price}`,
    }),
    // The paywall asks for this in the client's place where it counts a stream.
    ...(payment && (body || headers['accept-encoding'] === 'identity') && { 'accept-encoding': 'identity' }),
    ...(chargesOf(payment) && { te: 'trailers', connection: 'keep-alive, te' }),
    ...(body ? { 'content-length': `${body.length}` } : coding ? { 'transfer-encoding': coding } : lengthOf(request)),
  }
}

/** Returns the folder in an upstream's address, without a slash at its end. */
export const folderOf = (upstream: URL): string => upstream.pathname.replace(/\/$/, '')

/** Returns a reference to something of the upstream as one that leads through the paywall. Leaves any other as it is. */
function throughPaywall(reference: string, upstream: URL, client: Origin): string {
  const [, scheme = '', host, rest = ''] = /^(?:(?:(https?):)?\/\/([^/?#]*))?(.*)$/is.exec(reference)!
  const folder = folderOf(upstream)
  const isInFolder = rest.startsWith(folder) && /^([/?#]|$)/.test(rest.slice(folder.length))
  if (!isInFolder) return reference
  const path = rest.slice(folder.length).replace(/^(?!\/)/, '/')
  // After `/.`, a client does not take a path that begins with two slashes for the name of a host.
  const relative = /^\/[/\\]/.test(path) ? `/.${path}` : path
  if (host === undefined) return folder === '' ? reference : relative
  // An upstream that knows of the paywall names the client's host, with a scheme of its own choice.
  if (host === client.host) return reference.slice(0, reference.length - rest.length) + path
  const named = `${scheme || upstream.protocol.slice(0, -1)}://${host}`
  if (!URL.canParse(named) || new URL(named).host !== upstream.host) return reference
  const insistsOnTls = /https/i.test(scheme) && upstream.protocol === 'http:'
  return client.host === '' ? relative : `${insistsOnTls ? 'https' : client.scheme}://${client.host}${path}`
}

/** Returns the headers of an upstream's answer as the client gets them. */
export function responseHeaders(answer: IncomingMessage, upstream: URL, client: Origin): Headers {
  const forClient = endToEnd(answer).filter(([name]) => name !== chargeField)
  const passed = forClient.map(([name, value]) => {
    if (name !== 'location' && name !== 'content-location') return [name, value]
    const references = [value].flat().map(reference => throughPaywall(reference, upstream, client))
    return [name, references.length === 1 ? references[0] : references]
  })
  // nginx would otherwise hold events back, also on a free path.
  const unbuffered = isEventStream(answer.headers['content-type']) && { 'x-accel-buffering': 'no' }
  return { ...unbuffered, ...Object.fromEntries(passed), ...lengthOf(answer) }
}
