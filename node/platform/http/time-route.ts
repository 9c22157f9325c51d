// `GET /time` at banks and auditors, for a device whose own clock may be wrong. The request is not signed, because that
// needs the right time.
import type { FastifyInstance } from 'fastify'
import type { Identity } from './identity.ts'
import { count, hex, object, route } from './schemas.ts'
import { nonceBytes, signReply, timeRequest } from './signed-http.ts'

const schema = route(
  "its time in milliseconds since 1970; the reply's signature covers the caller's nonce",
  object({ time: count }),
  { querystring: object({ nonce: hex(nonceBytes) }) },
)

export function addTimeRoute(server: FastifyInstance, identity: Identity): void {
  server.get<{ Querystring: { nonce: string } }>(
    '/time',
    { config: { access: 'anyone' }, schema },
    (request, reply) => {
      const body = JSON.stringify({ time: Date.now() })
      const signed = signReply(
        identity,
        timeRequest(identity.network, request.query.nonce),
        undefined,
        200,
        Buffer.from(body),
      )
      return reply.headers(signed).type('application/json').send(body)
    },
  )
}
