// Buys a page. The link to the wallet brings only a URL, and all else comes from that URL's own answer.
// U20 The wallet pays only the terms that it has shown, and only for an item that names the URL.
// U21 A page's payments are numbered, and each number is an idempotency key with one payment. The next one is signed only
//    after a click, and once the last one is rejected or the site no longer takes its pass. It also suffices if the site
//    says that it will never present the last one, and the auditor has not seen it (U11).
//
// So a page that two browser tabs buy is paid once, and the next visit finishes the payment of a tab that was closed.
// If the page is missing or fails, its price is set aside until the payment's deadline. The wallet talks only to its
// bank, its auditor and the site that it pays.

import { discard, isUsedUp, type PaidAnswer } from '../../../node/extensions/paywall/buyer/paid-answer.ts'
import { sendPayment } from '../../../node/extensions/paywall/buyer/payment-sender.ts'
import { keyDigest, RepeatableRequest } from '../../../node/extensions/paywall/buyer/repeatable-request.ts'
import type { KeyedCall } from '../../../node/extensions/paywall/buyer/stored-calls.ts'
import type { FullWallet } from '../../../node/extensions/wallet.ts'
import { amountText } from '../../../node/party/currency.ts'
import { withCharters } from '../../../node/party/members/charters.ts'
import { serviceNamed } from '../../../node/party/services.ts'
import { silentMs } from '../../../node/platform/http/client.ts'
import { CertificateChecks } from '../../../node/platform/http/identity.ts'
import { deadline } from '../../../node/platform/runtime/deadline.ts'
import { atMost } from '../../../node/platform/runtime/timers.ts'
import { isOpenEntry, type PaymentEntry } from '../../../node/wallet/entries.ts'
import { isPaid, worthOf } from '../../../node/wallet/rules.ts'
import { MupibError } from '../../../proto/errors.ts'
import { certificateBytes } from '../../../proto/payment/certificate-text.ts'
import {
  headerNames,
  type Requirements,
  readPaymentRequired,
  readPaymentSignature,
  termsOf,
  type X402Terms,
} from '../../../proto/x402/headers.ts'
import {
  checksCookies,
  isItemFor,
  passHeaders,
  passSecondsOf,
  passText,
  urlWithTicket,
} from '../../../proto/x402/pass.ts'
import { readPayload } from '../../../proto/x402/payload.ts'
import { isPrivateLine } from '../addresses.ts'
import { learnAccount, learnRefunds, refundedOf } from './account.ts'
import { allowanceOf, dailyBudgetOf, isSmall, setAllowance, topUpOf, type Verdict, verdictOn } from './allowances.ts'
import { Trouble, type TroubleKind } from './sentences.ts'
import { isUnfinished, readClock, type Session, withWallet } from './session.ts'
import { network, settings } from './settings.ts'
import { answerOf, beginWait, type Party, silentParties } from './silence.ts'
import { withStore } from './store.ts'

/** What a site asks for a page. */
export interface Offer extends X402Terms {
  /** The terms as the site has sent them. */
  readonly accepted: Requirements
  readonly url: URL
  /** The URL's origin. */
  readonly site: string
  readonly passSeconds: number
  readonly checksCookies: boolean
}

/** What the reader is asked. */
export interface Question {
  readonly offer: Offer
  /** The number of the payment that a click would sign. */
  readonly number: number
  readonly priceText: string
  /** Why this may be a second purchase, or looks like one. */
  readonly warning: 'pass_ended' | 'pass_refused' | 'refunded' | 'uncharged' | 'moved' | undefined
  /** The store is an old copy, and the data that it lacks may have a pass that is still good. */
  readonly mayPayTwice: boolean
  /** What the site's allowance says to this price. */
  readonly verdict?: Verdict
  /** The allowance that the reader can grant, if the price is small. */
  readonly allowance: { readonly maxPrice: bigint; readonly text: string; readonly isGranted: boolean } | undefined
}

/** Where the reader goes next with a ticket, or what has to be asked first. */
export type Step = { readonly address: string } | { readonly question: Question }

/** A site gets no cookie, and cannot send the wallet elsewhere. */
const asPage = { headers: { accept: 'text/html' }, credentials: 'omit', cache: 'no-store', redirect: 'error' } as const

/** How long a site may take, in milliseconds. Meanwhile the wallet waits in all other browser tabs. */
const siteMsMax = 45_000

/** Returns a site's answer without its body, which is never shown at the wallet's origin. */
async function headAt(url: URL, more: Record<string, string> = {}): Promise<Response> {
  const request = fetch(url, { ...asPage, headers: { ...asPage.headers, ...more }, signal: deadline(siteMsMax) })
  const response = await answerOf('site', request).catch(cause => {
    throw new Trouble(['site'], cause)
  })
  await discard(response)
  if (response.status >= 500) throw new Trouble(['site'], `status ${response.status}`)
  return response
}

