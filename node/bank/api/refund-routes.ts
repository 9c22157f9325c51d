// The bank's routes for refunds: a vendor orders one, and vendors and buyers list theirs.
import type { FastifyInstance } from 'fastify'
import { presentedFromJson, tokensToCheck } from '../../../proto/payment/payment.ts'
import { refundResultToJson, refundsPerPage, refundToJson } from '../../../proto/payment/refund.ts'
import { paymentFields } from '../../common/http/payment-schemas.ts'
import { amount, countText, hex, list, number, object, route, text, time } from '../../common/http/schemas.ts'
import { bodyLimits, callerOf } from '../../common/http/server.ts'
import type { Bank } from '../bank.ts'
import { optionalAmount } from './json.ts'

interface OrderJson {
  readonly payment: unknown
  readonly amount?: string
  readonly reference?: string
}

const reference = { type: 'string', description: 'names a refund among those of its payment' } as const
const refund = { entry: number, time, payment: hex(32), reference, amount, vendor: text, buyer: text }
const state = { type: 'string', enum: ['refunded', 'repeated'] } as const

const schemas = {
  order: route(
    "moves money for a redeemed payment from the vendor's account to the buyer's, once for each reference; without an amount, all that is left of the price",
    object({ ...refund, state, price: amount, refunded: amount, balance: amount }),
    { body: object({ payment: object(paymentFields) }, { amount, reference }) },
  ),
  list: route(
    `refunds that the caller gave or got, oldest first. A page has ${refundsPerPage} at most; ask again with after= its last entry`,
    object({ refunds: list(object(refund)) }),
    { querystring: object({}, { after: countText }) },
  ),
}

export function addRefundRoutes(server: FastifyInstance, bank: Bank): void {
  server.post<{ Body: OrderJson }>(
    '/refunds',
    {
      config: { access: ['vendor'], work: body => tokensToCheck((body as OrderJson).payment) },
      schema: schemas.order,
      bodyLimit: bodyLimits.payment,
    },
    async (request, reply) => {
      const { body } = request
      const order = {
        payment: presentedFromJson(body.payment, bank.home.network),
        amount: optionalAmount(body.amount),
        reference: body.reference,
      }
      return refundResultToJson(await bank.refusals.guard(reply, () => bank.refund(order, callerOf(request))))
    },
  )
  server.get<{ Querystring: { after?: string } }>(
    '/refunds',
    { config: { access: ['user', 'vendor'], isScan: true }, schema: schemas.list },
    async request => {
      const refunds = await bank.refundsOf(bank.accountOf(callerOf(request)), Number(request.query.after ?? 0))
      return { refunds: refunds.map(refundToJson) }
    },
  )
}
