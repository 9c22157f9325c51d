// The bank's HTTP API. Parties use their own accounts. A route without `access` is for the operator alone.
//
// Limit: While the ledger stands still, requests for withdrawals, returns and channel openings stay open at the bank.
// Some 3,000 of them keep all users out, but not tills and auditors.
import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify'
import { bytesEqual, bytesOfHex, fromHex, toHex } from '../../../proto/bytes.ts'
import { MupibError } from '../../../proto/errors.ts'
import { plain } from '../../../proto/formatting.ts'
import { returnFromJson } from '../../../proto/payment/payment.ts'
import { decodeStatement, type StatementJson, statementToJson as signedToJson } from '../../../proto/statements.ts'
import { isoTime } from '../../../proto/time.ts'
import { addOpenApiRoute } from '../../common/http/openapi.ts'
import { hangUpOf } from '../../common/http/rate-limit.ts'
import { schemaFault } from '../../common/http/schemas.ts'
import { bodyLimits, callerOf, createServer, operatorScan, type ServerOptions } from '../../common/http/server.ts'
import { addMemberRoutes } from '../../common/party/members/member-routes.ts'
import { partyRoles } from '../accounts/account-tables.ts'
import type { AccountId } from '../accounts/accounts.ts'
import type { Bank } from '../bank.ts'
import { addJoiningRoutes } from '../joining/routes.ts'
import type { GivenUp } from '../tokens/redemption.ts'
import { addChannelRoutes } from './channel-routes.ts'
import {
  accountToJson,
  deliveredToJson,
  nextPageAfter,
  optionalAmount,
  returnedToJson,
  statementToCsv,
  statementToJson,
} from './json.ts'
import type { BankOperations } from './operations.ts'
import { addRefundRoutes } from './refund-routes.ts'
import { checkSignedSince } from './refusals.ts'
import { bankSchemas } from './schemas.ts'
import { addWireRoutes } from './wire-routes.ts'

const isOwn = (request: FastifyRequest, bank: Bank): boolean =>
  bytesEqual(callerOf(request).facts.publicKey, bank.home.key.publicKey)

/** Reading the largest publication takes some ten milliseconds. */
const publicationWork = 100

/** Cost of requests beyond their bytes, in signature checks; signing takes half as long. */
const workOf = {
  /** A new order makes the bank sign tokens. Even a repeated one makes it read a publication, which may be large. */
  withdrawal: (body: unknown): number => (body as { count: number }).count / 2 + publicationWork,
  return: (body: unknown): number => {
    const { groups, payment } = body as { groups: readonly unknown[]; payment: { tokens: readonly unknown[] } }
    return payment.tokens.length + groups.length * publicationWork
  },
  /** The holder's signature is checked for each payment, which takes some 300 characters. */
  redemption: (body: unknown): number =>
    (body as { answers: readonly string[] }).answers.reduce((sum, { length }) => sum + length / 300, 0),
  transfer: (body: unknown): number => (body as { transfers: readonly unknown[] }).transfers.length,
} as const

type CashJson = Readonly<Record<'account' | 'amount' | 'reference', string>>

interface StatementQuery {
  readonly format?: 'json' | 'csv'
  readonly after?: string
  readonly from?: string
}

/** Creates the routes of a bank. `operations` are its operator's, on the same bank. */
export function createBankServer(bank: Bank, operations: BankOperations, options: ServerOptions): FastifyInstance {
  const server = createServer(options)
  server.setSchemaErrorFormatter((faults, part) => schemaFault(faults, part))
  addOpenApiRoute(server, `bank ${bank.home.name}`)
  addPartyRoutes(server, bank)
  addOperatorRoutes(server, operations, bank)
  addTokenRoutes(server, operations, bank)
  addRefundRoutes(server, bank)
  addWireRoutes(server, bank)
  addChannelRoutes(server, bank)
  addJoiningRoutes(server, bank)
  addMemberRoutes(server, bank.members, () => bank.startedAt)
  return server
}

async function sendStatement(reply: FastifyReply, query: StatementQuery, bank: Bank, key: AccountId): Promise<unknown> {
  const { format = 'json', after = '0', from = '0' } = query
  const statement = statementToJson(bank.account(key), await bank.statement(key, Number(after), Number(from)))
  const next = nextPageAfter(statement)
  // RFC 8288
  if (next !== undefined) reply.header('link', `<?format=${format}&after=${next}>; rel="next"`)
  if (format !== 'csv') return statement
  reply.type('text/csv; charset=utf-8')
  return statementToCsv(statement)
}

