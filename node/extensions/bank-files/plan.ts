// Plans a batch of payouts, and lists what the operator has to see before it is booked. A plan changes nothing, and
// `bookBatch` checks it again, so planning holds no mutex.
import { MupibError } from '../../../proto/errors.ts'
import { sepaName } from '../../../proto/joining/iban.ts'
import type { Currency } from '../../../proto/money.ts'
import { isoTime } from '../../../proto/time.ts'
import type { AccountId } from '../../bank/accounts/accounts.ts'
import { amountText } from '../../party/currency.ts'
import type { WireContext } from './context.ts'
import { checkMayPay, payableOf } from './payouts.ts'
import { surplusOf } from './reconciliation.ts'
import { isPending, type StoredBatch } from './store.ts'
import { payeeWarnings, payerWarnings } from './warnings.ts'
import { type Batch, batchDigest, PayoutIds, type PayoutOrder, realAccountOf, wireLimits } from './wire.ts'

export interface PlanRequest {
  readonly name: string
  /** The batch in the file that the operator gives as the previous one. */
  readonly previous?: { readonly id: string; readonly digest: string } | undefined
  /** The day on which the real bank is to pay. */
  readonly date?: string | undefined
}

export interface Plan {
  readonly batch: Batch
  /** Absent if the bank has booked a batch of this name before, which is then `batch`. */
  readonly reviewed?: StoredBatch['reviewed']
  /** Sentences for the operator. A thief of the bank's key could be behind each of them. */
  readonly notices: readonly string[]
}

type Order = Omit<PayoutOrder, 'id'>

/** Returns the last batch, if it is the one that the operator names (BW10). Throws `store_behind`, `conflict`. */
function lastBatchOf({ wires }: WireContext, { previous }: PlanRequest): StoredBatch | undefined {
  const named = previous && wires.batch(previous.id)
  if (previous && (!named || batchDigest(named) !== previous.digest))
    throw new MupibError('store_behind', `the store lacks the previous batch, ${previous.id}, so it would pay twice`, {
      hint: 'the store is an old copy: book the kept files again with "mupib bank import FILE"',
    })
  const last = wires.batch(wires.position().lastBatch ?? '')
  if (last?.id === named?.id) return last
  const again = last!.name && `; if you lack it, "mupib bank payout --batch ${last!.name} --out FILE" writes it again`
  throw new MupibError('conflict', `the last batch in the store is ${last!.name || last!.id}`, {
    hint: `if you have made a later one, the store is an old copy: restore it. Otherwise name this one's file with --previous${again}`,
  })
}

/** Returns false if a debt from a lost store comes first. */
const mayDebit = ({ recovery }: WireContext, account: AccountId, amount: bigint): Promise<boolean> =>
  recovery.checkUnpledged(account, amount, 'debit').then(
    () => true,
    error => (error instanceof MupibError && error.code === 'insufficient_funds' ? false : Promise.reject(error)),
  )

async function payeeOrders(context: WireContext, currency: Currency, notices: string[]): Promise<Order[]> {
  const { accounts, applications, wires } = context
  const orders: Order[] = []
  for (const { role, name, iban, holder, address, bic, reserve, news, time } of await wires.payees()) {
    if (!iban) continue
    if (news === 'changed')
      notices.push(`the IBAN of ${role} ${name} was set to ${iban} (${holder}) at ${isoTime(time)}`)
    if (news === 'came_back')
      notices.push(`a payout to ${role} ${name} has come back from ${iban}, which is still its IBAN`)
    const account = accounts.accountNamed(role, name)!
    const balance = accounts.keysOf(account).reduce((sum, key) => sum + (accounts.balanceOf(key) ?? 0n), 0n)
    const amount = payableOf(balance - BigInt(reserve), currency)
    if (amount <= 0n) continue
    if (context.acts.stateOf({ role, name }).frozen) notices.push(`${role} ${name} is left out, because it is frozen`)
    else if (await mayDebit(context, account, amount))
      orders.push({ source: applications.referenceOf(account), amount: String(amount), iban, holder, address, bic })
    else notices.push(`${role} ${name} is left out, because it has a debt: mupib bank books`)
  }
  return orders
}

async function sendBackOrders(context: WireContext, notices: string[]): Promise<Order[]> {
  const urgent = await context.wires.urgent()
  const debits = urgent.filter(({ amount }) => BigInt(amount) < 0n)
  for (const { id, amount } of debits)
    notices.push(
      `the debit ${id} of ${amountText(context.home, -BigInt(amount))} waits, and may be a payee's: mupib bank unmatched`,
    )
  const debited = new Set(debits.map(({ amount }) => amount.slice(1)))
  return urgent.flatMap(({ id, reason, amount, iban, name }) => {
    if (reason !== 'sending_back') return []
    if (!debited.has(amount)) return [{ source: id, amount, iban, holder: sepaName(name) || 'NOTPROVIDED' }]
    notices.push(`the credit ${id} is not sent back yet, because a waiting debit of the same amount may have undone it`)
    return []
  })
}

