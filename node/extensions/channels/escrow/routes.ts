// HTTP routes for channels that banks and auditors share: parties look at their channels, wait for news, and have
// claims submitted.

import type { FastifyInstance, FastifyRequest } from 'fastify'
import { fromHex, toHex } from '../../../../proto/bytes.ts'
import { type Certificate, certifiedKeys } from '../../../../proto/certificates.ts'
import { decodeClaim } from '../../../../proto/channel/claims.ts'
import type { Epochs } from '../../../../proto/charter/epochs.ts'
import type { Digest } from '../../../../proto/crypto/hash.ts'
import { MupibError } from '../../../../proto/errors.ts'
import { isDigest } from '../../../../proto/payment/payment.ts'
import { callerOf, handle } from '../../../platform/http/handler.ts'
import { type Access, hangUpOf } from '../../../platform/http/rate-limit.ts'
import { channelCost } from '../limits.ts'
import { trackerRequests } from '../requests.ts'
import { channelToJson, closedToJson, newsToJson } from './json.ts'
import type { ChannelTracker } from './tracker.ts'

/** The caller's public key in hex. */
export const callerKey = (request: FastifyRequest): string => toHex(callerOf(request).facts.publicKey)

/** Adds the routes of a channel tracker. `access` says who may look at a channel and have claims submitted. */
export function addChannelTrackerRoutes(
  server: FastifyInstance,
  tracker: ChannelTracker,
  { network, access }: { readonly network: Digest | Epochs; readonly access: Access },
): void {
  const { channel, close, news } = trackerRequests
  handle(server, news, async (request, reply) => {
    const { after = '0', wait } = request.query
    // only a few requests of a party may wait
    const asked = { after: Number(after), wait: wait === '1' && !request.isCopy, signal: hangUpOf(reply) }
    const party = callerOf(request).facts.publicKey
    return newsToJson(await tracker.news(party, { ...asked, inTurn: read => server.scan(request, read) }))
  })
  handle(server, { ...channel, access }, request => {
    const shown = tracker.show(request.params.channel)
    const { role } = callerOf(request)
    const own = certifiedKeys(callerOf(request))
    const isParty = [shown.terms.client, shown.terms.vendor].some(key => own.includes(toHex(key)))
    // Users and vendors see only their own channels. Auditors may see any, because they submit claims for others.
    if ((role === 'user' || role === 'vendor') && !isParty)
      throw new MupibError('not_found', `no channel ${request.params.channel} of yours`)
    return channelToJson(shown)
  })
  // The dispute window runs on after a cut-off, so a till must be able to claim before its certificate is renewed. The
  // ledger's terms name the vendor's key, so a certificate that a thief has made for another key gains nothing here.
  const outlivesRoot = ({ params }: FastifyRequest, { role, facts }: Certificate): boolean => {
    const { channel: named } = params as { readonly channel: string }
    return role === 'vendor' && isDigest(named) && tracker.isVendorOf(named, facts.publicKey)
  }
  handle(
    server,
    { ...close, access },
    async (request, reply) => {
      const claim = decodeClaim(fromHex(request.body.claim))
      const { replacedKeys } = callerOf(request)
      const answer = await tracker.close(
        request.params.channel,
        claim,
        callerKey(request),
        replacedKeys,
        hangUpOf(reply),
      )
      return closedToJson(answer, network)
    },
    { cost: () => channelCost.claim, outlivesRoot },
  )
}
