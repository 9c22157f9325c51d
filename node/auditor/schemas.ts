// Schemas that several of the auditor's routes use in their descriptions for /openapi.json.
import { certificate, paymentFields, statement } from '../common/http/payment-schemas.ts'
import { count, hex, number, object, text } from '../common/http/schemas.ts'

export const flag = { type: 'boolean' } as const
export const user = { type: 'string', description: 'a public key in hex, or a name' } as const
export const ofUser = { params: object({ user }) }
export const ofPayment = { params: object({ digest: hex(32) }) }
export const presentedFields = { certificate, ...paymentFields, presentation: statement }
export const shownFields = { authorization: statement, transfer: statement }
export const answer = object(
  { digest: hex(32), authorization: statement, answer: text },
  { reason: text, block: number, transfer: statement },
)
export const userTrust = object({ user: hex(32), blockSize: count, blocks: count, blocked: flag })

/** The type arguments of routes with a payment or a user in their path. */
export interface ByDigest {
  Params: { digest: string }
  Querystring: { wait?: string }
}
export interface ByUser {
  Params: { user: string }
}
