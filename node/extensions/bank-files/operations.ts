// What the operator can do about the real account. Each operation takes and returns JSON, and needs the ledger only to
// confirm a booking.

import { MupibError } from '../../../proto/errors.ts'
import type { Books } from '../../bank/accounts/books.ts'
import type { Imported } from '../../bank/notes/note.ts'
import { type Calls, operationOn } from '../../platform/http/operation.ts'
import { bodyLimits } from '../../platform/http/request.ts'
import { amount, count, flag, hex, list, object } from '../../platform/http/schemas.ts'
import type { WireContext } from './context.ts'
import { type DecisionRequest, decide } from './decisions.ts'
import { addDetails } from './details.ts'
import { collectArrears } from './draft.ts'
import { unconfirmedOf } from './early.ts'
import { explain, explainWaiting } from './explanations.ts'
import { importPart } from './imports.ts'
import { bookBatch, type PayeeOrder, setPayee } from './payouts.ts'
import { planBatch } from './plan.ts'
import { address, batch, day, decision, field, fileName, importOrder, planned, wire } from './schemas.ts'
import type { StoredBatch, StoredPayout, StoredWire } from './store.ts'
import { type Batch, copyName, type Details, PayoutIds, realAccountOf, type StatementPart, wireLimits } from './wire.ts'

export type WireOperations = Calls<typeof wireOperations>
export type WireBooks = Books & { readonly context: WireContext }
type Planned = Pick<StoredBatch, 'name' | 'reviewed'>
/** `bookedAt` is the time of a missing import, as its note has it, in milliseconds since 1970. */
type Dated<Request> = Request & { readonly bookedAt?: number }

function stateOf({ isReturned, isDebited, isCancelled }: StoredPayout) {
  if (isReturned) return 'returned'
  return isDebited ? 'paid' : isCancelled ? 'cancelled' : 'pending'
}

/** Returns the statements in the order of their import, each with the number of decisions that were made before it. */
async function importsOf({ wires }: WireContext) {
  return (await wires.statements()).map(of => ({
    copy: copyName(of),
    from: of.openingDate,
    to: of.closingDate,
    decisions: of.decisions ?? 0,
    ...(of.isEarly && { isEarly: true }),
  }))
}

/** Books a decision. Also returns why its wire still waits, and what the accounts could not cover. */
async function outcomeOf(context: WireContext, request: DecisionRequest) {
  const { accounts, wires } = context
  const before = new Map((await wires.arrears()).map(({ account, amount }) => [account, amount]))
  const isNew = await decide(context, request)
  const losses = (await wires.arrears()).flatMap(({ account, amount }) => {
    const more = amount - (before.get(account) ?? 0n)
    return more > 0n ? [{ name: accounts.account(account)!.name, amount: String(more) }] : []
  })
  return { isNew, reason: wires.wire(request.decision.subject)?.reason, losses }
}

/** Returns the payouts of the batch with a name or an id, or else all that are pending. */
async function payoutsOf({ accounts, wires, home }: WireContext, batch: string | undefined) {
  const found =
    batch === undefined
      ? await wires.pendingPayouts()
      : (wires.payoutsOf(batch) ?? wires.payoutsOf(new PayoutIds(home).ofBatch(batch)))
  if (!found) throw new MupibError('not_found', `the bank has no batch ${batch}`)
  return found.map(payout => {
    const { id, batch, account, source, amount, iban, holder } = payout
    const whose = { name: account && accounts.account(account)!.name, credit: account ? undefined : source }
    return { id, batch, ...whose, amount, iban, holder, state: stateOf(payout) }
  })
}

const operation = operationOn<WireBooks>()
const reads = { isScan: true, bodyLimit: bodyLimits.batch } as const
const books = { books: true, bodyLimit: bodyLimits.batch } as const
const { pageWires, partWires, detailWires } = wireLimits

