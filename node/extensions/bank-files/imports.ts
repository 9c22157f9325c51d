// Books the statements of the real account, and hands waiting credits to accounts that open.
// BW7 The bank places a statement once it has received all of it, and then books it in parts. A part is one write, together
//    with the count of booked wires. A repeat places it as if none of it were booked, and books only the rest.
import { MupibError } from '../../../proto/errors.ts'
import type { AccountId } from '../../bank/accounts/accounts.ts'
import type { WireContext } from './context.ts'
import { lendDetails, splitWaiting } from './details.ts'
import { collectArrears, WireDraft } from './draft.ts'
import { noteEarly } from './early.ts'
import { settle, unpayInGap, wasMissed } from './gaps.ts'
import { bookWire, deliver } from './matching.ts'
import { historyOf, type Incoming, incomingOf, type Page } from './placing/history.ts'
import type { Booked } from './placing/pairing.ts'
import { type Placement, place } from './placing/placement.ts'
import { type References, rememberOldReferences } from './placing/references.ts'
import { interruptedError, misfitError, numbersError } from './placing/refusals.ts'
import { noteReported, placeEarly } from './placing/reports.ts'
import type { Position, StoredWire, WireStore } from './store.ts'
import {
  copyName,
  daysOf,
  type ImportOrder,
  laterOf,
  realAccountOf,
  type StatementHead,
  type StatementPart,
  type Wire,
  wireLimits,
} from './wire.ts'

/** How many wires of a page this import has booked, how many of those wait, and how many it has left for a statement. */
export type Counts = Record<'booked' | 'waiting' | 'left', number>

export interface Imported {
  /** How many wires the bank has dealt with. */
  readonly upTo: number
  /** Set once the import is done. */
  readonly pages?: readonly (Counts & { readonly repeated: boolean })[]
}

interface Placed {
  readonly order: ImportOrder
  readonly incoming: Incoming
  readonly placement: Placement
  readonly references: References
  readonly counts: ReadonlyMap<Page, Counts>
  /** The reversals that have found no credit so far. A statement may list the credit further down. */
  readonly reversals: string[]
}

interface Upload {
  readonly id: string
  readonly order: ImportOrder
  readonly wires: Wire[]
  placed?: Placed
}

/** The import that is under way. It is only in memory, because the operator can repeat it from its file. */
const uploads = new WeakMap<WireStore, Upload>()

/** Returns the statement whose import was interrupted. 0.4.0 and 0.3.0 could also stop between two pages. */
export function unfinishedOf({ wires }: WireContext): StatementHead | undefined {
  const { open, last, balance } = wires.position()
  return open ? wires.statement(open.name) : last?.head.closing === balance ? undefined : last?.head
}

/** Throws `conflict` if an import was interrupted. */
export function checkImportFinished(context: WireContext): void {
  const unfinished = unfinishedOf(context)
  if (unfinished) throw interruptedError(unfinished)
}

/**
 * Returns the interrupted import if the statement repeats it. Otherwise the statement takes its place, which only another
 * export of its days may do, since a later one would hide the missing wires if they add up to zero. Throws `conflict`.
 */
function resumedBy(store: WireStore, { pages, from, to }: Incoming): Position['open'] {
  const { open } = store.position()
  if (!open) return undefined
  const names = pages.flatMap(({ name, isBooked }) => (isBooked ? [] : [name]))
  // The count of booked wires holds only for the same pages. 0.4.0 and 0.3.0 have counted within one page.
  if (open.names ? String(open.names) === String(names) : open.name === names[0]) return open
  const begun = open.names ?? [open.name]
  const heads = begun.map(name => store.statement(name)!)
  const sharesDays = heads.some(of => (of.from || of.openingDate) <= to && (of.to ?? of.closingDate) >= from)
  if (names.some(name => begun.includes(name)) || !(sharesDays || heads[0]!.isEarly)) throw interruptedError(heads[0]!)
  return undefined
}

