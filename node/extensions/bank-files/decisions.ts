// Carries out what the operator decides about wires, pending payouts and gaps. Decisions are numbered, so that a file
// of them can be booked again on an old copy of the store, and a replayed request changes nothing.
// BW16 A payout is not cancelled while a debit may have paid it, and a debit pays no more than its amount. A late
//    debit still counts after the operator has marked it as its own, until a correction says the same again.
import { MupibError } from '../../../proto/errors.ts'
import { ibanOf } from '../../../proto/joining/iban.ts'
import type { AccountId } from '../../bank/accounts/accounts.ts'
import { noAccountError } from '../../bank/errors.ts'
import { amountText } from '../../party/currency.ts'
import type { WireContext } from './context.ts'
import {
  bookingOf,
  debitsSince,
  isDependent,
  isTakenForOwn,
  isUnconfirmedOwn,
  makeWait,
  ownDebitsLike,
} from './corrections.ts'
import { collectArrears, WireDraft } from './draft.ts'
import { earlyIn } from './early.ts'
import { gapAcross, gapOf, noteMissed, payInGap, unpayInGap } from './gaps.ts'
import { checkImportFinished } from './imports.ts'
import {
  bookReferenced,
  bookWire,
  confirms,
  deliver,
  endWait,
  markPaid,
  mayPay,
  namedIn,
  occasionOf,
  payoutsSummingTo,
  retryPayoutWires,
  reverse,
} from './matching.ts'
import { payableOf } from './payouts.ts'
import { debitMatcher } from './recent-batches.ts'
import { citedCredit, citedWire } from './replay.ts'
import { isPending, type StoredPayout, type StoredWire } from './store.ts'
import { type Decision, fingerprintOf, isSameChoice, realAccountOf, sumOf } from './wire.ts'

/** A decision as noted on the ledger. */
export interface DecisionItem {
  readonly kind: 'decision'
  readonly decision: Decision
  readonly skips?: boolean | undefined
}

export interface DecisionRequest {
  readonly decision: Decision
  /** It comes from the kept file, and is stored even if the statements have settled its subject meanwhile. */
  readonly isRestored: boolean
  /** It is only stored. */
  readonly skips?: boolean
  /** The operator knows that a gap may hide the debit of the payouts to cancel. */
  readonly knowsGap?: boolean
}

const refusal = (message: string, hint = 'mupib bank unmatched'): MupibError =>
  new MupibError('conflict', message, { hint })

const notFound = (id: string): MupibError =>
  new MupibError('not_found', `the bank knows no ${id}`, {
    hint: 'see "mupib bank unmatched" and "mupib bank payouts"; after a restore, import its statement or batch first',
  })

/**
 * Books the next decision, and returns false if the bank has it already. The caller holds the `books` mutex. Throws
 * `not_found`, `no_account`, `conflict`, `refused`, `account_frozen`.
 */
export async function decide(context: WireContext, request: DecisionRequest): Promise<boolean> {
  const draft = new WireDraft(context)
  const { decision, isRestored, skips } = request
  const { number, action, subject, target } = decision
  const known = draft.store.decision(number)
  if (known && isSameChoice(known, decision)) return false
  if (!isRestored) context.notes.checkNotBlocked('takes no decisions')
  if (number !== draft.position.decisions + 1)
    throw refusal(
      known ? `the bank has another decision ${number}` : `the bank lacks decision ${number - 1}`,
      isRestored ? 'restore the store again, and import all files before you decide anything' : 'repeat the command',
    )
  const [subjectPrint, targetPrint] = [subject, target]
    .map(id => context.wires.wire(id))
    .map(wire => wire && fingerprintOf(wire))
  const isOfRepeat = (action === 'own' && context.wires.wire(subject)?.doubt === 'maybe_repeat') || undefined
  await draft.loadPending()
  const isApplied = !skips && (await apply(draft, request))
  if (!isApplied && !isRestored) {
    if (isRepeat(draft, decision)) return false
    if (action === 'cancel') throw await notPending(draft, subject)
    throw refusal(
      `${subject} does not wait`,
      'nothing was changed; see "mupib bank unmatched --all", and add --correct to book it anew',
    )
  }
  const stored = isRestored ? decision : { ...decision, subjectPrint, targetPrint, isOfRepeat }
  const noted = context.notes.put<DecisionItem>({ kind: 'decision', decision: stored, skips }, () => {
    throw new MupibError('too_large', 'a decision with too many payouts')
  })
  draft.add(draft.store.putDecision(stored), ...noted)
  draft.update({ decisions: number })
  if (isRestored) await dropSuspicions(draft)
  await draft.write()
  if (decision.corrects || !isRestored) await collectArrears(context)
  return true
}

