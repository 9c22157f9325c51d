// Checks that keep the auditor from contradicting an answer that an earlier store may have given.
//
// A payment dated before the auditor's start is answered only in a request signed after the start. Otherwise a replay
// of the vendor's first request, which shows no authorization, could get a second and different answer.
//
// Limit: A recovered auditor may give a second, different answer if somebody replays a vendor's first request for a
// payment. That takes a vendor whose clock is ahead by more than the time for which the auditor was away, or a lost
// store whose clock was ahead. A vendor whose clock is behind waits that much longer for answers about earlier
// payments.
//
// Limit: An auditor that recovers while its clock is ahead declines all new payments (`store_lost`) until the true time
// has caught up. If the lost store's clock was ahead, a vendor can stop the auditor after each later start, by showing
// an authorization with such a date. That ends once the auditor has recovered after that date.
import { MupibError } from '../../../proto/errors.ts'
import type { PresentedPayment } from '../../../proto/payment/payment.ts'
import type { Presented } from '../authorization/payment-store.ts'
import type { Context } from '../context.ts'

/** Throws `too_early` if a lost store may have approved the payment, so that its tokens must not be freed. */
export function checkUnanswered({ uncheckedUpTo, home }: Context, { time }: PresentedPayment): void {
  if (time <= uncheckedUpTo)
    throw new MupibError('too_early', "the payment is not known here, and the auditor's store may be an old copy", {
      hint: `ask again when ${home.own.bank} is back`,
    })
}

/**
 * Throws `too_early` for a request that was signed before this start, if an earlier store could have answered its payment.
 * Anybody may have recorded and replayed that request, and a new answer could contradict the lost one. A vendor that
 * really has no answer simply asks again.
 */
export function checkNotReplayed({ startedAt, home }: Context, presented: Presented, isLost: boolean): void {
  const { payment, askedAt = Number.POSITIVE_INFINITY } = presented
  // No earlier store has seen a payment from after the start, so a vendor whose clock is behind need not wait with those.
  if (askedAt < startedAt && (isLost || payment.time <= startedAt + home.genesis.timing.driftMs))
    throw new MupibError('too_early', 'the request is from before the auditor started', { hint: 'ask again' })
}

/**
 * Returns whether the auditor can promise a user that tokens which it does not know are unused. The user may then spend
 * them again, so the promise is stored first, and no lost payment of this user goes into a block afterwards.
 */
export async function vouchFor(context: Context, user: string): Promise<boolean> {
  const { store, salesWindow, uncheckedUpTo } = context
  if (uncheckedUpTo > 0 || Date.now() <= salesWindow.end()) return false
  if (store.vouchedUpTo(user) < store.recoveredAt()) await context.write([{ operations: [store.putVouchedFor(user)] }])
  return true
}
