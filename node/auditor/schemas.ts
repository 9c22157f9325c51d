// Schemas that several of the auditor's routes use.
import { certificate, paymentFields, statement } from '../common/http/payment-schemas.ts'
import { count, flag, hex, number, object, text } from '../common/http/schemas.ts'

export const user = { type: 'string', description: 'a public key in hex, or a name' } as const
export const presentedFields = { certificate, ...paymentFields, presentation: statement }
export const shownFields = { authorization: statement, transfer: statement }
export const answer = object(
  { digest: hex(32), authorization: statement, answer: text },
  { reason: text, block: number, transfer: statement },
)
export const userTrust = object({ user: hex(32), blockSize: count, blocks: count, blocked: flag })
