// The till's HTTP routes for channels: clients offer terms and show openings, the operator lists and closes channels.
// Payments do not come this way, but over a stream (vendor.ts).
import type { FastifyInstance } from 'fastify'
import { fromHex, toHex } from '../../../proto/bytes.ts'
import { decodeTerms } from '../../../proto/channel/terms.ts'
import { limits } from '../../../proto/limits.ts'
import { terms as termsSchema } from '../../common/channel/escrow/schemas.ts'
import { channelWork } from '../../common/channel/limits.ts'
import { addOperationRoutes } from '../../common/http/operation.ts'
import { anyHex, count, hex, object, report, route } from '../../common/http/schemas.ts'
import { bodyLimits, callerOf } from '../../common/http/server.ts'
import { channelOperations } from '../operations.ts'
import type { StreamChannels } from './streams.ts'

/** Options of a route that clients post to. `work` is what a request costs, in signature checks. */
const ofClient = (work: number, schema: object) =>
  ({ config: { access: ['user'], work: () => work }, schema, bodyLimit: bodyLimits.payment }) as const

export function addChannelRoutes(server: FastifyInstance, channels: StreamChannels): void {
  server.post<{ Body: Record<'terms' | 'client', string> }>(
    '/channels',
    ofClient(
      channelWork.offer,
      route("signs a channel's terms that the caller has signed", object({ vendor: hex(64) }), {
        body: object({ terms: termsSchema, client: hex(64) }),
      }),
    ),
    async request => {
      const [terms, signature] = [decodeTerms(fromHex(request.body.terms)), fromHex(request.body.client)]
      return { vendor: toHex(await channels.accept(callerOf(request), terms, signature)) }
    },
  )
  server.post<{ Params: { channel: string }; Body: { answer: string } }>(
    '/channels/:channel/opening',
    ofClient(
      channelWork.opening,
      route("takes the ledger's answer that a channel is open", report, {
        params: object({ channel: hex(32) }),
        body: object({ answer: anyHex(limits.clientFrameBytes) }),
      }),
    ),
    request => channels.opened(request.params.channel, callerOf(request).facts.publicKey, request.body.answer),
  )
  server.post<{ Params: { channel: string }; Body: { index: number; client: string } }>(
    '/channels/:channel/consent',
    ofClient(
      channelWork.consent,
      route("takes the caller's signature on a joint close, for a channel that no claim of the till settles", report, {
        params: object({ channel: hex(32) }),
        body: object({ index: { ...count, maximum: limits.channelPayments }, client: hex(64) }),
      }),
    ),
    async request => {
      const consent = { index: request.body.index, signature: fromHex(request.body.client) }
      await channels.takeConsent(request.params.channel, callerOf(request).facts.publicKey, consent)
      return {}
    },
  )
  addOperationRoutes(server, channelOperations, channels)
}
