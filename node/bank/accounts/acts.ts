// The operator freezes, unfreezes, closes and reopens the account of a user or a vendor.
// BL1 A frozen account pays for no tokens, channels or refunds, and the operator can neither debit it, pay it out, nor correct
//    its credits. Money still comes in. The bank still takes back what the real bank has taken back, and what the account owes.
// BL2 An account can be closed only while it has nothing: no balance, tokens, channels, debts or pending payouts.
// BL3 A closed account pays for nothing, and gets no new channel and no deposit by hand. What others send to it is still
//    booked, and the operator can debit that or pay it out.
// BL4 An auditor's account is neither frozen nor closed, because all its vendors are paid from it.
// BL5 Each act is noted on the ledger with its reason (BN1). An act that would change nothing is a repeat, and is not stored.
import { toHex } from '../../../proto/bytes.ts'
import { MupibError } from '../../../proto/errors.ts'
import { checkReason } from '../../../proto/text.ts'
import { amountText } from '../../party/currency.ts'
import type { BankContext } from '../context.ts'
import { noAccountError } from '../errors.ts'
import type { ExtensionHoldings } from '../extension.ts'
import { outstandingOf, unusedIn } from '../tokens/token-use.ts'
import type { AccountId } from './accounts.ts'
import type { Action } from './act-store.ts'

export interface ActOrder {
  readonly account: AccountId
  readonly action: Action
  readonly reason: string
  /** When the operator gave the order, in milliseconds since 1970. */
  readonly time: number
}

/**
 * What a party has and owes under all its keys, in minor units. `tokens` includes those that are spent and not redeemed
 * yet.
 */
export type Holdings = Readonly<Record<'balance' | 'tokens', bigint>> & ExtensionHoldings

const sum = (amounts: readonly bigint[]): bigint => amounts.reduce((total, amount) => total + amount, 0n)

/** Returns the value of a key's tokens that were neither redeemed, nor returned, nor booked as expired and credited. */
async function tokensOut({ tokens }: BankContext, key: AccountId): Promise<bigint> {
  const orders = (await tokens.ordersOf(key)).filter(({ refusal }) => refusal === undefined)
  const uncredited = await tokens.uncredited()
  let value = sum(orders.filter(({ publication }) => publication === 0).map(({ amount }) => amount))
  for (const publication of new Set(orders.map(order => order.publication))) {
    const use = tokens.tokenUse(publication)
    if (!use || (outstandingOf(use.counts) === 0 && !uncredited.includes(publication))) continue
    for (const { holder, start, count } of tokens.publication(publication)!.shares)
      if (toHex(holder) === key) value += use.value * BigInt(unusedIn(use, start, count))
  }
  return value
}

export async function holdingsOf(context: BankContext, account: AccountId): Promise<Holdings> {
  const { accounts, tokens, hooks } = context
  const keys = accounts.keysOf(account)
  const added = await Promise.all(hooks.map(each => each.holdings?.(keys)))
  const inExtensions = (kind: keyof ExtensionHoldings): bigint => sum(added.map(held => held?.[kind] ?? 0n))
  return {
    balance: sum(keys.map(key => accounts.balanceOf(key) ?? 0n)),
    tokens: sum(await Promise.all(keys.map(key => tokensOut(context, key)))),
    channels: inExtensions('channels'),
    debts: sum(keys.map(key => tokens.debt(key))) + inExtensions('debts'),
    payouts: inExtensions('payouts'),
  }
}

/** How the operator gets rid of each holding. */
const remedies: Readonly<Record<keyof Holdings, string>> = {
  balance: 'pay it out with "bank debit", or with "bank iban --reserve 0" and "bank payout"',
  tokens: '"auditor flush" redeems the spent ones, and their holder runs "user return --all", or they expire',
  channels: 'a party runs "channel close", or they expire',
  debts: 'a deposit pays them, and "bank books" says what they are',
  payouts: 'import the statement that shows them',
}

/** BL2. Throws `not_empty`. */
async function checkEmpty(context: BankContext, account: AccountId, name: string): Promise<void> {
  context.notes.checkNotBlocked('closes no account')
  const holdings = await holdingsOf(context, account)
  const left = (Object.keys(holdings) as (keyof Holdings)[]).filter(kind => holdings[kind] !== 0n)
  if (left.length === 0) return
  const amounts = left.map(kind => `${kind} ${amountText(context.home, holdings[kind])}`)
  throw new MupibError('not_empty', `the account of ${name} is not empty: ${amounts.join(', ')}`, {
    left: Object.fromEntries(left.map(kind => [kind, String(holdings[kind])])),
    hint: left.map(kind => `${kind}: ${remedies[kind]}`).join('; '),
  })
}

/**
 * Records an act, and returns false for a repeat. The caller holds the `books` mutex. Throws `bad_input`, `no_account`,
 * `wrong_role`, `conflict`, `not_empty`, `stopped`.
 */
export async function recordAct(context: BankContext, { account, action, reason, time }: ActOrder): Promise<boolean> {
  const { accounts, acts, notes } = context
  checkReason(reason)
  const party = accounts.account(account)
  if (!party) throw noAccountError(account)
  const { role, name } = party
  const { frozen, closed } = acts.stateOf(party)
  if ({ freeze: frozen, unfreeze: !frozen, close: closed, reopen: !closed }[action]) return false
  if (role === 'auditor')
    throw new MupibError('wrong_role', `${name} is an auditor, whose account can be neither frozen nor closed`, {
      hint: 'its vendors are paid from it; "mupib authority end" removes an auditor',
    })
  const last = acts.of(party).at(-1) ?? { number: 0, time: 0 }
  // A replayed request must not undo what the operator has done since.
  if (time < last.time && last.time <= Date.now())
    throw new MupibError('conflict', 'a later order has changed this account', { hint: 'repeat the command' })
  if (action === 'close') await checkEmpty(context, account, name)
  const act = { number: last.number + 1, action, reason, time: Math.max(Date.now(), last.time + 1) }
  await context.write([acts.put(party, act), ...notes.put({ kind: 'act', role, name, ...act })])
  context.log({ kind: 'account_changed', action, role, name })
  return true
}
