// What the wallet's own page shows. Looking at it also finishes what closed browser tabs and an old copy have left open.
import { silentMs } from '../../../node/common/http/client.ts'
import { amountText } from '../../../node/common/party/currency.ts'
import type { PaymentEntry } from '../../../node/wallet/entries.ts'
import { isPaid, worthOf } from '../../../node/wallet/rules.ts'
import { dailyBudgetOf, spentAt, topUpOf } from './allowances.ts'
import { callOf } from './purchase.ts'
import { readable } from './sentences.ts'
import { isUnfinished, type Session, withWallet } from './session.ts'
import type { Allowance } from './store.ts'

export interface Bought {
  readonly time: number
  readonly page: string
  readonly url: string | undefined
  readonly vendor: string
  readonly price: string
  /** Empty if it is paid. */
  readonly note: string
}

/** Amounts are formatted for people. Those that are 0 or unknown are undefined. */
export interface Overview {
  readonly name: string
  /** What the reader's last click has done. */
  readonly done?: string
  /** The bank no longer accepts this browser's key. */
  readonly isShutOut: boolean
  readonly inAccount: string | undefined
  readonly inBrowser: string
  /** Tokens that are pledged, being checked or on their way back. */
  readonly waiting: string | undefined
  /** Tokens of an old copy that the auditor has in a payment. They stay until the bank has paid for them (U6). */
  readonly probablySpent: string | undefined
  /** When the first of the free tokens expires, in milliseconds since 1970. */
  readonly expiry: number | undefined
  readonly topUp: string
  /** The tokens of an old copy are not checked yet. */
  readonly isChecking: boolean
  readonly isUnfinished: boolean
  readonly purchases: readonly Bought[]
  readonly allowances: readonly (Allowance & { readonly limits: string })[]
}

const entriesShown = 200

async function overviewOf({ wallet, store }: Session, hasRecovered: boolean): Promise<Overview> {
  const { state, home } = wallet
  const text = (amount: bigint): string => amountText(home, amount)
  let isShutOut = false
  const account = await wallet.account({ limitMs: silentMs }).catch((error): undefined => {
    // The bank does not sign its answer to a dead certificate. Believing it costs nothing, because it is only shown.
    isShutOut = [error.code, error.cause?.code].includes('certificate_dead')
  })
  const free = state.tokensIn('free').filter(({ group }) => group.expiry > Date.now())
  const unchecked = worthOf(state.tokensIn('unchecked'))
  const spent = hasRecovered ? unchecked : 0n
  const waiting = worthOf([...state.usable].filter(token => token.state.kind !== 'free')) - spent
  const boughtOf = ({ time, vendor, payment: { details }, state }: PaymentEntry): Bought => ({
    time,
    page: new URL(vendor.url).host + readable(details.item.split(' ')[1] ?? ''),
    url: callOf(wallet, { site: vendor.url, item: details.item }, 0)?.url,
    vendor: vendor.name,
    price: text(details.price),
    note: isPaid(state) ? '' : state === 'open' ? 'not confirmed yet' : 'not charged',
  })
  const withLimits = async (allowance: Allowance) => {
    const spent = `Spent in the last day, with or without asking: ${text(await spentAt(wallet, allowance.site))}`
    const limits = `up to ${text(allowance.maxPrice)} a page; asks above ${text(dailyBudgetOf(wallet))} a day. ${spent}`
    return { ...allowance, limits }
  }
  return {
    name: home.name,
    isShutOut,
    inAccount: /^-?\d{1,20}$/.test(String(account?.balance)) ? text(BigInt(String(account!.balance))) : undefined,
    inBrowser: text(worthOf(free)),
    waiting: waiting > 0n ? text(waiting) : undefined,
    probablySpent: spent > 0n ? text(spent) : undefined,
    expiry: free.length > 0 ? Math.min(...free.map(({ group }) => group.expiry)) : undefined,
    topUp: text(topUpOf(wallet)),
    isChecking: unchecked > spent,
    isUnfinished: isUnfinished(wallet) || unchecked > spent,
    purchases: (await wallet.history(entriesShown)).filter(entry => entry.kind === 'payment').map(boughtOf),
    allowances: await Promise.all((store.records.allowances ?? []).map(withLimits)),
  }
}

async function recovered(session: Session): Promise<Overview> {
  const { problem } = await session.wallet.recover(true)
  return overviewOf(session, problem === undefined)
}

export const readOverview = (): Promise<Overview> => withWallet(recovered)

/** Returns all free tokens to the bank. */
export const returnTokens = (): Promise<Overview> =>
  withWallet(async session => {
    await session.wallet.reachBank()
    const problem = (await session.wallet.returnTokens()).find(outcome => outcome.problem)?.problem
    if (problem) throw problem
    return { ...(await recovered(session)), done: 'The money is back in your account.' }
  })