/** Places a statement, and stores that its import has begun. Throws `conflict` if it does not fit. */
async function begin(draft: WireDraft, asked: ImportOrder, given: Incoming): Promise<Placed> {
  const { context, store } = draft
  const { open, version = 0, decisions, first, last } = draft.position
  const resumed = resumedBy(store, given)
  const history = await historyOf(context, given)
  const { incoming } = history
  const pages = incoming.pages.filter(({ isBooked }) => !isBooked)
  // A report that has begun to be booked as a statement, as 0.4.0 booked them all, has to finish as one.
  const order = resumed ? { ...asked, isEarly: store.statement(resumed.name)!.isEarly } : asked
  const placement = order.isEarly ? { marks: placeEarly(store, incoming, history) } : place(incoming, history)
  const { misfit, skips, ending, marks, details }: Placement = placement
  if (!resumed) {
    const isRefused = misfit && misfit.gap.id !== order.acceptsGap
    if (isRefused || order.isEarly) checkImportFinished(context)
    if (isRefused) throw misfitError(incoming, history, misfit, realAccountOf(context.home).currency)
    if (skips && !order.ignoresNumbers) throw numbersError(skips, incoming.first)
    const misdated = misfit?.reason === 'older' ? await store.statements() : []
    const abandoned = misdated.flatMap(({ name, to }) => (to > incoming.last.closingDate ? [name] : []))
    for (const name of [...abandoned, ...(open ? (open.names ?? [open.name]) : [])])
      draft.add(store.putStatement(name, { ...store.statement(name)!, isAbandoned: true }))
    // The statement may show the debits of the payouts that were declared paid in a gap, which must not count as paid twice.
    const late = new Set([...marks].flatMap(([{ day }, { doubt }]) => (doubt ? [day] : [])))
    for (const { id, from, to } of history.gaps)
      if ([...late].some(day => from <= day && day <= to)) unpayInGap(draft, id)
  }
  for (const page of pages) {
    const joined = page === pages.at(-1) ? { pages: history.pages } : { pages: [] }
    const hasMore = page.head !== incoming.last || incoming.hasMore
    const stored = { ...page.head, ...daysOf(page.lines, page.head), ...joined, hasMore, version, decisions }
    draft.add(store.putStatement(page.name, { ...stored, isEarly: order.isEarly }))
  }
  const { references, latest } = history
  draft.update({
    open: { name: pages[0]!.name, names: pages.map(({ name }) => name), booked: resumed?.booked ?? 0 },
    latest: ending && incoming.lines.length > 0 ? laterOf(incoming.to, latest) : latest,
    references: references.areReused ? 'reused' : 'unique',
  })
  if (!ending) await noteReported(draft, incoming)
  else if (!first)
    draft.update({
      first: { opening: '0', entry: context.accounts.lastEntry() },
      last: { head: ending.head, booked: ending.head.wires },
      day: '',
    })
  else if (last?.head.account !== ending.head.account) draft.update({ first: { ...first, isOfOtherAccount: true } })
  for (const [{ id }, lines] of details ?? [])
    await lendDetails(
      draft,
      id,
      lines.map(({ wire }) => wire),
    )
  const counts = new Map(pages.map(page => [page, { booked: 0, waiting: 0, left: 0 }]))
  const reversals = history.own.lines.flatMap(({ id, wire }) => (isOpenReversal(wire) ? [id] : []))
  return { order, incoming, placement, references, counts, reversals }
}

/** Books lines by their marks. Returns the ids of the new wires. */
async function bookLines(draft: WireDraft, lines: Page['lines'], { placement, references }: Placed): Promise<string[]> {
  const ids: string[] = []
  if (lines.some(({ amount }) => amount < 0n)) await draft.loadPending()
  for (const line of lines) {
    const { id, wire, amount, customer } = line
    const { twin, isGuess, isLeft, ...marks } = placement.marks.get(line) ?? {}
    if (twin) {
      const how = twin.amount !== amount ? 'entry' : isGuess ? 'guess' : undefined
      const bankReference = wire.bankReference === twin.wire.bankReference ? undefined : wire.bankReference
      draft.add(draft.store.putAlias(id, { id: twin.id, how, bankReference }))
    }
    if (twin || isLeft) continue
    if (draft.store.wire(id)) throw new MupibError('bad_input', `the statement has entry ${wire.position} twice`)
    const number = draft.position.wires + 1
    const balance = marks.isEarly ? draft.position.balance : String(BigInt(draft.position.balance) + amount)
    draft.update({ wires: number, balance })
    const referenced = references.unknown.get(line)
    if (marks.isEarly) noteEarly(draft, id, customer, amount)
    else if (referenced) draft.add(draft.store.putReferenced(...referenced))
    if (!marks.isEarly && wasMissed(draft, wire.date)) marks.doubt ??= 'late'
    bookWire(draft, { ...wire, id, number, paymentReference: customer, ...marks })
    ids.push(id)
  }
  // A debit is no payout after all if the wires that follow it have paid them.
  const unsure = ids.filter(id => draft.wire(id)!.reason === 'maybe_payout')
  if (unsure.length > 0) await draft.loadPending()
  for (const id of unsure) bookWire(draft, draft.store.wire(id)!)
  return ids
}

