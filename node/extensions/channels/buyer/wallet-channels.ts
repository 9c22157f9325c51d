// A user's channels: opened at the bank, paid from over a stream to the vendor, closed on the ledger. They are stored
// in the wallet's folder `channels`, separate from its tokens.
//
// The refusal of an opening may come from a thief, so `channel show` goes on asking about such a channel until it
// expires. The wallet asks for revocations before it pays, and every ten seconds while it does. After an interruption,
// `--rate` makes up for only one second, and for the units that may be paid ahead.
//
// Limit: A wallet's backup holds no secrets of channels. If the wallet is lost, the escrow comes back after the expiry,
// less the vendor's claim.
//
// Limit: A wallet goes on paying for pieces that are short or wrong, and pieces that were paid but not saved are gone
// after the close. On a slow link, resent pieces can cut the stream, and `channel close` must then be repeated.

import { bytesOfHex, toHex } from '../../../../proto/bytes.ts'
import type { Certificate } from '../../../../proto/certificates.ts'
import { decodeHeader } from '../../../../proto/chain.ts'
import { signClose } from '../../../../proto/channel/claims.ts'
import {
  type ChannelTerms,
  encodeTerms,
  type LockSuiteName,
  lockSuites,
  signChannel,
  verifyChannel,
} from '../../../../proto/channel/terms.ts'
import type { Digest } from '../../../../proto/crypto/hash.ts'
import { type ErrorCode, MupibError } from '../../../../proto/errors.ts'
import { isDigest } from '../../../../proto/payment/payment.ts'
import { type ChannelStatus, channelStage } from '../../../../proto/verdict.ts'
import { MemberNews } from '../../../party/members/member-news.ts'
import { silentMs } from '../../../platform/http/client.ts'
import type { HttpCall } from '../../../platform/http/request.ts'
import { createBackoff } from '../../../platform/runtime/backoff.ts'
import { isOutcomeUnknown, naming, toMupibError } from '../../../platform/runtime/errors.ts'
import { Mutex } from '../../../platform/runtime/mutex.ts'
import { abandon } from '../../../platform/runtime/shut-down.ts'
import { atMost } from '../../../platform/runtime/timers.ts'
import { Counterparties, type OfferedChannels } from '../../../wallet/counterparties.ts'
import type { WalletHome } from '../../../wallet/home.ts'
import { channelLimits, hasLapsed } from '../limits.ts'
import { answerText, ChannelLedger, type Reputation } from '../relays.ts'
import { sellerRequests } from '../requests.ts'
import { type CertifiedStatus, type ChannelStore, openChannelStore, type StoredChannel } from '../store.ts'
import { type ClientRule, stepClient } from './client-rules.ts'
import { checkNoTab, draftChannel, type VendorPlace, vendorPlace } from './draft.ts'

/** What a user wants from a channel; the vendor's offer determines the rest. */
export interface OpeningOptions {
  /** Name in services.json, or address. */
  readonly vendor: string
  /** Value of one payment; by default what the vendor asks. */
  readonly unit?: bigint
  /** By default a thousand, or as many as the vendor accepts. */
  readonly payments?: number | undefined
  readonly suite: LockSuiteName
  readonly expiresInMs: number
  /** By default what the vendor asks. */
  readonly windowMs?: number
  /** Is asked about the vendor's unit if none is named, and throws to refuse it. */
  readonly agree?: (vendor: string, unit: bigint, payments: number) => Promise<void>
}

/** A channel as shown to its client; money in minor units, times in milliseconds since 1970. */
export interface ClientChannelShown {
  readonly channel: Digest
  readonly vendor: string
  /** `draft` until the wallet has heard that the ledger opened it, and `lapsed` once it is too late to open it. */
  readonly state: ChannelStatus['state'] | 'draft' | 'lapsed'
  readonly suite: LockSuiteName
  readonly unit: bigint
  readonly paymentsMax: number
  /** Payments made. */
  readonly made: number
  readonly expiry: number
  readonly windowMs: number
  readonly status: ChannelStatus | undefined
}

/** Where the vendor listens for a channel's payments. */
export interface Listening {
  readonly multiaddrs: readonly string[]
  readonly chunkBytes: number | undefined
  /** The vendor says that it takes no more payments. The channel may still be open on the ledger. */
  readonly hasEnded: boolean
  /** The last payment that the vendor claims to hold. */
  readonly held: { readonly index: number; readonly word: Uint8Array } | undefined
  /** The certificate with which the vendor answered. */
  readonly certificate: Certificate | undefined
}

