// Pays accounts out, in batches. The command gets a plan, shows it, has the bank book exactly that, and writes the file last.
// BW8 A batch debits its accounts and stores its payouts in one write. Its name then always gives the same batch.
// BW9 A payout goes only to the IBAN that the operator has set, or back to the sender of a credit.
// BW10 An old copy of the store shows paid balances again, and with `--offline` no note tells. So the bank makes no batch
//    unless it has the previous one, nor while a statement shows a payout that it does not know.
import { MupibError } from '../../../proto/errors.ts'
import { counted } from '../../../proto/formatting.ts'
import { checkAddress, isBic, isCountry, isHolder, parseIban } from '../../../proto/joining/iban.ts'
import { type Currency, parseCurrency } from '../../../proto/money.ts'
import type { AccountId } from '../../bank/accounts/accounts.ts'
import { noAccountError } from '../../bank/errors.ts'
import type { WriteOp } from '../../platform/storage/database.ts'
import type { WireContext } from './context.ts'
import { asWaiting, bookingOf, isDependent, makeWait, ownDebitsLike } from './corrections.ts'
import { collectArrears, WireDraft } from './draft.ts'
import { checkImportFinished, releaseWaiting } from './imports.ts'
import { endWait, mayPay, retryPayoutWires } from './matching.ts'
import { recentBatchIds } from './recent-batches.ts'
import { sentBackBy } from './replay.ts'
import { isPending, type Payee, type StoredBatch, type StoredWire } from './store.ts'
import { type Batch, batchDigest, type PayoutOrder, realAccountOf, wireLimits } from './wire.ts'

/** A payee as noted on the ledger. */
export interface PayeeItem {
  readonly kind: 'payee'
  readonly account: AccountId
  readonly payee: Payee
  /** The time of the payee's previous order. That is the later one if its clock was ahead. */
  readonly replaces?: number | undefined
}

/** A batch as noted on the ledger. */
export interface BatchItem {
  readonly kind: 'batch'
  readonly id: string
  /** Absent if it does not fit into a note. */
  readonly batch?: Batch
  readonly skips?: boolean
  readonly time?: number
}

/** Stores a batch for the next note, or only its id if it fits none. */
export const noteBatch = ({ notes }: WireContext, item: BatchItem): WriteOp[] =>
  notes.put(item, time => ({ kind: item.kind, id: item.id, time }))

/** The largest SEPA transfer, in cents. */
const transferMax = 99_999_999_999n

/** Returns as much of an amount as one transfer can carry. A bank may count finer than its currency does. */
export function payableOf(amount: bigint, { code, decimals }: Currency): bigint {
  const step = 10n ** BigInt(Math.max(0, decimals - parseCurrency(code).decimals))
  const steps = amount / step
  return (steps < transferMax ? steps : transferMax) * step
}

export interface PayeeOrder extends Pick<Payee, 'iban' | 'holder' | 'time' | 'address' | 'bic'> {
  readonly account: AccountId
  /** By default the one that was set before, or none. */
  readonly reserve?: string | undefined
}

/**
 * Sets where a party's payouts go. An order from a note may be older than the one that it replaces. The caller holds the
 * `books` mutex. Throws `no_account`, `bad_input`, `conflict`.
 */
export async function setPayee(context: WireContext, order: PayeeOrder, isFromNote = false): Promise<Payee> {
  const { accounts, applications } = context
  const own = realAccountOf(context.home)
  const account = accounts.account(accounts.heirOf(order.account))
  if (!account) throw noAccountError(order.account)
  const { holder, time } = order
  const iban = order.iban && parseIban(order.iban)
  if (iban === own.iban) throw new MupibError('bad_input', "this is the bank's own IBAN", { field: 'iban' })
  if (iban && !isHolder(holder))
    throw new MupibError('bad_input', "the holder's name is one line of at most 70 characters", { field: 'holder' })
  if (order.address) checkAddress(order.address, 'bad_input')
  if (order.address && !isCountry(order.address.country))
    throw new MupibError('bad_input', 'the country is no code of ISO 3166, such as CH or GB', { field: 'country' })
  if (order.bic !== undefined && !isBic(order.bic))
    throw new MupibError('bad_input', 'a BIC has 8 or 11 capitals and digits', { field: 'bic' })
  const before = context.wires.payee(account)
  const kept = before?.iban === iban ? before : undefined
  // A replayed request must not bring back the IBAN that the operator has just corrected.
  if (!isFromNote && before && time < before.time && before.time <= Date.now())
    throw new MupibError('conflict', 'a later order has set this IBAN', { hint: 'repeat the command' })
  await releaseWaiting(context, [account.key])
  const draft = new WireDraft(context)
  const news = before?.iban === iban && before.holder === holder && before.news !== 'changed' ? undefined : 'changed'
  const payee = {
    role: account.role,
    name: account.name,
    iban,
    holder,
    address: order.address ?? kept?.address,
    bic: order.bic ?? kept?.bic,
    reserve: order.reserve ?? before?.reserve ?? '0',
    time,
    news,
  } as const
  // A batch names accounts by their payment references, which accounts of earlier releases lack.
  draft.add(draft.store.putPayee(payee), ...applications.putOpened(account.key))
  draft.add(...context.notes.put<PayeeItem>({ kind: 'payee', account: account.key, payee, replaces: before?.time }))
  await draft.write()
  return payee
}

