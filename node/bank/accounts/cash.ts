// Money that enters or leaves the books on the operator's word.
//
// Limit: A bank takes deposits only while it holds less than 2^62 minor units in all. A thief of its key can book a
// deposit of that size and put the money into a channel, where `bank debit` cannot take it back. The bank then refuses
// every other deposit until that channel is settled.

import { MupibError } from '../../../proto/errors.ts'
import type { Amount } from '../../../proto/money.ts'
import { isoTime } from '../../../proto/time.ts'
import { amountText } from '../../party/currency.ts'
import type { BankContext } from '../context.ts'
import { fundsError, noAccountError } from '../errors.ts'
import { referenceBytesMax } from './account-tables.ts'
import { type AccountId, debitEvent, depositEvent, depositsMax } from './accounts.ts'

const events = { deposit: depositEvent, debit: debitEvent } as const

export interface CashOrder {
  readonly kind: keyof typeof events
  readonly key: AccountId
  readonly amount: Amount
  readonly reference: string
}

/**
 * Books a deposit or a debit, once for each reference. For a repeat, returns when it was booked, in milliseconds since
 * 1970. The caller holds the `books` mutex. Throws `bad_input`, `no_account`, `conflict`, `too_large`, `insufficient_funds`,
 * `account_frozen`, `account_closed`.
 */
export async function bookCash(
  context: BankContext,
  { kind, key, amount, reference }: CashOrder,
): Promise<number | undefined> {
  const { accounts } = context
  const isReference =
    reference !== '' && Buffer.byteLength(reference) <= referenceBytesMax && !/\p{Cc}/u.test(reference)
  if (amount === 0n || !isReference)
    throw new MupibError('bad_input', `a ${kind} has an amount and a reference of up to ${referenceBytesMax} bytes`, {
      field: amount === 0n ? 'amount' : 'reference',
    })
  if (!accounts.account(key)) throw noAccountError(key)
  const known = accounts.entryOf(kind, '', reference)
  // Refuse look-alikes: "wire 17 " would move the money of "wire 17" a second time.
  if (!known && /^ | $|\p{Cf}|[^\S ]/u.test(reference))
    throw new MupibError('bad_input', 'the reference has a space at its edge, or a character that cannot be seen', {
      field: 'reference',
    })
  // If the first attempt named a key that has been replaced since, a repeat with the new key is the same booking.
  const first = known?.postings.find(({ account }) => account !== 'cash')
  const account = first && accounts.heirOf(first.account) === key ? first.account : key
  const draft = context.draft()
  const time = context.calendar.dateOf(Date.now())
  const { outcome } = draft.post(events[kind]({ reference, time, amount }, account))
  if (outcome === 'repeated') return accounts.bookedAt(known!)
  if (outcome === 'conflict')
    throw new MupibError('conflict', `"${reference}" is another ${kind}`, {
      field: 'reference',
      hint: `that one changed the balance of ${accounts.account(first!.account)!.name} by ${amountText(context.home, first!.amount)} at ${isoTime(accounts.bookedAt(known!))}`,
    })
  context.acts.checkNot(kind === 'debit' ? 'frozen' : 'closed', accounts.account(key))
  if (kind === 'debit') context.notes.checkNotBlocked('debits nothing')
  if (outcome === 'insufficient_funds')
    throw fundsError(
      context.home,
      draft.balanceOf(key),
      amount,
      'tokens and channels do not count: mupib bank statement USER',
    )
  if (kind === 'debit') await context.recovery.checkUnpledged(key, amount, 'debit')
  else if (outcome === 'too_large' || -draft.balanceOf('cash') > depositsMax)
    throw new MupibError('too_large', 'more money than the books can hold', { field: 'amount' })
  const [from, to] = kind === 'debit' ? [account, 'cash'] : ['cash', account]
  await context.write([
    ...draft.operations,
    ...context.notes.put({ kind, reference, amount: String(amount), from, to, time }),
  ])
  if (kind === 'deposit') for (const hooks of context.hooks) await hooks.afterDeposit?.()
  return undefined
}