/** Returns false if there is nothing to decide. */
async function apply(draft: WireDraft, request: DecisionRequest): Promise<boolean> {
  const { decision, isRestored } = request
  if (decision.action === 'cancel') return cancel(draft, request)
  if (decision.action !== 'gap')
    return decision.subject.startsWith('gap-') ? decideGap(draft, request) : decideWire(draft, request)
  // The import records the gap itself, once it finds this decision.
  await noteMissed(draft, decision, isRestored)
  return true
}

/** A restore without notes books batches before their decisions, so debits look like payouts that a later decision settles. */
async function dropSuspicions(draft: WireDraft): Promise<void> {
  const suspects = (await draft.store.urgent()).filter(({ reason }) => reason === 'maybe_payout')
  if (suspects.length > 0) await draft.loadPending()
  for (const wire of suspects) bookWire(draft, wire)
}

function isRepeat({ store }: WireDraft, decision: Decision): boolean {
  if (decision.action === 'cancel') return payoutsNamed(store, decision.subject).every(({ isCancelled }) => isCancelled)
  const last = store.decision(store.wire(decision.subject)?.decision ?? 0)
  return last !== undefined && isSameChoice(last, decision)
}

/** A debit with a fee in it can have the sum of a whole batch, and so pass for a payout that the real bank has rejected. */
async function notPending(draft: WireDraft, id: string): Promise<MupibError> {
  const payout = draft.store.payout(id)
  const paidBy = (wire: StoredWire): readonly string[] => {
    const booking = bookingOf(draft, wire)
    return booking?.as === 'paid' && booking.of?.includes(id) ? booking.of : []
  }
  const [debit] = payout ? await debitsSince(draft, payout.batch, wire => paidBy(wire).length > 0) : []
  if (!payout || !debit) return refusal(`${id} is not pending`, 'nothing was changed')
  const how = paidBy(debit).length > 1 ? `--against ${payout.batch} --except ${id}` : '--own'
  return new MupibError('conflict', `${id} is not pending, because the debit ${debit.id} counts as its payment`, {
    hint: `nothing was changed; if your real bank has rejected it, first run "mupib bank assign ${debit.id} ${how} --correct"`,
    reason: 'paid',
    debit: debit.id,
  })
}

function payoutsNamed(store: WireDraft['store'], id: string): StoredPayout[] {
  const named = store.payoutsOf(id)
  if (!named) throw notFound(id)
  return named
}

/** Gives back the money of pending payouts. */
async function cancel(draft: WireDraft, { decision, isRestored, knowsGap }: DecisionRequest): Promise<boolean> {
  // A payout that has come back is credited already, even if no statement has shown its debit.
  const payouts = payoutsNamed(draft.store, decision.subject).filter(payout => isPending(payout) && !payout.isReturned)
  for (const payout of payouts) {
    const { id, amount, account, source } = payout
    draft.putPayout({ ...payout, isCancelled: true })
    const credit = draft.store.wire(payout.credit ?? source)
    const to = account ? draft.context.accounts.heirOf(account) : credit && 'unmatched'
    // A restore has booked the payout as the operator's own if it could not open the payee's account.
    if (to) draft.move('payout_return', id, BigInt(amount), 'cash', to)
    else draft.addOwn(BigInt(amount))
    if (credit) draft.putWire({ ...credit, reason: 'returned', booking: undefined })
  }
  await retryPayoutWires(draft)
  if (!isRestored && payouts.length > 0) await checkUnpaid(draft, payouts, knowsGap)
  return payouts.length > 0
}

