// Buys a page. The link to the wallet brings only a URL, and all else comes from that URL's own answer.
// U20 The wallet pays only the terms that it has shown, and only for an item that names the URL.
// U21 A page's payments are numbered, and each number is an idempotency key with one payment. The next one is signed only
//    after a click, and once the last one is rejected or the site no longer takes its pass.
//
// So a page that two browser tabs buy is paid once, and the next visit finishes the payment of a tab that was closed.
// If the page is missing or fails, its price is set aside until the payment's deadline. The wallet talks only to its
// bank, its auditor and the site that it pays.
import { CertificateChecks } from '../../../node/common/http/identity.ts'
import { amountText } from '../../../node/common/party/currency.ts'
import { deadline } from '../../../node/common/runtime/deadline.ts'
import { isOpenEntry, type PaymentEntry } from '../../../node/wallet/entries.ts'
import { discard } from '../../../node/wallet/http/paid-answer.ts'
import { sendPayment } from '../../../node/wallet/http/payment-sender.ts'
import { keyDigest, RepeatableRequest } from '../../../node/wallet/http/repeatable-request.ts'
import { isPaid } from '../../../node/wallet/rules.ts'
import type { KeyedCall } from '../../../node/wallet/store.ts'
import type { WalletCore } from '../../../node/wallet/wallet.ts'
import { MupibError } from '../../../proto/errors.ts'
import { certificateBytes } from '../../../proto/payment/certificate-text.ts'
import {
  headerNames,
  type Requirements,
  readPaymentRequired,
  readPaymentSignature,
  type Terms,
  termsOf,
} from '../../../proto/x402/headers.ts'
import { isItemFor, passSecondsOf, urlWithPass } from '../../../proto/x402/pass.ts'
import { readPayload } from '../../../proto/x402/payload.ts'
import { isPrivateLine } from '../addresses.ts'
import { allowanceOf, dailyBudgetOf, isSmall, setAllowance, topUpOf, type Verdict, verdictOn } from './allowances.ts'
import { Trouble } from './sentences.ts'
import { isUnfinished, type Session, withWallet } from './session.ts'
import { network, roots } from './settings.ts'

/** What a site asks for a page. */
export interface Offer extends Terms {
  /** The terms as the site has sent them. */
  readonly accepted: Requirements
  readonly url: URL
  /** The URL's origin. */
  readonly site: string
  readonly passSeconds: number
}

/** What the reader is asked. */
export interface Question {
  readonly offer: Offer
  /** The number of the payment that a click would sign. */
  readonly number: number
  readonly priceText: string
  /** Why this may be a second purchase. */
  readonly warning: 'pass_ended' | 'pass_refused' | 'old_copy' | undefined
  /** What the site's allowance says to this price. */
  readonly verdict?: Verdict
  /** The allowance that the reader can grant, if the price is small. */
  readonly allowance: { readonly maxPrice: bigint; readonly text: string; readonly isGranted: boolean } | undefined
}

/** Where the reader goes next with the pass, or what has to be asked first. */
export type Step = { readonly address: string } | { readonly question: Question }

/** A site gets no cookie, and cannot send the wallet elsewhere. */
const asPage = { headers: { accept: 'text/html' }, credentials: 'omit', cache: 'no-store', redirect: 'error' } as const

/** How long a site may take, in milliseconds. Meanwhile the wallet waits in all other browser tabs. */
const siteMsMax = 45_000

/** Returns a site's answer without its body, which is never shown at the wallet's origin. */
async function headAt(url: string, redirect: RequestRedirect): Promise<Response> {
  const response = await fetch(url, { ...asPage, redirect, signal: deadline(siteMsMax) }).catch(cause => {
    throw new Trouble('site_unreachable', cause)
  })
  await discard(response)
  return response
}

/** Returns the page that a link names, without its fragment. */
export function pageIn(link: string): URL {
  const url = URL.canParse(link) ? new URL(link) : undefined
  if (!url || !isPrivateLine(url) || url.username || url.password) throw new Trouble('bad_link')
  url.hash = ''
  return url
}

async function offerAt(url: URL): Promise<Offer> {
  const { status, headers } = await headAt(url.href, 'error')
  const required = headers.get(headerNames.required)
  if (status !== 402 || required === null) throw new Trouble('not_for_sale')
  const accepted = readPaymentRequired(required, network)
  if (!accepted) throw new Trouble('wrong_network')
  const offer = { ...termsOf(accepted), accepted, url, site: url.origin, passSeconds: passSecondsOf(accepted) }
  // A site that passes on another's terms would get that other's page for the reader's money.
  if (offer.passSeconds === 0 || !isItemFor(offer.item, url)) throw new Trouble('bad_terms')
  return offer
}

function checkVendor({ home }: WalletCore, { vendor, certificate }: Offer): void {
  try {
    const { name } = new CertificateChecks(roots, home.members).check(
      certificateBytes(certificate),
      ['vendor'],
      Date.now(),
    )
    if (name !== vendor) throw new MupibError('bad_signature', `the certificate is that of ${name}`)
  } catch (cause) {
    throw new Trouble('bad_vendor', cause)
  }
}

type Page = Pick<Offer, 'site' | 'item'>

const keyOf = ({ site, item }: Page, number: number): string => `${site} ${item} ${number}`

export const callOf = ({ state }: WalletCore, page: Page, number: number): KeyedCall | undefined =>
  state.store.keyedCall(keyDigest(keyOf(page, number)))

function nextNumber(wallet: WalletCore, offer: Offer): number {
  let number = 0
  while (callOf(wallet, offer, number)) number++
  return number
}

