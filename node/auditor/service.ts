// The auditor's HTTP API. Vendors present payments and ask about them, holders ask about their own, banks and others
// ask how far a user is trusted. Everything else is for its operator.
import type { FastifyInstance, FastifyRequest } from 'fastify'
import { bytesOfHex, fromHex } from '../../proto/bytes.ts'
import { decodeTerms } from '../../proto/channel/terms.ts'
import { MupibError } from '../../proto/errors.ts'
import { FieldReader } from '../../proto/field-reader.ts'
import { checkDigest, presentedFromJson } from '../../proto/payment/payment.ts'
import { channelToJson } from '../common/channel/escrow/json.ts'
import { addChannelBookRoutes, callerKey } from '../common/channel/escrow/routes.ts'
import { channelSchemas } from '../common/channel/escrow/schemas.ts'
import { channelWork } from '../common/channel/limits.ts'
import { answerEach, workOfEach } from '../common/http/batcher.ts'
import { addOpenApiRoute } from '../common/http/openapi.ts'
import { schemaFault } from '../common/http/schemas.ts'
import { bodyLimits, callerOf, createServer, operatorScan, type ServerOptions } from '../common/http/server.ts'
import { addMemberRoutes } from '../common/party/members/member-routes.ts'
import type { Auditor } from './auditor.ts'
import { addTokenStateRoute } from './authorization/token-state.ts'
import { presentedMaterial } from './evidence/findings.ts'
import { type AuditorOperations, isOwnKey, presentedOf, toldJson } from './operations.ts'
import type { AuditPosition } from './reports/audit.ts'
import { trustJson } from './reports/reports.ts'
import { auditorRoutes } from './route-descriptions.ts'

interface ByDigest {
  Params: { digest: string }
  Querystring: { wait?: string }
}
interface ByUser {
  Params: { user: string }
}
interface OfUser {
  Querystring: { user?: string }
}

/** No scan, because it waits for other auditors; but a caller may list only a few times a second. */
const findingsWork = 1_000

/** Creates the routes of an auditor. `operations` are its operator's, on the same auditor. */
export function createAuditorServer(
  auditor: Auditor,
  operations: AuditorOperations,
  options: ServerOptions,
): FastifyInstance {
  const server = createServer(options)
  server.setSchemaErrorFormatter(schemaFault)
  server.addHook<{ Querystring: { newest?: unknown } }>('preHandler', async ({ caller, query: { newest } }) => {
    if (caller?.role === 'vendor' && typeof newest === 'string') await auditor.storeCheck.hear(caller.name, newest)
  })
  addOpenApiRoute(server, `auditor ${auditor.home.name}`, auditorRoutes)
  addPartyRoutes(server, auditor, operations)
  addOperatorRoutes(server, operations)
  addTokenStateRoute(server, auditor)
  addMemberRoutes(server, auditor.members, () => auditor.context.store.recoveredAt())
  addChannelRoutes(server, auditor)
  return server
}

