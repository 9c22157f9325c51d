// The till's HTTP routes for channels: clients offer terms and show openings, the operator lists and closes channels.
// Payments do not come this way, but over a stream (vendor.ts).

import type { FastifyInstance } from 'fastify'
import { fromHex, toHex } from '../../../../proto/bytes.ts'
import { decodeTerms } from '../../../../proto/channel/terms.ts'
import { callerOf, handle } from '../../../platform/http/handler.ts'
import { addOperationRoutes } from '../../../platform/http/operation.ts'
import type { TillRouteHooks } from '../../../till/service.ts'
import { channelCost } from '../limits.ts'
import { sellerRequests } from '../requests.ts'
import { channelOperations } from './operations.ts'
import type { StreamChannels } from './streams.ts'

export const channelHooks = (channels: StreamChannels): TillRouteHooks => ({
  offered: { channels: channels.offer },
  // Tells the scheduler that the till has other customers, so that no channel's client gets all of its time.
  onPayment: () => channels.pace.charge('buyers with tokens', 0),
})

export function addChannelRoutes(server: FastifyInstance, channels: StreamChannels): void {
  handle(
    server,
    sellerRequests.offer,
    async request => {
      const [terms, signature] = [decodeTerms(fromHex(request.body.terms)), fromHex(request.body.client)]
      return { vendor: toHex(await channels.accept(callerOf(request), terms, signature)) }
    },
    { cost: () => channelCost.offer },
  )
  handle(
    server,
    sellerRequests.opening,
    request => channels.opened(request.params.channel, callerOf(request).facts.publicKey, request.body.answer),
    { cost: () => channelCost.opening },
  )
  handle(
    server,
    sellerRequests.consent,
    async request => {
      const consent = { index: request.body.index, signature: fromHex(request.body.client) }
      await channels.takeConsent(request.params.channel, callerOf(request).facts.publicKey, consent)
      return {}
    },
    { cost: () => channelCost.consent },
  )
  addOperationRoutes(server, channelOperations, channels)
}
