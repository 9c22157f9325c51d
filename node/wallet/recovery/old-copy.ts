// Finds out whether the wallet's store was replaced by an old copy, before the wallet pays with tokens that are gone.
//
// Before its first payment or return after a start, and after a payment was declined for its tokens, the wallet asks:
// - its auditor for the newest payment that bears the wallet's signature (`GET /payments/newest`);
// - the auditor that it has left, until it has paid through the new one, waiting a second at most;
// - its bank about its oldest 2,048 tokens, because an auditor may have missed a return, again waiting a second.
//
// Limit: A wallet does not notice that it is an old copy in four cases, and its user may then be charged for double
// spending. First, the payment that it lacks was not presented yet, or went through an auditor that the wallet does not
// ask or that has ended. Second, the auditor has lost its store too, and the tills have not presented their sales again
// yet. Third, the wallet lacks only a return that its present auditor has not heard of, and its bank is silent. Fourth,
// the user returns tokens with `--unchecked`, or with `--anyway` while the auditor is silent.

import { MupibError, transientCodes } from '../../../proto/errors.ts'
import type { MemberRole } from '../../party/party-home.ts'
import { toMupibError } from '../../platform/runtime/errors.ts'
import { atMost } from '../../platform/runtime/timers.ts'
import type { WalletContext } from '../context.ts'
import type { WalletHome } from '../home.ts'
import { oldestOf, placesIn } from '../inventory.ts'
import { askedMax, statesAt } from './restored.ts'

/**
 * How long the check waits for the bank and for a former auditor, in milliseconds. A payment needs neither of them, so
 * their silence must not block it.
 */
const patienceMs = 1_000

/** Counts the certificates and revocations of a member that the wallet knows of. */
const keyChangesOf = ({ members }: WalletHome, role: MemberRole, name: string): number =>
  (members.find(role, name)?.certificates.length ?? 0) + members.revokedCount(name)

/**
 * Asks auditor and bank whether this wallet has paid or returned something that its store lacks. If so, the store is
 * an old copy, and all tokens that it considers free become unchecked. Throws `store_behind` in that case, and what
 * asking the auditor throws.
 */
export async function refuseOldCopy(context: WalletContext): Promise<void> {
  const { home, state, news } = context
  const { bank, auditor } = home.own
  const former = state.formerAuditor
  const keyChanges = (): number =>
    keyChangesOf(home, 'bank', bank) +
    keyChangesOf(home, 'auditor', auditor) +
    (former ? keyChangesOf(home, 'auditor', former) : 0)
  const changesBefore = keyChanges()
  const atBank = lacksReturn(context)
  const atAuditor = lacksPayment(context, auditor)
  const [hasPaid, hasPaidBefore, hasReturned] = await Promise.all([
    atAuditor.catch(() => false),
    former !== undefined && atMost(patienceMs, lacksPayment(context, former)).catch(() => false),
    atMost(patienceMs, atBank),
    news.refresh(),
  ])
  // Ask again if keys changed meanwhile. A thief may have answered before the wallet heard of the revocation, and an
  // answer under a new key may have timed out while it waited for the news.
  if (keyChanges() > changesBefore) return refuseOldCopy(context)
  // If the auditor failed, throw that only now, so that it cannot hide what the others found.
  if (!hasPaid && !hasPaidBefore && !hasReturned) return void (await atAuditor)
  const unchecked = await state.treatAsRestored(Date.now())
  const known =
    hasPaid || hasPaidBefore ? `${hasPaid ? auditor : former} knows a payment` : `${bank} knows a use of tokens`
  throw new MupibError('store_behind', `${known} that this wallet lacks: its store is an old copy`, {
    hint: 'mupib user recover finds out which tokens are left',
    unchecked,
  })
}

/**
 * Returns whether the bank knows a use of a token that is free here. It asks about the oldest tokens, because a return
 * takes those first. The oldest alone is not enough: it may have been pledged at the time of the return.
 */
async function lacksReturn(context: WalletContext): Promise<boolean> {
  const { state } = context
  const now = Date.now()
  const spendable = state.runsIn('free').filter(({ group }) => group.payBy > now)
  const oldest = placesIn(oldestOf(spendable, askedMax))
  // An error from the bank must not stop a payment.
  const states = await statesAt(context, 'bank', oldest).catch(() => {})
  return !!states && oldest.some((token, at) => states[at] !== 'unknown' && state.isUnchanged(token))
}

async function lacksPayment({ parties, state }: WalletContext, auditor: string): Promise<boolean> {
  const payment = await parties.newestPaymentAt(auditor)
  if (!payment || payment.time <= (state.restoration?.restoredAt ?? 0)) return false
  for await (const entry of state.store.newest(Number.POSITIVE_INFINITY))
    if (entry.kind === 'payment' && entry.digest === payment.digest) return false
  return true
}

/** Returns the error for a check of the store that the auditor has not answered. */
export function unconfirmed(cause: unknown, hint: string): MupibError {
  const { code, message } = toMupibError(cause)
  const what = `the auditor does not confirm that this wallet is no old copy: ${message}`
  return new MupibError(transientCodes.includes(code) ? code : 'refused', what, { hint, cause })
}