/** Lists the money that has reached accounts on the operator's word since the last batch. */
async function creditsByHand(context: WireContext, since: StoredBatch['reviewed']): Promise<string[]> {
  const { accounts, wires, home } = context
  const nameOf = (key: AccountId): string =>
    key.startsWith('RF') ? key : (accounts.account(accounts.heirOf(key))?.name ?? key)
  const notices: string[] = []
  for await (const entry of accounts.journal(since.entry)) {
    const { kind, postings, reference } = entry
    const gain = kind === 'deposit' && postings.find(({ account }) => account !== 'cash')
    if (gain)
      notices.push(
        `${nameOf(gain.account)} got ${amountText(home, gain.amount)} by hand at ${isoTime(accounts.bookedAt(entry))}: "${reference}"`,
      )
  }
  for (const { action, subject, target, time, corrects } of await wires.decisionsAfter(since.decision)) {
    const amount = BigInt(wires.wire(subject)?.amount ?? 0)
    if (action === 'assign' && amount > 0n)
      notices.push(`${nameOf(target)} was assigned ${amountText(home, amount)} at ${isoTime(time)}: ${subject}`)
    if (corrects) notices.push(`the booking of ${subject} was corrected at ${isoTime(time)}`)
    if (action === 'gap') notices.push(`a gap in the statements was accepted at ${isoTime(time)}: mupib bank books`)
    if (action === 'cancel') notices.push(`${subject} was cancelled at ${isoTime(time)}, so its money is paid again`)
  }
  return notices
}

/** A thief of the bank's key can book a batch under the name that the operator will use, so a repeat is reviewed too. */
async function noticesOfBooked(context: WireContext, { payouts, toNewIbans, since }: StoredBatch): Promise<string[]> {
  const ibans = toNewIbans.map(id => {
    const { account, iban, holder } = context.wires.payout(id)!
    return `${context.accounts.account(account!)!.name} is paid to a new IBAN, ${iban} (${holder})`
  })
  const frozen = payouts.flatMap(({ id }) => {
    const payout = context.wires.payout(id)!
    const party = payout.account && isPending(payout) ? context.accounts.account(payout.account) : undefined
    if (!party || !context.acts.stateOf(party).frozen) return []
    return `${party.role} ${party.name} is frozen, but this batch was booked before, and its file has the payout ${id}`
  })
  return [...frozen, ...ibans, ...(await creditsByHand(context, since))]
}

/** Real banks refuse a day that has passed. This one is still to come everywhere in SEPA, which ends at UTC+4. */
function nextWeekday(time: number): string {
  const day = new Date(time + (24 + 4) * 3_600_000)
  while (day.getUTCDay() % 6 === 0) day.setUTCDate(day.getUTCDate() + 1)
  return day.toISOString().slice(0, 10)
}

/** Returns the batch of this name, or plans it. It may have no payouts. Throws `bad_config`, and like `lastBatchOf` and `checkMayPay`. */
export async function planBatch(context: WireContext, request: PlanRequest): Promise<Plan> {
  const { accounts, wires, home } = context
  const { iban, holder, bic = '', currency } = realAccountOf(home)
  const ids = new PayoutIds(home)
  const id = ids.ofBatch(request.name)
  const known = wires.batch(id)
  if (known) context.notes.checkNotBlocked('gives no file of a batch')
  if (known) return { batch: known, notices: await noticesOfBooked(context, known) }
  const last = lastBatchOf(context, request)
  await checkMayPay(context)
  const reviewed = { entry: accounts.lastEntry(), decision: wires.position().decisions }
  const notices: string[] = []
  const orders = [...(await payeeOrders(context, currency, notices)), ...(await sendBackOrders(context, notices))]
  for (const order of orders)
    for (const warning of payeeWarnings(iban, currency, order))
      notices.push(`${order.iban} (${order.holder}) ${warning}`)
  notices.push(...payerWarnings(home, orders))
  const surplus = await surplusOf(context)
  if (surplus !== undefined && surplus < 0n)
    notices.push(`the real account holds ${amountText(home, -surplus)} less than the bank owes: mupib bank books`)
  if (orders.length > wireLimits.batchPayouts)
    notices.push(`${orders.length - wireLimits.batchPayouts} payouts are left for another batch`)
  const payouts = orders
    .slice(0, wireLimits.batchPayouts)
    .map(order => ({ id: ids.ofPayout(id, order.source), ...order }))
  const time = Date.now()
  const date = request.date ?? nextWeekday(time)
  const batch = {
    id,
    number: (last?.number ?? 0) + 1,
    time,
    iban,
    holder,
    bic,
    address: home.own.address,
    date,
    payouts,
  }
  return {
    batch,
    reviewed,
    notices: notices.concat(await creditsByHand(context, last?.reviewed ?? { entry: 0, decision: 0 })),
  }
}
