// Sends a request with its payment until the server reports what became of that payment. While the result is unknown,
// the wallet repeats the same header and signs nothing new, and only the auditor can say that the call is not charged (U11).
import { randomUUID } from 'node:crypto'
import { MupibError } from '../../../../proto/errors.ts'
import { shortHeaderBytes } from '../../../../proto/x402/payload.ts'
import { createBackoff } from '../../../platform/runtime/backoff.ts'
import type { WriteOp } from '../../../platform/storage/database.ts'
import type { PaymentEntry } from '../../../wallet/entries.ts'
import { isPaid } from '../../../wallet/rules.ts'
import type { FullWallet } from '../../wallet.ts'
import {
  asksAgain,
  discard,
  isUsedUp,
  looksUncharged,
  type PaidAnswer,
  pendingError,
  reportOn,
  tokensHint,
} from './paid-answer.ts'
import { keyDigest, type RepeatableRequest } from './repeatable-request.ts'
import type { KeyedCall } from './stored-calls.ts'

/** How often a payment is sent while no report comes. */
const attemptsMax = 3

/** A gateway, or a paywall that is stopping, gives these statuses whether or not the payment was taken. */
const isTransient = (status: number): boolean => status === 429 || status >= 500

/** A proxy refuses a header that is too long with 431, or like nginx with 400. */
const mayRefuseHeader = (status: number, { header }: KeyedCall): boolean =>
  status === 431 || (status === 400 && header.length > shortHeaderBytes)

interface Sending {
  /** An earlier call has sent this payment, and may have been charged. */
  readonly isRepeat?: boolean
  /** Where the payment goes, if a redirect has led away from the request's URL. */
  readonly target?: string | undefined
  /** Rows to write together with the receipt. */
  readonly withReceipt?: readonly WriteOp[] | undefined
}

/** Throws `unreachable`, `payment_pending`, `header_too_large`, or the signal's reason. */
export async function sendPayment(
  wallet: FullWallet,
  request: RepeatableRequest,
  call: KeyedCall,
  sending: Sending = {},
): Promise<PaidAnswer> {
  const backoff = createBackoff({ firstMs: 250, capMs: 2_000 })
  // The first response from 300 on without a report. A gateway may have made it, or a handler behind the middleware of the x402
  // packages, which adds no header to a failure. Only a repeat can tell.
  let doubtful: Response | undefined
  let isInDoubt = sending.isRepeat === true
  let failures = 0
  let refusals = 0
  const countFailure = async (error: MupibError): Promise<undefined> => {
    if (error?.code !== 'unreachable') throw error
    isInDoubt = true
    if (++failures === attemptsMax) throw await undecided(wallet, request, call, error)
  }
  const confirmed = (answer: PaidAnswer): Promise<PaidAnswer> =>
    confirmFailure(wallet, request, call, answer, isInDoubt)
  try {
    for (; ; await backoff.pause(request.signal ?? new AbortController().signal)) {
      const answer = await sendOnce(wallet, request, call, sending).catch(countFailure)
      if (!answer) continue
      const { response, report, entry } = answer
      const { status } = response
      if (report?.errorReason === 'settlement_pending') {
        isInDoubt = true
        await discard(response)
        if (Date.now() > entry.payment.details.deadline)
          throw await undecided(wallet, request, call, pendingError(entry))
      } else if (!report && (isTransient(status) || mayRefuseHeader(status, call))) {
        if (doubtful) await discard(response)
        doubtful ??= response
        if (isTransient(status)) await countFailure(noReportError(request, status))
        else if (++refusals === 2) throw headerError(request, call, await confirmed(answer))
      } else if (!report && !isInDoubt && status >= 300 && !asksAgain(response)) {
        // A gateway may have put its own refusal or login page in the place of a paid response.
        if (doubtful) await discard(response)
        doubtful ??= response
        isInDoubt = true
      } else if (doubtful && isUsedUp(answer)) {
        const first = { ...(await confirmed(answer)), response: doubtful, report: undefined }
        // The caller gets the first response, so the repeat's is the one to discard.
        doubtful = response
        return first
      } else return await confirmed(answer)
    }
  } finally {
    await discard(doubtful)
  }
}