/** BW12. Books a line of an earlier statement that has passed for a repeat, as a wire that waits. */
function revive(draft: WireDraft, { id: rivals, alias, wire, amount, customer }: Booked): void {
  const [id, number] = [alias!, draft.position.wires + 1]
  const { date, name, iban, reference, text, note, endToEndId, batchId, bankReference, isReturn, isSum, isFee } = wire
  const texts = { date, name, iban, reference, text, note, endToEndId, batchId, bankReference, isReturn, isSum, isFee }
  const place = { id, number, position: id.split('-')[1]!, amount: wire.amount }
  draft.update({ wires: number, balance: String(BigInt(draft.position.balance) + amount) })
  bookWire(draft, {
    ...texts,
    ...place,
    countsOn: wire.countsOn,
    paymentReference: customer,
    doubt: 'maybe_repeat',
    rivals,
  })
}

const isOpenReversal = ({ reason, isReturn, amount }: StoredWire): boolean =>
  reason === 'returned' && isReturn && amount.startsWith('-')

/** Books the next part of a page, and writes the draft. */
async function bookPart(draft: WireDraft, placed: Placed): Promise<Imported> {
  const { order, incoming, placement, counts } = placed
  const { open, version = 0 } = draft.position
  const next = incoming.lines.slice(open!.booked, open!.booked + wireLimits.partWires)
  const page = incoming.pages.find(({ name }) => next[0]?.id.startsWith(name))
  const lines = next.filter(({ id }) => id.startsWith(page!.name))
  const ids = await bookLines(draft, lines, placed)
  placed.reversals.push(...ids.filter(id => isOpenReversal(draft.wire(id)!)))
  const upTo = open!.booked + lines.length
  const isDone = upTo === incoming.lines.length
  draft.update({ version: version + 1, open: isDone ? undefined : { ...open!, booked: upTo } })
  if (isDone) {
    for (const wire of placed.reversals.map(id => draft.store.wire(id)!))
      if (isOpenReversal(wire)) bookWire(draft, wire)
    for (const line of placement.revived ?? []) revive(draft, line)
    if (placement.ending) settle(draft, placement.ending)
    for (const [at, head] of order.pages.entries()) {
      const title = `statement ${head.id} of ${head.closingDate}`
      draft.add(...draft.context.notes.putImport({ mark: copyName(head), title, file: order.files?.[at] }))
    }
  }
  await draft.write()
  const count = page && counts.get(page)
  if (count) {
    count.booked += ids.length
    count.left += lines.filter(line => placement.marks.get(line)?.isLeft).length
    count.waiting += await splitWaiting(
      draft.context,
      ids.map(id => draft.wire(id)!),
    )
  }
  if (!isDone) return { upTo }
  await collectArrears(draft.context)
  const pages = incoming.pages.map(of => {
    const { booked, waiting, left } = counts.get(of) ?? { booked: 0, waiting: 0, left: 0 }
    const isNews =
      booked + left > 0 || (!of.isBooked && of.head.wires === 0 && placement.ending?.head === incoming.last)
    return { booked, waiting, left, repeated: !isNews }
  })
  return { upTo, pages }
}

/**
 * Takes a part of a statement. Once it has all, each call books a part. The caller holds the `books` mutex. Throws
 * `bad_config`, `bad_input`, `conflict`, `too_large`.
 */
export async function importPart(context: WireContext, { id, order, from, wires }: StatementPart): Promise<Imported> {
  const { wires: store } = context
  if (order?.pages.every(head => store.isBooked(head, order.isEarly)))
    return { upTo: 0, pages: order.pages.map(() => ({ booked: 0, waiting: 0, left: 0, repeated: true })) }
  const upload: Upload | undefined = order ? { id, order, wires: [] } : uploads.get(store)
  if (upload?.id !== id || from > upload.wires.length)
    throw new MupibError('conflict', 'another import or a restart of the bank has come in between', {
      hint: 'repeat the command',
    })
  // If this call fails, the upload is gone, and the operator repeats the command.
  uploads.delete(store)
  upload.wires.push(...wires.slice(upload.wires.length - from))
  let imported: Imported = { upTo: 0 }
  if (upload.wires.length >= upload.order.pages.reduce((sum, head) => sum + head.wires, 0)) {
    await rememberOldReferences(context)
    const draft = new WireDraft(context)
    upload.placed ??= await begin(draft, upload.order, incomingOf(context, upload.order, upload.wires))
    imported = await bookPart(draft, upload.placed)
  }
  if (!imported.pages) uploads.set(store, upload)
  return imported
}

/** Gives an account the credits that wait under the references of these keys. The caller holds the `books` mutex. */
export async function releaseWaiting(context: WireContext, keys: readonly AccountId[]): Promise<void> {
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
export async function waitingSender({ wires }: WireContext, reference: string): Promise<string | undefined> {
  return (await wires.waitingUnder(reference))[0]?.iban
}
