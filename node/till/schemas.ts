// JSON schemas of the till's answers, for /openapi.json.
import { certificate, statement } from '../common/http/payment-schemas.ts'
import { amount, count, hex, list, number, object, text, time } from '../common/http/schemas.ts'

export const offer = object(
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

export const answer = object(
  { digest: hex(32), answer: { type: 'string', enum: ['delivered', 'pending', 'declined'] } },
  { receipt: statement, authorization: statement, reason: text },
)

export const saleFields = {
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