/** BW13, BW16. */
async function checkUnpaid(draft: WireDraft, payouts: readonly StoredPayout[], knowsGap = false): Promise<void> {
  checkImportFinished(draft.context)
  const { batch } = payouts[0]!
  // The draft has cancelled the payouts already, and the sums that count are those from before.
  const recentLike = debitMatcher(draft.context.wires, draft.position)
  const isLike = (debit: StoredWire): boolean =>
    payouts.some(payout => mayPay(draft, debit, payout)) || recentLike(debit).includes(batch)
  const waiting = (await draft.store.urgent()).filter(wire => {
    const named = namedIn(draft.ids, wire)
    const isFor = ({ id }: StoredPayout): boolean => wire.isSum || named === id || named === batch
    const mayHavePaid = named ? payouts.some(payout => isFor(payout) && mayPay(draft, wire, payout)) : isLike(wire)
    return wire.reason && !wire.isReturn && mayHavePaid
  })
  const isOwn: typeof isTakenForOwn = (...of) => isTakenForOwn(...of) || isUnconfirmedOwn(...of)
  const [debit] = waiting.length > 0 ? waiting : await ownDebitsLike(draft, batch, isLike, isOwn)
  if (debit)
    throw new MupibError(
      'conflict',
      `the debit ${debit.id} of ${amountText(draft.context.home, -BigInt(debit.amount))} may have paid this`,
      {
        hint: `ask your real bank what it was for, and decide that first: "mupib bank assign ${debit.id}${debit.doubt === 'late' ? ' --correct' : ''}" with --own, or with --against ${batch} and --except for each rejected payout`,
        reason: 'maybe_paid',
        debit: debit.id,
      },
    )
  const { closingDate = '', made = 0 } = draft.position.last?.head ?? {}
  const report = payouts
    .map(({ reported }) => reported)
    .find(of => of && (of.closingDate > closingDate || (of.closingDate === closingDate && (of.made ?? 0) > made)))
  if (report)
    throw new MupibError('conflict', `report ${report.id} shows a debit that may have paid this`, {
      hint: `import the statement of ${report.closingDate} first`,
      reason: 'reported',
    })
  const gap = gapAcross(draft, payouts)
  if (gap && !knowsGap)
    throw new MupibError(
      'refused',
      `statements from ${gap.from} to ${gap.to} are missing, and may show that this was paid`,
      {
        hint: `ask your real bank. If it was paid: mupib bank assign ${gap.id} --against ID. If not, repeat the command with --yes`,
        reason: 'gap',
      },
    )
}

/** Says which payouts were paid within a gap. `own` takes that back. */
function decideGap(draft: WireDraft, { decision, isRestored }: DecisionRequest): boolean {
  const gap = gapOf(draft, decision.subject)
  if (!gap && isRestored) return false
  if (!gap) throw notFound(decision.subject)
  if (decision.action === 'against') payInGap(draft, gap, pendingOf(draft, decision))
  else if (decision.action === 'own' && decision.corrects) unpayInGap(draft, gap.id)
  else throw refusal('a gap can only be set --against payouts', 'book its credits with "mupib bank deposit"')
  return true
}

