// Where a service listens: the `http` setting of its config, with or without TLS.
import { once } from 'node:events'
import type { Server } from 'node:net'
import type { FastifyInstance } from 'fastify'
import { MupibError } from '../../../proto/errors.ts'
import { createTlsFront, reloadOnHangUp, type ServerLog, type TlsFiles } from './tls.ts'

export interface HttpAddress {
  readonly host: string
  /** 0 lets the system choose. */
  readonly port: number
  readonly tls?: TlsFiles | undefined
  /** A proxy in front ends TLS. */
  readonly behindProxy?: boolean | undefined
}

/** The URLs of a service that listens. */
export interface Listening {
  /** Without TLS. If the service has a certificate, this is a second port on loopback, for its operator's commands. */
  readonly http: string
  readonly https?: string
}

/** Any port, because a tunnel to another machine has its own. */
const loopback = /^(127(\.\d{1,3}){3}|localhost|\[::1\])(:\d{1,5})?$/

/** Returns whether a server that listens at this host is reached only from its own machine. */
export const isLoopback = (host: string): boolean => loopback.test(host) || host === '::1'

/** Runs `listen` and returns the URL of `server`. Throws `port_taken`, `permission`, `bad_config`, or the system's own error. */
async function bind(
  scheme: 'http' | 'https',
  server: Server,
  { host: name, port }: HttpAddress,
  listen: (address: { host: string; port: number }) => Promise<unknown>,
): Promise<string> {
  // Fastify would start a second server for the name's other address, and none of our limits would apply there.
  const host = name === 'localhost' ? '127.0.0.1' : name
  try {
    await listen({ host, port })
  } catch (cause) {
    const { code } = cause as NodeJS.ErrnoException
    // `::` means every address of both families, and a kernel without IPv6 has only those of IPv4.
    if (code === 'EAFNOSUPPORT' && host === '::') return bind(scheme, server, { host: '0.0.0.0', port }, listen)
    if (code === 'EAFNOSUPPORT' || code === 'EADDRNOTAVAIL' || code === 'ENOTFOUND')
      throw new MupibError('bad_config', `cannot listen on ${host}: this machine has no such address`, { cause })
    if (code === 'EADDRINUSE')
      throw new MupibError('port_taken', `something else listens on ${host}:${port}`, {
        hint: 'choose another http port in the config, or 0',
        cause,
      })
    if (code === 'EACCES') throw new MupibError('permission', `may not listen on ${host}:${port}`, { cause })
    throw cause
  }
  const bound = server.address()
  return `${scheme}://${host.includes(':') ? `[${host}]` : host}:${typeof bound === 'object' && bound ? bound.port : port}`
}

/** Listens without TLS and returns the server's URL. Throws `port_taken`, `permission`, `bad_config`, or the system's error. */
export const listenAt = (server: FastifyInstance, address: HttpAddress): Promise<string> =>
  bind('http', server.server, address, where => server.listen(where))

type Exposure = Omit<HttpAddress, 'port'>

const isInTheClear = ({ host, tls, behindProxy }: Exposure): boolean => !tls && !behindProxy && !isLoopback(host)

const configHint =
  'name a certificate as "http.tls" in config.json, or set "http.behindProxy" if a proxy in front ends TLS; see docs/operating/deploy.md#tls'

/** Throws `bad_config` if purchases would cross a network readable: banks, auditors and tills do not start then. */
export function checkEncrypted(address: Exposure, hint = configHint): void {
  if (isInTheClear(address))
    throw new MupibError('bad_config', `without TLS on ${address.host}, anybody on the way could read every request`, {
      hint,
    })
}

/** Listens as a service's config says. Throws like `listenAt`, and `bad_config` if the certificate is unusable. */
export async function listenAsService(
  server: FastifyInstance,
  address: HttpAddress,
  log: ServerLog,
): Promise<Listening> {
  // Only a validator gets this far without TLS, because its pages take no part in a purchase.
  if (isInTheClear(address)) log.warn({ event: 'no_tls' }, `anybody on the way can read the pages on ${address.host}`)
  if (!address.tls) return { http: await listenAt(server, address) }
  const { front, close } = createTlsFront(server.server, address.tls, log)
  server.addHook('onClose', close)
  const http = await listenAt(server, { host: '127.0.0.1', port: 0 })
  const https = await bind('https', front, address, where => once(front.listen(where), 'listening'))
  reloadOnHangUp(front, address.tls, log)
  return { http, https }
}
