// The bank's HTTP API. Parties use their own accounts. The operator's routes follow from operations.ts.
//
// Limit: While the ledger stands still, requests for withdrawals, returns and channel openings stay open at the bank.
// Some 3,000 of them keep all users out, but not tills and auditors.

import type { FastifyInstance, FastifyRequest } from 'fastify'
import { bytesOfHex, fromHex, toHex } from '../../../proto/bytes.ts'
import { presentedFromJson, tokensToCheck } from '../../../proto/payment/payment.ts'
import { refundResultToJson, refundToJson } from '../../../proto/payment/refund.ts'
import { decodeStatement, statementToJson as signedToJson } from '../../../proto/statements.ts'
import { addMemberRoutes } from '../../party/members/member-routes.ts'
import { bankRequests } from '../../party/requests/bank.ts'
import { callerOf, handle } from '../../platform/http/handler.ts'
import { addOpenApiRoute } from '../../platform/http/openapi.ts'
import { addOperationRoutes } from '../../platform/http/operation.ts'
import { createServer, type ServerOptions } from '../../platform/http/server.ts'
import type { AccountId } from '../accounts/accounts.ts'
import type { Bank } from '../bank.ts'
import type { ReplayGuard } from '../extension.ts'
import { accountToJson, deliveredToJson, optionalAmount, statementPage, statementReply } from './json.ts'
import { bankOperations, publicationCost } from './operations.ts'
import { checkSignedSince } from './refusals.ts'
import { books, statementAbout, statementPage as statementSchema } from './schemas.ts'

/** Cost of a withdrawal beyond its bytes. A new order makes the bank sign tokens, each half the work of a check. */
const withdrawalCost = (body: unknown): number => (body as { count: number }).count / 2 + publicationCost
const transferCost = (body: unknown): number => (body as { transfers: readonly unknown[] }).transfers.length

/** Creates the routes of a bank and its extensions. */
export function createBankServer(bank: Bank, options: ServerOptions): FastifyInstance {
  const server = createServer(options)
  addOpenApiRoute(server, `bank ${bank.home.name}`)
  addPartyRoutes(server, bank)
  const guard: ReplayGuard = (reply, book) => {
    checkSignedSince(reply.request, bank.startedAt)
    return bank.refusals.guard(reply, book)
  }
  const answer = books(bank.parts.flatMap(({ booksSchema }) => booksSchema ?? []))
  addOperationRoutes(server, { ...bankOperations, books: { ...bankOperations.books, answer } }, bank, guard)
  addRefundRoutes(server, bank)
  for (const part of bank.parts) part.addRoutes(server, guard)
  addMemberRoutes(server, bank.members, () => bank.startedAt)
  return server
}

function addPartyRoutes(server: FastifyInstance, bank: Bank): void {
  const accountOf = (request: FastifyRequest): AccountId => bank.accountOf(callerOf(request))
  const holderOf = (request: FastifyRequest): Uint8Array => bytesOfHex(accountOf(request))
  handle(server, bankRequests.account, request => ({
    ...accountToJson(bank.account(accountOf(request))),
    tokenValueMax: bank.tokenValueMax,
  }))
  handle(
    server,
    { ...bankRequests.statement, summary: statementAbout, answer: statementSchema },
    async (request, reply) => {
      const { format, after = '0', from = '0', to = 'Infinity' } = request.query
      const asked = { after: Number(after), start: Number(from), end: Number(to) }
      return statementReply(reply, await statementPage(bank, accountOf(request), asked), format)
    },
  )
  handle(
    server,
    bankRequests.withdraw,
    async (request, reply) => {
      const asked = { ...request.body, value: optionalAmount(request.body.value) }
      const delivered = await bank.refusals.guard(reply, () =>
        bank.issueFinal({ ...asked, holder: holderOf(request) }, read => server.scan(request, read)),
      )
      const { balance } = bank.account(accountOf(request))
      const { order, record } = delivered
      return { order, ...deliveredToJson(delivered), record: toHex(record), balance, tokenValueMax: bank.tokenValueMax }
    },
    { cost: withdrawalCost },
  )
  handle(server, bankRequests.withdrawals, async request => {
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
  handle(server, bankRequests.tokenStates, async request => ({
    states: await bank.tokenStates(holderOf(request), request.body.serials),
  }))
  handle(
    server,
    bankRequests.transfer,
    request => {
      const transfers = request.body.transfers.map(({ content, signature }) =>
        decodeStatement('transfer', fromHex(content), bytesOfHex(signature)),
      )
      return bank.transfer(transfers, callerOf(request), request.body.recallUpTo)
    },
    { cost: transferCost },
  )
  handle(server, bankRequests.starts, ({ query }) => bank.startsAfter(Number(query.after)))
  handle(server, bankRequests.transfers, async request => {
    const { after, payment, newestBefore } = request.query
    const which = { after, payment, newestBefore: newestBefore === undefined ? undefined : Number(newestBefore) }
    const transfers = await bank.transfersOf(callerOf(request), which, read => server.scan(request, read))
    return { transfers: transfers.map(signedToJson) }
  })
}

function addRefundRoutes(server: FastifyInstance, bank: Bank): void {
  handle(
    server,
    bankRequests.refund,
    async (request, reply) => {
      const { body } = request
      const order = {
        payment: presentedFromJson(body.payment, bank.home.network),
        amount: optionalAmount(body.amount),
        reference: body.reference,
      }
      return refundResultToJson(await bank.refusals.guard(reply, () => bank.refund(order, callerOf(request))))
    },
    { cost: body => tokensToCheck((body as { payment: unknown }).payment) },
  )
  handle(server, bankRequests.refunds, async request => {
    const refunds = await bank.refundsOf(bank.accountOf(callerOf(request)), Number(request.query.after ?? 0))
    return { refunds: refunds.map(refundToJson) }
  })
}
