// The HTTP service of a party: JSON, signed requests and replies, errors with stable codes, run.json while it is
// ready, a graceful stop. A route is only for the party's own operator unless its `access` says otherwise.

import Fastify, { type FastifyInstance, type FastifyRequest } from 'fastify'
import { toJson } from '../../../proto/formatting.ts'
import { toMupibError } from '../runtime/errors.ts'
import { removeRunFile, writeRunFile } from '../runtime/run-file.ts'
import { shutDown } from '../runtime/shut-down.ts'
import { allowWalletPages } from './cors.ts'
import { requestError } from './handler.ts'
import { boundConnections, httpServerOptions } from './http-server.ts'
import type { CertificateChecks, Identity } from './identity.ts'
import { type HttpAddress, listenAsService, listenAt } from './listening.ts'
import { RequestAdmission } from './rate-limit.ts'
import { bodyLimits } from './request.ts'
import { schemaFault } from './schemas.ts'
import { signReply } from './signed-http.ts'
import type { ServerLog } from './tls.ts'

/** What a server needs to know about its party. */
export interface ServerOptions {
  readonly identity: Identity
  readonly checks: CertificateChecks
}

/** Creates a server without routes. Every reply goes through `toJson`, and is signed if the request was. */
export function createServer({ identity, checks }: ServerOptions): FastifyInstance {
  // bodies are used exactly as signed: no properties are removed, and no types converted
  const ajv = { customOptions: { ...httpServerOptions.ajv.customOptions, removeAdditional: false, coerceTypes: false } }
  const server = Fastify({ ...httpServerOptions, bodyLimit: bodyLimits.usual, ajv })
  const admission = new RequestAdmission(identity, checks, boundConnections(server.server))
  server.decorate('scan', (request, run) => admission.scan(request, run))
  server.decorateRequest('caller', undefined)
  server.decorateRequest('signed', undefined)
  server.decorateRequest('isCopy', false)
  // Fastify's own parsers check no signatures
  server.removeAllContentTypeParsers()
  server.addContentTypeParser('application/json', admission.parse.bind(admission))
  server.setSchemaErrorFormatter(schemaFault)
  server.setReplySerializer(payload => toJson(payload))
  // schemas of replies are only documentation; otherwise each start would compile serializers that nothing calls
  server.setSerializerCompiler(() => toJson)
  // a wallet in a browser pays through paywalls, and calls no till
  if (identity.certificate.role !== 'vendor') allowWalletPages(server)
  server.addHook('onRequest', (request, reply) => admission.admit(request, reply))
  const noteFailure = (error: unknown, request: FastifyRequest): ReturnType<typeof requestError> => {
    const { status, failure } = requestError(error)
    if (status < 500) admission.refused(request)
    return { status, failure }
  }
  server.addHook('onRoute', route => {
    const { handler } = route
    route.handler = (request, reply) =>
      admission.handle(request, async () => {
        try {
          return await handler.call(server, request, reply)
        } catch (error) {
          // before a copy of the request gets its turn
          noteFailure(error, request)
          throw error
        }
      })
  })
  server.addHook('onSend', async (request, reply, payload) => {
    const text = typeof payload === 'string' ? payload : ''
    admission.sending(request, reply, text.length)
    if (request.signed === undefined) return payload
    const body = Buffer.from(text)
    reply.headers(signReply(identity, request.signed, request.caller, reply.statusCode, body))
    return payload
  })
  server.setErrorHandler((error, request, reply) => {
    const { status, failure } = noteFailure(error, request)
    return reply.status(status).send({ error: failure.toJSON() })
  })
  // the hooks refuse unknown routes
  server.setNotFoundHandler(() => {})
  return server
}

/** Listens and returns the address. Throws `port_taken`, `permission`, `bad_config`. */
export const listen = (server: FastifyInstance, http: { host: string; port: number }): Promise<string> =>
  listenAt(server, http).catch(error => {
    throw toMupibError(error)
  })

/** What `runService` needs. */
export interface Service {
  readonly server: FastifyInstance
  readonly peerId: string
  /** Rejects if the service cannot continue. */
  readonly failed: Promise<never>
  close(): Promise<void>
}

/** A service that ends by itself. */
export interface PassingService extends Omit<Service, 'failed'> {
  /** Called once the service listens. */
  work(): Promise<unknown>
}

/**
 * Runs a service until SIGINT or SIGTERM, or until it fails or is done: listens, writes run.json, and closes everything in
 * order. Throws why it could not start or continue.
 */
export async function runService(
  service: Service | PassingService,
  home: { readonly http: HttpAddress; readonly runFile: string },
  onReady: (url: string) => void,
  log: ServerLog = { info() {}, warn() {} },
): Promise<'stopped' | 'done'> {
  let isDone = false
  const { promise: stopped, resolve: stop } = Promise.withResolvers<void>()
  process.once('SIGINT', stop)
  process.once('SIGTERM', stop)
  const run = async (): Promise<void> => {
    const { http, https } = await listenAsService(service.server, home.http, log).catch(error => {
      throw toMupibError(error)
    })
    const startedAt = new Date().toISOString()
    writeRunFile(home.runFile, { pid: process.pid, startedAt, peerId: service.peerId, multiaddrs: [], http })
    onReady(https ?? http)
    const ended = 'work' in service ? service.work() : service.failed
    isDone = await Promise.race([stopped.then(() => false), ended.then(() => true)])
  }
  // what ended the service comes first, so it is reported rather than an error while stopping it
  await shutDown(
    run,
    () => process.removeListener('SIGINT', stop),
    () => process.removeListener('SIGTERM', stop),
    () => removeRunFile(home.runFile),
    () => service.server.close(),
    () => service.close(),
  )
  return isDone ? 'done' : 'stopped'
}
