// Books the statements of the real account, and hands waiting credits to accounts that open.
// BW6 Statements form one chain: each begins with the balance at which the last one ended, and none follows an unfinished one.
// BW7 A part of a statement is one write, together with the count of its booked wires. So a repeat books only the rest.
import { MupibError } from '../../../proto/errors.ts'
import type { AccountId } from '../accounts/accounts.ts'
import type { Context } from '../context.ts'
import { collectArrears, WireDraft } from './draft.ts'
import { bookWire, deliver, paymentReferenceOf } from './matching.ts'
import type { Position } from './store.ts'
import { checkContinues, hashOf, realAccountOf, type StatementPart, statementName, type Wire } from './wire.ts'

export interface Imported {
  /** How many of the statement's wires the bank has booked so far. */
  readonly upTo: number
  /** How many of them this request has booked, and how many of those wait. */
  readonly booked: number
  readonly waiting: number
  /** True if the bank had booked the whole statement before. */
  readonly isRepeat: boolean
}

/** Throws `conflict` if an import was interrupted. */
export function checkImportFinished({ last }: Position): void {
  if (last && last.booked < last.head.wires)
    throw new MupibError('conflict', `the import of statement ${last.head.id} was interrupted`, {
      hint: 'repeat it: mupib bank import FILE',
      reason: 'interrupted',
    })
}

const beginningOf = (account: string, balance: string, wire: Wire): string =>
  hashOf(account, balance, wire.date, wire.amount, wire.bankReference, wire.reference, wire.text)

/** BW6. */
function beginStatement(draft: WireDraft, name: string, { head, wires: [wire], ignoresSequence }: StatementPart): void {
  const { context, store, position } = draft
  const last = position.last?.head
  checkImportFinished(position)
  if (last?.account === head.account) checkContinues(last, head, realAccountOf(context.home).currency, ignoresSequence)
  // The operator has changed the bank's IBAN, and moved the money itself.
  else if (last) draft.addOwn(BigInt(head.opening) - BigInt(last.closing))
  // If the credits of the last days equal their debits, a second download that begins with them would continue the chain.
  const overlapped = wire && store.statementBeginning(beginningOf(head.account, head.opening, wire))
  if (overlapped)
    throw new MupibError('conflict', `statement ${head.id} overlaps statement ${overlapped}, which is booked`, {
      hint: `fetch the statements after ${last!.closingDate}`,
      reason: 'overlap',
    })
  draft.add(store.putStatement(name, head))
  const first = position.first ?? { opening: head.opening, entry: context.accounts.lastEntry() }
  draft.update({ first, last: { head, booked: 0 }, balance: head.opening })
}

/**
 * Books the wires of a part that are not booked yet. The caller holds the `books` mutex. Throws `bad_config`,
 * `bad_input`, `conflict`, `too_large`.
 */
export async function importPart(context: Context, part: StatementPart): Promise<Imported> {
  const { head, from } = part
  const { iban, currency } = realAccountOf(context.home)
  if (head.account !== iban || head.currency !== currency.code)
    throw new MupibError('bad_input', `statement ${head.id} is not of the account ${iban} in ${currency.code}`)
  const draft = new WireDraft(context)
  const name = statementName(head)
  const known = draft.store.statement(name)
  if (known && (known.digest !== head.digest || known.opening !== head.opening))
    throw new MupibError('conflict', `the bank has booked another statement ${head.id} of ${head.closingDate}`, {
      hint: 'ask your real bank which one holds; it has to correct an entry in a later statement',
      reason: 'changed_statement',
    })
  const newest = draft.position.last?.head
  // The operator may have skipped a day without entries, and kept its statement all the same.
  if (head.wires === 0 && newest?.account === iban && head.closingDate < newest.closingDate)
    return { upTo: 0, booked: 0, waiting: 0, isRepeat: true }
  if (!known) beginStatement(draft, name, part)
  const { last } = draft.position
  if (known && (statementName(last!.head) !== name || last!.booked === head.wires))
    return { upTo: head.wires, booked: 0, waiting: 0, isRepeat: true }
  if (from > last!.booked)
    throw new MupibError('conflict', `the bank lacks the first part of statement ${head.id}`, {
      hint: 'repeat the command',
    })

  const wires = part.wires.slice(last!.booked - from)
  let { wires: number } = draft.position
  let balance = BigInt(draft.position.balance)
  let waiting = 0
  for (const [at, wire] of wires.entries()) {
    if (wire.date !== wires[at - 1]?.date)
      draft.add(draft.store.putBeginning(beginningOf(head.account, String(balance), wire), head))
    const id = `${name}-${wire.position}`
    if (draft.store.wire(id)) throw new MupibError('bad_input', `statement ${head.id} has entry ${wire.position} twice`)
    bookWire(draft, { ...wire, id, number: ++number, paymentReference: paymentReferenceOf(wire) })
    balance += BigInt(wire.amount)
    if (draft.isWaiting(id)) waiting += 1
  }
  const upTo = last!.booked + wires.length
  if (upTo > head.wires || (upTo === head.wires && balance !== BigInt(head.closing)))
    throw new MupibError('bad_input', `the sums of statement ${head.id} do not add up`)
  draft.update({ last: { head, booked: upTo }, balance: String(balance), wires: number })
  await draft.write()
  if (upTo === head.wires) await collectArrears(context)
  return { upTo, booked: wires.length, waiting, isRepeat: false }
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