async function decideWire(draft: WireDraft, { decision, isRestored }: DecisionRequest): Promise<boolean> {
  const { number, action, subject, target, corrects, subjectPrint } = decision
  // This time, the import has taken the wire for a repeat by itself.
  const repeated = isRestored && decision.isOfRepeat ? draft.store.repeatedAs(subject) : undefined
  if (repeated && !repeated.doubt) return false
  const found = isRestored ? await citedWire(draft.store, subject, subjectPrint, corrects) : draft.store.wire(subject)
  if (!found) throw notFound(subject)
  const booking = bookingOf(draft, found)
  if (booking) {
    // A restore without notes opens accounts and reads notifications first, so it books wires that the lost store had
    // kept waiting.
    const isEarly = found.decision === undefined && (found.account || booking.as === 'split')
    const mayUndo = isRestored
      ? (subjectPrint || isEarly) && !isDependent(booking)
      : (corrects || isTakenForOwn(draft, found)) && (isUnconfirmedOwn(draft, found) || !isRepeat(draft, decision))
    if (!mayUndo) return false
  } else if (found.reason === 'sending_back' && action === 'send_back') return false
  else if (found.reason === 'applicant' && !isRestored && isRepeat(draft, decision)) return false
  // BL1. A correction takes a credit, or the details of a sum, away from the accounts that have got them.
  const undone = booking?.as === 'split' ? booking.of!.map(id => draft.store.wire(id)!) : [found]
  if (!isRestored) for (const { account } of undone) if (account) checkNotFrozen(draft.context, account)
  draft.noteWithdrawn(found)
  const wire = { ...(await makeWait(draft, found)), decision: number }
  const amount = BigInt(wire.amount)
  // Without the file that this wire has repeated, a restore has booked the money only once, and must not take that away.
  if (isRestored && decision.isOfRepeat && !found.doubt && booking?.as !== 'own')
    draft.putWire({
      ...wire,
      doubt: 'maybe_repeat',
      reason: 'maybe_repeat',
      rivals: 'a wire that this restore may lack',
    })
  else if (action === 'send_back') sendBack(draft, wire)
  else if (action === 'against') await setAgainst(draft, wire, decision, isRestored)
  else if (action === 'assign') assign(draft, wire, target, isRestored)
  else {
    draft.addOwn(amount)
    if (amount > 0n) draft.move('chargeback', occasionOf(wire), amount, 'unmatched', 'cash')
    endWait(draft, wire, { as: 'own' })
    const rival = draft.store.wire(wire.rivals ?? '')
    if (rival && rival.date !== wire.date) draft.putWire({ ...rival, hasMoved: true })
  }
  if (!isRestored && !booking && amount > 0n) await checkNotEarly(draft, wire)
  // Another debit may have waited because this one had taken its payout.
  if (booking?.as === 'paid') await retryPayoutWires(draft)
  return true
}

const checkNotFrozen = ({ acts, accounts }: WireContext, account: AccountId): void =>
  acts.checkNot('frozen', accounts.account(accounts.heirOf(account)))

/** BW19. Refuses a decision that would pay a credit again which a report may have brought early. */
async function checkNotEarly({ store }: WireDraft, wire: StoredWire): Promise<void> {
  const early = store.wire(wire.id)!.booking?.as !== 'confirms' && earlyIn(store, wire, await store.allEarly())
  if (early)
    throw new MupibError(
      'conflict',
      `${wire.id} may be, or may include, the early credit ${early.id} of ${early.date}`,
      {
        hint: `if it is that credit, "mupib bank assign ${wire.id} ${early.paymentReference}" confirms it and pays nothing again. Otherwise take that back first: "mupib bank assign ${early.id} --own --correct"`,
        reason: 'maybe_early',
        early: early.id,
      },
    )
}

function assign(draft: WireDraft, wire: StoredWire, target: string, isRestored: boolean): void {
  const { accounts, applications } = draft.context
  const amount = BigInt(wire.amount)
  const addressee = target.startsWith('RF') ? applications.addressee(target) : undefined
  if (amount > 0n && target.startsWith('RF') && confirms(draft, { ...wire, paymentReference: target }, target)) return
  // The credit counts as if it had had this reference, so it pays for an application. An applicant may apply again after a restore.
  if (amount > 0n && target.startsWith('RF') && (addressee || isRestored)) {
    const referenced = { ...wire, paymentReference: target }
    const reason = bookReferenced(draft, referenced)
    if (reason) draft.putWire({ ...referenced, reason })
    return
  }
  // After a restore, a key that was replaced since the copy has no account of its own.
  const account =
    addressee && 'account' in addressee
      ? addressee.account
      : target.startsWith('RF')
        ? undefined
        : accounts.heirOf(target)
  if (!account || !accounts.account(account)) throw noAccountError(target)
  if (confirms(draft, wire, applications.referenceOf(account))) return
  if (amount > 0n) deliver(draft, wire, account)
  else {
    // BL1. A frozen account still pays for a credit that the real bank has taken back, or a payout that has left twice.
    if (!isRestored && !wire.isReturn && !namedIn(draft.ids, wire)) checkNotFrozen(draft.context, account)
    draft.charge('chargeback', occasionOf(wire), -amount, account)
    endWait(draft, wire, { as: 'charged', account })
  }
}

