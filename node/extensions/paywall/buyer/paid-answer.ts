// What a server's answer to a request with a payment means for the buyer, and the errors that tell the caller.

import { MupibError } from '../../../../proto/errors.ts'
import { isoTime } from '../../../../proto/time.ts'
import { headerNames, type PaymentResponse, readPaymentResponse } from '../../../../proto/x402/headers.ts'
import type { PaymentEntry } from '../../../wallet/entries.ts'
import { copyHint } from '../../../wallet/rules.ts'

/** The answer to a request with a payment. */
export interface PaidAnswer {
  readonly response: Response
  /** The payment. Its state follows from signed statements. */
  readonly entry: PaymentEntry
  /** What the server reports about the payment, without proof. A gateway that answers by itself reports nothing. */
  readonly report: PaymentResponse | undefined
}

/** Without a reason, `fetch` would make an error with a stack for each response that is discarded. */
const unread = new Error('the response is not needed')

/** Frees the connection of a response that nobody will read. */
export const discard = async (response: Response | undefined): Promise<void> =>
  response?.body?.cancel(unread).catch(() => {})

/** Returns what a response reports about this payment. A header that cannot be read counts as a missing one. */
export function reportOn({ digest }: PaymentEntry, { headers }: Response): PaymentResponse | undefined {
  try {
    const report = readPaymentResponse(headers.get(headerNames.response) ?? '')
    return report.transaction === '' || report.transaction === digest ? report : undefined
  } catch {
    return undefined
  }
}

export const asksAgain = ({ status, headers }: Response): boolean => status === 402 && headers.has(headerNames.required)

/** Returns whether a gateway may have answered a call in the paywall's place: with a failure, or by way of a redirect. */
export const mayBeFromGateway = ({ ok, redirected, headers }: Response): boolean =>
  !headers.has(headerNames.response) && (!ok || redirected)

/** Returns whether the server reports that an earlier request with this payment has failed, and is not charged. */
export const isUsedUp = ({ response, report }: PaidAnswer): boolean =>
  report?.errorReason === 'not_charged' && response.status === 402

/** Returns whether a caller would take this answer for a failure that is free of charge. A gateway's redirect counts as one. */
export const looksUncharged = ({ response, report }: PaidAnswer): boolean =>
  report ? response.status >= 400 && !report.success && !report.extra?.responseGone : response.status >= 300

/** Returns the error for an answer that the paywall has given in place of the handler's response. */
export function failureOf(answer: PaidAnswer): MupibError | undefined {
  const { response, entry, report } = answer
  if (report?.extra?.responseGone) return responseGoneError({ ...entry, digest: report.extra.paidBy ?? entry.digest })
  if (!looksUncharged(answer)) return undefined
  if (report?.errorReason === 'payment_declined' || asksAgain(response) || isUsedUp(answer))
    return unchargedError(answer)
  return undefined
}

function unchargedError({ entry, report }: PaidAnswer): MupibError {
  const reason = entry.authorization?.statement.reason || (report?.extra?.reason ?? report?.errorReason)
  const why = reason ? ` (${reason.slice(0, 64)})` : ''
  const hint = entry.state === 'open' ? tokensHint(entry) : reason === 'token_spent' && copyHint
  const fields = { payment: entry.digest, reason, ...(hint && { hint }) }
  switch (report?.errorReason) {
    case 'payment_declined':
      return new MupibError('payment_declined', `the payment was declined${why}`, fields)
    case 'not_charged':
      return new MupibError('payment_required', `the call has failed${why}, and is not charged`, fields)
    default:
      return new MupibError('refused', `${entry.vendor.name} does not take the payment${why}`, fields)
  }
}

export const tokensHint = ({ payment }: PaymentEntry): string =>
  `its tokens come back after ${isoTime(payment.details.deadline)}`

export const pendingError = ({ digest }: PaymentEntry, preface = ''): MupibError =>
  new MupibError('payment_pending', `${preface}the auditor has not decided the payment yet`, { payment: digest })

const responseGoneError = ({ digest, vendor }: PaymentEntry): MupibError =>
  new MupibError('response_gone', `the call is paid, and ${vendor.name} no longer has its response`, {
    hint: 'ask the vendor for a refund, or pay again with another idempotency key',
    payment: digest,
  })
