// An auditor's routes as /openapi.json describes them. Those for channels and members have schemas of their own.
import type { RouteDescriptions } from '../common/http/openapi.ts'
import { certificate, paymentFields, statement, tokenStateRoute } from '../common/http/payment-schemas.ts'
import {
  count,
  countText,
  hex,
  list,
  number,
  object,
  proof,
  report,
  route,
  text,
  wait,
} from '../common/http/schemas.ts'

const flag = { type: 'boolean' } as const
const user = { type: 'string', description: 'a public key in hex, or a name' } as const
const ofUser = { params: object({ user }) }
const ofPayment = { params: object({ digest: hex(32) }) }
const presented = { certificate, ...paymentFields, presentation: statement }
const shown = { authorization: statement, transfer: statement }
const told = object(
  { digest: hex(32), authorization: statement, answer: text },
  { reason: text, block: number, transfer: statement },
)
const trust = object({ user: hex(32), blockSize: count, blocks: count, blocked: flag })
const ruling = (summary: string) =>
  route(summary, object({ payment: hex(32) }), { ...ofPayment, body: object({}, { anyway: flag }) })

export const auditorRoutes: RouteDescriptions = {
  'GET /status': route('what it has taken, queued and had decided', report),
  'POST /payments': route(
    'authorizes or declines a payment that the calling vendor presents; several in `payments` get an answer or an error each',
    { anyOf: [told, object({ answers: list(report) })] },
    { body: { anyOf: [object(presented, shown), object({ payments: list(object(presented, shown)) })] } },
  ),
  'GET /payments/newest': route(
    "the caller's newest payment here, which shows whether its wallet is an old copy",
    report,
  ),
  'GET /payments/:digest': route("the answer to a payment of the caller's; wait=1 waits while it is pending", told, {
    ...ofPayment,
    querystring: object({}, { wait }),
  }),
  'POST /inquiries': route('tells a holder what became of a payment that it has signed', told, {
    body: object(paymentFields),
  }),
  'POST /tokens/state': tokenStateRoute(text, 'auditor'),
  'GET /trust/:user': route('how far a user is trusted; a user may ask only about itself', trust, ofUser),
  'GET /payloads/:digest': route('a payment as it was presented, for a dispute', report, ofPayment),
  'GET /findings': route('the evidence that it has against others', list(report)),
  'POST /submissions': route("presents a payment in its vendor's place", told, {
    body: object({ ...presented, vendorCertificate: certificate }, shown),
  }),
  'GET /submissions/:digest': route(
    'the answer to a payment; waits up to half a minute for a verdict',
    told,
    ofPayment,
  ),
  'GET /purchases': route('the newest payments in brief; `since` is the `next` of an earlier answer', report, {
    querystring: object({}, { since: countText }),
  }),
  'GET /purchases/:digest': route('what became of one payment', report, ofPayment),
  'GET /trust': route('the trust of all users', list(trust)),
  'GET /trust/:user/history': route("a user's trust, with every block and its proof", trust, ofUser),
  'GET /trust/:user/file': route("a user's history as a file for mupib verify", report, ofUser),
  'GET /blocks': route(
    'a page of token blocks with their verdicts, after USER-NUMBER; the last page is empty',
    list(report),
    {
      querystring: object({}, { user, after: text }),
    },
  ),
  'GET /queue': route('what waits for a token block, for each user', list(report), {
    querystring: object({}, { user }),
  }),
  'GET /risk': route('the risk with each user and each bank', object({ users: list(report), banks: list(report) })),
  'GET /risk/:user': route('the risk with one user, block by block', report, ofUser),
  'GET /books': route('what was paid, withheld, received and covered, and what is open', report),
  'GET /frozen': route("transfers that wait for the operator's decision", list(report)),
  'POST /frozen/:digest/pay': ruling('pays a frozen transfer'),
  'POST /frozen/:digest/cancel': ruling('cancels a frozen transfer'),
  'POST /frozen/:digest/confirm': ruling('books a frozen transfer as paid by a removed bank'),
  'POST /wind-up': route('books what a removed bank has paid, by its last statement', report, {
    body: object({ bank: text }, { pay: flag }),
  }),
  'POST /audit': route('a page of its books, checked against the ledger', report, {
    body: object({ of: { type: 'string', enum: ['blocks', 'settlements', 'strays', 'dues'] } }, { after: {} }),
  }),
  'GET /proofs/:serial': route("the proof of a token's verdict, in one payment if that is named", proof, {
    params: object({ serial: text }),
    querystring: object({}, { payload: hex(32) }),
  }),
  'POST /flush': route('sends what is queued to the ledger, for one user or all', report, {
    body: object({}, { user }),
  }),
}