/** Returns the page that a link names, without its fragment. */
export function pageIn(link: string): URL {
  const url = URL.canParse(link) ? new URL(link) : undefined
  if (!url || !isPrivateLine(url) || url.username || url.password) throw new Trouble('bad_link')
  url.hash = ''
  return url
}

export async function offerAt(url: URL): Promise<Offer> {
  const { status, headers } = await headAt(url)
  const required = headers.get(headerNames.required)
  if (status !== 402 || required === null) throw new Trouble('not_for_sale')
  const accepted = readPaymentRequired(required, network)
  if (!accepted) throw new Trouble('wrong_network')
  const offer = { ...termsOf(accepted), accepted, url, site: url.origin, passSeconds: passSecondsOf(accepted) }
  // A site that passes on another's terms would get that other's page for the reader's money.
  if (offer.passSeconds === 0 || !isItemFor(offer.item, url)) throw new Trouble('bad_terms')
  return { ...offer, checksCookies: checksCookies(accepted) }
}

async function checkVendor({ home }: FullWallet, { vendor, certificate }: Offer): Promise<void> {
  const checks = new CertificateChecks(home.roots, home.members)
  const bank = (): string => serviceNamed('', home.own.bank, 'bank').base
  try {
    const { name } = await withCharters(home.epochs, bank, { limitMs: silentMs }, () =>
      checks.check(certificateBytes(certificate), ['vendor'], Date.now()),
    )
    if (name !== vendor) throw new MupibError('bad_signature', `the certificate is that of ${name}`)
  } catch (cause) {
    throw new Trouble('bad_vendor', cause)
  }
}

type Page = Pick<Offer, 'site' | 'item'>

const keyOf = ({ site, item }: Page, number: number): string => `${site} ${item} ${number}`

export async function callOf({ storedCalls }: FullWallet, page: Page, number: number): Promise<KeyedCall | undefined> {
  const key = keyDigest(keyOf(page, number))
  await storedCalls.loadKeyedCall(key)
  return storedCalls.keyedCall(key)
}

async function nextNumber(wallet: FullWallet, offer: Offer): Promise<number> {
  let number = 0
  while (await callOf(wallet, offer, number)) number++
  return number
}

const requestFor = (url: string, idempotencyKey: string): Promise<RepeatableRequest> =>
  RepeatableRequest.of(url, { ...asPage, idempotencyKey, signal: deadline(siteMsMax) })

/** Signs the very terms that were shown (U20), and stores the payment under its number. Throws only if nothing was signed. */
async function sign(wallet: FullWallet, offer: Offer, number: number): Promise<void> {
  const { url, digest, key } = await requestFor(offer.url.href, keyOf(offer, number))
  const limits = { maxPrice: offer.price, budget: undefined, topUp: topUpOf(wallet) }
  await wallet.calls.freeOverdueTokens()
  await wallet.calls.sign({ accepted: offer.accepted }, limits, { url, request: digest, key })
}

/** Returns what to tell the reader if only the money that is set aside keeps the wallet from paying a price. */
async function setAsideTrouble(wallet: FullWallet, price: bigint): Promise<Trouble | undefined> {
  const aside = wallet.state.usable.filter(({ state }) => state.kind !== 'free')
  if (aside.length === 0) return undefined
  const { balance } = await wallet.account({ limitMs: silentMs })
  if (BigInt(String(balance)) + worthOf([...aside, ...wallet.state.runsIn('free')]) < price) return undefined
  const waits = wallet.state.openEntries.filter(entry => entry.kind === 'payment').map(waitMsOf)
  return new Trouble('set_aside', undefined, Math.max(0, ...waits))
}

/** Returns for how long a site can still take a payment. */
const waitMsOf = ({ state, payment }: PaymentEntry): number =>
  state === 'open' ? payment.details.deadline - Date.now() : 0

/**
 * Finds out who keeps a payment waiting. It may be the paywall, the auditor or the server behind the paywall, so the
 * wallet keeps asking the first two for something that they answer at once.
 */
async function watchDelay({ url }: Offer, sending: Promise<unknown>): Promise<void> {
  const ended = sending.then(() => true)
  for (let ms = 500; !(await atMost(ms, ended)); ms = 2_000) {
    await Promise.allSettled([readClock('auditor', settings.auditor), headAt(url)])
    void ended.then(beginWait('server'))
  }
}

/**
 * Returns whom to blame if this answer, or the error in its place, has left the payment unpaid. `silent` are those who
 * were silent when the sending ended, or are now. An auditor that has caused the delay may be back by now.
 */
