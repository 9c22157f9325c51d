// A till's routes as /openapi.json describes them.
import { limits } from '../../proto/limits.ts'
import { terms } from '../common/channel/escrow/schemas.ts'
import type { RouteDescriptions } from '../common/http/openapi.ts'
import { certificate, paymentFields, statement } from '../common/http/payment-schemas.ts'
import {
  amount,
  anyHex,
  count,
  countText,
  hex,
  list,
  number,
  object,
  report,
  route,
  text,
  time,
  wait,
} from '../common/http/schemas.ts'

const offer = object(
  {
    name: text,
    certificate,
    bank: text,
    auditors: list(text),
    prices: { type: 'object', additionalProperties: amount, description: 'by item' },
  },
  {
    channels: object(
      { unit: amount, suites: list(text), paymentsMax: number, windowMs: number },
      { chunkBytes: number },
    ),
  },
)
const answer = object(
  { digest: hex(32), answer: { type: 'string', enum: ['delivered', 'pending', 'declined'] } },
  { receipt: statement, authorization: statement, reason: text },
)
const sale = {
  number,
  payment: hex(32),
  time,
  user: hex(32),
  item: text,
  price: amount,
  auditor: text,
  tokens: count,
  state: text,
}
const ofPayment = object({ digest: hex(32) })
const ofChannel = { params: object({ channel: hex(32) }) }

export const vendorRoutes: RouteDescriptions = {
  'GET /status': route('its name, and how many sales are open', report),
  'GET /offer': route('what it sells, and with whom it works', offer),
  'POST /payments': route("takes a payment of the caller's tokens; wait=1 waits for the auditor", answer, {
    querystring: object({}, { wait }),
    body: object({ certificate, ...paymentFields }),
  }),
  'GET /payments/:digest': route('the answer to a payment; wait=1 waits while it is pending', answer, {
    params: ofPayment,
    querystring: object({}, { wait }),
  }),
  'GET /sales': route('a page of the last sales, or of those before a number', list(object(sale, { reason: text })), {
    querystring: object({}, { limit: countText, before: countText }),
  }),
  'GET /sales/:digest': route(
    'a sale with everything that was signed about it',
    object({ ...sale, evidence: report }, { reason: text }),
    { params: ofPayment },
  ),
  'POST /channels': route("signs a channel's terms that the caller has signed", object({ vendor: hex(64) }), {
    body: object({ terms, client: hex(64) }),
  }),
  'POST /channels/:channel/opening': route("takes the ledger's answer that a channel is open", report, {
    ...ofChannel,
    body: object({ answer: anyHex(limits.clientFrameBytes) }),
  }),
  'GET /channels/:channel': route('a channel; a user sees only its own', report, ofChannel),
  'POST /channels/:channel/close': route('ends a channel, and claims what was paid', report, ofChannel),
  'GET /channels': route('its channels', object({ channels: list(report) })),
}
