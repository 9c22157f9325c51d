// Channels in the bank's books: their two entries, and their part of the reports. Each entry is booked at most once,
// because its reference is the channel (BA4).

import { toHex } from '../../../../proto/bytes.ts'
import { channelEscrow } from '../../../../proto/channel/terms.ts'
import type { Digest } from '../../../../proto/crypto/hash.ts'
import { createAmount } from '../../../../proto/money.ts'
import {
  type AccountId,
  channelOfAccount,
  escrowAccount,
  escrowEvent,
  type Posted,
  settleEvent,
} from '../../../bank/accounts/accounts.ts'
import type { BooksDraft } from '../../../bank/accounts/books-draft.ts'
import type { ExtensionHoldings } from '../../../bank/extension.ts'
import { amountText } from '../../../party/currency.ts'
import { type EscrowChannel, isPaidOut, type Payout } from '../escrow/rules.ts'
import type { EscrowContext } from './context.ts'
import { type DoubtedChannels, isDoubted, isOwed, neededFor, sumDoubted } from './doubted-channels.ts'

/** Moves a client's money into the channel's escrow. */
export function postEscrow(draft: BooksDraft, channel: Digest, client: AccountId, amount: bigint): Posted {
  const occasion = { reference: channel, time: Date.now(), amount: createAmount(amount) }
  return draft.post(escrowEvent(occasion, client))
}

/** Divides the channel's escrow between vendor and client. */
export function postPayout(
  { accounts, log }: EscrowContext,
  draft: BooksDraft,
  { channel, status }: EscrowChannel,
  payout: Payout,
): void {
  // The client's part goes to the account of its newest key, because any debts of the client have moved there.
  const parties = { client: accounts.heirOf(payout.client), vendor: accounts.payeeOf(payout.vendor) }
  draft.mustPost(settleEvent({ reference: channel, time: Date.now() }, { ...payout, ...parties }))
  const { paid, returned } = payout
  log({ kind: 'channel_paid_out', channel, by: status?.by ?? 'refusal', paid, returned })
}

/** Returns the escrow of the unsettled channels of these keys, and what their owner owes for those of a lost store. */
export async function escrowHoldings(
  context: EscrowContext,
  keys: readonly AccountId[],
): Promise<Partial<ExtensionHoldings>> {
  const { channels } = context
  let escrow = 0n
  for await (const { channel } of channels.due()) {
    const { terms } = channels.file(channel)!
    if ([terms.client, terms.vendor].some(party => keys.includes(toHex(party)))) escrow += channelEscrow(terms)
  }
  const unbacked = (await Promise.all(keys.map(key => channels.unbacked(key)))).flat().map(id => channels.file(id)!)
  const owed = unbacked.filter(file => keys.includes(toHex(file.terms.client)) && isOwed(context, file))
  return { channels: escrow, debts: owed.reduce((sum, file) => sum + neededFor(file), 0n) }
}

/** What channels add to the report on the books. */
export interface EscrowBooks {
  /** Channels whose escrow has not been paid out, and its total. */
  readonly openChannels: { readonly count: number; readonly amount: bigint }
  /**
   * These do not count as faults, because a thief's channels would make the check fail for ever, and hide new faults.
   */
  readonly doubtedChannels: readonly DoubtedChannels[]
}

/** Compares every channel with its escrow account, and adds any fault to `faults`. */
export async function checkEscrow(
  context: EscrowContext,
  balances: ReadonlyMap<AccountId, bigint>,
  faults: string[],
): Promise<EscrowBooks> {
  const { accounts, channels } = context
  const money = (of: bigint): string => amountText(context.home, of)
  const doubted: EscrowChannel[] = []
  const named = new Set<AccountId>()
  let count = 0
  let amount = 0n
  for await (const file of channels.files()) {
    const account = escrowAccount(file.channel)
    const isUnbacked = channels.isUnbacked(file.channel)
    if (isUnbacked && isDoubted(context, file)) doubted.push(file)
    else if (isUnbacked) {
      const [client, vendor] = [accounts.heirOf(toHex(file.terms.client)), accounts.payeeOf(toHex(file.terms.vendor))]
      const first = accounts.account(vendor) ? '' : `open the account of vendor ${vendor}, and only then `
      faults.push(
        `channel ${file.channel} was signed by a store that is lost, and ${money(neededFor(file))} of client ${client} are not in the books: ${first}deposit what came in after the copy`,
      )
    }
    const due = isUnbacked || isPaidOut(file) ? 0n : channelEscrow(file.terms)
    named.add(account)
    if (due > 0n) count += 1
    amount += due
    const held = balances.get(account)
    if ((held ?? 0n) !== due)
      faults.push(
        `channel ${file.channel} holds ${held === undefined ? 'no' : money(held)} escrow where ${money(due)} is due`,
      )
  }
  for (const [account, held] of balances)
    if (channelOfAccount(account) !== undefined && !named.has(account) && held !== 0n)
      faults.push(`${account} holds ${money(held)} for no channel`)
  return { openChannels: { count, amount }, doubtedChannels: sumDoubted(context, doubted) }
}
