// The auditor's routes for its operator. Each calls one of the operations (operations.ts). A route that names no `access`
// accepts only the auditor's own key.
import type { FastifyInstance } from 'fastify'
import { FieldReader } from '../../proto/field-reader.ts'
import { checkDigest } from '../../proto/payment/payment.ts'
import { certificate } from '../common/http/payment-schemas.ts'
import { countText, hex, list, object, proof, report, route, text } from '../common/http/schemas.ts'
import { bodyLimits, operatorScan } from '../common/http/server.ts'
import type { AuditorOperations } from './operations.ts'
import type { AuditPosition } from './reports/audit.ts'
import {
  answer,
  type ByDigest,
  type ByUser,
  flag,
  ofPayment,
  ofUser,
  presentedFields,
  shownFields,
  user,
  userTrust,
} from './schemas.ts'

/** Returns the options of a route with this description. */
const described = (...about: Parameters<typeof route>) => ({ config: { description: route(...about) } })

/** Returns the options of a route that may read much of the store. */
const scan = (...about: Parameters<typeof route>) => ({
  config: { ...operatorScan.config, description: route(...about) },
})

export function addOperatorRoutes(server: FastifyInstance, operations: AuditorOperations): void {
  addPaymentRoutes(server, operations)
  addReportRoutes(server, operations)
  addRecoveryRoutes(server, operations)
  addLedgerRoutes(server, operations)
}

function addPaymentRoutes(server: FastifyInstance, operations: AuditorOperations): void {
  server.post(
    '/submissions',
    {
      config: {
        description: route("presents a payment in its vendor's place", answer, {
          body: object({ ...presentedFields, vendorCertificate: certificate }, shownFields),
        }),
      },
      bodyLimit: bodyLimits.batch,
    },
    request => operations.submit(request.body),
  )
  server.get<ByDigest>(
    '/submissions/:digest',
    described('the answer to a payment; waits up to half a minute for a verdict', answer, ofPayment),
    request => operations.settled(checkDigest(request.params.digest)),
  )
  server.get<{ Querystring: { since?: string } }>(
    '/purchases',
    described('the newest payments in brief; `since` is the `next` of an earlier answer', report, {
      querystring: object({}, { since: countText }),
    }),
    request => operations.purchases(Number(request.query.since ?? 0)),
  )
  server.get<ByDigest>('/purchases/:digest', described('what became of one payment', report, ofPayment), request =>
    operations.purchase(request.params.digest),
  )
}

function addReportRoutes(server: FastifyInstance, operations: AuditorOperations): void {
  server.get('/trust', scan('the trust of all users', list(userTrust)), () => operations.trust())
  server.get<ByUser>(
    '/trust/:user/history',
    described("a user's trust, with every block and its proof", userTrust, ofUser),
    request => operations.trustOf(request.params.user),
  )
  server.get<ByUser>(
    '/trust/:user/file',
    described("a user's history as a file for mupib verify", report, ofUser),
    request => operations.trustFile(request.params.user),
  )
  server.get<{ Querystring: { user?: string; after?: string } }>(
    '/blocks',
    scan('a page of token blocks with their verdicts, after USER-NUMBER; the last page is empty', list(report), {
      querystring: object({}, { user, after: text }),
    }),
    ({ query }) => operations.blocks(query.user, query.after),
  )
  server.get<{ Querystring: { user?: string } }>(
    '/queue',
    scan('what waits for a token block, for each user', list(report), {
      querystring: object({}, { user }),
    }),
    request => operations.queue(request.query.user),
  )
  server.get(
    '/risk',
    scan('the risk with each user and each bank', object({ users: list(report), banks: list(report) })),
    () => operations.risk(),
  )
  server.get<ByUser>('/risk/:user', described('the risk with one user, block by block', report, ofUser), request =>
    operations.riskOf(request.params.user),
  )
  server.get('/books', scan('what was paid, withheld, received and covered, and what is open', report), () =>
    operations.books(),
  )
}

const rulings = [
  ['pay', 'pays a frozen transfer'],
  ['cancel', 'cancels a frozen transfer'],
  ['confirm', 'books a frozen transfer as paid by a removed bank'],
] as const

function addRecoveryRoutes(server: FastifyInstance, operations: AuditorOperations): void {
  server.get('/frozen', scan("transfers that wait for the operator's decision", list(report)), () =>
    operations.frozen(),
  )
  for (const [ruling, summary] of rulings)
    server.post<ByDigest>(
      `/frozen/:digest/${ruling}`,
      described(summary, object({ payment: hex(32) }), { ...ofPayment, body: object({}, { anyway: flag }) }),
      ({ params, body }) => {
        const fields = new FieldReader(body ?? {}, 'the ruling', 'bad_input')
        const anyway = fields.boolean('anyway', false)
        fields.end()
        return operations.unfreeze(params.digest, ruling, anyway)
      },
    )
  server.post(
    '/wind-up',
    described('books what a removed bank has paid, by its last statement', report, {
      body: object({ bank: text }, { pay: flag }),
    }),
    ({ body }) => {
      const fields = new FieldReader(body, 'wind-up', 'bad_input')
      const [bank, pay] = [fields.text('bank'), fields.boolean('pay', false)]
      fields.end()
      return operations.windUp(bank, pay)
    },
  )
}

function addLedgerRoutes(server: FastifyInstance, operations: AuditorOperations): void {
  server.post(
    '/audit',
    scan('a page of its books, checked against the ledger', report, {
      body: object({ of: { type: 'string', enum: ['blocks', 'settlements', 'strays', 'dues'] } }, { after: {} }),
    }),
    request => operations.audit(auditPositionOf(request.body)),
  )
  server.get<{ Params: { serial: string }; Querystring: { payload?: string } }>(
    '/proofs/:serial',
    described("the proof of a token's verdict, in one payment if that is named", proof, {
      params: object({ serial: text }),
      querystring: object({}, { payload: hex(32) }),
    }),
    request => operations.proof(request.params.serial, request.query.payload),
  )
  // Limit: Somebody who replays an operator's `auditor flush` within five minutes makes the auditor flush again.
  server.post(
    '/flush',
    described('sends what is queued to the ledger, for one user or all', report, {
      body: object({}, { user }),
    }),
    ({ body }) => {
      const fields = new FieldReader(body ?? {}, 'flush', 'bad_input')
      const named = fields.has('user') ? fields.text('user') : undefined
      fields.end()
      return operations.flush(named)
    },
  )
}

/** Reads the body of `POST /audit`. Throws `bad_input`. */
function auditPositionOf(body: unknown): AuditPosition {
  const fields = new FieldReader(body, 'audit', 'bad_input')
  const of = fields.raw('of')
  if (of !== 'blocks' && of !== 'settlements' && of !== 'strays' && of !== 'dues')
    return fields.fail('of', 'blocks, settlements, strays or dues')
  if (of === 'dues' || !fields.has('after')) return { of }
  if (of === 'settlements') return { of, after: fields.hex('after', 32) }
  const after = fields.object('after')
  if (of === 'strays') return { of, after: { payload: after.hex('payload', 32), bank: after.text('bank') } }
  return { of, after: { user: after.hex('user', 32), number: after.integer('number', 0, Number.MAX_SAFE_INTEGER) } }
}
