// What the operator can do about the real account. Each operation takes and returns JSON, and needs no ledger.
import { MupibError } from '../../../proto/errors.ts'
import type { Context } from '../context.ts'
import { decide } from './decisions.ts'
import { collectArrears } from './draft.ts'
import { importPart } from './imports.ts'
import { bookBatch, type PayeeOrder, setPayee } from './payouts.ts'
import { type PlanRequest, planBatch } from './plan.ts'
import type { StoredBatch, StoredPayout } from './store.ts'
import { type Batch, type Decision, PayoutIds, realAccountOf, type StatementPart, wireLimits } from './wire.ts'

export type WireOperations = ReturnType<typeof wireOperations>
type Planned = Pick<StoredBatch, 'name' | 'reviewed'>

function stateOf({ isReturned, isDebited, isCancelled }: StoredPayout) {
  if (isReturned) return 'returned'
  return isDebited ? 'paid' : isCancelled ? 'cancelled' : 'pending'
}

/** `checkStore` throws if the store must not be changed. */
export function wireOperations(context: Context, checkStore: () => void) {
  const { accounts, wires, home } = context
  const change = <T>(work: () => Promise<T>): Promise<T> =>
    context.books.run(() => {
      checkStore()
      return work()
    })
  return {
    realAccount: async () => ({ ...realAccountOf(home), lastStatement: wires.position().last?.head }),
    importPart: (part: StatementPart) => change(() => importPart(context, part)),
    /** Returns a page of the waiting wires. */
    waiting: async ({ after }: { after: number }) => ({ wires: await wires.waiting(after, wireLimits.pageWires) }),
    decisions: async () => ({ decisions: await wires.decisionsAfter(0) }),
    decide: async ({ decision, isRestored, skips }: { decision: Decision; isRestored: boolean; skips?: boolean }) => ({
      isNew: await change(() => decide(context, decision, isRestored, skips)),
    }),
    setPayee: (order: PayeeOrder) => change(() => setPayee(context, order)),
    async planBatch(request: PlanRequest) {
      await change(() => collectArrears(context))
      return planBatch(context, request)
    },
    bookBatch: async ({ batch, planned, skips }: { batch: Batch; planned?: Planned; skips?: boolean }) => ({
      isNew: await change(() => bookBatch(context, batch, planned, skips)),
    }),
    /** Returns the payouts of the batch with a name or an id, or else all that are pending. */
    async payouts({ batch }: { batch?: string | undefined }) {
      const found =
        batch === undefined
          ? await wires.pendingPayouts()
          : (wires.payoutsOf(batch) ?? wires.payoutsOf(new PayoutIds(home).ofBatch(batch)))
      if (!found) throw new MupibError('not_found', `the bank has no batch ${batch}`)
      return {
        payouts: found.map(payout => {
          const { id, batch, account, source, amount, iban, holder } = payout
          const whose = { name: account && accounts.account(account)!.name, credit: account ? undefined : source }
          return { id, batch, ...whose, amount, iban, holder, state: stateOf(payout) }
        }),
      }
    },
  }
}