const defaultPayments = 1_000
/** Errors with which a vendor refuses to sign the terms. Without its signature, nobody can open the channel. */
const unsigned: readonly ErrorCode[] = ['channel_terms', 'wrong_role', 'wrong_network', 'bad_input']

/** Returns whether a bank or an auditor has answered that the ledger does not have a channel. */
export const isUnopened = (error: unknown): boolean => ['not_found', 'undecided'].includes(toMupibError(error).code)

export const notOpenYet = (channel: Digest): MupibError =>
  new MupibError('undecided', 'this channel is not open yet', { hint: `mupib channel open --channel ${channel}` })

export class WalletChannels {
  readonly home: WalletHome
  readonly store: ChannelStore
  readonly ledger: ChannelLedger
  readonly step: ClientRule
  readonly #parties: Counterparties
  readonly #news: MemberNews
  readonly #ending: AbortSignal
  readonly #learning = new Mutex()

  private constructor(home: WalletHome, store: ChannelStore, news: MemberNews, ending: AbortSignal, step: ClientRule) {
    this.#news = news
    this.#ending = ending
    this.home = home
    this.store = store
    this.step = step
    const auditors = home.members.all('auditor').map(({ name }) => name)
    this.ledger = new ChannelLedger(home, home.own.bank, auditors, ending, news)
    this.#parties = new Counterparties(home, news, ending)
  }

  /**
   * Opens a wallet's channels. Throws what opening a store throws, such as `store_locked` while another command uses
   * them.
   */
  static async open(home: WalletHome, ending: AbortSignal, step = stepClient): Promise<WalletChannels> {
    const store = await openChannelStore(home)
    try {
      const { bank, auditor } = home.own
      const news = await MemberNews.open({ home, database: store.database, bank, auditors: [auditor] })
      return new WalletChannels(home, store, news, ending, step)
    } catch (error) {
      return abandon(error, store)
    }
  }

  /**
   * Agrees with the vendor, has the bank hold the money, and has the ledger open the channel. Throws `refused`, and
   * the errors of vendor, bank and ledger.
   */
  async open(options: OpeningOptions): Promise<ClientChannelShown> {
    return this.begin(await this.draft(options))
  }

  /** Stores terms that fit the vendor's offer, and signs nothing. Throws `refused`, and what asking the vendor throws. */
  async draft(options: OpeningOptions): Promise<Digest> {
    const { home } = this
    const vendor = await this.#parties.offer(options.vendor, { role: 'bank', name: home.own.bank })
    const { name, url, publicKey } = vendor
    const offered = checkOffer(vendor.channels, name, options.suite)
    if (vendor.bank !== home.own.bank)
      throw new MupibError('refused', `${name} has its account at ${vendor.bank}, this wallet at ${home.own.bank}`)
    const paymentsMax = options.payments ?? Math.min(defaultPayments, offered.paymentsMax)
    if (options.unit === undefined) await options.agree?.(name, offered.unit, paymentsMax)
    const now = Date.now()
    const drafted = {
      network: home.network,
      bank: home.members.current('bank', home.own.bank, now).fingerprint,
      vendor: publicKey,
      suite: options.suite,
      unit: options.unit ?? offered.unit,
      paymentsMax,
      openBy: now + Math.min(channelLimits.openWithinMs, Math.floor(options.expiresInMs / 2)),
      expiry: now + options.expiresInMs,
      windowMs: options.windowMs ?? offered.windowMs,
    }
    return (await draftChannel(this.store, drafted, home.key.publicKey, { name, url })).channel
  }

  /** Makes the first attempt to open a draft. Its errors say where the money is. */
  async begin(channel: Digest): Promise<ClientChannelShown> {
    const { terms, place } = this.#stored(channel)
    try {
      return await this.#continueOpening(channel, true)
        .catch(naming(toHex(terms.client), this.home.name))
        .catch(naming(toHex(terms.vendor), place.name))
    } catch (error) {
      const { code, message, hint, fields } = toMupibError(error)
      if (!isOutcomeUnknown(code) && this.store.certified(channel)) throw this.#unserved(channel, error)
      // Keep the draft after a refusal by the bank: a thief of its key may have refused, and still passed the request
      // on.
      if (!isOutcomeUnknown(code)) throw error
      const what = this.#ending.aborted ? 'the opening was interrupted' : message
      throw new MupibError(code, `${what}; if the bank has taken the money, it holds it for this channel`, {
        ...fields,
        hint: `${hint ? `${hint}; ` : ''}mupib channel open --channel ${channel}`,
        cause: error,
      })
    }
  }

