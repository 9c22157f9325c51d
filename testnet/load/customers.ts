// Creates users with a wallet or a purse, money and tokens.

import { groupBy } from '../../node/platform/runtime/lists.ts'
import { CheatingShopper } from './cheating-shopper.ts'
import { type NetworkClient, openUser } from './network-client.ts'
import type { Customer } from './shop.ts'
import { type ShopperOptions, tokensFor } from './shopper.ts'
import { isHonestUser, type Purchase } from './trace/trace.ts'
import { WalletShopper } from './wallet-shopper.ts'

/** A user to create, and its purchases. */
export interface CustomerPlan extends Pick<ShopperOptions, 'cheat'> {
  readonly name: string
  readonly purchases: Iterable<Purchase>
  /** False for a user that signs payments no wallet would sign. */
  readonly isHonest: boolean
  /** Tokens to withdraw before the first purchase. At a bank with denominations, a wallet gets a mix of their worth. */
  readonly tokens: number
  /** True lets a cheat buy tokens above the base value on top of those, and round its prices up to them. */
  readonly spendsLarge?: boolean
  /** If true, the tokens are withdrawn only at the first purchase, which tolerates a bank that is down. */
  readonly startsEmpty?: boolean
  /** Money for further tokens, in minor units. With it the user reorders when a third of its tokens is left. */
  readonly money?: bigint
  /** An honest user pays through the first of these, a cheat through all of them. Default: the network's first. */
  readonly auditors?: readonly string[]
  /** Default: the network's first. */
  readonly bank?: string
}

/** Returns the users of a trace, each with as many tokens as it needs. Throws `bad_input` for an impossible price. */
export function customersOf(trace: readonly Purchase[], tokenValue: bigint): CustomerPlan[] {
  return [...groupBy(trace, ({ user }) => user)].map(([name, purchases]) => ({
    name,
    purchases,
    isHonest: purchases.every(isHonestUser),
    tokens: purchases.reduce((sum, purchase) => sum + tokensFor(purchase, tokenValue), 0),
  }))
}

/** Creating a wallet blocks the process, which handles neither signals nor its connections meanwhile. */
const usersAtOnce = 32

/** Creates the users with folders, accounts and tokens. If one fails, closes the others and throws. */
export async function openCustomers(
  networkClient: NetworkClient,
  plans: readonly CustomerPlan[],
  deadlineMs: number,
): Promise<Customer[]> {
  const opened: Customer[] = []
  const open = async (plan: CustomerPlan): Promise<Customer> => {
    const { name, purchases, isHonest, tokens, spendsLarge = false, startsEmpty, money = 0n, auditors, bank } = plan
    const chosen = { ...(bank !== undefined && { bank }), ...(auditors && { auditor: auditors[0]! }) }
    const home = await openUser(networkClient, name, money + BigInt(tokens) * networkClient.tokenValue, chosen)
    const denominations = networkClient.denominations && (isHonest || spendsLarge)
    const options: ShopperOptions = {
      deadlineMs,
      denominations,
      cheat: plan.cheat,
      ...(money > 0n ? { order: tokens } : {}),
    }
    const shopper = await (isHonest ? WalletShopper.open(home, options) : CheatingShopper.open(home, options, auditors))
    opened.push({ shopper, purchases })
    if (!startsEmpty) await shopper.withdraw(tokens)
    return { shopper, purchases }
  }
  const customers: Customer[] = []
  for (let first = 0; first < plans.length; first += usersAtOnce)
    for (const result of await Promise.allSettled(plans.slice(first, first + usersAtOnce).map(open))) {
      if (result.status === 'rejected') {
        await closeAll(opened)
        throw result.reason
      }
      customers.push(result.value)
    }
  return customers
}

export const closeAll = async (customers: readonly Customer[]): Promise<void> =>
  void (await Promise.allSettled(customers.map(({ shopper }) => shopper.close())))