export const wireOperations = {
  realAccount: operation(
    'POST /wires/account',
    "the bank's real account, its last statement, its gaps, and the early credits that no statement has confirmed",
    reads,
  ).does(async ({ context }) => {
    const { last, gaps = [] } = context.wires.position()
    return {
      ...realAccountOf(context.home),
      lastStatement: last?.head,
      gaps,
      unconfirmed: await unconfirmedOf(context.wires),
    }
  }),
  list: operation('POST /wires/list', `up to ${pageWires} credits and debits after an id, and how each was booked`, {
    ...reads,
    body: object({}, { statement: field, after: field }),
  }).does(async ({ context }, { statement, after }) => {
    const page: StoredWire[] = []
    for await (const wire of context.wires.wiresOf(statement, after)) if (page.push(wire) === pageWires) break
    return { wires: explain(context, page) }
  }),
  addDetails: operation('POST /wires/details', 'books sums as their details, now or once a statement has them', {
    ...books,
    body: object(
      { entries: list(object({ wires: list(wire, detailWires, 1) }, { twins: count }), detailWires) },
      { finished: list(object({ mark: field, title: fileName }, { file: fileName }), partWires), bookedAt: count },
    ),
  }).does(async (bank, request: Dated<{ entries: readonly Details[]; finished?: readonly Imported[] }>) => ({
    split: await bank.change(async context => {
      const split = await addDetails(context, request.entries, request.finished)
      if (split > 0) await collectArrears(context)
      return split
    }, request.bookedAt),
  })),
  importPart: operation(
    'POST /wires/import',
    'takes a statement of the real account in parts, and books what is new in it',
    {
      ...books,
      isLong: true,
      body: object({ id: field, from: count, wires: list(wire, partWires) }, { order: importOrder, bookedAt: count }),
    },
  ).does((bank, part: Dated<StatementPart>) => bank.change(context => importPart(context, part), part.bookedAt)),
  waiting: operation('POST /wires/waiting', `up to ${pageWires} waiting credits and debits, after a number`, {
    ...reads,
    body: object({ after: count }),
  }).does(async ({ context }, { after }) => ({
    wires: await explainWaiting(context, await context.wires.waiting(after, pageWires)),
  })),
  decisions: operation('POST /wires/decisions', "the operator's decisions about entries, payouts and gaps", reads).does(
    async ({ context }) => ({ decisions: await context.wires.decisionsAfter(0), imports: await importsOf(context) }),
  ),
  decide: operation('POST /wires/decide', 'books the next such decision, once', {
    ...books,
    body: object({ decision, isRestored: flag }, { skips: flag, knowsGap: flag }),
  }).does((bank, request: DecisionRequest) => bank.change(context => outcomeOf(context, request))),
  setPayee: operation('POST /payouts/payee', "sets where an account's payouts go; an empty IBAN ends them", {
    ...books,
    body: object(
      { account: hex(32), iban: field, holder: field, time: count },
      { reserve: amount, address, bic: field },
    ),
  }).does((bank, order: PayeeOrder) => bank.change(context => setPayee(context, order))),
  planBatch: operation('POST /payouts/plan', 'the batch of payouts with a name, or a plan for it', {
    ...reads,
    // A plan reads the journal since the last batch.
    isLong: true,
    body: object({ name: field }, { previous: object({ id: field, digest: hex(32) }), date: day }),
  }).does(async (bank, request) => {
    await bank.change(collectArrears)
    return planBatch(bank.context, request)
  }),
  bookBatch: operation('POST /payouts/book', 'books a planned batch, or one from a kept file, once', {
    ...books,
    body: object({ batch }, { planned, skips: flag }),
  }).does(async (bank, { batch, planned, skips }: { batch: Batch; planned?: Planned; skips?: boolean }) => ({
    isNew: await bank.change(context => bookBatch(context, batch, planned, skips), batch.time),
  })),
  payouts: operation('POST /payouts/list', 'the payouts of a batch, or all pending ones', {
    ...reads,
    body: object({}, { batch: field }),
  }).does(async ({ context }, { batch }) => ({ payouts: await payoutsOf(context, batch) })),
}
