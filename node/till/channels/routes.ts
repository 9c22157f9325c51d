// The till's HTTP routes for channels: clients offer terms and show openings, the operator lists and closes channels.
// Payments do not come this way, but over a stream (vendor.ts).
import type { FastifyInstance, FastifyRequest } from 'fastify'
import { fromHex, toHex } from '../../../proto/bytes.ts'
import { decodeTerms } from '../../../proto/channel/terms.ts'
import { FieldReader } from '../../../proto/field-reader.ts'
import { limits } from '../../../proto/limits.ts'
import { checkDigest } from '../../../proto/payment/payment.ts'
import { terms as termsSchema } from '../../common/channel/escrow/schemas.ts'
import { channelWork } from '../../common/channel/limits.ts'
import { anyHex, hex, list, object, report, route } from '../../common/http/schemas.ts'
import { bodyLimits, callerOf } from '../../common/http/server.ts'
import type { StreamChannels } from './streams.ts'

const params = object({ channel: hex(32) })

/** Options of a route that clients post to. `work` is what a request costs, in signature checks. */
const ofClient = (work: number, description: object) =>
  ({ config: { access: ['user'], work: () => work, description }, bodyLimit: bodyLimits.payment }) as const

const clientOf = (request: FastifyRequest): Uint8Array => callerOf(request).facts.publicKey

export function addChannelRoutes(server: FastifyInstance, channels: StreamChannels): void {
  server.post(
    '/channels',
    ofClient(
      channelWork.offer,
      route("signs a channel's terms that the caller has signed", object({ vendor: hex(64) }), {
        body: object({ terms: termsSchema, client: hex(64) }),
      }),
    ),
    async request => {
      const body = new FieldReader(request.body, 'the offer', 'bad_input')
      const [terms, signature] = [decodeTerms(fromHex(body.text('terms'))), fromHex(body.text('client'))]
      body.end()
      return { vendor: toHex(await channels.accept(callerOf(request).facts, terms, signature)) }
    },
  )
  server.post<{ Params: { channel: string } }>(
    '/channels/:channel/opening',
    ofClient(
      channelWork.opening,
      route("takes the ledger's answer that a channel is open", report, {
        params,
        body: object({ answer: anyHex(limits.clientFrameBytes) }),
      }),
    ),
    async request => {
      const body = new FieldReader(request.body, 'the opening', 'bad_input')
      const answer = body.text('answer')
      body.end()
      return channels.opened(checkDigest(request.params.channel), clientOf(request), answer)
    },
  )
  server.get<{ Params: { channel: string } }>(
    '/channels/:channel',
    {
      config: {
        access: ['user', 'self'],
        description: route('a channel; a user sees only its own', report, { params }),
      },
    },
    request => {
      const { role, facts } = callerOf(request)
      return channels.show(checkDigest(request.params.channel), role === 'user' ? facts.publicKey : undefined)
    },
  )
  server.post<{ Params: { channel: string } }>(
    '/channels/:channel/close',
    { config: { description: route('ends a channel, and claims what was paid', report, { params }) } },
    request => channels.end(checkDigest(request.params.channel)),
  )
  server.get(
    '/channels',
    { config: { isScan: true, description: route('its channels', object({ channels: list(report) })) } },
    async () => ({ channels: await channels.list() }),
  )
}
