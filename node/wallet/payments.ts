// A wallet's payments: signs them, sends them to the vendor, and follows what vendor and auditor sign about them.
import { randomBytes } from 'node:crypto'
import { setTimeout as pause } from 'node:timers/promises'
import { bytesEqual } from '../../proto/bytes.ts'
import { MupibError } from '../../proto/errors.ts'
import { checkReceipt, readAuthorization, statementFromJson } from '../../proto/payment/authorization.ts'
import { informationDigest, type PaymentInformation } from '../../proto/payment/information.ts'
import {
  type PresentedPayment,
  paymentDigest,
  presentedToJson,
  userPaymentToJson,
} from '../../proto/payment/payment.ts'
import { isGivenUp } from '../../proto/statements.ts'
import { isoTime } from '../../proto/time.ts'
import { signPayload } from '../../proto/token.ts'
import type { MemberNews } from '../common/party/members/member-news.ts'
import { toMupibError } from '../common/runtime/errors.ts'
import type { Counterparties, KnownVendor } from './counterparties.ts'
import type { PaymentEntry } from './entries.ts'
import { chooseTokens, eventOf, paymentState, type WalletEvent } from './rules.ts'
import type { WalletState } from './state.ts'
import type { WalletContext, WalletHome } from './wallet.ts'

export interface Purchase {
  /** A vendor's name in services.json, its address, or `name@address`. */
  readonly vendor: string
  readonly item: string
  /** In minor units; by default the vendor's listed price. */
  readonly price?: bigint
  /** Milliseconds from now until the auditor refuses the payment. */
  readonly deadlineMs?: number
}

const defaultDeadlineMs = 120_000

/** A vendor's answer. Only the statements in it are trusted. */
interface VendorReply {
  readonly authorization?: unknown
  readonly receipt?: unknown
}

export class Payments {
  readonly #home: WalletHome
  readonly #book: WalletState
  readonly #parties: Counterparties
  readonly #news: MemberNews

  constructor({ home, book, parties, news }: WalletContext) {
    this.#home = home
    this.#book = book
    this.#parties = parties
    this.#news = news
  }

  /** Signs a payment, and stores it with its tokens pledged. Throws `usage`, `refused`, `certificate_dead`, `insufficient_tokens`. */
  async begin(purchase: Purchase, vendor: KnownVendor): Promise<PaymentEntry> {
    const { auditor, details, time } = this.#agree(purchase, vendor)
    const { network, key, members, own } = this.#home
    const { tokenValue } = members.named('bank', own.bank)
    const chosen = chooseTokens(this.#book.usable, details.price, tokenValue, details.deadline)
    const tokens = chosen.map(({ group, index, signature }) => ({ group, index, signature }))
    const information = informationDigest(network, details)
    const digest = paymentDigest(network, { auditor, time, information, tokens })
    const payment: PresentedPayment = {
      auditor,
      time,
      information,
      signature: signPayload(digest, key),
      tokens,
      holder: key.publicKey,
      details,
    }
    const { name, url, publicKey } = vendor
    const entry: PaymentEntry = {
      kind: 'payment',
      number: this.#book.nextNumber(),
      time,
      digest,
      vendor: { name, url, publicKey },
      payment,
      state: 'open',
      authorization: undefined,
      receipt: undefined,
    }
    await this.#book.note(entry, { type: 'pledge', to: digest, tokens })
    return entry
  }

  /** Returns price, auditor and deadline of a purchase. Throws `usage`, `refused`, `certificate_dead`. */
  #agree(
    purchase: Purchase,
    vendor: KnownVendor,
  ): { readonly auditor: string; readonly details: PaymentInformation; readonly time: number } {
    const { auditor } = this.#home.own
    const { paymentMs } = this.#home.genesis.timing
    const { item, deadlineMs = Math.min(defaultDeadlineMs, paymentMs) } = purchase
    const listed = vendor.prices.get(item)
    const price = purchase.price ?? listed
    if (price === undefined)
      throw new MupibError('usage', `${vendor.name} lists no price of "${item}"`, { hint: 'say it with --price' })
    if (listed !== undefined && price !== listed)
      throw new MupibError('refused', `${vendor.name} sells "${item}" for ${listed}, not for ${price}`)
    if (!vendor.auditors.includes(auditor))
      throw new MupibError('refused', `${vendor.name} does not accept the auditor ${auditor}`, {
        hint: `it accepts: ${vendor.auditors.join(', ')}`,
      })
    if (!(deadlineMs > 0 && deadlineMs <= paymentMs))
      throw new MupibError('usage', `the deadline of a payment is at most ${paymentMs} ms ahead in this network`)
    const time = Date.now()
    this.#home.members.current('auditor', auditor, time)
    const nonce = randomBytes(16).toString('hex')
    return { auditor, time, details: { vendor: vendor.name, item, price, nonce, deadline: time + deadlineMs } }
  }

