// What the wallet's own page shows. Looking at it also finishes what closed browser tabs and an old copy have left open.

import { amountText } from '../../../node/party/currency.ts'
import { itemOfEntry, type PaymentEntry } from '../../../node/wallet/entries.ts'
import { isPaid, worthOf } from '../../../node/wallet/rules.ts'
import { bookingNames, learnAccount, learnRefunds, refundedOf } from './account.ts'
import { dailyBudgetOf, endAllowance, paidAt, topUpOf } from './allowances.ts'
import { type Standing, transferDetails } from './joining.ts'
import { callOf } from './purchase.ts'
import { readable, Trouble } from './sentences.ts'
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
  readonly isFrozen?: boolean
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
  readonly isClosed: boolean
  /** The deposits and payouts of a closed account, once the bank has listed them. */
  readonly bookings: readonly { readonly time: number; readonly name: string; readonly amount: string }[] | undefined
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

async function overviewOf(session: Session, heard: Heard): Promise<Overview> {
  const { wallet, store } = session
  const { state, home } = wallet
  const text = (amount: bigint): string => amountText(home, amount)
  const free = state.runsIn('free').filter(({ group }) => group.expiry > Date.now())
  const unchecked = worthOf(state.runsIn('unchecked'))
  const spent = heard.hasRecovered ? unchecked : 0n
  const waiting = worthOf(state.usable.filter(run => run.state.kind !== 'free')) - spent
  const noteOn = ({ state, digest, payment }: PaymentEntry): string => {
    const refunded = refundedOf(store, digest)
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
    const { paid, refunded } = await paidAt(session, allowance.site)
    const back = refunded > 0n ? ` Another ${text(refunded)} was refunded, and still counts toward the limit.` : ''
    const spent = `Spent in the last day, with or without asking: ${text(paid - refunded)}.${back}`
    const limits = `up to ${text(allowance.maxPrice)} a page; asks above ${text(dailyBudgetOf(wallet))} a day. ${spent}`
    return { ...allowance, limits }
  }
  const entries = await wallet.history(entriesShown + 1)
  return {
    name: home.name,
    heard,
    isClosed: store.records.closed !== undefined,
    bookings: store.records.closed?.bookings?.map(({ time, kind, amount }) => ({
      time,
      name: bookingNames[kind] ?? kind,
      amount: text(amount),
    })),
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
  const { wallet } = session
  const { problem } = await wallet.recover(true)
  let shutOut: Trouble | undefined
  const account = await learnAccount(session).catch((error): undefined => {
    shutOut = shutOutBy(error, wallet.home)
  })
  if (account) await learnRefunds(session)
  const balance = String(account?.balance)
  const silent = silentServices()
  return overviewOf(session, {
    inAccount: /^-?\d{1,20}$/.test(balance) ? amountText(wallet.home, BigInt(balance)) : undefined,
    isFrozen: account?.frozen === true,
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

/** Returns how to pay in. It asks for the account first, which the bank may have closed since the page was shown. */
export async function howToPayIn(): Promise<Standing['transfer']> {
  if ((await withWallet(learnAccount)).closed) throw new Trouble('closed')
  return transferDetails()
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
