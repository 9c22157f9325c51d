// Keeps the list of what a recovered store lacks: reads the lost notes, books their items as soon as it can, and lets the
// operator dismiss the rest. notes/notary.ts has the rules. Whoever calls a function that writes holds the `books` mutex.
import { parseCertificate } from '../../../proto/certificates.ts'
import type { SigningKey } from '../../../proto/crypto/keys.ts'
import { MupibError } from '../../../proto/errors.ts'
import { certificateBytes } from '../../../proto/payment/certificate-text.ts'
import type { Publication } from '../../../proto/records.ts'
import { checkReason } from '../../../proto/text.ts'
import { isoTime } from '../../../proto/time.ts'
import { amountText } from '../../common/party/currency.ts'
import { isOutcomeUnknown, toMupibError } from '../../common/runtime/errors.ts'
import type { AccountId } from '../accounts/accounts.ts'
import type { Context } from '../context.ts'
import { unsealNote } from '../notes/note.ts'
import { beforeNotes, type Lacking, type Missing, type Place, type Standing } from '../notes/store.ts'
import { collectAllDebts } from './debts.ts'
import { isDisowned } from './lost-tokens.ts'
import { rebook, rebookDismissed } from './rebooking.ts'

/** A missing item as the operator sees it. */
export interface MissingRow {
  readonly id: string
  readonly kind: Lacking['kind']
  readonly what: string
  readonly advice: string
  /** Of an import, as the operator had named it. */
  readonly file?: string | undefined
  /** The mark of an import or the id of a batch, by which a command finds its file. */
  readonly mark?: string | undefined
  /** When the lost store had booked it, if its note says so. */
  readonly time?: string | undefined
}

/** Ids are the same in every recovery, so that a dismissal holds again. What a copy from before notes lacks depends on the copy. */
const idOf = (place: Place, item: Lacking): string => (item.kind === 'unnoted' ? `0-${item.since}` : place.join('-'))

