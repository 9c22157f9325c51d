// The auditor's HTTP API. Vendors present payments and ask about them, holders ask about their own, and banks and
// others ask how far a user is trusted. The operator's routes follow from operations.ts.

import type { FastifyInstance } from 'fastify'
import { toHex } from '../../proto/bytes.ts'
import { MupibError } from '../../proto/errors.ts'
import { presentedFromJson, returnFromJson } from '../../proto/payment/payment.ts'
import { addMemberRoutes } from '../party/members/member-routes.ts'
import { auditorRequests } from '../party/requests/auditor.ts'
import { answerEach, costOfEach } from '../platform/http/batcher.ts'
import { callerOf, handle } from '../platform/http/handler.ts'
import { addOpenApiRoute } from '../platform/http/openapi.ts'
import { addOperationRoutes } from '../platform/http/operation.ts'
import { list, report, route } from '../platform/http/schemas.ts'
import { createServer, type ServerOptions } from '../platform/http/server.ts'
import type { Auditor } from './auditor.ts'
import { addTokenStateRoute } from './authorization/token-state.ts'
import { presentedMaterial } from './evidence/findings.ts'
import { checkGrounds, type Grounds } from './evidence/grounds.ts'
import { answerJson, presentedOf } from './json.ts'
import { auditorOperations } from './operations.ts'
import { verdictFinder } from './reports/payments.ts'
import { trustJson } from './reports/reports.ts'

/** Creates the routes of an auditor. */
export function createAuditorServer(auditor: Auditor, options: ServerOptions): FastifyInstance {
  const server = createServer(options)
  // By vendor: the authorization that it was sent last, in the form of `newest`. The store has that one for certain.
  const lastSent = new Map<string, string>()
  // An auditor on an old copy of its store must stop before it answers a till: see `newest` in party/requests/auditor.ts.
  server.addHook<{ Querystring: { newest?: unknown } }>('preValidation', async ({ caller, query: { newest } }) => {
    if (caller?.role === 'vendor' && typeof newest === 'string' && newest !== lastSent.get(caller.name))
      await auditor.storeCheck.checkNewest(caller.name, newest)
  })
  addOpenApiRoute(server, `auditor ${auditor.home.name}`)
  addPaymentRoutes(server, auditor, lastSent)
  addReturnRoute(server, auditor)
  addDisputeRoutes(server, auditor)
  addOperationRoutes(server, auditorOperations, auditor)
  addTokenStateRoute(server, auditor)
  addMemberRoutes(server, auditor.members, () => auditor.context.store.recoveredAt())
  for (const extension of auditor.extensions) extension.addRoutes(server)
  return server
}

function addPaymentRoutes(server: FastifyInstance, auditor: Auditor, lastSent: Map<string, string>): void {
  const { intake, home } = auditor
  handle(
    server,
    auditorRequests.present,
    request =>
      answerEach(request.body, async payment => {
        const presented = { ...presentedOf(auditor, payment), askedAt: request.signed!.facts.time }
        const vendor = callerOf(request)
        const answer = answerJson(auditor, await intake.present(presented, vendor))
        lastSent.set(vendor.name, answer.authorization.signature + answer.authorization.content)
        return answer
      }),
    { cost: body => costOfEach(body, auditor.checks) },
  )
  handle(server, auditorRequests.newestPayment, async request => ({
    payment: await intake.newestOf(callerOf(request).facts.publicKey),
  }))
  handle(server, auditorRequests.authorization, async request => {
    const { digest } = request.params
    return answerJson(auditor, await intake.authorization(digest, request.query.wait === '1', callerOf(request)))
  })
  handle(server, auditorRequests.verify, async request => {
    const { digest } = request.params
    const decided = await verdictFinder(auditor, new Set([digest]))(
      digest,
      await intake.verify(digest, callerOf(request)),
    )
    return { isInvalid: decided !== undefined && decided.verdict !== 'valid' }
  })
  handle(server, auditorRequests.inquire, async request => {
    const payment = presentedFromJson(request.body, home.network)
    return answerJson(auditor, await intake.inquire(payment, callerOf(request)))
  })
}

function addReturnRoute(server: FastifyInstance, { context, queues }: Auditor): void {
  handle(server, auditorRequests.noteReturn, async request => {
    const { tokens } = returnFromJson(request.body, 'return')
    await context.write([queues.spent.noteReturned(toHex(callerOf(request).facts.publicKey), tokens)])
    return {}
  })
}

/** Adds the routes by which others check a user's trust or settle a dispute. */
function addDisputeRoutes(server: FastifyInstance, auditor: Auditor): void {
  handle(server, auditorRequests.trust, async request => {
    const user = auditor.trustTracker.people.keyOf(request.params.user)
    const caller = callerOf(request)
    if (caller.role === 'user' && user !== toHex(caller.facts.publicKey))
      throw new MupibError('wrong_role', 'a user asks about the own trust only')
    return trustJson(auditor, user)
  })
  handle(server, auditorRequests.disputedPayment, async request => {
    const { digest } = request.params
    checkGrounds(auditor.home, digest, callerOf(request).name, request.body as Grounds)
    return presentedMaterial(auditor.intake.payload(digest, auditor.home.certificate))
  })
  // Only the operator may list evidence, because a piece against a vendor or a bank contains an honest user's payment.
  server.get('/findings', { schema: route('the evidence that it has against others', list(report)) }, () =>
    auditor.accusations.all(),
  )
}
