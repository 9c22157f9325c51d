// What the handler of a route needs: its declared request, its caller, and the status for its error. Commands import
// handlers along with a party's operations, so this file must not load Fastify.

import type { FastifyContextConfig, FastifyInstance, FastifyReply, FastifyRequest } from 'fastify'
import type { Certificate } from '../../../proto/certificates.ts'
import { MupibError } from '../../../proto/errors.ts'
import { ownFaults, toMupibError } from '../runtime/errors.ts'
import type { DeclaredRequest, HttpCall, RequestShape } from './request.ts'
import { route, type ValueOf } from './schemas.ts'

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

/** Returns the caller of a route that is not open to anybody. */
export function callerOf(request: FastifyRequest): Certificate {
  if (!request.caller) throw new MupibError('bad_signature', 'the request is not signed')
  return request.caller
}