  /**
   * Sends the payment, always with the same bytes, while the auditor may still accept it. Afterwards asks what
   * happened to it.
   */
  async askVendor(entry: PaymentEntry, wait: boolean): Promise<PaymentEntry> {
    const { vendor, payment, digest } = entry
    const query = wait ? '?wait=1' : ''
    const body = userPaymentToJson({ certificate: this.#home.certificate.der, payment })
    const reply =
      Date.now() <= payment.details.deadline
        ? await this.#parties.vendor<VendorReply>(vendor, 'POST', `/payments${query}`, body)
        : await this.#parties.vendor<VendorReply>(vendor, 'GET', `/payments/${digest}${query}`)
    return this.#hear(entry, reply, 'another')
  }

  /** Updates a payment from what somebody says about it, using only statements that are valid. */
  async #hear(
    entry: PaymentEntry,
    { authorization: said, receipt: shown }: VendorReply,
    toldBy: 'auditor' | 'another' = 'auditor',
  ): Promise<PaymentEntry> {
    const { network } = this.#home
    const { digest, payment } = entry
    const { item } = payment.details
    // a final authorization is not replaced
    const isLast = entry.authorization !== undefined && entry.authorization.statement.answer !== 'pending'
    const heard =
      isLast || said === undefined
        ? undefined
        : await this.#news
            .read(() => readAuthorization(said, this.#home, payment.auditor, digest, toldBy))
            .catch((error: unknown) => {
              // the vendor's receipt holds whatever has become of the auditor
              if (shown === undefined || toMupibError(error).code !== 'certificate_dead') throw error
              return undefined
            })
    const given = entry.receipt || shown === undefined ? undefined : statementFromJson('receipt', shown)
    const vendor = given ? this.#parties.signerOf(given, entry.vendor) : entry.vendor
    if (given) checkReceipt(given, network, vendor, digest, item)
    const receipt = given ?? entry.receipt
    const authorization = heard ?? entry.authorization
    const next = paymentState({ answer: authorization?.statement.answer, outcome: receipt?.statement.outcome })
    const wasOpen = entry.state === 'open'
    const state = wasOpen || next === 'delivered' ? next : entry.state
    if (authorization === entry.authorization && receipt === entry.receipt) return entry
    const change = wasOpen ? eventOf(state) : undefined
    if (change === 'free') await this.#outlast(authorization!.statement.time)
    const told: PaymentEntry = { ...entry, vendor, authorization, receipt, state }
    await this.#book.note(told, change && this.#eventFor(entry, change))
    return told
  }

  /**
   * Waits until the date of a rejection has passed. An auditor that dated it after a later use of the tokens could put
   * the payment into a block after all, and the rejection would prove nothing (U3). Throws `too_early` if that is far off.
   */
  async #outlast(time: number): Promise<void> {
    const aheadMs = time - Date.now()
    if (aheadMs > this.#home.genesis.timing.driftMs)
      throw new MupibError('too_early', `the auditor has dated its rejection ${isoTime(time)}`, {
        hint: 'check this clock; mupib user recover frees the tokens after that time',
      })
    // a timer may fire a millisecond early, or the clock be set back
    if (aheadMs > 0) await pause(aheadMs).then(() => this.#outlast(time))
  }

  #eventFor(entry: PaymentEntry, type: 'spend' | 'free'): WalletEvent {
    const about = { to: entry.digest, tokens: entry.payment.tokens }
    return type === 'spend' ? { type, ...about } : { type, ...about, as: this.#book.surenessOf(entry.time) }
  }

  /**
   * Asks the auditor about one of the wallet's payments, and waits for a verdict in progress. Throws `too_early`
   * before the deadline.
   */
  async inquire(entry: PaymentEntry): Promise<PaymentEntry> {
    const { digest, payment } = entry
    const { auditor } = payment
    const inquiry = presentedToJson(payment)
    const told = await this.#hear(entry, await this.#parties.auditor(auditor, 'POST', '/inquiries', inquiry))
    if (told.authorization?.statement.answer !== 'pending') return told
    return this.#hear(told, await this.#parties.auditor(auditor, 'GET', `/payments/${digest}?wait=1`))
  }

  /**
   * Takes back the tokens of a claim if its auditor has lost the approval or never given it, and rejects the payment (U4).
   * An inquiry would have an auditor with an old store deny a sale that may have been delivered. So one is made only if a
   * thief may have signed the approval, and the vendor says that it has delivered nothing.
   */
  async regain(entry: PaymentEntry, isUnsold: boolean): Promise<PaymentEntry> {
    const { digest, payment } = entry
    const approval = entry.authorization?.statement
    const mayBeForged = approval !== undefined && this.#home.members.isRevoked(approval.signer)
    const isInBlock = approval?.block !== 0 && !mayBeForged
    if (isInBlock || !bytesEqual(payment.holder, this.#home.key.publicKey)) return entry
    const reply: VendorReply =
      mayBeForged && isUnsold
        ? await this.#parties.auditor(payment.auditor, 'POST', '/inquiries', presentedToJson(payment))
        : await this.#parties.auditor(payment.auditor, 'GET', `/payments/${digest}`)
    const authorization = await this.#news.read(() =>
      readAuthorization(reply.authorization, this.#home, payment.auditor, digest),
    )
    const { answer, block, time } = authorization.statement
    if (!isGivenUp(answer) || block !== 0) return entry
    await this.#outlast(time)
    // a backup leaves out publications that have expired
    const tokens = payment.tokens.filter(({ group }) => this.#book.store.group(group.bank, group.publication))
    const declined: PaymentEntry = { ...entry, authorization, state: 'declined' }
    await this.#book.note(declined, { type: 'receive', tokens, as: this.#book.surenessOf(entry.time) })
    return declined
  }
}
