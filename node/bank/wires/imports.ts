// Books the statements of the real account, and hands waiting credits to accounts that open.
// BW7 A part of a statement is one write, together with the count of its booked wires. So a repeat books only the rest.
import { MupibError } from '../../../proto/errors.ts'
import type { AccountId } from '../accounts/accounts.ts'
import type { Context } from '../context.ts'
import { splitWaiting } from './details.ts'
import { collectArrears, WireDraft } from './draft.ts'
import { fillGap, wasMissed } from './gaps.ts'
import { bookWire, deliver, paymentReferenceOf } from './matching.ts'
import type { Chain, Position } from './store.ts'
import {
  checkNumbers,
  copyName,
  gapError,
  hashOf,
  olderError,
  type Placement,
  realAccountOf,
  type StatementHead,
  type StatementPart,
  statementName,
  type Wire,
} from './wire.ts'

export interface Imported {
  /** How many of the statement's wires the bank has dealt with so far. */
  readonly upTo: number
  /** How many of them this request has booked, and how many of those wait. */
  readonly booked: number
  readonly waiting: number
  /** True if the bank had booked the whole statement before. */
  readonly isRepeat: boolean
  /** `Position.version` afterwards. */
  readonly version: number
}

/** Returns the statement whose import was interrupted, within a page or between two. */
export function unfinishedOf({ wires }: Context): StatementHead | undefined {
  const { open, last, balance } = wires.position()
  return open ? wires.statement(open.name) : last?.head.closing === balance ? undefined : last?.head
}

export const interruptedError = ({ id }: StatementHead): MupibError =>
  new MupibError('conflict', `the import of statement ${id} was interrupted`, {
    hint: 'repeat it with its file, or with another export of its days: mupib bank import FILE',
    reason: 'interrupted',
  })

/** Throws `conflict` if an import was interrupted. */
export function checkImportFinished(context: Context): void {
  const unfinished = unfinishedOf(context)
  if (unfinished) throw interruptedError(unfinished)
}

export function chainOf({ last, balance, day, gaps = [] }: Position): Chain {
  return { head: last?.head, balance, day: day ?? last?.head.closingDate ?? '', gaps }
}

const beginningOf = (account: string, balance: string, wire: Wire): string =>
  hashOf(account, balance, wire.date, wire.amount, wire.bankReference, wire.reference, wire.text)

/** Places the statement of a request that has no placement. It has to be the plain continuation of the last one. */
function continuation(
  { context, store, position }: WireDraft,
  { head, wires: [wire], ignoresSequence }: StatementPart,
): Placement {
  const { last, balance, version = 0 } = position
  checkImportFinished(context)
  if (store.statement(statementName(head)))
    throw new MupibError('conflict', `the bank has booked another statement ${head.id} of ${head.closingDate}`, {
      hint: '"mupib bank import" books what is new in it',
      reason: 'changed_statement',
    })
  if (last?.head.account === head.account) {
    if (head.closingDate < last.head.closingDate || head.openingDate < last.head.openingDate)
      throw olderError(last.head, head)
    if (head.opening !== balance) throw gapError(last.head, head, balance, realAccountOf(context.home).currency)
    if (!ignoresSequence) checkNumbers(last.head, head)
  }
  // If the credits of the last days equal their debits, a second download that begins with them would continue the chain.
  const overlapped = wire && store.statementBeginning(beginningOf(head.account, head.opening, wire))
  if (overlapped)
    throw new MupibError('conflict', `statement ${head.id} overlaps statement ${overlapped}, which is booked`, {
      hint: '"mupib bank import" books what is new in it',
      reason: 'overlap',
    })
  const day = head.closingDate
  const gap = { id: '', from: day, to: day, amount: String(BigInt(head.opening) - BigInt(balance)) }
  return {
    version,
    starts: [],
    day,
    closes: true,
    from: '',
    to: day,
    ...(last?.head.account !== head.account && { gap }),
  }
}

function beginStatement(draft: WireDraft, name: string, part: StatementPart): void {
  const { context, store, position } = draft
  const { head } = part
  const { version, starts, from, to, day, closes, gap } = part.placement ?? continuation(draft, part)
  if (version !== (position.version ?? 0))
    throw new MupibError('conflict', 'another import has come in between', { hint: 'repeat the command' })
  const { open, last, decisions, batches, gaps = [] } = position
  if (open) draft.add(store.putStatement(open.name, { ...store.statement(open.name)!, isAbandoned: true }))
  draft.add(store.putStatement(name, { ...head, version, decisions, starts, from, to }))
  draft.update({ open: { name, booked: 0, before: chainOf(position) } })
  if (day !== undefined) draft.update({ day })
  if (closes || gap) draft.update({ last: { head, booked: head.wires } })
  if (!gap) return
  draft.update({ balance: String(BigInt(position.balance) + BigInt(gap.amount)) })
  if (!last) draft.update({ first: { opening: gap.amount, entry: context.accounts.lastEntry() } })
  // The operator has changed the bank's IBAN, and moved the money itself.
  else if (last.head.account !== head.account) draft.addOwn(BigInt(gap.amount))
  else draft.update({ gaps: [...gaps, { ...gap, batches }] })
}

