// The till's HTTP API: users pay, anybody may read the offer, the operator reads the sales.
import type { FastifyInstance, FastifyRequest } from 'fastify'
import { bytesEqual, fromHex, toHex } from '../../proto/bytes.ts'
import { decodeTerms } from '../../proto/channel/terms.ts'
import { MupibError } from '../../proto/errors.ts'
import { FieldReader } from '../../proto/field-reader.ts'
import { certificateToText } from '../../proto/payment/certificate-text.ts'
import { checkDigest, claimedTokens, userPaymentFromJson } from '../../proto/payment/payment.ts'
import { channelWork } from '../common/channel/limits.ts'
import { withFormerNames } from '../common/http/compat.ts'
import { addOpenApiRoute } from '../common/http/openapi.ts'
import { bodyLimits, callerOf, createServer, operatorScan, type ServerOptions } from '../common/http/server.ts'
import type { ChannelOffer } from './channels/channel-offers.ts'
import type { VendorChannels } from './channels/channels.ts'
import { salesPageMax } from './home.ts'
import { evidenceToJson, saleToJson } from './json.ts'
import { vendorRoutes } from './route-descriptions.ts'
import type { Till } from './till.ts'

/** What a vendor sells, and with whom it works: `GET /offer`. */
export interface Offer {
  readonly name: string
  readonly certificate: string
  readonly bank: string
  readonly auditors: readonly string[]
  /** Listed prices in minor units; other items are sold as agreed. */
  readonly prices: Readonly<Record<string, bigint>>
  /** Its conditions for channels, if it accepts them. */
  readonly channels?: ChannelOffer
}

const offerOf = ({ home }: Till, channels: VendorChannels | undefined): Offer => ({
  name: home.name,
  certificate: certificateToText(home.certificate),
  bank: home.own.bank,
  auditors: home.own.auditors,
  prices: Object.fromEntries(home.own.prices),
  ...(channels ? { channels: channels.offer } : {}),
})

const anyone = { config: { access: 'anyone' } } as const

/** Creates the routes of a vendor, including those for channels if it accepts them. */
export function createVendorServer(till: Till, options: ServerOptions, channels?: VendorChannels): FastifyInstance {
  const server = createServer(options)
  addOpenApiRoute(server, `vendor ${till.home.name}`, vendorRoutes)
  server.get('/status', anyone, async () => till.status())
  server.get('/offer', anyone, async () => withFormerNames(offerOf(till, channels)))
  server.post<{ Querystring: { wait?: string } }>(
    '/payments',
    { config: { access: ['user'], work: claimedTokens }, bodyLimit: bodyLimits.payment },
    request => {
      const given = userPaymentFromJson(request.body, till.home.network)
      // the digest covers the holder named in the tokens, not the one given beside them
      if (!given.payment.tokens.every(({ group }) => bytesEqual(group.holder, callerOf(request).facts.publicKey)))
        throw new MupibError('holder_mismatch', 'only its holder brings a payment', { field: 'holder' })
      channels?.pace.charge('buyers with tokens', 0)
      return till.take(given, request.query.wait === '1')
    },
  )
  server.get<{ Params: { digest: string }; Querystring: { wait?: string } }>(
    '/payments/:digest',
    { config: { access: ['user', 'self'] } },
    async request => {
      const digest = checkDigest(request.params.digest)
      // digests are public on the ledger, but what was bought concerns only the two parties
      const { role, facts } = callerOf(request)
      const of = role === 'user' ? facts.publicKey : undefined
      return till.saleStatus(digest, request.query.wait === '1', of)
    },
  )
  server.get<{ Querystring: { limit?: string; before?: string } }>('/sales', operatorScan, async ({ query }) => {
    const [limit, before] = (['limit', 'before'] as const).map(field => {
      if (query[field] === undefined) return undefined
      if (/^[1-9]\d{0,14}$/.test(query[field])) return Number(query[field])
      throw new MupibError('bad_input', `${field} is a whole number from 1`, { field })
    })
    return (await till.sales(Math.min(limit ?? salesPageMax, salesPageMax), before)).map(saleToJson)
  })
  server.get<{ Params: { digest: string } }>('/sales/:digest', async request =>
    evidenceToJson(till.sale(checkDigest(request.params.digest))),
  )
  if (channels) addChannelRoutes(server, channels)
  return server
}

/** Terms and signatures are sent as hex of the signed bytes. */
interface ChannelOfferBody {
  readonly terms: string
  readonly client: string
}

function addChannelRoutes(server: FastifyInstance, channels: VendorChannels): void {
  const ofClient = (work: number) =>
    ({ config: { access: ['user'], work: () => work }, bodyLimit: bodyLimits.payment }) as const
  const clientOf = (request: FastifyRequest): Uint8Array => callerOf(request).facts.publicKey
  server.post<{ Body: ChannelOfferBody }>('/channels', ofClient(channelWork.offer), async request => {
    const body = new FieldReader(request.body, 'the offer', 'bad_input')
    const [terms, signature] = [decodeTerms(fromHex(body.text('terms'))), fromHex(body.text('client'))]
    body.end()
    return { vendor: toHex(await channels.accept(callerOf(request).facts, terms, signature)) }
  })
  server.post<{ Params: { channel: string }; Body: { answer: string } }>(
    '/channels/:channel/opening',
    ofClient(channelWork.opening),
    async request => {
      const body = new FieldReader(request.body, 'the opening', 'bad_input')
      const answer = body.text('answer')
      body.end()
      return channels.opened(checkDigest(request.params.channel), clientOf(request), answer)
    },
  )
  server.get<{ Params: { channel: string } }>(
    '/channels/:channel',
    { config: { access: ['user', 'self'] } },
    request => {
      const { role, facts } = callerOf(request)
      return channels.show(checkDigest(request.params.channel), role === 'user' ? facts.publicKey : undefined)
    },
  )
  server.post<{ Params: { channel: string } }>('/channels/:channel/close', request =>
    channels.end(checkDigest(request.params.channel)),
  )
  server.get('/channels', operatorScan, async () => ({ channels: await channels.list() }))
}