/** Throws `stopped`, `conflict` or `store_behind` unless the bank may make a new batch (BW10). */
export async function checkMayPay(context: WireContext): Promise<void> {
  if (!context.allowsSpending)
    throw new MupibError('stopped', 'the bank pays nothing out while its books are put right', {
      hint: 'see "mupib bank missing"; after a theft, start the bank without --no-spending',
    })
  checkImportFinished(context)
  // Anybody can send a credit with such an id, so only debits count.
  const unknown = (await context.wires.urgent()).find(
    ({ reason, amount }) => reason === 'unknown_payout' && BigInt(amount) < 0n,
  )
  if (unknown)
    throw new MupibError('store_behind', `a statement shows a payout that this store does not know: ${unknown.id}`, {
      hint: 'the store is an old copy: book the kept batches again with "mupib bank import FILE"',
    })
}

const changedError = (what: string): MupibError =>
  new MupibError('conflict', `${what} has changed since the batch was planned`, {
    hint: 'nothing was booked: repeat the command',
  })

/** Returns a function that finds the account of a payment reference. It reads all accounts only if it has to. */
function accountFinder(
  { accounts, applications }: WireContext,
  skips: boolean,
): (reference: string) => Promise<AccountId | undefined> {
  let all: Map<string, AccountId> | undefined
  return async reference => {
    const addressee = applications.addressee(reference)
    if (addressee && 'account' in addressee) return addressee.account
    all ??= new Map((await accounts.accounts()).map(({ key }) => [applications.referenceOf(key), key]))
    const key = all.get(reference)
    if (key || skips) return key && accounts.heirOf(key)
    throw new MupibError('no_account', `no account has the payment reference ${reference}`, {
      hint: 'open the accounts that are newer than the copy: mupib bank admit FILE',
    })
  }
}

async function debitPayee(
  draft: WireDraft,
  { id, amount, iban, holder }: PayoutOrder,
  account: AccountId,
): Promise<void> {
  const { accounts, recovery } = draft.context
  const party = accounts.account(account)!
  const payee = draft.store.payee(party)
  if (payee?.iban !== iban || payee.holder !== holder) throw changedError(`the IBAN of ${party.name}`)
  draft.context.acts.checkNot('frozen', party)
  await recovery.checkUnpledged(account, BigInt(amount), 'debit')
  if (draft.take('payout', id, BigInt(amount), account) > 0n) throw changedError(`the balance of ${party.name}`)
  draft.add(draft.store.putPayee({ ...payee, news: undefined }))
}

/** The money has left, so the account is charged even if the old copy lacks it. The file also has the newer IBAN. */
function restorePayee(
  draft: WireDraft,
  { id, amount, iban, holder, address, bic }: PayoutOrder,
  account: AccountId,
  time: number,
): void {
  draft.charge('payout', id, BigInt(amount), account)
  const { role, name } = draft.context.accounts.account(account)!
  const payee = draft.store.payee({ role, name })
  if (payee && (payee.time > time || (payee.iban === iban && payee.holder === holder && (payee.address || !address))))
    return
  draft.add(
    draft.store.putPayee({
      role,
      name,
      iban,
      holder,
      address,
      bic,
      reserve: payee?.reserve ?? '0',
      time,
      news: 'changed',
    }),
  )
  draft.add(...draft.context.applications.putOpened(account))
}