function addPartyRoutes(server: FastifyInstance, bank: Bank): void {
  const parties = { access: partyRoles }
  const accountOf = (request: FastifyRequest): AccountId => bank.accountOf(callerOf(request))
  const holderOf = (request: FastifyRequest): Uint8Array => bytesOfHex(accountOf(request))
  const { withdrawal, redemption, transfer, statement, statementOf } = bankSchemas
  server.get('/account', { config: parties, schema: bankSchemas.account }, request => ({
    ...accountToJson(bank.account(accountOf(request))),
    tokenValueMax: bank.tokenValueMax,
  }))
  server.get<{ Querystring: StatementQuery }>(
    '/statement',
    { config: { ...parties, isScan: true }, schema: statement },
    (request, reply) => sendStatement(reply, request.query, bank, accountOf(request)),
  )
  server.get<{ Params: { key: string }; Querystring: StatementQuery }>(
    '/statement/:key',
    { schema: statementOf },
    (request, reply) => sendStatement(reply, request.query, bank, request.params.key),
  )
  server.post<{ Body: { order: string; count: number; value?: string } }>(
    '/withdrawals',
    { config: { access: ['user'], work: workOf.withdrawal }, schema: withdrawal },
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
  server.post(
    '/returns',
    {
      config: { access: ['user', 'self'], work: workOf.return },
      schema: bankSchemas.return,
      bodyLimit: bodyLimits.payment,
    },
    async (request, reply) => {
      const given = returnFromJson(request.body, 'return')
      if (!isOwn(request, bank) && !bytesEqual(given.tokens[0]!.group.holder, holderOf(request)))
        throw new MupibError('holder_mismatch', 'only their holder brings tokens back', { field: 'holder' })
      return returnedToJson(bank, await bank.returnTokens(given, hangUpOf(reply)))
    },
  )
  server.post<{ Body: { answers: readonly string[]; givenUp?: GivenUp } }>(
    '/redemptions',
    {
      config: { access: ['auditor', 'self'], work: workOf.redemption },
      schema: redemption,
      bodyLimit: bodyLimits.batch,
    },
    request => {
      const { answers, givenUp } = request.body
      return bank.redeem(answers.map(fromHex), isOwn(request, bank) ? 'operator' : callerOf(request), givenUp)
    },
  )
  server.post<{ Body: { transfers: readonly StatementJson[]; recallUpTo?: number } }>(
    '/transfers',
    { config: { access: ['auditor', 'vendor'], work: workOf.transfer }, schema: transfer, bodyLimit: bodyLimits.batch },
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
    { config: { access: ['auditor'] }, schema: bankSchemas.transfers },
    async request => {
      const { after, payment, newestBefore } = request.query
      const which = { after, payment, newestBefore: newestBefore === undefined ? undefined : Number(newestBefore) }
      const transfers = await bank.transfersOf(callerOf(request), which, read => server.scan(request, read))
      return { transfers: transfers.map(signedToJson) }
    },
  )
}

function addOperatorRoutes(server: FastifyInstance, operations: BankOperations, bank: Bank): void {
  const { openAccount, accounts, books } = bankSchemas
  server.post<{ Body: { certificate: string } }>('/accounts', { schema: openAccount }, request =>
    operations.open(request.body.certificate),
  )
  server.get<{ Querystring: { name?: string } }>('/accounts', { ...operatorScan, schema: accounts }, request =>
    operations.accounts(request.query.name),
  )
  for (const kind of ['deposit', 'debit'] as const)
    server.post<{ Body: CashJson }>(`/${kind}s`, { schema: bankSchemas[kind] }, (request, reply) => {
      const { account, amount, reference } = request.body
      checkSignedSince(request, bank.startedAt)
      return bank.refusals.guard(reply, () => operations[kind](account, amount, reference))
    })
  server.post<{ Body: { auditor: string; after: number } }>(
    '/redemptions/ended',
    { schema: bankSchemas.redeemEnded },
    ({ body }) => operations.redeemEnded(body.auditor, body.after),
  )
  server.get('/books', { ...operatorScan, schema: books }, () => operations.books())
  server.get<{ Params: { record: string } }>('/redemptions/:record', { schema: bankSchemas.paidFor }, ({ params }) => {
    const redemption = bank.redemption(params.record)
    return redemption ? { redemption: plain({ ...redemption, time: isoTime(redemption.time) }) } : {}
  })
}

function addTokenRoutes(server: FastifyInstance, operations: BankOperations, bank: Bank): void {
  const { status, publications, tokens, proof, issue, publish } = bankSchemas
  server.get('/status', { config: { access: 'anyone' }, schema: status }, () => operations.status())
  server.get<{ Querystring: { before?: string } }>(
    '/publications',
    { ...operatorScan, schema: publications },
    ({ query: { before } }) => operations.publications(before === undefined ? undefined : Number(before)),
  )
  server.get<{ Params: { number: string }; Querystring: { holder?: string } }>(
    '/publications/:number/tokens',
    { ...operatorScan, schema: tokens },
    ({ params, query }) => operations.tokens(Number(params.number), query.holder),
  )
  server.get<{ Params: { number: string } }>('/publications/:number/proof', { schema: proof }, ({ params }) =>
    operations.proof(Number(params.number)),
  )
  server.post<{
    Body: { holder: string; count: number; value?: string; order?: string }
    Querystring: { publish?: string }
  }>('/issue', { schema: issue }, ({ body, query, signed }, reply) => {
    // Without a name from the operator, the nonce names the order, so that a replay of the request issues nothing
    // new.
    const order = { order: signed!.facts.nonce, ...body }
    return bank.refusals.guard<object>(reply, () =>
      query.publish === '0' ? operations.issue(order) : operations.issueFinal(order),
    )
  })
  server.post('/expiry-credits/resume', { schema: bankSchemas.resumeCredits }, request => {
    // A recorded request from before a recovery must not end the hold of that recovery.
    checkSignedSince(request, bank.startedAt)
    return operations.resumeCredits()
  })
  server.post('/publish', { schema: publish }, () => operations.publish())
}
