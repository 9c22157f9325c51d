// Keeps the list of what a recovered store lacks: reads the lost notes, books their items as soon as it can, and lets the
// operator dismiss the rest. notes/notary.ts has the rules. Whoever calls a function that writes holds the `books` mutex.
import { parseCertificate } from '../../../proto/certificates.ts'
import type { SigningKey } from '../../../proto/crypto/keys.ts'
import { MupibError } from '../../../proto/errors.ts'
import { certificateBytes } from '../../../proto/payment/certificate-text.ts'
import type { Publication } from '../../../proto/records.ts'
import { checkReason } from '../../../proto/text.ts'
import { isoTime } from '../../../proto/time.ts'
import { amountText } from '../../party/currency.ts'
import { isOutcomeUnknown, toMupibError } from '../../platform/runtime/errors.ts'
import type { AccountId } from '../accounts/accounts.ts'
import type { BankContext } from '../context.ts'
import type { ItemText } from '../extension.ts'
import { type ExtensionItem, unsealNote } from '../notes/note.ts'
import {
  beforeNotes,
  type Lacking,
  type LostWithdrawal,
  type Missing,
  type NotePlace,
  type NoteStanding,
} from '../notes/store.ts'
import { collectAllDebts } from './debts.ts'
import { isDisowned } from './lost-tokens.ts'
import { extensionKindOf, rebook, rebookWithdrawal } from './rebooking.ts'

/** A missing item as the operator sees it. */
export interface MissingRow extends ItemText {
  readonly id: string
  readonly kind: Lacking['kind']
  /** When the lost store had booked it, if its note says so. */
  readonly time?: string | undefined
}

/** Ids are the same in every recovery, so that a dismissal holds again. What a copy from before notes lacks depends on the copy. */
const idOf = (place: NotePlace, item: Lacking): string =>
  item.kind === 'unnoted' ? `0-${item.since}` : place.join('-')

/** Marks a store at its first start with notes (BN8), and blocks one that is to be recovered (BN4). */
export async function beginNotes(context: BankContext, recover: boolean): Promise<void> {
  const { notes, accounts } = context
  const blocked = recover ? [notes.putStanding('blocked')] : []
  if (notes.standing()) return context.write(blocked)
  if (recover) {
    const item = { kind: 'unnoted', since: accounts.entry(accounts.lastEntry())?.time ?? 0 } as const
    return context.write([...blocked, notes.putUpgrade(), ...notes.putMissing(beforeNotes, { item })])
  }
  const hasBooked = accounts.lastEntry() > 0 || (await accounts.accounts()).length > 0
  await context.write([notes.putStanding('whole'), ...(hasBooked ? [notes.putUpgrade()] : [])])
}

/** Lists the items of a lost note as missing, in one write. */
export async function readNote(context: BankContext, note: Publication, key: SigningKey): Promise<void> {
  const { notes, tokens } = context
  const items = unsealNote(note, key)
  if (!items) return
  const operations = items.flatMap((item, at) => {
    if (item.kind === 'upgrade') return []
    return item.kind === 'dismissal' ? notes.putDismissal(item) : notes.putMissing([note.number, at + 1], { item })
  })
  // A bank that has had notes from its founding has booked nothing without them, even if this store is empty.
  if (note.number === 1 && items[0]?.kind !== 'upgrade') operations.push(...notes.dropMissing(beforeNotes))
  await context.write([...operations, tokens.dropHolderless(note.number)])
}

/** Books what can be booked by now, and lifts the block once nothing is missing. */
export async function bookMissing(context: BankContext): Promise<void> {
  const { notes } = context
  if (!notes.lacksAnything()) return
  await notes.rebooking(async () => {
    const left = new Set<Lacking['kind']>()
    let isInTurn = true
    for await (const row of notes.missing()) {
      const { item } = row
      // BN10. What an import books depends on the accounts and balances of its time, so later items wait for its file.
      if (left.has('import') && item.kind !== 'import' && item.kind !== 'sealed') continue
      const work = (): Promise<boolean> => settle(context, row, isInTurn || !isOrdered(context, item))
      if (await context.calendar.redating(timeOf(context, item), work)) continue
      left.add(item.kind)
      if (isOrdered(context, item) || item.kind === 'sealed') isInTurn = false
    }
    const isUnconfirmed = left.delete('unnoted')
    const standing: NoteStanding = left.size > 0 ? 'blocked' : isUnconfirmed ? 'unconfirmed' : 'whole'
    if (standing !== notes.standing()) await context.write([notes.putStanding(standing)])
    if (standing === 'whole') await collectAllDebts(context)
  })
}

/** Each of these may depend on all earlier ones. */
const isOrdered = (context: BankContext, item: Lacking): boolean =>
  item.kind === 'import' || extensionKindOf(context, item)?.isOrdered === true

/** Returns when the lost store had booked an item. */
const timeOf = (context: BankContext, item: Lacking): number | undefined =>
  ('time' in item ? item.time : undefined) ?? extensionKindOf(context, item)?.timeOf?.(item as ExtensionItem)