/** Returns the id of the credit. */
async function debitSendBack(
  draft: WireDraft,
  { id, source, amount, iban }: PayoutOrder,
  credit: StoredWire | undefined,
  isRestored: boolean,
): Promise<string> {
  if (credit?.amount !== amount || credit.iban !== iban)
    throw new MupibError('not_found', `the bank knows no credit ${source} of this amount and sender`, {
      hint: 'import its statement first',
    })
  if (!isRestored && credit.reason !== 'sending_back') throw changedError(`the credit ${source}`)
  draft.noteWithdrawn(credit)
  const booking = bookingOf(draft, credit)
  // A reversal has taken the credit's money too, so the operator has paid it a second time.
  const isGone = booking && isDependent(booking)
  const waiting = isGone ? asWaiting(credit) : await makeWait(draft, credit)
  if (isGone) draft.addOwn(-BigInt(amount))
  else draft.move('payout', id, BigInt(amount), 'unmatched', 'cash')
  endWait(draft, waiting, { as: 'sent_back', of: [id] })
  return credit.id
}

/**
 * Books a planned batch (BW8), or without a name one from a kept file. Returns false if the bank has it already. With
 * `skips`, a kept payout without an account or a credit is the operator's own. The caller holds the `books` mutex. Throws `bad_input`,
 * `conflict`, `store_behind`, `no_account`, `not_found`, and like `checkMayPay`.
 */
export async function bookBatch(
  context: WireContext,
  batch: Batch,
  planned?: Pick<StoredBatch, 'name' | 'reviewed'>,
  skips = false,
): Promise<boolean> {
  const draft = new WireDraft(context)
  const { store, ids, position } = draft
  const { id, number, payouts } = batch
  const known = store.batch(id)
  if (known && batchDigest(known) === batchDigest(batch)) return false
  const isOwn = ids.batchIn(id) === id && payouts.every(payout => payout.id === ids.ofPayout(id, payout.source))
  if (!isOwn || new Set(payouts.map(payout => payout.id)).size < payouts.length)
    throw new MupibError('bad_input', `${id} is no batch of ${context.home.name} in this network`)
  if (known || number <= position.batches)
    throw new MupibError('conflict', `the bank has another batch with the name or the number of ${id}`, {
      hint: 'upload neither before you know which one the real bank has got',
    })
  if (number > position.batches + 1)
    throw new MupibError(
      'store_behind',
      `${id} is batch ${number}, and the store has ${counted(position.batches, 'batch', 'batches')}`,
      {
        hint: 'import the files of the batches between them too',
      },
    )
  if (planned) await checkMayPay(context)
  const accountOf = accountFinder(context, skips && !planned)
  const toNewIbans: string[] = []
  const urgent = planned ? [] : await store.urgent()
  for (const payout of payouts) {
    const isSendBack = !payout.source.startsWith('RF')
    const account = isSendBack ? undefined : await accountOf(payout.source)
    if (account && (!planned || store.payee(context.accounts.account(account)!)?.news === 'changed'))
      toNewIbans.push(payout.id)
    let credit: string | undefined
    const sentBack = isSendBack ? sentBackBy(store, payout, urgent) : undefined
    if (sentBack || (isSendBack && (planned || !skips))) credit = await debitSendBack(draft, payout, sentBack, !planned)
    else if (!account) draft.addOwn(-BigInt(payout.amount))
    else if (planned) await debitPayee(draft, payout, account)
    else restorePayee(draft, payout, account, batch.time)
    draft.putPayout({ ...payout, batch: id, account, credit })
  }
  const since = store.batch(position.lastBatch ?? '')?.reviewed ?? { entry: 0, decision: 0 }
  const { name, reviewed } = planned ?? { name: '', reviewed: since }
  if (reviewed.entry > context.accounts.lastEntry() || reviewed.decision > position.decisions)
    throw changedError('the store')
  draft.add(store.putBatch({ ...batch, name, reviewed, since, toNewIbans }))
  draft.add(...noteBatch(context, { kind: 'batch', id, batch, skips }))
  const earlierBatches = recentBatchIds(position).slice(0, wireLimits.recentBatches - 1)
  draft.update({ batches: number, lastBatch: id, earlierBatches })
  if (!planned) {
    await retryPayoutWires(draft)
    // The statements were booked without this batch, so its debit may have passed for the operator's own.
    const pending = store.payoutsOf(id)!.filter(isPending)
    const isLike = (debit: StoredWire): boolean =>
      pending.some(payout => mayPay(draft, debit, payout)) || draft.recentLike(debit).length > 0
    for (const debit of await ownDebitsLike(draft, id, isLike))
      draft.putWire({ ...(await makeWait(draft, debit)), reason: 'maybe_payout' })
  }
  await draft.write()
  if (!planned) await collectArrears(context)
  return true
}
