// The address under which a client has reached the paywall.

import type { IncomingMessage } from 'node:http'

export interface Origin {
  readonly scheme: 'http' | 'https'
  /** With its port, if the client named one. Empty if the client named no host. */
  readonly host: string
}

/** Proxies in a row each add to such a header, so the client's side comes first. */
const firstOf = (list: string | string[] | undefined): string | undefined => list?.toString().split(',')[0]?.trim()

/** Takes the word of a front proxy only with `trustsProxy`, because any client can send the same headers. */
export function originOf({ headers, socket }: IncomingMessage, trustsProxy: boolean): Origin {
  const own = { scheme: 'encrypted' in socket ? 'https' : 'http', host: headers.host ?? headers[':authority'] ?? '' }
  const scheme = (trustsProxy && firstOf(headers['x-forwarded-proto'])) || own.scheme
  const host = (trustsProxy && firstOf(headers['x-forwarded-host'])) || String(own.host)
  return { scheme: scheme.toLowerCase() === 'https' ? 'https' : 'http', host }
}

/** Returns the origin for URLs that go back to the client. One that lies about TLS in a header misleads only itself. */
export function originForClient(request: IncomingMessage, trustsProxy: boolean): Origin {
  const origin = originOf(request, trustsProxy)
  return request.headers['x-forwarded-proto'] === 'https' ? { ...origin, scheme: 'https' } : origin
}
