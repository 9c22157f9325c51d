// What wallets ask a till. node/till/service.ts has the handlers.
import { certificate, paymentFields, statement } from '../../platform/http/payment-schemas.ts'
import { bodyLimits, request } from '../../platform/http/request.ts'
import { amount, hex, list, number, object, text, wait } from '../../platform/http/schemas.ts'

const saleAnswer = object(
  { digest: hex(32), answer: { type: 'string', enum: ['delivered', 'pending', 'declined'] } },
  { receipt: statement, authorization: statement, reason: text },
)

export const tillRequests = {
  offer: request('GET /offer', 'what it sells, and with whom it works', {
    access: 'anyone',
    answer: object(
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
    ),
  }),
  pay: request('POST /payments', "takes a payment of the caller's tokens; wait=1 waits for the auditor", {
    access: ['user'],
    query: object({}, { wait }),
    body: object({ certificate, ...paymentFields }),
    isDecoded: true,
    bodyLimit: bodyLimits.payment,
    answer: saleAnswer,
  }),
  sale: request('GET /payments/:digest', 'the answer to a payment; wait=1 waits while it is pending', {
    access: ['user', 'self'],
    params: object({ digest: hex(32) }),
    query: object({}, { wait }),
    answer: saleAnswer,
  }),
}