  /** Continues an interrupted opening. Says where the money is if the vendor refuses an open channel. */
  resume(channel: Digest): Promise<ClientChannelShown> {
    return this.#continueOpening(channel).catch(error => {
      const { code } = toMupibError(error)
      const isOpen = code !== 'already_settled' && this.store.certified(channel)?.status.state === 'open'
      throw isOpen && !isOutcomeUnknown(code) ? this.#unserved(channel, error) : error
    })
  }

  /**
   * Returns the error for an open channel that its vendor refuses. The vendor's own message is left out, because it may
   * advise the user to open another channel.
   */
  #unserved(channel: Digest, cause: unknown): MupibError {
    const why = `${this.#stored(channel).place.name} does not serve the channel (${toMupibError(cause).code})`
    return new MupibError('refused', `the bank holds the money, but ${why}`, {
      hint: `mupib channel open --channel ${channel} tries again, and "close --alone" ends it`,
      cause,
    })
  }

  /**
   * Continues opening a drafted channel. Every step is idempotent, so it may have been interrupted anywhere. Throws
   * `not_found`.
   * @param isNew the vendor has never seen the draft, so it is deleted if the vendor refuses to sign
   */
  async #continueOpening(channel: Digest, isNew = false): Promise<ClientChannelShown> {
    checkNoTab(this.store, channel)
    const { terms } = this.#stored(channel)
    if (!this.store.certified(channel)) {
      const signatures = await this.#offer(channel).catch(async (error: unknown) => {
        if (isNew && unsigned.includes(toMupibError(error).code)) await this.store.drop(channel)
        else if (hasLapsed(terms, this.home.genesis)) await this.#checkOpened(channel)
        throw error
      })
      await this.learn(await this.ledger.open(channel, terms, signatures))
    }
    try {
      await this.listening(channel)
    } catch (error) {
      // a vendor that did not hear about the opening in time has forgotten the terms
      if (toMupibError(error).code !== 'not_found') throw error
      await this.#offer(channel)
      await this.listening(channel)
    }
    return this.shown(channel)
  }

  /**
   * For a lapsed draft: throws `too_late` unless the ledger may have opened it. The vendor may never answer again, so
   * bank or auditor is asked.
   */
  async #checkOpened(channel: Digest): Promise<void> {
    const failure = await this.ask(channel).then(() => undefined, toMupibError)
    if (failure && isUnopened(failure))
      throw new MupibError('too_late', 'it is too late to open this channel', {
        hint: 'any money that the bank took for it comes back; open a new one',
      })
  }

  /** Offers the terms to the vendor, and returns both signatures. Idempotent: the vendor signs the same terms again. */
  async #offer(channel: Digest): Promise<{ readonly client: Uint8Array; readonly vendor: Uint8Array }> {
    const { terms, place } = this.#stored(channel)
    const client = signChannel(channel, 'client', this.home.key)
    const offer = { terms: toHex(encodeTerms(terms)), client: toHex(client) }
    const accepted = await this.#atVendor<{ vendor?: unknown }>(terms, place, sellerRequests.offer({ body: offer }))
    const vendor = bytesOfHex(/^[0-9a-f]{128}$/.test(String(accepted.vendor)) ? String(accepted.vendor) : '')
    if (!verifyChannel(channel, 'vendor', terms.vendor, vendor))
      throw new MupibError('bad_signature', `what ${place.name} sent is not its signature on these terms`)
    await this.consent(channel, 0)
    return { client, vendor }
  }

  /**
   * Gives the vendor the client's signature on a joint close, at 0 or where the client has closed alone. That concedes
   * nothing more, and lets a vendor with no claim of its own settle at once. Returns whether the vendor has taken it.
   */
  async consent(channel: Digest, index: number): Promise<boolean> {
    const { terms, place } = this.#stored(channel)
    const body = { index, client: toHex(signClose(channel, 'joint', index, this.home.key)) }
    const sent = this.#atVendor(terms, place, sellerRequests.consent({ channel, body })).then(() => true)
    return (await atMost(silentMs, sent).catch(() => false)) ?? false
  }

  /**
   * Returns where the vendor listens. Shows the vendor the ledger's answer first, if it does not know that the
   * channel is open. Throws `undecided`, `already_settled`, `unreachable`.
   */
  async listening(channel: Digest): Promise<Listening> {
    checkNoTab(this.store, channel)
    const { terms, place } = this.#stored(channel)
    const certified = this.store.certified(channel)
    if (!certified) throw notOpenYet(channel)
    let there = await this.#atVendor<VendorSays>(terms, place, sellerRequests.channel({ channel })).catch(error => {
      if (toMupibError(error).code !== 'not_found') throw error
      throw new MupibError('not_found', `${place.name} does not know this channel any more`, {
        hint: `offer it again: mupib channel open --channel ${channel}`,
      })
    })
    if (there.state === 'offered') {
      const body = { answer: answerText(certified) }
      there = await this.#atVendor<VendorSays>(terms, place, sellerRequests.opening({ channel, body }))
    }
    if (there.state === 'settled') {
      // Fetch the certified status from the bank. A vendor gains nothing by falsely calling the channel settled.
      await this.ask(channel).catch(() => {})
      throw new MupibError('already_settled', `${place.name} says that the channel is settled`, {
        hint: 'mupib channel show',
      })
    }
    const named: unknown[] = Array.isArray(there.multiaddrs) ? there.multiaddrs : []
    const multiaddrs = named.filter(isTcpAddress).slice(0, channelLimits.addresses)
    // The client computes positions in its file from this size, so it must be within bounds.
    const chunkBytes = Number(there.chunkBytes)
    const isSize = Number.isInteger(chunkBytes) && chunkBytes >= 1 && chunkBytes <= channelLimits.contentBytes
    const hasEnded = there.here?.phase === 'closed' || there.here?.phase === 'stopped'
    const certificate = this.#parties.certificateOf(place)
    const [index, word] = [Number(there.here?.held), String(there.here?.word)]
    const held = Number.isSafeInteger(index) && isDigest(word) ? { index, word: bytesOfHex(word) } : undefined
    return { multiaddrs, chunkBytes: isSize ? chunkBytes : undefined, hasEnded, certificate, held }
  }

  #atVendor<T>({ vendor }: ChannelTerms, { name, url }: VendorPlace, call: HttpCall): Promise<T> {
    return this.#parties.vendor<T>({ name, url, publicKey: vendor }, call)
  }

  #stored(channel: Digest): StoredChannel & { readonly place: VendorPlace } {
    const stored = this.store.channel(channel)
    if (!stored) throw new MupibError('not_found', `this wallet has no channel ${channel}`)
    return { ...stored, place: vendorPlace(stored) }
  }

  /**
   * Fetches news about members, and throws `certificate_dead` if the vendor's certificate was revoked or its root has
   * ended. The client has to check this itself, because a thief's till would continue to serve.
   */
  async checkVendor(certificate: Certificate | undefined): Promise<void> {
    await this.#news.refresh()
    if (!certificate) return
    this.home.roots.checkCounts(certificate, Date.now())
    if (this.home.members.isRevoked(certificate.facts.fingerprint))
      throw new MupibError('certificate_dead', 'the vendor was revoked', { hint: 'mupib channel close --alone' })
  }

  /** Fetches news about members. A bank that was removed or revoked still answers, but with outdated statuses. */
  hearNews(): Promise<void> {
    return this.#news.refresh()
  }

  /** Throws `not_found`. */
  terms(channel: Digest): ChannelTerms {
    return this.#stored(channel).terms
  }

  /** Stores what the ledger certified and returns it, unless something newer is known. */
  learn({ status, answer }: CertifiedStatus): Promise<ChannelStatus> {
    return this.#learning.run(async () => {
      const known = this.store.certified(status.channel)?.status
      // Never go back to an earlier stage. Otherwise a bank could overwrite the proof of what it owes.
      if (known && channelStage(known.state) > channelStage(status.state)) return known
      await this.store.putCertified(status.channel, answer)
      return status
    })
  }

  /** Asks for a channel's status, at an auditor if the bank is away, and stores it. Throws `unreachable`, `undecided`. */
  async ask(channel: Digest): Promise<ChannelStatus> {
    return this.learn(await this.ledger.anyStatus(channel, this.terms(channel)))
  }

  /**
   * Waits until the ledger has settled a channel. If the channel's bank was removed, the wallet asks for the settlement
   * itself. Throws `stopped`, `unreachable`.
   */
  async settled(channel: Digest): Promise<ChannelStatus> {
    const terms = this.terms(channel)
    const bank = this.ledger.bankOf(terms)
    const backoff = createBackoff({ firstMs: 200, capMs: 5_000 })
    let height = 0
    let hasConsented = false
    for (;;) {
      const status = await this.ask(channel)
      if (status.state === 'settled') return status
      if (status.state === 'closing') hasConsented ||= await this.consent(channel, status.index)
      await this.hearNews()
      if (Date.now() > status.windowEnd && this.ledger.hasEnded(bank)) {
        // The ledger refuses this if outages have extended the window; the next round then tries again.
        const certified = await this.ledger.close(channel, terms, { form: 'settle' }).catch(() => undefined)
        if (certified) return this.learn(certified)
      }
      // Earlier blocks have no news of this channel. Its next change may be in the same block as its last one.
      height = Math.max(height, decodeHeader(this.store.certified(channel)!.answer.header).height - 1)
      // If the bank does not answer, pause and start the next round, which asks an auditor instead.
      const idle = { height, isIdle: true }
      // A long poll would also delay the consent for a vendor that comes back meanwhile.
      const mustNotPoll = this.ledger.hasEnded(bank) || (status.state === 'closing' && !hasConsented)
      const news = mustNotPoll ? idle : await this.ledger.news(bank, height).catch(() => idle)
      height = news.height
      if (news.isIdle) await backoff.pause(this.#ending)
    }
  }

  /**
   * Finds a channel by the beginning of its name. Without a name, returns the only open channel or, if none is open,
   * the only draft that has not lapsed. Throws `not_found`, `usage`.
   */
  async named(given: string | undefined): Promise<Digest> {
    if (given !== undefined) {
      const found = await this.store.channels(given)
      if (found.length === 1) return found[0]!
      throw new MupibError(
        'not_found',
        `this wallet has ${found.length === 0 ? 'no' : 'more than one'} channel ${given}`,
      )
    }
    const unsettled = await this.store.unsettled()
    const opened = unsettled.filter(channel => this.store.certified(channel))
    if (opened.length === 1) return opened[0]!
    if (opened.length > 1)
      throw new MupibError('usage', `which of ${opened.length} channels?`, { hint: 'mupib channel show lists them' })
    if (unsettled.length === 0)
      throw new MupibError('usage', 'no channel is open', { hint: 'mupib channel open --vendor NAME' })
    const drafts = unsettled.filter(channel => !hasLapsed(this.terms(channel), this.home.genesis))
    if (drafts.length === 1) return drafts[0]!
    throw new MupibError('usage', 'no channel is known to be open', {
      hint: 'mupib channel show asks about drafts; mupib channel open --vendor NAME begins another',
    })
  }

  async shown(channel: Digest): Promise<ClientChannelShown> {
    const { terms, place } = this.#stored(channel)
    const { suite, unit, paymentsMax, expiry, windowMs } = terms
    const status = this.store.certified(channel)?.status
    const made = (await this.store.lastPayment(channel))?.index ?? 0
    const state = status?.state ?? (hasLapsed(terms, this.home.genesis) ? 'lapsed' : 'draft')
    return { channel, vendor: place.name, state, suite, unit, paymentsMax, made, expiry, windowMs, status }
  }

  /** Returns all channels except tabs, and drafts that have expired. */
  async list(): Promise<ClientChannelShown[]> {
    const channels = (await this.store.channels()).filter(channel => !this.store.tab(channel))
    const all = await Promise.all(channels.map(channel => this.shown(channel)))
    return all.filter(({ status, expiry }) => status || expiry > Date.now())
  }

  /** Returns both parties' reputations at the bank. Throws `unreachable`, `no_account`. */
  async reputations(channel: Digest): Promise<{ readonly client: Reputation; readonly vendor: Reputation }> {
    const terms = this.terms(channel)
    return {
      client: await this.ledger.reputation(terms, terms.client),
      vendor: await this.ledger.reputation(terms, terms.vendor),
    }
  }

  async close(): Promise<void> {
    await this.#news.close()
    await this.store.close()
  }
}

/** A vendor's reply about a channel. A lie in it cannot cost the client money. */
interface VendorSays {
  readonly state?: unknown
  readonly multiaddrs?: unknown
  readonly chunkBytes?: unknown
  readonly here?: { readonly phase?: unknown; readonly held?: unknown; readonly word?: unknown } | null
}

/**
 * Only plain TCP addresses from a vendor may reach libp2p. It takes quadratic time to decode a long peer id, which a
 * `/dnsaddr` lookup could also supply, and it would connect to any socket file that an address names.
 */
const isTcpAddress = (address: unknown): address is string =>
  typeof address === 'string' && /^\/(ip[46]|dns[46]?)\/[\w.:-]{1,253}\/tcp\/\d{1,5}(\/p2p\/\w{1,64})?$/.test(address)

function checkOffer(offered: OfferedChannels | undefined, name: string, suite: LockSuiteName): OfferedChannels {
  if (!offered) throw new MupibError('refused', `${name} takes no channels`)
  if (!offered.suites.includes(suite))
    throw new MupibError('refused', `${name} takes no channel with ${suite} locks`, {
      hint: `it takes: ${offered.suites.filter(other => other in lockSuites).join(', ')}`,
    })
  return offered
}