/** Books the wires of a part from an index on. Returns the ids of the new ones. */
function bookWires(draft: WireDraft, name: string, { head, wires, marks }: StatementPart, from: number): string[] {
  const ids: string[] = []
  let { wires: number } = draft.position
  let balance = BigInt(draft.position.balance)
  for (let at = from; at < wires.length; at++) {
    const wire = wires[at]!
    const id = `${name}-${wire.position}`
    const { repeats, gap, ...doubts } = marks?.[at] ?? {}
    if (repeats) draft.add(draft.store.putAlias(id, repeats))
    if (repeats !== undefined) continue
    if (wire.date !== wires[at - 1]?.date)
      draft.add(draft.store.putBeginning(beginningOf(head.account, String(balance), wire), head))
    if (draft.store.wire(id)) throw new MupibError('bad_input', `statement ${head.id} has entry ${wire.position} twice`)
    if (gap) fillGap(draft, gap, BigInt(wire.amount))
    else balance += BigInt(wire.amount)
    if (wasMissed(draft, wire.date)) doubts.doubt ??= 'late'
    bookWire(draft, { ...wire, id, number: ++number, paymentReference: paymentReferenceOf(wire), ...doubts })
    ids.push(id)
  }
  draft.update({ balance: String(balance), wires: number })
  return ids
}

/**
 * Books the wires of a part that are not booked yet. The caller holds the `books` mutex. Throws `bad_config`,
 * `bad_input`, `conflict`, `too_large`.
 */
export async function importPart(context: Context, part: StatementPart): Promise<Imported> {
  const { head, from, placement } = part
  const { iban, currency } = realAccountOf(context.home)
  if (head.account !== iban || head.currency !== currency.code)
    throw new MupibError('bad_input', `statement ${head.id} is not of the account ${iban} in ${currency.code}`)
  const draft = new WireDraft(context)
  const { last, open, version = 0 } = draft.position
  const name = draft.store.nameOf(head)
  const known = draft.store.statement(name)
  // The operator may have skipped a day without entries, and kept its statement all the same.
  const isSkipped =
    !placement && head.wires === 0 && last?.head.account === iban && head.closingDate < last.head.closingDate
  if (isSkipped || (known && open?.name !== name))
    return { upTo: head.wires, booked: 0, waiting: 0, isRepeat: true, version }
  if (!known) beginStatement(draft, name, part)
  const { booked, before } = draft.position.open!
  if (from > booked)
    throw new MupibError('conflict', `the bank lacks the first part of statement ${head.id}`, {
      hint: 'repeat the command',
    })

  if (part.wires.some(({ amount }) => amount.startsWith('-'))) await draft.loadPending()
  const ids = bookWires(draft, name, part, booked - from)
  const upTo = Math.max(booked, from + part.wires.length)
  const isDone = upTo === head.wires
  if (upTo > head.wires || (isDone && (!placement || placement.closes) && draft.position.balance !== head.closing))
    throw new MupibError('bad_input', `the sums of statement ${head.id} do not add up`)
  draft.update({ version: version + 1, open: isDone ? undefined : { name, booked: upTo, before } })
  const title = `statement ${head.id} of ${head.closingDate}`
  if (isDone) draft.add(...context.notes.putImport({ mark: copyName(head), title, file: part.file }))
  if (isDone && !placement?.hasMore)
    draft.update({ gaps: (draft.position.gaps ?? []).filter(({ amount, paid }) => amount !== '0' || paid) })
  // A debit is no payout after all if the wires that follow it have paid them.
  const unsure = ids.filter(id => draft.wire(id)!.reason === 'maybe_payout')
  if (unsure.length > 0) await draft.loadPending()
  for (const id of unsure) bookWire(draft, draft.store.wire(id)!)
  await draft.write()
  const waiting = await splitWaiting(
    context,
    ids.map(id => draft.wire(id)!),
  )
  if (isDone) await collectArrears(context)
  return { upTo, booked: ids.length, waiting, isRepeat: false, version: version + 1 }
}

/** Gives an account the credits that wait under the references of these keys. The caller holds the `books` mutex. */
export async function releaseWaiting(context: Context, keys: readonly AccountId[]): Promise<void> {
  const { accounts, applications, wires } = context
  if (wires.position().wires === 0) return
  for (const key of keys) {
    const credits = await wires.waitingUnder(applications.referenceOf(key))
    if (credits.length === 0) continue
    const draft = new WireDraft(context)
    for (const credit of credits) deliver(draft, credit, accounts.heirOf(key))
    await draft.write()
  }
}

/** Returns the sender's IBAN of the oldest credit that waits under a reference: '' if it has none, undefined if none waits. */
export async function waitingSender({ wires }: Context, reference: string): Promise<string | undefined> {
  return (await wires.waitingUnder(reference))[0]?.iban
}
