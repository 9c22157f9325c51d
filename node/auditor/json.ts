// Payments as the auditor reads them from JSON, and its answers as JSON.
import type { Digest } from '../../proto/crypto/hash.ts'
import { statementFromJson } from '../../proto/payment/authorization.ts'
import { fieldsOfPayment, userPaymentFromJson } from '../../proto/payment/payment.ts'
import { type StatementJson, statementToJson } from '../../proto/statements.ts'
import type { Auditor } from './auditor.ts'
import type { SignedAuthorization } from './authorization/authorizations.ts'
import type { Presented } from './authorization/payment-store.ts'
import type { Settlement } from './settlement/money-tables.ts'

/** The answer to a payment. Only the signed authorization is binding; the other fields repeat it for readers. */
export interface AnswerJson {
  readonly digest: Digest
  readonly authorization: StatementJson
  readonly answer: string
  readonly reason?: string
  readonly block?: number
  readonly transfer?: StatementJson
}

/**
 * Returns a payment's transfer if its vendor may have a copy. A vendor can bring a transfer to the bank, which pays it
 * unless its signer was revoked. So the auditor withholds a frozen transfer, and also one that it owes only because of
 * a signature under another key: if that key were revoked, the transfer could no longer be frozen.
 */
function transferToShow({ transfer, shownUnder, perhapsPaidAt }: Settlement): Settlement['transfer'] {
  if (perhapsPaidAt) return undefined
  return shownUnder === undefined || shownUnder === transfer?.statement.signer ? transfer : undefined
}

/** Returns an authorization as JSON, with the transfer that it caused. */
export function answerJson(auditor: Auditor, authorization: SignedAuthorization): AnswerJson {
  const { payload, answer, reason, block } = authorization.statement
  const settlement = answer === 'approved' ? auditor.settlement(payload) : undefined
  const transfer = settlement && transferToShow(settlement)
  return {
    digest: payload,
    authorization: statementToJson(authorization),
    answer,
    ...(reason === '' ? {} : { reason }),
    ...(block === 0 ? {} : { block }),
    ...(transfer ? { transfer: statementToJson(transfer) } : {}),
  }
}

/** Reads the body of `POST /payments`. Throws `bad_input`, `malformed`, `bad_certificate`. */
export function presentedOf(auditor: Auditor, body: unknown): Presented {
  const { presentation, authorization, transfer, ...given } = fieldsOfPayment(body)
  const payment = userPaymentFromJson(given, auditor.home.network)
  return {
    ...payment,
    presentation: statementFromJson('presentation', presentation),
    shown: { authorization, transfer },
  }
}
