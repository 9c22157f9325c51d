// Lets a wallet's page call a bank or an auditor from any origin. A signature is the only credential, so a page gains
// nothing that its server could not do. But a browser also reaches services on loopback and behind firewalls,
// so only what wallets use is opened.
import type { FastifyInstance } from 'fastify'
import { standbyHeader } from './failover.ts'
import type { Access } from './rate-limit.ts'
import { signedHeaders } from './signed-http.ts'

/** The routes that a wallet calls without a signature. */
const unsignedRoutes: readonly unknown[] = ['/charters', '/enrolments', '/health', '/network', '/time']

const isForWallets = (url: string | undefined, access: Access | undefined): boolean =>
  access === 'anyone' ? unsignedRoutes.includes(url) : access?.includes('user') === true

const { certificate, signature, code } = signedHeaders

/** These do not depend on the request, so no cache can mix up the replies for different origins. */
const readable = {
  'access-control-allow-origin': '*',
  'access-control-expose-headers': [certificate, signature, code, standbyHeader].join(', '),
}

const preflight = {
  ...readable,
  'access-control-allow-headers': ['content-type', ...Object.values(signedHeaders)].join(', '),
  'access-control-max-age': '7200',
}

/** Call it before any route is added, and before the hook that admits requests, so that pages can read refusals too. */
export function allowWalletPages(server: FastifyInstance): void {
  server.addHook('onRequest', async ({ routeOptions: { url, config } }, reply) => {
    if (isForWallets(url, config.access)) reply.headers(readable)
  })
  server.addHook('onRoute', ({ url, method, config }) => {
    if (method === 'OPTIONS' || !isForWallets(url, config?.access) || server.hasRoute({ method: 'OPTIONS', url }))
      return
    server.options(url, { config: { access: 'anyone' } }, (_, reply) => reply.status(204).headers(preflight).send())
  })
}

/** Lets a page read that a standby serves no wallet. Call it before the hook that gives this refusal. */
export function allowWalletPagesAtStandby(server: FastifyInstance): void {
  server.addHook('onRequest', async ({ is404, method }, reply) => {
    if (is404 && method === 'OPTIONS') return reply.status(204).headers(preflight).send()
    if (is404) reply.headers(readable)
    return undefined
  })
}
