// The bank's HTTP API. Parties use their own accounts. The operator's routes follow from operations.ts.
//
// Limit: While the ledger stands still, requests for withdrawals, returns and channel openings stay open at the bank.
// Some 3,000 of them keep all users out, but not tills and auditors.
import type { FastifyInstance, FastifyRequest } from 'fastify'
import { bytesOfHex, fromHex, toHex } from '../../../proto/bytes.ts'
import { decodeStatement, type StatementJson, statementToJson as signedToJson } from '../../../proto/statements.ts'
import { addOpenApiRoute } from '../../common/http/openapi.ts'
import { addOperationRoutes } from '../../common/http/operation.ts'
import { bodyLimits, callerOf, createServer, type ServerOptions } from '../../common/http/server.ts'
import { addMemberRoutes } from '../../common/party/members/member-routes.ts'
import { partyRoles } from '../accounts/account-tables.ts'
import type { AccountId } from '../accounts/accounts.ts'
import type { Bank } from '../bank.ts'
import { addJoiningRoutes } from '../joining/routes.ts'
import { wireOperations } from '../wires/operations.ts'
import { addChannelRoutes } from './channel-routes.ts'
import { accountToJson, deliveredToJson, optionalAmount, statementPage, statementReply } from './json.ts'
import { bankOperations, publicationWork } from './operations.ts'
import { addRefundRoutes } from './refund-routes.ts'
import { checkSignedSince } from './refusals.ts'
import { bankSchemas } from './schemas.ts'

/** Cost of a withdrawal beyond its bytes. A new order makes the bank sign tokens, each half the work of a check. */
const withdrawalWork = (body: unknown): number => (body as { count: number }).count / 2 + publicationWork
const transferWork = (body: unknown): number => (body as { transfers: readonly unknown[] }).transfers.length

/** Creates the routes of a bank. */
export function createBankServer(bank: Bank, options: ServerOptions): FastifyInstance {
  const server = createServer(options)
  addOpenApiRoute(server, `bank ${bank.home.name}`)
  addPartyRoutes(server, bank)
  for (const operations of [bankOperations, wireOperations])
    addOperationRoutes(server, operations, bank, (reply, book) => {
      checkSignedSince(reply.request, bank.startedAt)
      return bank.refusals.guard(reply, book)
    })
  addRefundRoutes(server, bank)
  addChannelRoutes(server, bank)
  addJoiningRoutes(server, bank)
  addMemberRoutes(server, bank.members, () => bank.startedAt)
  return server
}

function addPartyRoutes(server: FastifyInstance, bank: Bank): void {
  const parties = { access: partyRoles }
  const accountOf = (request: FastifyRequest): AccountId => bank.accountOf(callerOf(request))
  const holderOf = (request: FastifyRequest): Uint8Array => bytesOfHex(accountOf(request))
  const { withdrawal, transfer, statement } = bankSchemas
  server.get('/account', { config: parties, schema: bankSchemas.account }, request => ({
    ...accountToJson(bank.account(accountOf(request))),
    tokenValueMax: bank.tokenValueMax,
  }))
  server.get<{ Querystring: { format?: string; after?: string; from?: string; to?: string } }>(
    '/statement',
    { config: { ...parties, isScan: true }, schema: statement },
    async (request, reply) => {
      const { format, after = '0', from = '0', to = 'Infinity' } = request.query
      const asked = { after: Number(after), start: Number(from), end: Number(to) }
      return statementReply(reply, await statementPage(bank, accountOf(request), asked), format)
    },
  )
  server.post<{ Body: { order: string; count: number; value?: string } }>(
    '/withdrawals',
    { config: { access: ['user'], work: withdrawalWork }, schema: withdrawal },
    async (request, reply) => {
      const asked = { ...request.body, value: optionalAmount(request.body.value) }
      const delivered = await bank.refusals.guard(reply, () =>
        bank.issueFinal({ ...asked, holder: holderOf(request) }, read => server.scan(request, read)),
      )
      const { balance } = bank.account(accountOf(request))
      const { order, record } = delivered
      return { order, ...deliveredToJson(delivered), record: toHex(record), balance, tokenValueMax: bank.tokenValueMax }
    },
  )
  server.get('/withdrawals', { config: { access: ['user'] }, schema: bankSchemas.withdrawals }, async request => {
    const orders = await bank.ordersOf(holderOf(request), read => server.scan(request, read))
    return {
      orders: orders.map(({ order, count, value, publication, isRenamed }) => ({
        order,
        count,
        value,
        publication,
        recovered: isRenamed,
      })),
    }
  })
  server.post<{ Body: { serials: readonly string[] } }>(
    '/tokens/state',
    { config: { access: ['user'], isScan: true }, schema: bankSchemas.tokenState, bodyLimit: bodyLimits.payment },
    async request => ({ states: await bank.tokenStates(holderOf(request), request.body.serials) }),
  )
  server.post<{ Body: { transfers: readonly StatementJson[]; recallUpTo?: number } }>(
    '/transfers',
    { config: { access: ['auditor', 'vendor'], work: transferWork }, schema: transfer, bodyLimit: bodyLimits.batch },
    request => {
      const transfers = request.body.transfers.map(({ content, signature }) =>
        decodeStatement('transfer', fromHex(content), bytesOfHex(signature)),
      )
      return bank.transfer(transfers, callerOf(request), request.body.recallUpTo)
    },
  )
  server.get<{ Querystring: { after: string } }>(
    '/starts',
    { config: { access: ['auditor', 'vendor'] }, schema: bankSchemas.starts },
    ({ query }) => bank.startsAfter(Number(query.after)),
  )
  server.get<{ Querystring: { after?: string; payment?: string; newestBefore?: string } }>(
    '/transfers',
    { config: { access: ['auditor', 'vendor'] }, schema: bankSchemas.transfers },
    async request => {
      const { after, payment, newestBefore } = request.query
      const which = { after, payment, newestBefore: newestBefore === undefined ? undefined : Number(newestBefore) }
      const transfers = await bank.transfersOf(callerOf(request), which, read => server.scan(request, read))
      return { transfers: transfers.map(signedToJson) }
    },
  )
}