/** Marks a store at its first start with notes (BN8), and blocks one that is to be recovered (BN4). */
export async function beginNotes(context: Context, recover: boolean): Promise<void> {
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
export async function readNote(context: Context, note: Publication, key: SigningKey): Promise<void> {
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
export async function bookMissing(context: Context): Promise<void> {
  const { notes } = context
  if (!notes.lacksAnything()) return
  await notes.rebooking(async () => {
    const left = new Set<Lacking['kind']>()
    let isInTurn = true
    for await (const row of notes.missing()) {
      const { item } = row
      // BN10. What an import books depends on the accounts and balances of its time, so later items wait for its file.
      if (left.has('import') && item.kind !== 'import' && item.kind !== 'sealed') continue
      const work = (): Promise<boolean> => settle(context, row, isInTurn || !isOrdered(item))
      if (await context.calendar.redating(timeOf(item), work)) continue
      left.add(item.kind)
      if (isOrdered(item) || item.kind === 'sealed') isInTurn = false
    }
    const isUnconfirmed = left.delete('unnoted')
    const standing: Standing = left.size > 0 ? 'blocked' : isUnconfirmed ? 'unconfirmed' : 'whole'
    if (standing !== notes.standing()) await context.write([notes.putStanding(standing)])
    if (standing === 'whole') await collectAllDebts(context)
  })
}

/** Each of these may depend on all earlier ones. */
const isOrdered = ({ kind }: Lacking): boolean => kind === 'import' || kind === 'batch' || kind === 'decision'

/** Returns when the lost store had booked an item. A batch or a decision of 0.5.0 has only the time of its order. */
function timeOf(item: Lacking): number | undefined {
  if (item.kind === 'batch') return item.time ?? item.batch?.time
  if (item.kind === 'decision') return item.time ?? item.decision.time
  return 'time' in item ? item.time : undefined
}

/** Tries to take an item off the list (BN5), and returns whether it is gone. */
async function settle(context: Context, row: Missing & { readonly place: Place }, isInTurn: boolean): Promise<boolean> {
  const { notes } = context
  const { place, item } = row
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
async function book(context: Context, place: Place, item: Lacking, isInTurn: boolean): Promise<boolean> {
  const { notes, tokens } = context
  const [publication, at] = place
  // The operator has dismissed the whole note while it was unreadable, and may have booked its items by hand.
  if (at > 0 && notes.isDismissed(idOf([publication, 0], { kind: 'sealed' }))) return true
  if (notes.isDismissed(idOf(place, item))) {
    if (isInTurn) await rebookDismissed(context, item)
    return isInTurn
  }
  if (item.kind === 'sealed') return !tokens.isHolderless(publication) || isDisowned(context, publication)
  return rebook(context, item, isInTurn)
}

const openIt = 'open the account with its certificate: mupib bank open CERTIFICATE'
const waits = 'it is booked as soon as the items before it are'

function describe({ accounts, home }: Context, [publication]: Place, item: Lacking): [what: string, advice: string] {
  const nameOf = (key: AccountId): string => accounts.account(accounts.heirOf(key))?.name ?? `the key ${key}`
  switch (item.kind) {
    case 'deposit':
    case 'debit':
    case 'vendor_refund': {
      const parties = [item.from, item.to].filter(key => key !== 'cash').map(nameOf)
      return [
        `${item.kind} "${item.reference}" of ${amountText(home, BigInt(item.amount))}: ${parties.join(' to ')}`,
        openIt,
      ]
    }
    case 'account': {
      const { role, name } = parseCertificate(certificateBytes(item.certificate))
      return [`the account of ${role} ${name}`, 'open the account of its former key first']
    }
    case 'act':
      return [`the order to ${item.action} the account of ${item.role} ${item.name}`, waits]
    case 'payee':
      return [`the IBAN of ${item.payee.role} ${item.payee.name}`, openIt]
    case 'import':
      return [`${item.title}${item.file ? `, from ${item.file}` : ''}`, 'import its file: mupib bank import FILE']
    case 'batch':
      return [`batch ${item.id}`, item.batch ? waits : 'import its file: mupib bank import FILE']
    case 'decision':
      return [`decision ${item.decision.number}: ${item.decision.action} ${item.decision.subject}`, waits]
    case 'sealed':
      return [
        `publication ${publication}, which the bank cannot read`,
        'name the key that signed it in "formerKeys", and start the bank with --recover again',
      ]
    case 'unnoted':
      return [
        `all accounts, deposits, debits, refunds, IBANs, imports and payouts between ${item.since > 0 ? isoTime(item.since) : 'the founding'} and the bank's first note, because this copy is from before notes`,
        'book them again from your own records, and then dismiss this item',
      ]
    default:
      return ['an item of a later release', 'upgrade, and start the bank again']
  }
}

/** Lists what is missing, oldest first. With `filesOnly`, it leaves out the accounts and entries, which may be very many. */
export async function listMissing(context: Context, filesOnly = false): Promise<MissingRow[]> {
  const rows: MissingRow[] = []
  let lacksImport = false
  for await (const { place, item, cause } of context.notes.missing()) {
    if (filesOnly && !isOrdered(item) && item.kind !== 'unnoted') continue
    const [what, advice] = describe(context, place, item)
    const id = idOf(place, item)
    if (context.notes.isDismissed(id)) continue
    const { kind } = item
    const source = kind === 'import' ? { file: item.file, mark: item.mark } : kind === 'batch' ? { mark: item.id } : {}
    const time = timeOf(item)
    const isWaiting = lacksImport && !isOrdered(item) && kind !== 'sealed'
    const step = isWaiting ? waits : cause ? `${cause}; ${advice}` : advice
    rows.push({ id, kind, what, advice: step, ...source, time: time === undefined ? undefined : isoTime(time) })
    lacksImport ||= kind === 'import'
  }
  return rows
}

/** Records that the books do without a missing item. Idempotent. Throws `bad_input`, `not_found`. */
export async function dismiss(context: Context, id: string, reason: string): Promise<void> {
  const { notes } = context
  checkReason(reason)
  if (notes.isDismissed(id)) return
  const row = (await listMissing(context)).find(missing => missing.id === id)
  if (!row) throw new MupibError('not_found', `no item ${id} is missing`, { hint: 'mupib bank missing' })
  const dismissal = { id, what: row.what, reason, time: Date.now() }
  await context.write([notes.putDismissal(dismissal), ...notes.put({ kind: 'dismissal', ...dismissal })])
  context.log({ kind: 'dismissed', id, reason })
}
