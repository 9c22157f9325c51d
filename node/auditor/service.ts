// The auditor's HTTP API. Vendors present payments and ask about them, holders ask about their own, and banks and
// others ask how far a user is trusted. The operator's routes follow from operations.ts.
import type { FastifyInstance } from 'fastify'
import { bytesOfHex, fromHex, toHex } from '../../proto/bytes.ts'
import { decodeTerms } from '../../proto/channel/terms.ts'
import { MupibError } from '../../proto/errors.ts'
import { presentedFromJson, returnFromJson } from '../../proto/payment/payment.ts'
import { channelToJson } from '../common/channel/escrow/json.ts'
import { addChannelTrackerRoutes, callerKey } from '../common/channel/escrow/routes.ts'
import { channelSchemas } from '../common/channel/escrow/schemas.ts'
import { channelWork } from '../common/channel/limits.ts'
import { answerEach, workOfEach } from '../common/http/batcher.ts'
import { addOpenApiRoute } from '../common/http/openapi.ts'
import { addOperationRoutes } from '../common/http/operation.ts'
import { paymentFields } from '../common/http/payment-schemas.ts'
import { flag, hex, list, object, report, route, text, wait } from '../common/http/schemas.ts'
import { bodyLimits, callerOf, createServer, type ServerOptions } from '../common/http/server.ts'
import { addMemberRoutes } from '../common/party/members/member-routes.ts'
import type { Auditor } from './auditor.ts'
import { addTokenStateRoute } from './authorization/token-state.ts'
import { presentedMaterial } from './evidence/findings.ts'
import { checkGrounds, type Grounds } from './evidence/grounds.ts'
import { answerJson, presentedOf } from './json.ts'
import { auditorOperations } from './operations.ts'
import { verdictFinder } from './reports/payments.ts'
import { trustJson } from './reports/reports.ts'
import { answer, presentedFields, shownFields, user, userTrust } from './schemas.ts'

const ofPayment = { params: object({ digest: hex(32) }) }

interface ByDigest {
  Params: { digest: string }
  Querystring: { wait?: string }
}

/** Creates the routes of an auditor. */
export function createAuditorServer(auditor: Auditor, options: ServerOptions): FastifyInstance {
  const server = createServer(options)
  // A till adds its newest authorization to any request. The hook takes it out of the query, because a route's schema
  // refuses every parameter that it does not list.
  server.addHook<{ Querystring: { newest?: unknown } }>('preValidation', async request => {
    const { caller } = request
    const { newest, ...query } = request.query
    request.query = query
    if (caller?.role === 'vendor' && typeof newest === 'string')
      await auditor.storeCheck.checkNewest(caller.name, newest)
  })
  addOpenApiRoute(server, `auditor ${auditor.home.name}`)
  addPaymentRoutes(server, auditor)
  addReturnRoute(server, auditor)
  addDisputeRoutes(server, auditor)
  addOperationRoutes(server, auditorOperations, auditor)
  addTokenStateRoute(server, auditor)
  addMemberRoutes(server, auditor.members, () => auditor.context.store.recoveredAt())
  addChannelRoutes(server, auditor)
  return server
}

