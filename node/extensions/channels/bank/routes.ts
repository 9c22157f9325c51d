// A bank's HTTP routes for channels and reputations. Those that auditors have too come from `addChannelTrackerRoutes`.

import type { FastifyInstance } from 'fastify'
import { bytesEqual, bytesOfHex, fromHex } from '../../../../proto/bytes.ts'
import { decodeTerms } from '../../../../proto/channel/terms.ts'
import { MupibError } from '../../../../proto/errors.ts'
import type { Json } from '../../../../proto/formatting.ts'
import { isoTime } from '../../../../proto/time.ts'
import type { Bank } from '../../../bank/bank.ts'
import { callerOf, handle } from '../../../platform/http/handler.ts'
import { amount, count, list, object, text } from '../../../platform/http/schemas.ts'
import { channelToJson } from '../escrow/json.ts'
import { addChannelTrackerRoutes } from '../escrow/routes.ts'
import { channelCost } from '../limits.ts'
import { escrowRequests, trackerRequests } from '../requests.ts'
import type { Channels } from './channels.ts'
import type { Reputations } from './reputation.ts'
import type { Reputation } from './reputation-store.ts'

/** Cost of checking evidence, since a lock takes about a tenth of a second. */
const misconductCost = 1_000

/** Describes `EscrowBooks`. */
export const booksSchema = object({
  openChannels: object({ count, amount }),
  doubtedChannels: list(
    object({ clientKey: text, channels: count, open: text, claimed: text }, { client: text, vendor: text }),
  ),
})

const reputationToJson = ({ findings, ...rest }: Reputation): Json => ({
  ...rest,
  findings: findings.map(({ time, ...finding }) => ({ ...finding, time: isoTime(time) })),
})

/** Adds the routes of channels. */
export function addChannelRoutes(
  server: FastifyInstance,
  bank: Bank,
  channels: Channels,
  reputations: Reputations,
): void {
  handle(
    server,
    escrowRequests.open,
    async (request, reply) => {
      const terms = decodeTerms(fromHex(request.body.terms))
      if (!bytesEqual(terms.client, callerOf(request).facts.publicKey))
        throw new MupibError('wrong_role', 'only its client has a channel opened', { field: 'terms' })
      const signatures = { client: bytesOfHex(request.body.client), vendor: bytesOfHex(request.body.vendor) }
      return channelToJson(await bank.refusals.guard(reply, () => channels.open({ terms, signatures })))
    },
    { cost: () => channelCost.offer },
  )
  addChannelTrackerRoutes(server, channels.book, { network: bank.home.epochs, access: trackerRequests.channel.access })
  handle(server, escrowRequests.reputation, async ({ params }) => reputationToJson(await reputations.of(params.key)))
  handle(
    server,
    escrowRequests.misconduct,
    async request => {
      const { body } = request
      const evidence = { kind: body.kind, terms: decodeTerms(fromHex(body.terms)), material: fromHex(body.material) }
      return reputationToJson(await reputations.report(evidence, callerOf(request).facts.publicKey))
    },
    { cost: () => misconductCost },
  )
}
