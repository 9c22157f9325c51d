// Leads from the books' `cash` to the balance of the real account, and names everything that lies between them.

import { type BankEntry, isWireKind } from '../../bank/accounts/accounts.ts'
import type { BooksCheck } from '../../bank/extension.ts'
import { amountText } from '../../party/currency.ts'
import type { WireContext } from './context.ts'
import { unconfirmedOf } from './early.ts'
import { unfinishedOf } from './imports.ts'
import type { WireStore } from './store.ts'
import { type Decision, type Gap, sumOf } from './wire.ts'

/** Sums up the money that has entered the books without a statement or a batch. */
class UnwiredCash {
  /** Before the first statement; since then by `bank deposit` and `bank debit`; and by recoveries and thefts. */
  readonly sums = { before: 0n, byHand: 0n, recoveries: 0n }
  readonly #wires: WireStore
  #firstEntry: number | undefined

  constructor({ wires }: WireContext) {
    this.#wires = wires
  }

  take({ number, kind, postings }: BankEntry): void {
    const cash = postings.find(({ account }) => account === 'cash')
    if (!cash || isWireKind(kind)) return
    const isByHand = kind === 'deposit' || kind === 'debit'
    // The first statement may be imported while the journal is read. It is then newer than all entries read so far.
    this.#firstEntry ??= this.#wires.position().first?.entry
    this.sums[number <= (this.#firstEntry ?? number) ? 'before' : isByHand ? 'byHand' : 'recoveries'] -= cash.amount
  }
}

export interface Reconciliation {
  readonly iban: string
  /** The id of the last statement, and the day of its closing balance. */
  readonly statement: string
  readonly date: string
  readonly closingBalance: bigint
  /**
   * These add up to the closing balance.
   * - `cash`: all money in the books.
   * - `openingDifference`: the first opening balance, less what was in the books before.
   * - `byHand`: takes out what `bank deposit` and `bank debit` have booked since.
   * - `recoveries`: takes out what recoveries and thefts have booked since.
   * - `pendingPayouts`: debited from accounts, but on no statement yet.
   * - `ownEntries`: the operator's fees and own money. It offsets `byHand` where real money has moved.
   * - `waitingDebits`: debits that wait for a decision.
   * - `early`: takes out the credits that reports have brought, and no statement has yet.
   * - `gaps`: what the missing statements add up to.
   * - `losses`: chargebacks that accounts could not cover.
   */
  readonly steps: Readonly<
    Record<
      | 'cash'
      | 'openingDifference'
      | 'byHand'
      | 'recoveries'
      | 'pendingPayouts'
      | 'ownEntries'
      | 'waitingDebits'
      | 'early'
      | 'gaps'
      | 'losses',
      bigint
    >
  >
  /** What is left of the closing balance once the bank has paid all that it owes. */
  readonly surplus: bigint
  /** The accounts behind `losses`. */
  readonly arrears: readonly { readonly name: string; readonly amount: bigint }[]
  /** The missing statements behind the step `gaps`. */
  readonly gaps: readonly Gap[]
  /** The early credits that the statements have passed without showing them. */
  readonly unconfirmed: Awaited<ReturnType<typeof unconfirmedOf>>
  /** The decisions that have undone a booking. */
  readonly corrections: readonly Decision[]
}

/** Returns `Reconciliation.surplus`; undefined before the first statement. */
export async function surplusOf({ accounts, wires }: WireContext): Promise<bigint | undefined> {
  const pending = sumOf(await wires.pendingPayouts())
  const { first, balance } = wires.position()
  const early = sumOf((await wires.allEarly()).filter(({ booking }) => booking?.as !== 'own'))
  const owed = -(accounts.balanceOf('cash') ?? 0n) - (accounts.balanceOf('expired') ?? 0n) + pending
  return first && BigInt(balance) + early - owed
}

/** Returns the part of a report on the books that compares them with the real account. */
export function reconciliationCheck(context: WireContext): BooksCheck {
  const unwired = new UnwiredCash(context)
  return {
    take: entry => unwired.take(entry),
    async report(_balances, faults) {
      const realAccount = await reconcile(context, unwired, faults)
      return realAccount ? { realAccount } : {}
    },
  }
}

/** Adds any fault to `faults`. Returns undefined before the first statement. The caller holds the `books` mutex. */
async function reconcile(
  context: WireContext,
  { sums }: UnwiredCash,
  faults: string[],
): Promise<Reconciliation | undefined> {
  const { accounts, wires } = context
  const money = (amount: bigint): string => amountText(context.home, amount)
  const { first, last, balance, own, early = '0', gaps = [] } = wires.position()
  if (!first || !last) return undefined
  const waiting = { credits: 0n, debits: 0n }
  for await (const { amount } of wires.waitingAmounts())
    waiting[BigInt(amount) > 0n ? 'credits' : 'debits'] += BigInt(amount)
  const arrears = await wires.arrears()
  const steps = {
    cash: -(accounts.balanceOf('cash') ?? 0n),
    openingDifference: BigInt(first.opening) - sums.before,
    byHand: -sums.byHand,
    recoveries: -sums.recoveries,
    pendingPayouts: sumOf(await wires.pendingPayouts()),
    ownEntries: BigInt(own),
    waitingDebits: waiting.debits,
    early: -BigInt(early),
    gaps: sumOf(gaps),
    losses: -sumOf(arrears),
  }
  const { account: iban, id: statement, closingDate: date, closing } = last.head
  const expected = Object.values(steps).reduce((sum, step) => sum + step)
  const unmatched = accounts.balanceOf('unmatched') ?? 0n
  const unfinished = unfinishedOf(context)
  if (unfinished) faults.push(`the import of statement ${unfinished.id} has not finished: repeat it`)
  if (expected !== BigInt(balance))
    faults.push(
      `the books lead to ${money(expected)} on the real account, and its statements to ${money(BigInt(balance))}`,
    )
  if (unmatched !== waiting.credits)
    faults.push(`the books hold ${money(unmatched)} for unmatched credits, and ${money(waiting.credits)} wait`)
  for (const { id, reason, amount } of await wires.urgent())
    if (reason === 'unknown_payout' && BigInt(amount) < 0n)
      faults.push(`${id} is a payout that this store does not know: import the file of its batch`)
  return {
    iban,
    statement,
    date,
    closingBalance: BigInt(closing),
    steps,
    surplus: (await surplusOf(context))!,
    arrears: arrears.map(({ account, amount }) => ({ name: accounts.account(account)!.name, amount })),
    gaps: gaps.map(({ id, from, to, amount }) => ({ id, from, to, amount })),
    unconfirmed: await unconfirmedOf(wires),
    corrections: (await wires.decisionsAfter(0)).filter(({ corrects }) => corrects),
  }
}