function addPaymentRoutes(server: FastifyInstance, auditor: Auditor): void {
  const { intake, home } = auditor
  server.post(
    '/payments',
    {
      config: {
        access: ['vendor'],
        work: body => workOfEach(body, auditor.checks),
        description: route(
          'authorizes or declines a payment that the calling vendor presents; several in `payments` get an answer or an error each',
          { anyOf: [answer, object({ answers: list(report) })] },
          {
            body: {
              anyOf: [
                object(presentedFields, shownFields),
                object({ payments: list(object(presentedFields, shownFields)) }),
              ],
            },
          },
        ),
      },
      bodyLimit: bodyLimits.payment,
    },
    request =>
      answerEach(request.body, async payment => {
        const presented = { ...presentedOf(auditor, payment), askedAt: request.signed!.facts.time }
        return answerJson(auditor, await intake.present(presented, callerOf(request)))
      }),
  )
  server.get(
    '/payments/newest',
    {
      config: { access: ['user'], isScan: true },
      schema: route("the caller's newest payment here, which shows whether its wallet is an old copy", report),
    },
    async request => ({ payment: await intake.newestOf(callerOf(request).facts.publicKey) }),
  )
  server.get<ByDigest>(
    '/payments/:digest',
    {
      config: { access: ['vendor', 'user'] },
      schema: route("the answer to a payment of the caller's; wait=1 waits while it is pending", answer, {
        ...ofPayment,
        querystring: object({}, { wait }),
      }),
    },
    async request => {
      const { digest } = request.params
      return answerJson(auditor, await intake.authorization(digest, request.query.wait === '1', callerOf(request)))
    },
  )
  server.post<ByDigest>(
    '/payments/:digest/verify',
    {
      config: { access: ['vendor'] },
      schema: route(
        "sends a payment of the caller's to the ledger now, as a refund needs it, and waits for the verdict",
        object({ isInvalid: flag }),
        { ...ofPayment, body: object({}) },
      ),
    },
    async request => {
      const { digest } = request.params
      const decided = await verdictFinder(auditor)(digest, await intake.verify(digest, callerOf(request)))
      return { isInvalid: decided !== undefined && decided.verdict !== 'valid' }
    },
  )
  server.post(
    '/inquiries',
    {
      config: {
        access: ['user'],
        description: route('tells a holder what became of a payment that it has signed', answer, {
          body: object(paymentFields),
        }),
      },
      bodyLimit: bodyLimits.payment,
    },
    async request => {
      const payment = presentedFromJson(request.body, home.network)
      return answerJson(auditor, await intake.inquire(payment, callerOf(request)))
    },
  )
}

function addReturnRoute(server: FastifyInstance, { context, queues }: Auditor): void {
  const body = object({ groups: list(report), payment: report })
  const description = route('notes a return to the bank, so that no payment with its tokens is approved', object({}), {
    body,
  })
  server.post(
    '/returns',
    { config: { access: ['user'], description }, bodyLimit: bodyLimits.payment },
    async request => {
      const { tokens } = returnFromJson(request.body, 'return')
      await context.write([queues.spent.noteReturned(toHex(callerOf(request).facts.publicKey), tokens)])
      return {}
    },
  )
}

/** Adds the routes by which others check a user's trust or settle a dispute. */
function addDisputeRoutes(server: FastifyInstance, auditor: Auditor): void {
  server.get<{ Params: { user: string } }>(
    '/trust/:user',
    {
      config: { access: ['vendor', 'bank', 'auditor', 'user', 'self'] },
      schema: route('how far a user is trusted; a user may ask only about itself', userTrust, {
        params: object({ user }),
      }),
    },
    async request => {
      const user = auditor.trustTracker.people.keyOf(request.params.user)
      const caller = callerOf(request)
      if (caller.role === 'user' && user !== toHex(caller.facts.publicKey))
        throw new MupibError('wrong_role', 'a user asks about the own trust only')
      return trustJson(auditor, user)
    },
  )
  server.post<ByDigest & { Body: Grounds }>(
    '/payloads/:digest',
    {
      config: { access: ['auditor'] },
      schema: route('a payment, for an auditor that has it too, or proves that its tokens were spent again', report, {
        ...ofPayment,
        body: { anyOf: [object({ payment: report }), object({ proof: text })] },
      }),
      bodyLimit: bodyLimits.batch,
    },
    async request => {
      const { digest } = request.params
      checkGrounds(auditor.home, digest, callerOf(request).name, request.body)
      return presentedMaterial(auditor.intake.payload(digest, auditor.home.certificate))
    },
  )
  // Only the operator may list evidence, because a piece against a vendor or a bank contains an honest user's payment.
  server.get('/findings', { schema: route('the evidence that it has against others', list(report)) }, () =>
    auditor.accusations.all(),
  )
}

function addChannelRoutes(server: FastifyInstance, { channels, home }: Auditor): void {
  const access = ['user', 'vendor', 'bank', 'auditor', 'self'] as const
  server.post<{ Body: Record<'terms' | 'client' | 'vendor' | 'bank', string> }>(
    '/channels',
    {
      config: { access, work: () => channelWork.offer },
      schema: channelSchemas.carryOpening,
      bodyLimit: bodyLimits.payment,
    },
    async request => {
      const { body } = request
      const [client, vendor, bank] = [bytesOfHex(body.client), bytesOfHex(body.vendor), bytesOfHex(body.bank)]
      const opening = { terms: decodeTerms(fromHex(body.terms)), signatures: { client, vendor, bank } }
      return channelToJson(await channels.open(opening, callerKey(request)))
    },
  )
  addChannelTrackerRoutes(server, channels.book, { network: home.epochs, access: ['user', 'vendor', 'self'] })
}