function addPartyRoutes(server: FastifyInstance, auditor: Auditor, operations: AuditorOperations): void {
  const { intake, home } = auditor
  server.get('/status', { config: { access: 'anyone', isScan: true } }, () => operations.status())
  server.post(
    '/payments',
    { config: { access: ['vendor'], work: body => workOfEach(body, auditor.checks) }, bodyLimit: bodyLimits.payment },
    request =>
      answerEach(request.body, async payment => {
        const presented = { ...presentedOf(auditor, payment), askedAt: request.signed!.facts.time }
        return toldJson(auditor, await intake.present(presented, callerOf(request)))
      }),
  )
  // tells a wallet whether its store is an old copy, before it signs anything
  server.get('/payments/newest', { config: { access: ['user'], isScan: true } }, async request => ({
    payment: await intake.newestOf(callerOf(request).facts.publicKey),
  }))
  server.get<ByDigest>('/payments/:digest', { config: { access: ['vendor', 'user'] } }, async request => {
    const digest = checkDigest(request.params.digest)
    return toldJson(auditor, await intake.authorization(digest, request.query.wait === '1', callerOf(request)))
  })
  server.post('/inquiries', { config: { access: ['user'] }, bodyLimit: bodyLimits.payment }, async request => {
    const payment = presentedFromJson(request.body, home.network)
    return toldJson(auditor, await intake.inquire(payment, callerOf(request)))
  })
  server.get<ByUser>(
    '/trust/:user',
    { config: { access: ['vendor', 'bank', 'auditor', 'user', 'self'] } },
    async request => {
      const user = auditor.book.people.keyOf(request.params.user)
      const caller = callerOf(request)
      if (caller.role === 'user' && !isOwnKey(user, caller))
        throw new MupibError('wrong_role', 'a user asks about the own trust only')
      return trustJson(auditor, user)
    },
  )
  server.get<ByDigest>(
    '/payloads/:digest',
    { config: { access: ['vendor', 'user', 'bank', 'auditor'] } },
    async request => presentedMaterial(intake.payload(checkDigest(request.params.digest), callerOf(request))),
  )
  // payments concern only their parties, and evidence contains whole payments
  server.get(
    '/findings',
    { config: { access: ['self', 'auditor', 'bank', 'authority'], work: () => findingsWork } },
    () => auditor.accusations.all(),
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
  addChannelBookRoutes(server, channels.book, { network: home.network, access: ['user', 'vendor', 'self'] })
}

function addOperatorRoutes(server: FastifyInstance, operations: AuditorOperations): void {
  server.post('/submissions', { bodyLimit: bodyLimits.batch }, request => operations.submit(request.body))
  server.get<ByDigest>('/submissions/:digest', request => operations.settled(checkDigest(request.params.digest)))
  server.get<{ Querystring: { since?: string } }>('/purchases', request =>
    operations.purchases(Number(request.query.since ?? 0)),
  )
  server.get<ByDigest>('/purchases/:digest', request => operations.purchase(request.params.digest))
  server.get('/trust', operatorScan, () => operations.trust())
  server.get<ByUser>('/trust/:user/history', request => operations.trustOf(request.params.user))
  server.get<ByUser>('/trust/:user/file', request => operations.trustFile(request.params.user))
  server.get<{ Querystring: { user?: string; after?: string } }>('/blocks', operatorScan, ({ query }) =>
    operations.blocks(query.user, query.after),
  )
  server.get<OfUser>('/queue', operatorScan, request => operations.queue(request.query.user))
  server.get('/risk', operatorScan, () => operations.risk())
  server.get<ByUser>('/risk/:user', request => operations.riskOf(request.params.user))
  server.get('/books', operatorScan, () => operations.books())
  server.get('/frozen', operatorScan, () => operations.frozen())
  for (const ruling of ['pay', 'cancel', 'confirm'] as const)
    server.post<ByDigest>(`/frozen/:digest/${ruling}`, ({ params, body }) => {
      const fields = new FieldReader(body ?? {}, 'the ruling', 'bad_input')
      const anyway = fields.boolean('anyway', false)
      fields.end()
      return operations.unfreeze(params.digest, ruling, anyway)
    })
  server.post('/wind-up', ({ body }) => {
    const fields = new FieldReader(body, 'wind-up', 'bad_input')
    const [bank, pay] = [fields.text('bank'), fields.boolean('pay', false)]
    fields.end()
    return operations.windUp(bank, pay)
  })
  server.post('/audit', operatorScan, request => operations.audit(auditPositionOf(request.body)))
  server.get<{ Params: { serial: string }; Querystring: { payload?: string } }>('/proofs/:serial', request =>
    operations.proof(request.params.serial, request.query.payload),
  )
  server.post('/flush', (request: FastifyRequest) => {
    const fields = new FieldReader(request.body ?? {}, 'flush', 'bad_input')
    const user = fields.has('user') ? fields.text('user') : undefined
    fields.end()
    return operations.flush(user)
  })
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
