// What the wallet's own page shows. Looking at it also finishes what closed browser tabs and an old copy have left open.

import { amountText } from '../../../node/party/currency.ts'
import { silentMs } from '../../../node/platform/http/client.ts'
import { itemOfEntry, type PaymentEntry } from '../../../node/wallet/entries.ts'
import { isPaid, worthOf } from '../../../node/wallet/rules.ts'
import { dailyBudgetOf, endAllowance, spentAt, topUpOf } from './allowances.ts'
import { callOf } from './purchase.ts'
import { ofAccounts, readable, Trouble } from './sentences.ts'
import { isUnfinished, peekAtWallet, type Session, shutOutBy, withWallet } from './session.ts'
import { silentServices } from './silence.ts'
import type { Allowance } from './store.ts'

export interface Bought {
  readonly time: number
  readonly page: string
  readonly url: string | undefined
  readonly vendor: string
  readonly price: string
  /** Empty if it is paid, and nothing of it is refunded. */
  readonly note: string
}

/** What bank and auditor have last said. It is empty until they have been asked. */
interface Heard {
  readonly inAccount?: string | undefined
  /** Says that the account is frozen or closed. */
  readonly aboutAccount?: string | undefined
  /** Who does not answer, or that the bank no longer accepts this browser's key. */
  readonly trouble?: Trouble | undefined
  readonly isShutOut?: boolean
  /** Whether both have told what they know of an old copy's tokens. */
  readonly hasRecovered?: boolean
}

/** Amounts are formatted for people. Those that are 0 or unknown are undefined. */
export interface Overview {
  readonly name: string
  /** What the reader's last click has done. */
  readonly done?: string
  readonly heard: Heard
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
  /** Whether the wallet has older entries than those from which `purchases` come. */
  readonly hasOlder: boolean
  readonly allowances: readonly (Allowance & { readonly limits: string })[]
}

const entriesShown = 200
const refundsKept = 1_000

async function overviewOf({ wallet, store }: Session, heard: Heard): Promise<Overview> {
  const { state, home } = wallet
  const text = (amount: bigint): string => amountText(home, amount)
  const free = state.runsIn('free').filter(({ group }) => group.expiry > Date.now())
  const unchecked = worthOf(state.runsIn('unchecked'))
  const spent = heard.hasRecovered ? unchecked : 0n
  const waiting = worthOf(state.usable.filter(run => run.state.kind !== 'free')) - spent
  const noteOn = ({ state, digest, payment }: PaymentEntry): string => {
    const refunds = (store.records.refunds ?? []).filter(refund => refund.payment === digest)
    const refunded = refunds.reduce((sum, { amount }) => sum + amount, 0n)
    if (refunded > 0n) return refunded < payment.details.price ? `${text(refunded)} refunded` : 'refunded'
    return isPaid(state) ? '' : state === 'open' ? 'not confirmed yet' : 'not charged'
  }
  const boughtOf = async (entry: PaymentEntry): Promise<Bought> => ({
    time: entry.time,
    page: new URL(entry.vendor.url).host + readable(itemOfEntry(entry).split(' ')[1] ?? ''),
    url: (await callOf(wallet, { site: entry.vendor.url, item: itemOfEntry(entry) }, 0))?.url,
    vendor: entry.vendor.name,
    price: text(entry.payment.details.price),
    note: noteOn(entry),
  })
  const withLimits = async (allowance: Allowance) => {
    const spent = `Spent in the last day, with or without asking: ${text(await spentAt(wallet, allowance.site))}`
    const limits = `up to ${text(allowance.maxPrice)} a page; asks above ${text(dailyBudgetOf(wallet))} a day. ${spent}`
    return { ...allowance, limits }
  }
  const entries = await wallet.history(entriesShown + 1)
  return {
    name: home.name,
    heard,
    inBrowser: text(worthOf(free)),
    waiting: waiting > 0n ? text(waiting) : undefined,
    probablySpent: spent > 0n ? text(spent) : undefined,
    expiry: free.length > 0 ? Math.min(...free.map(({ group }) => group.expiry)) : undefined,
    topUp: text(topUpOf(wallet)),
    isChecking: unchecked > spent,
    isUnfinished: isUnfinished(wallet) || unchecked > spent,
    purchases: await Promise.all(
      entries
        .slice(0, entriesShown)
        .filter(entry => entry.kind === 'payment')
        .map(boughtOf),
    ),
    hasOlder: entries.length > entriesShown,
    allowances: await Promise.all((store.records.allowances ?? []).map(withLimits)),
  }
}

async function recovered(session: Session): Promise<Overview> {
  const { wallet, store } = session
  const { problem } = await wallet.recover(true)
  let shutOut: Trouble | undefined
  const account = await wallet.account({ limitMs: silentMs }).catch((error): undefined => {
    shutOut = shutOutBy(error, wallet.home)
  })
  const refunds = account ? await wallet.refunds(refundsKept, { limitMs: silentMs }).catch(() => []) : []
  if (refunds.length > 0) await store.keep({ refunds })
  const balance = String(account?.balance)
  const silent = silentServices()
  return overviewOf(session, {
    inAccount: /^-?\d{1,20}$/.test(balance) ? amountText(wallet.home, BigInt(balance)) : undefined,
    aboutAccount: account?.closed ? ofAccounts.closed : account?.frozen ? ofAccounts.frozen : undefined,
    trouble: shutOut ?? (silent.length > 0 || !account ? new Trouble(silent) : undefined),
    isShutOut: shutOut !== undefined,
    hasRecovered: problem === undefined,
  })
}

const stored = (heard: Heard): Promise<Overview> => peekAtWallet(session => overviewOf(session, heard))

export const readOverview = (): Promise<Overview> => withWallet(recovered)

type Show = (known: Overview) => void

/** Shows what the store knows, and then asks bank and auditor. */
export async function openOverview(show: Show): Promise<Overview> {
  // A wallet whose bank has joined after genesis cannot open before it has stored that news.
  await stored({}).then(show, () => {})
  return readOverview()
}

/** Needs neither bank nor auditor. */
export async function removeSite({ heard }: Overview, allowance: Allowance): Promise<Overview> {
  await endAllowance(allowance)
  return { ...(await stored(heard)), done: `${new URL(allowance.site).host} has to ask again.` }
}

/** Returns all free tokens to the bank. After a failure, shows how far it has come. */
export const returnTokens = (show: Show): Promise<Overview> =>
  withWallet(async session => {
    try {
      await session.wallet.reachBank()
      const problem = (await session.wallet.returnTokens()).find(outcome => outcome.problem)?.problem
      if (problem) throw problem
    } catch (error) {
      show(await overviewOf(session, { isShutOut: shutOutBy(error, session.wallet.home) !== undefined }))
      throw error
    }
    return { ...(await recovered(session)), done: 'The money is back in your account.' }
  })
