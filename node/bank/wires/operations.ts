// What the operator can do about the real account. Each operation takes and returns JSON, and needs no ledger.
import { MupibError } from '../../../proto/errors.ts'
import type { Context } from '../context.ts'
import { type DecisionRequest, decide } from './decisions.ts'
import { addDetails } from './details.ts'
import { collectArrears } from './draft.ts'
import { explain, explainWaiting } from './explanations.ts'
import { chainOf, importPart, unfinishedOf } from './imports.ts'
import { bookBatch, type PayeeOrder, setPayee } from './payouts.ts'
import { type PlanRequest, planBatch } from './plan.ts'
import type { StoredBatch, StoredPayout, StoredStatement, StoredWire } from './store.ts'
import {
  type Batch,
  byAge,
  copyName,
  type Details,
  isNear,
  PayoutIds,
  realAccountOf,
  type StatementHead,
  type StatementPart,
  wireLimits,
} from './wire.ts'

export type WireOperations = ReturnType<typeof wireOperations>
type Planned = Pick<StoredBatch, 'name' | 'reviewed'>

function stateOf({ isReturned, isDebited, isCancelled }: StoredPayout) {
  if (isReturned) return 'returned'
  return isDebited ? 'paid' : isCancelled ? 'cancelled' : 'pending'
}

export interface HistoryRequest {
  /** The pages of the statement that is to be placed, and the days of its wires. */
  readonly heads: readonly StatementHead[]
  readonly from: string
  readonly to: string
}

/** Returns what `place` needs, except the wires. For an interrupted import, that is the history from before it began. */
async function historyOf(context: Context, { heads, from, to }: HistoryRequest) {
  const { wires } = context
  const position = wires.position()
  const names = heads.map(head => wires.nameOf(head))
  const resumed = position.open && names.includes(position.open.name) ? position.open : undefined
  const chain = resumed?.before ?? chainOf(position)
  const hasPages = names.map(name => wires.statement(name) !== undefined && name !== resumed?.name)
  const isBooked = !hasPages.includes(false)
  const { account } = heads[0]!
  const all = isBooked
    ? []
    : (await wires.statements()).filter(of => of.account === account && of.name !== resumed?.name)
  // Wires of the last booked day may come again under a later one, so every statement is compared with them.
  const lastDay =
    all
      .flatMap(of => (of.wires > 0 ? [of.to ?? of.closingDate] : []))
      .sort()
      .at(-1) ?? from
  const since = [from, chain.day, lastDay].sort()[0]!
  const until = heads[0]!.opening === chain.balance && to < chain.day ? chain.day : to
  const statements = all.filter(of => (of.to ?? of.closingDate) >= since && (of.from ?? '') <= until)
  const isNearby = (of: StoredStatement): boolean =>
    [of.from || of.openingDate, of.to ?? of.closingDate].some(day => isNear(day, from, to))
  return {
    ...chain,
    head: chain.head?.account === account ? chain.head : undefined,
    hasPages,
    isBooked,
    unfinished: resumed ? undefined : unfinishedOf(context),
    version: position.version ?? 0,
    firstDay: all.map(of => of.from || of.openingDate).sort()[0] ?? '',
    statements,
    nearby: all.filter(of => isNearby(of) && !statements.includes(of)),
  }
}

/** Returns the statements in the order of their import, each with the number of decisions that were made before it. */
async function importsOf({ wires }: Context) {
  const all = (await wires.statements()).sort((a, b) => (a.version ?? -1) - (b.version ?? -1) || byAge(a, b))
  return all.map(of => ({ copy: copyName(of), from: of.openingDate, to: of.closingDate, decisions: of.decisions ?? 0 }))
}

/** Books a decision. Also returns why its wire still waits, and what the accounts could not cover. */
async function outcomeOf(context: Context, request: DecisionRequest) {
  const { accounts, wires } = context
  const before = new Map((await wires.arrears()).map(({ account, amount }) => [account, amount]))
  const isNew = await decide(context, request)
  const losses = (await wires.arrears()).flatMap(({ account, amount }) => {
    const more = amount - (before.get(account) ?? 0n)
    return more > 0n ? [{ name: accounts.account(account)!.name, amount: String(more) }] : []
  })
  return { isNew, reason: wires.wire(request.decision.subject)?.reason, losses }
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
    async realAccount() {
      const { last, gaps = [] } = wires.position()
      return { ...realAccountOf(home), lastStatement: last?.head, gaps }
    },
    history: (request: HistoryRequest) => context.books.run(() => historyOf(context, request)),
    /** Returns a page of the wires of the statement with a name, or of all. */
    async list({ statement, after }: { statement?: string | undefined; after?: string | undefined }) {
      const page: StoredWire[] = []
      for await (const wire of wires.wiresOf(statement, after)) if (page.push(wire) === wireLimits.pageWires) break
      return { wires: explain(context, page) }
    },
    addDetails: async ({ entries }: { entries: readonly Details[] }) => ({
      split: await change(() => addDetails(context, entries)),
    }),
    importPart: (part: StatementPart) => change(() => importPart(context, part)),
    /** Returns a page of the waiting wires. */
    waiting: async ({ after }: { after: number }) => ({
      wires: await explainWaiting(context, await wires.waiting(after, wireLimits.pageWires)),
    }),
    decisions: async () => ({ decisions: await wires.decisionsAfter(0), imports: await importsOf(context) }),
    decide: (request: DecisionRequest) => change(() => outcomeOf(context, request)),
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