/** Tries to take an item off the list (BN5), and returns whether it is gone. */
async function settle(
  context: BankContext,
  row: Missing & { readonly place: NotePlace },
  isInTurn: boolean,
): Promise<boolean> {
  const { notes } = context
  const { place, item } = row
  if (item.kind === 'withdrawal') return rebookWithdrawal(context, place, item).then(() => true)
  try {
    if (!(await book(context, place, item, isInTurn))) return false
  } catch (error) {
    // A failed write has stopped the bank. Any other error concerns this item alone.
    const { code, message: cause } = toMupibError(error)
    if (code !== 'bug' && code !== 'store_behind' && isOutcomeUnknown(code)) throw error
    // A dismissed item goes even so, because the operator does not see it and has no other way to lift the block.
    if (!notes.isDismissed(idOf(place, item))) {
      if (cause !== row.cause) await context.write(notes.putMissing(place, { item, cause }))
      return false
    }
  }
  await context.write(notes.dropMissing(place, item))
  return true
}

/** Books an item, or what has to stay of a dismissed one. Returns false if it has to wait. Throws why it cannot be booked. */
async function book(context: BankContext, place: NotePlace, item: Lacking, isInTurn: boolean): Promise<boolean> {
  const { notes, tokens } = context
  const [publication, at] = place
  // The operator has dismissed the whole note while it was unreadable, and may have booked its items by hand.
  if (at > 0 && notes.isDismissed(idOf([publication, 0], { kind: 'sealed' }))) return true
  if (notes.isDismissed(idOf(place, item))) {
    if (isInTurn) await extensionKindOf(context, item)?.rebookDismissed?.(item as ExtensionItem)
    return isInTurn
  }
  if (item.kind === 'sealed') return !tokens.isHolderless(publication) || isDisowned(context, publication)
  return rebook(context, item, isInTurn)
}

/** What the operator can do about a missing item. */
export const advice = {
  openAccount: 'open the account with its certificate: mupib bank open CERTIFICATE',
  importFile: 'import its file: mupib bank import FILE',
  wait: 'it is booked as soon as the items before it are',
} as const

function describe(context: BankContext, [publication]: NotePlace, item: Exclude<Lacking, LostWithdrawal>): ItemText {
  const { accounts, home } = context
  const nameOf = (key: AccountId): string => accounts.account(accounts.heirOf(key))?.name ?? `the key ${key}`
  switch (item.kind) {
    case 'deposit':
    case 'debit':
    case 'vendor_refund': {
      const parties = [item.from, item.to].filter(key => key !== 'cash').map(nameOf)
      const what = `${item.kind} "${item.reference}" of ${amountText(home, BigInt(item.amount))}: ${parties.join(' to ')}`
      return { what, advice: advice.openAccount }
    }
    case 'account': {
      const { role, name } = parseCertificate(certificateBytes(item.certificate))
      return { what: `the account of ${role} ${name}`, advice: 'open the account of its former key first' }
    }
    case 'act':
      return { what: `the order to ${item.action} the account of ${item.role} ${item.name}`, advice: advice.wait }
    case 'import': {
      const { title, file, mark } = item
      return { what: `${title}${file ? `, from ${file}` : ''}`, advice: advice.importFile, file, mark }
    }
    case 'sealed':
      return {
        what: `publication ${publication}, which the bank cannot read`,
        advice: 'name the key that signed it in "formerKeys", and start the bank with --recover again',
      }
    case 'unnoted':
      return {
        what: `all accounts, deposits, debits, refunds, IBANs, imports and payouts between ${item.since > 0 ? isoTime(item.since) : 'the founding'} and the bank's first note, because this copy is from before notes`,
        advice: 'book them again from your own records, and then dismiss this item',
      }
    default:
      return (
        extensionKindOf(context, item)?.describe(item) ?? {
          what: 'an item of a later release',
          advice: 'upgrade, and start the bank again',
        }
      )
  }
}

/** Lists what is missing, oldest first. With `filesOnly`, it leaves out the accounts and entries, which may be very many. */
export async function listMissing(context: BankContext, filesOnly = false): Promise<MissingRow[]> {
  const rows: MissingRow[] = []
  let lacksImport = false
  for await (const { place, item, cause } of context.notes.missing()) {
    // A withdrawal waits only for an import that is listed, and nobody may dismiss it.
    if (item.kind === 'withdrawal') continue
    if (filesOnly && !isOrdered(context, item) && item.kind !== 'unnoted') continue
    const text = describe(context, place, item)
    const id = idOf(place, item)
    if (context.notes.isDismissed(id)) continue
    const { kind } = item
    const time = timeOf(context, item)
    const isWaiting = lacksImport && !isOrdered(context, item) && kind !== 'sealed'
    const step = isWaiting ? advice.wait : cause ? `${cause}; ${text.advice}` : text.advice
    rows.push({ id, kind, ...text, advice: step, time: time === undefined ? undefined : isoTime(time) })
    lacksImport ||= kind === 'import'
  }
  return rows
}

/** Records that the books do without a missing item. Idempotent. Throws `bad_input`, `not_found`. */
export async function dismiss(context: BankContext, id: string, reason: string): Promise<void> {
  const { notes } = context
  checkReason(reason)
  if (notes.isDismissed(id)) return
  const row = (await listMissing(context)).find(missing => missing.id === id)
  if (!row) throw new MupibError('not_found', `no item ${id} is missing`, { hint: 'mupib bank missing' })
  const dismissal = { id, what: row.what, reason, time: Date.now() }
  await context.write([notes.putDismissal(dismissal), ...notes.put({ kind: 'dismissal', ...dismissal })])
  context.log({ kind: 'dismissed', id, reason })
}
