// What customers owe for the tokens, channels and payments of a lost store. The old copy may lack the money that paid for
// them, so the bank collects whenever money reaches a debtor, and does not let the debtor spend that money first.
// A customer who has spent an expiry credit that is then taken back owes it in the same way, also without a recovery.
import { toHex } from '../../../proto/bytes.ts'
import { createAmount } from '../../../proto/money.ts'
import { type AccountId, lostRefundEvent, moveEvent } from '../accounts/accounts.ts'
import type { BooksDraft } from '../accounts/books-draft.ts'
import type { BankContext } from '../context.ts'
import { fundsError } from '../errors.ts'
import { collectTokenDebt } from './lost-tokens.ts'

const mayOwe = ({ accounts, tokens }: BankContext, key: AccountId): boolean =>
  tokens.isRecovered() || tokens.debt(accounts.heirOf(key)) !== 0n

/** Lends an account what it lacks for money that has left it (BN6). */
export function lend({ accounts, tokens }: BankContext, draft: BooksDraft, account: AccountId, amount: bigint): void {
  const lacking = amount - draft.balanceOf(account)
  if (lacking <= 0n) return
  const reference = `lent after entry ${accounts.lastEntry()}`
  draft.mustPost(lostRefundEvent({ reference, time: Date.now(), amount: createAmount(lacking) }, account))
  const debtor = accounts.heirOf(account)
  draft.add(tokens.putDebt(debtor, tokens.debt(debtor) + lacking))
}

/** See `BankRecoveryHooks.checkUnpledged`. */
export async function checkUnpledged(
  context: BankContext,
  account: AccountId,
  amount: bigint,
  purpose: 'spending' | 'debit',
): Promise<void> {
  const { accounts, tokens } = context
  if (!mayOwe(context, account)) return
  const heir = accounts.heirOf(account)
  let pledged = tokens.debt(heir)
  for (const hooks of context.hooks) pledged += (await hooks.pledged?.(heir, purpose)) ?? 0n
  const balance = accounts.balanceOf(account) ?? 0n
  if (pledged > 0n && balance < pledged + amount) throw fundsError(context.home, balance, pledged + amount)
}

/**
 * Collects what the owners of these keys owe, as far as they now have the money, and pays out the channels that were
 * waiting for it. The caller holds the `books` mutex.
 */
export async function collectDebts(context: BankContext, keys: readonly AccountId[]): Promise<void> {
  if (!keys.some(key => mayOwe(context, key))) return
  await collect(context, [...new Set(keys.map(key => context.accounts.heirOf(key)))])
}

/** Like `collectDebts`, for all customers. */
export const collectAllDebts = (context: BankContext): Promise<void> => collect(context, undefined)

/** Collects from these debtors, or else from all, in one write. The caller holds the `books` mutex, because the draft spans reads. */
async function collect(context: BankContext, debtors: readonly AccountId[] | undefined): Promise<void> {
  const draft = context.draft()
  // A recovered deposit may fund a later channel, whose entries must not get the deposit's date.
  await context.calendar.redating(undefined, async () => {
    for (const debtor of debtors ?? (await context.tokens.debts()).keys()) collectTokenDebt(context, draft, debtor)
    for (const hooks of context.hooks) await hooks.collectDebts?.(draft, debtors)
  })
  await context.write(draft.operations)
}

/** See `BankRecoveryHooks.collectDebtsLater`. */
export function collectDebtsLater(context: BankContext, keys: readonly AccountId[]): void {
  const { books } = context
  books.run(() => collectDebts(context, keys)).catch(error => books.isClosed || context.stopOn(error))
}

/**
 * After a recovery, transfers come again for vendors who were paid out or have got a new key since. So the money moves
 * to the newest key, and pays what the recovery has lent (BN6).
 */
export async function collectFromPayees(context: BankContext, paid: readonly Uint8Array[]): Promise<void> {
  const { accounts, tokens } = context
  if (!tokens.isRecovered()) return
  const payees = [...new Set(paid.map(key => toHex(key)))]
  const draft = context.draft()
  for (const key of payees.filter(payee => accounts.heirOf(payee) !== payee && draft.balanceOf(payee) > 0n)) {
    const occasion = { reference: `after entry ${accounts.lastEntry()}`, time: Date.now() }
    draft.mustPost(moveEvent({ ...occasion, amount: createAmount(draft.balanceOf(key)) }, key, accounts.heirOf(key)))
  }
  await context.write(draft.operations)
  const debtors = payees.filter(key => tokens.debt(accounts.heirOf(key)) > 0n)
  await collectDebts(context, debtors)
}

/** A recovery may have lent an auditor a debit (BN6), and the auditor must not pay vendors with that money too. */
export async function collectFromAuditor(context: BankContext, auditor: AccountId): Promise<void> {
  if (context.tokens.debt(auditor) > 0n) await collectDebts(context, [auditor])
}