const requestFor = (url: string, idempotencyKey: string): Promise<RepeatableRequest> =>
  RepeatableRequest.of(url, { ...asPage, idempotencyKey, signal: deadline(siteMsMax) })

/** Signs the very terms that were shown (U20), and stores the payment under its number. Throws only if nothing was signed. */
async function sign(wallet: WalletCore, offer: Offer, number: number): Promise<void> {
  const { url, digest, key } = await requestFor(offer.url.href, keyOf(offer, number))
  const limits = { maxPrice: offer.price, budget: undefined, topUp: topUpOf(wallet) }
  await wallet.calls.sign({ accepted: offer.accepted }, limits, { url, request: digest, key })
}

/** Sends a stored payment, unless it is finished. Returns it once auditor or vendor have decided it, and throws until then. */
async function send(wallet: WalletCore, offer: Offer, number: number): Promise<PaymentEntry> {
  const call = callOf(wallet, offer, number)!
  const stored = (): PaymentEntry => wallet.state.entry(call.entry) as PaymentEntry
  if (!isOpenEntry(stored())) return stored()
  let trouble: 'undecided' | 'no_page' | 'page_failed' = 'undecided'
  const failure: unknown = await sendPayment(wallet, await requestFor(call.url, keyOf(offer, number)), call)
    .then(({ response, report }) => {
      if (report?.errorReason === 'not_charged')
        trouble = [404, 410].includes(response.status) ? 'no_page' : 'page_failed'
      return discard(response)
    })
    .catch(error => error)
  await wallet.state.written()
  // A browser hides the receipt that comes with a redirect, and a site may send none. The auditor knows in any case.
  const { entry } = await wallet.calls.inquire(stored())
  if (entry.state === 'open') throw new Trouble(trouble, failure, entry.payment.details.deadline - Date.now())
  return entry
}

function addressWithPass(wallet: WalletCore, offer: Offer, number: number, { digest }: PaymentEntry): string {
  const { secret } = readPayload(readPaymentSignature(callOf(wallet, offer, number)!.header, network), network)
  return urlWithPass(offer.url.href, { payment: digest, secret })
}

function questionOf({ wallet, store }: Session, offer: Offer, number: number, given?: Question['warning']): Question {
  const text = (amount: bigint): string => amountText(wallet.home, amount)
  const granted = allowanceOf(store, offer)?.maxPrice ?? 0n
  const maxPrice = granted > offer.price ? granted : offer.price
  const limits = `up to ${text(maxPrice)} a page and ${text(dailyBudgetOf(wallet))} a day`
  const allowance = isSmall(wallet, maxPrice)
    ? { maxPrice, text: limits, isGranted: granted >= offer.price }
    : undefined
  const mayHavePass = Date.now() < (wallet.restoration?.restoredAt ?? 0) + 1_000 * offer.passSeconds
  const warning = given ?? (mayHavePass ? 'old_copy' : undefined)
  return { offer, number, priceText: text(offer.price), warning, allowance }
}

/** Finishes the page's last payment, if it has one, and returns its pass if that still opens the page (U21). */
async function look(session: Session, offer: Offer): Promise<Step> {
  const { wallet } = session
  checkVendor(wallet, offer)
  if (isUnfinished(wallet) || wallet.state.tokensIn('unchecked').length > 0) await wallet.recover(false)
  const number = nextNumber(wallet, offer)
  for (let earlier = number - 1; earlier >= 0; earlier--) {
    const entry = await send(wallet, offer, earlier)
    if (!isPaid(entry.state)) continue
    const address = addressWithPass(wallet, offer, earlier, entry)
    const { type, status } = await headAt(address, 'manual')
    if (type === 'opaqueredirect') return { address }
    if (status !== 402) throw new Trouble('site_unreachable')
    const hasEnded = Date.now() > entry.time + 1_000 * offer.passSeconds
    return { question: questionOf(session, offer, number, hasEnded ? 'pass_ended' : 'pass_refused') }
  }
  return { question: questionOf(session, offer, number) }
}

async function buy(session: Session, { offer, number }: Question): Promise<Step> {
  const { wallet } = session
  try {
    await sign(wallet, offer, number)
    const entry = await send(wallet, offer, number)
    if (!isPaid(entry.state)) throw new Trouble('declined', entry.authorization?.statement.reason)
    return { address: addressWithPass(wallet, offer, number, entry) }
  } catch (error) {
    if ((error as MupibError).code !== 'store_behind') throw error
    // The old tokens stay unchecked for some minutes. The next click pays with new ones.
    await wallet.recover(true)
    return { question: questionOf(session, offer, number, 'old_copy') }
  }
}

/** Takes the first step for a page. Pays only if the reader comes straight from its site, and has allowed that. */
export async function beginPurchase(url: URL, isFromSite: boolean): Promise<Step> {
  const offer = await offerAt(url)
  return withWallet(async session => {
    const step = await look(session, offer)
    if (!('question' in step) || step.question.number > 0 || step.question.warning) return step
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
  // A site would refuse a payment on its former terms, and the tokens would be tied up until the deadline.
  const present = await offerAt(offer.url)
  if (shownFields.some(field => present[field] !== offer[field])) throw new Trouble('terms_changed')
  return withWallet(async session => {
    // Another browser tab has paid for the page meanwhile.
    if (nextNumber(session.wallet, offer) !== number) return look(session, offer)
    if (allowance?.isGranted && !allows) await setAllowance(session.store, offer)
    const step = await buy(session, question)
    if (allowance && allows && 'address' in step) await setAllowance(session.store, offer, allowance.maxPrice)
    return step
  })
}
