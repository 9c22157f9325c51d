// A bank's HTTP routes for channels and reputations. Those that auditors have too come from `addChannelTrackerRoutes`.
// Terms and evidence are sent as hex of their canonical encodings.
import type { FastifyInstance } from 'fastify'
import { bytesEqual, bytesOfHex, fromHex } from '../../../proto/bytes.ts'
import { decodeTerms } from '../../../proto/channel/terms.ts'
import { MupibError } from '../../../proto/errors.ts'
import { channelToJson } from '../../common/channel/escrow/json.ts'
import { addChannelTrackerRoutes } from '../../common/channel/escrow/routes.ts'
import { channelWork } from '../../common/channel/limits.ts'
import { bodyLimits, callerOf } from '../../common/http/server.ts'
import { partyRoles } from '../accounts/account-tables.ts'
import type { Bank } from '../bank.ts'
import type { Misconduct } from '../channels/reputation-store.ts'
import { reputationToJson } from './json.ts'
import { bankSchemas } from './schemas.ts'

/** Cost of checking evidence, since a lock takes about a tenth of a second. */
const misconductWork = 1_000

/** Adds the routes of channels. */
export function addChannelRoutes(server: FastifyInstance, bank: Bank): void {
  const { openChannel, reputation, misconduct } = bankSchemas
  const parties = { access: [...partyRoles, 'self'] } as const
  server.post<{ Body: { terms: string; client: string; vendor: string } }>(
    '/channels',
    { config: { access: ['user'], work: () => channelWork.offer }, schema: openChannel, bodyLimit: bodyLimits.payment },
    async (request, reply) => {
      const terms = decodeTerms(fromHex(request.body.terms))
      if (!bytesEqual(terms.client, callerOf(request).facts.publicKey))
        throw new MupibError('wrong_role', 'only its client has a channel opened', { field: 'terms' })
      const signatures = { client: bytesOfHex(request.body.client), vendor: bytesOfHex(request.body.vendor) }
      return channelToJson(await bank.refusals.guard(reply, () => bank.openChannel({ terms, signatures })))
    },
  )
  addChannelTrackerRoutes(server, bank.channels, { network: bank.home.epochs, ...parties })
  server.get<{ Params: { key: string } }>(
    '/reputation/:key',
    { config: parties, schema: reputation },
    async ({ params }) => reputationToJson(await bank.reputation(params.key)),
  )
  server.post<{ Body: { kind: Misconduct; terms: string; material: string } }>(
    '/misconduct',
    { config: { ...parties, work: () => misconductWork }, schema: misconduct, bodyLimit: bodyLimits.batch },
    async request => {
      const { body } = request
      const evidence = { kind: body.kind, terms: decodeTerms(fromHex(body.terms)), material: fromHex(body.material) }
      return reputationToJson(await bank.reportMisconduct(evidence, callerOf(request).facts.publicKey))
    },
  )
}
