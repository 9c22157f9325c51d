// JSON schemas of tokens, payments and signed statements, as payment.ts reads and writes them.

import { limits } from '../../../proto/limits.ts'
import { bodyLimits, request } from './request.ts'
import { amount, anyHex, count, hex, list, number, object, text, time } from './schemas.ts'

export const group = object({
  bank: hex(32),
  publication: number,
  value: amount,
  issuedAt: time,
  payBy: time,
  expiry: time,
  holder: hex(32),
})
export const groups = list(group, limits.blockGroups, 1)
export const tokens = list(object({ group: count, index: count, signature: hex(64) }), limits.blockTokens, 1)
export const statement = object({ content: anyHex(1024), signature: hex(64) })
export const certificate = { type: 'string', maxLength: 8_192, description: 'base64 of its DER' } as const

/** The fields of a payment that its holder has signed. */
export const paymentFields = {
  holder: hex(32),
  groups,
  payment: object({ auditor: text, time, signature: hex(64), tokens }),
  information: object({ vendor: text, item: text, price: amount, nonce: text, deadline: time }),
}

/** Declares the request by which a user asks a bank or an auditor about its tokens. */
export const tokenStates = (states: object, party: string) =>
  request('POST /tokens/state', `what became of own tokens, as far as the ${party} knows`, {
    access: ['user'],
    isScan: true,
    body: object({ serials: list({ type: 'string', maxLength: 128 }, limits.blockTokens, 1) }),
    bodyLimit: bodyLimits.payment,
    answer: object({ states: { type: 'object', additionalProperties: states, description: 'by serial' } }),
  })
