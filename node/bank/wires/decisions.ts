// Carries out what the operator decides about waiting wires and pending payouts. Decisions are numbered, so that a file
// of them can be booked again on an old copy of the store, and a replayed request changes nothing.
import { MupibError } from '../../../proto/errors.ts'
import { ibanOf } from '../../../proto/joining/iban.ts'
import type { Context } from '../context.ts'
import { noAccountError } from '../errors.ts'
import { WireDraft } from './draft.ts'
import { deliver, endWait, markPaid, retrieve, retryPayoutWires, reverse } from './matching.ts'
import { payableOf } from './payouts.ts'
import { isPending, type StoredPayout, type StoredWire } from './store.ts'
import { type Decision, isSameChoice, realAccountOf } from './wire.ts'

const refusal = (message: string, hint = 'mupib bank unmatched'): MupibError =>
  new MupibError('conflict', message, { hint })

const notFound = (id: string): MupibError =>
  new MupibError('not_found', `the bank knows no ${id}`, {
    hint: 'see "mupib bank unmatched" and "mupib bank payouts"; after a restore, import its statement or batch first',
  })

/**
 * Books the next decision, and returns false if the bank has it already. A restored one is stored even if the statements
 * have settled its subject meanwhile, and with `skips` it is only stored. The caller holds the `books` mutex. Throws
 * `not_found`, `no_account`, `conflict`.
 */
export async function decide(
  context: Context,
  decision: Decision,
  isRestored: boolean,
  skips = false,
): Promise<boolean> {
  const draft = new WireDraft(context)
  const { number, action } = decision
  const known = draft.store.decision(number)
  if (known && isSameChoice(known, decision)) return false
  if (number !== draft.position.decisions + 1)
    throw refusal(
      known ? `the bank has another decision ${number}` : `the bank lacks decision ${number - 1}`,
      isRestored ? 'restore the store again, and import all files before you decide anything' : 'repeat the command',
    )
  const isApplied =
    !skips && (action === 'cancel' ? await cancel(draft, decision) : decideWire(draft, decision, isRestored))
  if (!isApplied && !isRestored) {
    if (isRepeat(draft, decision)) return false
    throw refusal(
      `${decision.subject} ${action === 'cancel' ? 'is not pending' : 'does not wait'}`,
      'nothing was changed',
    )
  }
  draft.add(draft.store.putDecision(decision))
  draft.update({ decisions: number })
  await draft.write()
  return true
}

function isRepeat({ store }: WireDraft, decision: Decision): boolean {
  if (decision.action === 'cancel') return store.payoutsOf(decision.subject)!.every(({ isCancelled }) => isCancelled)
  const last = store.decision(store.wire(decision.subject)!.decision ?? 0)
  return last !== undefined && isSameChoice(last, decision)
}

/** Gives back the money of pending payouts. Returns false if there are none. */
async function cancel(draft: WireDraft, { subject }: Decision): Promise<boolean> {
  const named = draft.store.payoutsOf(subject)
  if (!named) throw notFound(subject)
  // A payout that has come back is credited already, even if no statement has shown its debit.
  const payouts = named.filter(payout => isPending(payout) && !payout.isReturned)
  for (const payout of payouts) {
    const { id, amount, account, source } = payout
    draft.putPayout({ ...payout, isCancelled: true })
    const credit = draft.store.wire(source)
    const to = account ? draft.context.accounts.heirOf(account) : credit && 'unmatched'
    // A restore has booked the payout as the operator's own if it could not open the payee's account.
    if (to) draft.move('payout_return', id, BigInt(amount), 'cash', to)
    else draft.addOwn(BigInt(amount))
    if (credit) draft.putWire({ ...credit, reason: 'returned' })
  }
  await retryPayoutWires(draft)
  return payouts.length > 0
}

/** Returns false if there is nothing to decide. */
function decideWire(draft: WireDraft, decision: Decision, isRestored: boolean): boolean {
  const { number, action, subject } = decision
  const { accounts } = draft.context
  // After a restore, a key that was replaced since the copy has no account of its own.
  const target = action === 'assign' ? accounts.heirOf(decision.target) : decision.target
  let wire = draft.store.wire(subject)
  if (!wire) throw notFound(subject)
  if (isRestored && wire.account && wire.decision === undefined) wire = retrieve(draft, wire, `decision ${number}`)
  if (!wire.reason || (wire.reason === 'sending_back' && action === 'send_back')) return false
  if (action === 'assign' && !accounts.account(target)) throw noAccountError(target)
  draft.noteWithdrawn(wire)
  const decided = { ...wire, decision: number }
  const amount = BigInt(wire.amount)
  if (action === 'send_back') sendBack(draft, decided)
  else if (action === 'against') setAgainst(draft, decided, target)
  else if (action === 'assign' && amount > 0n) deliver(draft, decided, target)
  else {
    if (action === 'assign') draft.charge('chargeback', subject, -amount, target)
    else draft.addOwn(amount)
    if (amount > 0n) draft.move('chargeback', `${subject}, decision ${number}`, amount, 'unmatched', 'cash')
    endWait(draft, decided)
  }
  return true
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

/** Says what a debit was for: it has undone a credit, or paid a payout or a batch. */
function setAgainst(draft: WireDraft, debit: StoredWire, target: string): void {
  if (BigInt(debit.amount) > 0n) throw refusal(`${debit.id} is a credit, and only a debit can be set against something`)
  const credit = draft.store.wire(target)
  if (credit) {
    if (BigInt(credit.amount) !== -BigInt(debit.amount) || !(credit.reason || credit.account))
      throw refusal(`${target} is no credit of the same amount that waits or has gone to an account`)
    reverse(draft, debit, credit)
    return
  }
  const payouts: StoredPayout[] | undefined = draft.store.payoutsOf(target)?.filter(isPending)
  if (!payouts) throw notFound(target)
  if (payouts.length === 0) throw refusal(`${target} is not pending`, 'mupib bank payouts')
  markPaid(draft, debit, payouts)
}