/** Sends the payment, and stores the statements that come back. */
async function sendOnce(
  wallet: FullWallet,
  request: RepeatableRequest,
  call: KeyedCall,
  { isRepeat, target, withReceipt }: Sending,
): Promise<PaidAnswer> {
  const { state, calls } = wallet
  wallet.checkOpen()
  const response = await (isRepeat && !target
    ? request.sendPaidAgain(call.header)
    : request.sendPaid(target ?? request.url, call.header))
  wallet.checkOpen()
  await state.written()
  const stored = state.entry(call.entry) as PaymentEntry
  const report = reportOn(stored, response)
  const entry = report?.extra ? await calls.storeReply(stored, report.extra, withReceipt) : stored
  if (entry.state === 'open' && !response.ok) state.noteUnspent(entry.payment.tokens)
  // A caller that has aborted during those writes could no longer read the body.
  request.signal?.throwIfAborted()
  return { response, report, entry }
}

/**
 * Returns the answer, unless it is a failure that the auditor does not confirm as free. A gateway, another till or one
 * whose store was set back knows nothing of an earlier attempt. Throws `unreachable` if the call is paid, because a
 * later repeat may still get its response, and else `payment_pending`.
 *
 * Limit: If a gateway tries a second till by itself, that till may refuse or fail while the first has the payment too.
 * The wallet then reports a free failure, although the first may charge. Only the payment's deadline would tell, and
 * every changed price would have to wait for it.
 */
async function confirmFailure(
  wallet: FullWallet,
  request: RepeatableRequest,
  call: KeyedCall,
  answer: PaidAnswer,
  isInDoubt: boolean,
): Promise<PaidAnswer> {
  const { response, report } = answer
  // Even the wallet's first attempt may be a repeat, because a gateway can try another till by itself.
  const mayBePaid = isInDoubt || !report || asksAgain(response) || isPaid(answer.entry.state)
  if (!looksUncharged(answer) || !mayBePaid) return answer
  const { entry, problem } = await wallet.calls.inquire(answer.entry)
  const isUnseen = problem?.code === 'too_early' && !entry.authorization
  // A till can present a payment until its deadline, unless the one that has taken it promises not to.
  const isWaived = report?.errorReason === 'not_charged'
  if (entry.state === 'declined' || (isUnseen && (isWaived || !isInDoubt))) return { ...answer, entry }
  await discard(response)
  const why = report?.extra?.reason ? ` (${report.extra.reason.slice(0, 64)})` : ''
  const preface = `${request.origin} answers ${response.status}${why}, and `
  const error = isPaid(entry.state)
    ? new MupibError('unreachable', `${preface}the call is paid`, { payment: entry.digest })
    : pendingError(entry, preface)
  throw await undecided(wallet, request, call, error)
}

/**
 * Returns the error for a call that may be charged although it has brought no response. If the call has no idempotency
 * key, it gets one now, so that the caller can still fetch what it pays for.
 */
async function undecided(
  { state, storedCalls }: FullWallet,
  request: RepeatableRequest,
  call: KeyedCall,
  cause: MupibError,
): Promise<MupibError> {
  if (request.attempt)
    return new MupibError(cause.code, cause.message, {
      ...cause.fields,
      hint: 'the call may be charged; repeat the same command, and it is paid only once',
      cause,
    })
  const idempotencyKey = request.idempotencyKey ?? randomUUID()
  if (request.idempotencyKey === undefined)
    await state.store.write([storedCalls.putKeyedCall(keyDigest(idempotencyKey), call)])
  const hint = `the call may be charged; repeat it with the idempotency key ${idempotencyKey}, and it is paid only once`
  return new MupibError(cause.code, cause.message, { ...cause.fields, hint, idempotencyKey, cause })
}

const noReportError = ({ origin }: RepeatableRequest, status: number): MupibError =>
  new MupibError('unreachable', `${origin} answers ${status}, and says nothing of the payment`)

function headerError(
  { origin }: RepeatableRequest,
  { header }: KeyedCall,
  { response, entry }: PaidAnswer,
): MupibError {
  const message = `${origin} answers ${response.status} to a payment whose header has ${header.length} bytes`
  const hint = `ask ${entry.vendor.name} to allow headers of 16 kB (large_client_header_buffers in nginx); ${tokensHint(entry)}`
  return new MupibError('header_too_large', message, { hint, payment: entry.digest, bytes: header.length })
}