function troubleOf(answer: PaidAnswer | Error, silent: readonly Party[], { authorization }: PaymentEntry): TroubleKind {
  if (answer instanceof Error) {
    if (authorization?.statement.answer === 'pending' && !silent.includes('auditor')) return ['ledger']
    const isPending = (answer as MupibError).code === 'payment_pending' || silent.includes('auditor')
    return [isPending ? 'auditor' : 'site']
  }
  const { errorReason, extra } = answer.report ?? {}
  if (extra?.reason === 'auditor_down') return ['auditor']
  if (errorReason === 'payment_declined') return extra?.reason === 'deadline_passed' ? ['auditor'] : 'declined'
  // A site repeats its failure for a payment that is used up, and only the auditor can let the wallet go on (U21).
  if (silent.includes('auditor') && (errorReason !== 'not_charged' || isUsedUp(answer))) return ['auditor']
  if (errorReason !== 'not_charged') return 'undecided'
  if (extra?.reason === 'redirect' || extra?.reason === 'deadline_too_soon') return extra.reason
  return [404, 410].includes(answer.response.status) ? 'no_page' : 'page_failed'
}

interface Sent {
  readonly entry: PaymentEntry
  /** What to tell the reader unless the payment is paid. */
  readonly trouble: Trouble
  /** The site says that it will never present the payment, and the auditor has not seen it. */
  readonly isWaived?: boolean
  /** The page to which the site has redirected free of charge. */
  readonly movedTo?: string | null | undefined
}

/** Sends a stored payment, unless it is finished. */
async function send(wallet: FullWallet, offer: Offer, number: number): Promise<Sent> {
  const call = (await callOf(wallet, offer, number))!
  await wallet.state.store.loadEntry(call.entry)
  const stored = (): PaymentEntry => wallet.state.entry(call.entry) as PaymentEntry
  if (!isOpenEntry(stored())) return { entry: stored(), trouble: new Trouble('declined') }
  const sending = sendPayment(wallet, await requestFor(call.url, keyOf(offer, number)), call).catch(
    (error: Error) => error,
  )
  void watchDelay(offer, sending)
  const answer = await sending
  const silent = silentParties()
  const response = answer instanceof Error ? undefined : answer.response
  await discard(response)
  await wallet.state.written()
  // A browser hides the receipt that comes with a redirect, and a site may send none. The auditor knows in any case.
  const { entry, problem } = await wallet.calls.inquire(stored())
  const cause = response ? entry.authorization?.statement.reason : answer
  return {
    entry,
    trouble: new Trouble(troubleOf(answer, [...silent, ...silentParties()], entry), cause, waitMsOf(entry)),
    isWaived: !(answer instanceof Error) && isUsedUp(answer) && problem?.code === 'too_early',
    movedTo: response?.headers.get(passHeaders.movedTo),
  }
}

/** Shows the site a payment's pass. Returns the address at which the reader gets in; undefined if the site refuses. */
async function addressFor(
  wallet: FullWallet,
  offer: Offer,
  number: number,
  { digest }: PaymentEntry,
): Promise<string | undefined> {
  const { header } = (await callOf(wallet, offer, number))!
  const { secret } = readPayload(readPaymentSignature(header, network), network)
  const { status, headers } = await headAt(offer.url, { [passHeaders.pass]: passText({ payment: digest, secret }) })
  const ticket = headers.get(passHeaders.ticket)
  if (ticket === null && status !== 402) throw new Trouble(['site'], `status ${status}`)
  return ticket === null ? undefined : urlWithTicket(offer.url.href, ticket)
}

/** Throws if the wallet needs a top-up for this price, and its account can give none. A closed account has no tokens (BL2). */
async function checkAccount(session: Session, price: bigint): Promise<void> {
  const spendable = session.wallet.state.runsIn('free').filter(({ group }) => group.payBy > Date.now())
  if (worthOf(spendable) >= price) return
  // If the bank does not answer, the top-up says so.
  const account = await learnAccount(session).catch(() => undefined)
  if (session.store.records.closed) throw new Trouble('closed')
  if (account?.frozen) throw new Trouble('frozen')
}

async function questionOf(
  session: Session,
  offer: Offer,
  number: number,
  warning?: Question['warning'],
): Promise<Question> {
  const { wallet, store } = session
  await checkAccount(session, offer.price)
  const text = (amount: bigint): string => amountText(wallet.home, amount)
  const granted = allowanceOf(store, offer)?.maxPrice ?? 0n
  const maxPrice = granted > offer.price ? granted : offer.price
  const limits = `up to ${text(maxPrice)} a page and ${text(dailyBudgetOf(wallet))} a day`
  const allowance = isSmall(wallet, maxPrice)
    ? { maxPrice, text: limits, isGranted: granted >= offer.price }
    : undefined
  const mayPayTwice = Date.now() < (wallet.restoration?.restoredAt ?? 0) + 1_000 * offer.passSeconds
  return { offer, number, priceText: text(offer.price), warning, mayPayTwice, allowance }
}

