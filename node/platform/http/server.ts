// The HTTP service of a party: JSON, signed requests and replies, errors with stable codes, run.json while it is
// ready, a graceful stop. A route is only for the party's own operator unless its `access` says otherwise.

import Fastify, {
  type FastifyContextConfig,
  type FastifyInstance,
  type FastifyReply,
  type FastifyRequest,
} from 'fastify'
import type { Certificate } from '../../../proto/certificates.ts'
import { MupibError } from '../../../proto/errors.ts'
import { toJson } from '../../../proto/formatting.ts'
import { ownFaults, toMupibError } from '../runtime/errors.ts'
import { removeRunFile, writeRunFile } from '../runtime/run-file.ts'
import { shutDown } from '../runtime/shut-down.ts'
import { allowWalletPages } from './cors.ts'
import { boundConnections, httpServerOptions } from './http-server.ts'
import type { CertificateChecks, Identity } from './identity.ts'
import { type HttpAddress, listenAsService, listenAt } from './listening.ts'
import { RequestAdmission } from './rate-limit.ts'
import { bodyLimits, type DeclaredRequest, type HttpCall, type RequestShape } from './request.ts'
import { route, schemaFault, type ValueOf } from './schemas.ts'
import { signReply } from './signed-http.ts'
import type { ServerLog } from './tls.ts'

/** What a server needs to know about its party. */
export interface ServerOptions {
  readonly identity: Identity
  readonly checks: CertificateChecks
}

/** A request as its handler gets it, with the types that follow from its schemas. */
type Received<Shape extends RequestShape> = FastifyRequest<{
  Params: ValueOf<Shape['params']>
  Querystring: ValueOf<Shape['query']>
  Body: Shape extends { isDecoded: true } ? unknown : ValueOf<Shape['body']>
}>

/** Adds the route of a declared request (request.ts). `config` has what only the service knows, such as the cost. */
export function handle<Shape extends RequestShape>(
  server: FastifyInstance,
  declared: DeclaredRequest<Shape>,
  handler: (request: Received<Shape>, reply: FastifyReply) => unknown,
  config: FastifyContextConfig = {},
): void {
  const { at, summary, access, isScan, params, query, body, isDecoded, bodyLimit, answer } = declared
  const [method, url] = at.split(' ') as [HttpCall[0], string]
  const schema = route(summary, answer, {
    ...(params && { params }),
    ...(query && { querystring: query }),
    ...(body && { body }),
  })
  server.route({
    method,
    url,
    config: { access, ...(isScan && { isScan }), ...(isDecoded && { description: schema }), ...config },
    ...(!isDecoded && { schema }),
    ...(bodyLimit && { bodyLimit }),
    handler: handler as never,
  })
}

const statusOf = (error: MupibError): number => {
  switch (error.code) {
    case 'not_found':
    case 'undecided':
    case 'no_account':
      return 404
    case 'bad_signature':
    case 'bad_certificate':
    case 'certificate_dead':
      return 401
    case 'wrong_role':
    case 'permission':
      return 403
    case 'pruned':
      return 410
    case 'too_large':
      return 413
    case 'conflict':
    case 'name_taken':
    case 'insufficient_funds':
    case 'too_early':
    case 'too_late':
    case 'already_settled':
    case 'claim_low':
    case 'not_refundable':
    case 'account_frozen':
    case 'account_closed':
    case 'not_empty':
    case 'unknown_cursor':
      return 409
    case 'rate_limited':
      return 429
    case 'unreachable':
    case 'timeout':
    case 'stopped':
    case 'too_many_files':
    case 'not_owner':
      return 503
    default:
      return ownFaults.includes(error.code) ? 500 : 400
  }
}

/** Converts a handler's error to a reply. */
export function requestError(error: unknown): { status: number; failure: MupibError } {
  const status = (error as { statusCode?: unknown }).statusCode
  if (error instanceof MupibError || typeof status !== 'number' || status >= 500) {
    const failure = toMupibError(error)
    return { status: statusOf(failure), failure }
  }
  const code = status === 413 ? 'too_large' : status === 404 ? 'not_found' : 'bad_input'
  return { status, failure: new MupibError(code, (error as Error).message) }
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

/** Returns the caller of a route that is not open to anybody. */
export function callerOf(request: FastifyRequest): Certificate {
  if (!request.caller) throw new MupibError('bad_signature', 'the request is not signed')
  return request.caller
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