/** Marks a credit for the next batch, which pays it to its sender and to nobody else. */
function sendBack(draft: WireDraft, wire: StoredWire): void {
  const { iban, currency } = realAccountOf(draft.context.home)
  const amount = BigInt(wire.amount)
  const hint = 'assign it, or pay it by hand after "mupib bank assign ID --own"'
  if (amount < 0n || wire.isReturn) throw refusal(`${wire.id} is a debit or a return, which cannot be sent back`, hint)
  if (!ibanOf(wire.iban) || wire.iban === iban)
    throw refusal(`the statement names no IBAN of the sender of ${wire.id}`, hint)
  if (payableOf(amount, currency) !== amount) throw refusal(`no transfer can carry the amount of ${wire.id}`, hint)
  draft.putWire({ ...wire, reason: 'sending_back' })
}

/** Returns the pending payouts that a decision names. Throws `not_found`, `conflict`. */
function pendingOf({ store }: WireDraft, { target, except = [] }: Decision): StoredPayout[] {
  const named = payoutsNamed(store, target)
  const stranger = except.find(id => !named.some(payout => payout.id === id))
  if (stranger) throw refusal(`${stranger} is no payout of ${target}`, `mupib bank payouts ${target}`)
  const payouts = named.filter(payout => isPending(payout) && !except.includes(payout.id))
  if (payouts.length === 0) throw refusal(`${target} is not pending`, 'mupib bank payouts')
  return payouts
}

/** Returns the payouts that add up to a debit, also cancelled or paid ones. A decision of 0.3.0 means only pending ones. */
function exactlyPaidBy(
  { store }: WireDraft,
  debit: StoredWire,
  decision: Decision,
  isRestored: boolean,
): readonly StoredPayout[] | undefined {
  const { target, except = [], subjectPrint } = decision
  if (debit.doubt === 'maybe_repeat' || (isRestored && !subjectPrint)) return undefined
  const all = payoutsNamed(store, target)
  const named = all.filter(({ id }) => !except.includes(id))
  const payouts = payoutsSummingTo(-BigInt(debit.amount), named)
  // A credit that was sent back twice has no account to charge.
  const isValid = all.length - named.length === except.length && payouts?.every(of => isPending(of) || of.account)
  return isValid ? payouts : undefined
}

/** Says what a debit was for: it has undone a credit, or paid a payout or a batch. */
async function setAgainst(draft: WireDraft, debit: StoredWire, decision: Decision, isRestored: boolean): Promise<void> {
  const { target, targetPrint } = decision
  if (BigInt(debit.amount) > 0n) throw refusal(`${debit.id} is a credit, and only a debit can be set against something`)
  const credit = isRestored ? await citedCredit(draft.store, target, targetPrint) : draft.store.wire(target)
  if (credit) {
    if (BigInt(credit.amount) !== -BigInt(debit.amount) || !(credit.reason || credit.account))
      throw refusal(`${target} is no credit of the same amount that waits or has gone to an account`)
    reverse(draft, debit, credit)
    return
  }
  const payouts = exactlyPaidBy(draft, debit, decision, isRestored) ?? pendingOf(draft, decision)
  const lacking = sumOf(payouts) + BigInt(debit.amount)
  if (lacking > 0n && !isRestored) {
    const equal = payouts.filter(({ amount }) => BigInt(amount) === lacking).map(({ id }) => id)
    const likely = equal.length > 0 ? `, which is the amount of ${equal.slice(0, 10).join(' and of ')}` : ''
    throw new MupibError(
      'conflict',
      `the debit is less than the pending payouts by ${amountText(draft.context.home, lacking)}${likely}`,
      {
        hint: 'ask your real bank which payouts it has rejected, leave each out with --except PAYOUT, and then cancel those',
        reason: 'debit_too_small',
      },
    )
  }
  markPaid(draft, debit, payouts)
}