/** Returns why a site no longer takes a payment's pass. */
async function whyRefused(session: Session, offer: Offer, entry: PaymentEntry): Promise<Question['warning']> {
  await learnRefunds(session)
  if (refundedOf(session.store, entry.digest) >= entry.payment.details.price) return 'refunded'
  return Date.now() > entry.time + 1_000 * offer.passSeconds ? 'pass_ended' : 'pass_refused'
}

/** Finishes the page's last payment, if it has one, and returns its pass if that still opens the page (U21). */
async function look(session: Session, offer: Offer): Promise<Step> {
  const { wallet } = session
  await checkVendor(wallet, offer)
  if (isUnfinished(wallet) || wallet.state.runsIn('unchecked').length > 0) await wallet.recover(false)
  const number = await nextNumber(wallet, offer)
  let warning: Question['warning']
  for (let earlier = number - 1; earlier >= 0; earlier--) {
    const { entry, trouble, isWaived } = await send(wallet, offer, earlier)
    if (isWaived) warning = 'uncharged'
    else if (entry.state === 'open') throw trouble
    if (!isPaid(entry.state)) continue
    const address = await addressFor(wallet, offer, earlier, entry)
    if (address) return { address }
    return { question: await questionOf(session, offer, number, await whyRefused(session, offer, entry)) }
  }
  return { question: await questionOf(session, offer, number, warning) }
}

/** Goes on at the page to which a site has redirected. It has terms of its own, so it needs a click of its own (U20). */
async function lookAtMoved(session: Session, from: Offer, url: URL): Promise<Step> {
  if (url.origin !== from.site) throw new Trouble('redirect')
  const step = await look(session, await offerAt(url))
  return 'address' in step ? step : { question: { ...step.question, warning: step.question.warning ?? 'moved' } }
}

async function buy(session: Session, { offer, number }: Question): Promise<Step> {
  const { wallet } = session
  try {
    await sign(wallet, offer, number)
    const { entry, trouble, movedTo } = await send(wallet, offer, number)
    if (!isPaid(entry.state) && movedTo) return await lookAtMoved(session, offer, pageIn(movedTo))
    if (!isPaid(entry.state)) throw trouble
    const address = await addressFor(wallet, offer, number, entry)
    return address ? { address } : { question: await questionOf(session, offer, number + 1, 'pass_refused') }
  } catch (error) {
    const { code } = error as MupibError
    if (code === 'insufficient_funds' || code === 'insufficient_tokens')
      throw (await setAsideTrouble(wallet, offer.price)) ?? error
    if (code !== 'store_behind') throw error
    // The old tokens stay unchecked for some minutes. The next click pays with new ones.
    await wallet.recover(true)
    return { question: { ...(await questionOf(session, offer, number)), mayPayTwice: true } }
  }
}

/** Takes the first step for a page. Pays only if the reader comes straight from its site, and has allowed that. */
export function beginPurchase(offer: Offer, isFromSite: boolean): Promise<Step> {
  return withWallet(async session => {
    const step = await look(session, offer)
    if (!('question' in step) || step.question.number > 0 || step.question.mayPayTwice) return step
    const verdict = await verdictOn(session, offer, offer.price)
    return isFromSite && verdict === 'allowed'
      ? buy(session, step.question)
      : { question: { ...step.question, verdict } }
  })
}

const shownFields = ['vendor', 'certificate', 'price', 'item', 'passSeconds', 'settlesFirst'] as const

/** Pays after a click, and grants or ends the site's allowance. */
export async function confirmPurchase(question: Question, allows: boolean): Promise<Step> {
  const { offer, number, allowance } = question
  // The reader's choice is stored first, so that it holds whatever becomes of the payment.
  if (allowance && (allows || allowance.isGranted))
    await withStore(store => {
      // A box that was ticked from the start grants nothing: the reader may have ended that allowance in another tab.
      const ticked = allowance.isGranted ? allowanceOf(store, offer) : allowance
      return setAllowance(store, offer, allows ? ticked?.maxPrice : undefined)
    })
  // A site would refuse a payment on its former terms, and the tokens would be tied up until the deadline.
  const present = await offerAt(offer.url)
  if (shownFields.some(field => present[field] !== offer[field])) throw new Trouble('terms_changed')
  return withWallet(async session => {
    // Another browser tab has paid for the page meanwhile.
    if ((await nextNumber(session.wallet, offer)) !== number) return look(session, offer)
    return buy(session, question)
  })
}
