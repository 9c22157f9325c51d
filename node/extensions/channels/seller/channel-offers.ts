// Which channels a vendor accepts, and how many. Without clock, store or network.
//
// Limit: A till stores 1,000 unopened offers of channels, 16 for each client, for up to ten minutes each. Some 140
// users with unopened offers can keep others from opening channels.

import { bytesEqual } from '../../../../proto/bytes.ts'
import {
  type ChannelTerms,
  channelEscrow,
  type LockSuiteName,
  termsFault,
  verifyChannel,
} from '../../../../proto/channel/terms.ts'
import type { Digest } from '../../../../proto/crypto/hash.ts'
import { MupibError } from '../../../../proto/errors.ts'
import { limits } from '../../../../proto/limits.ts'
import { micro } from '../../../../proto/tabs/price.ts'
import { tabLimits } from '../../../../proto/tabs/wire.ts'
import type { ChannelState } from '../../../../proto/verdict.ts'
import type { VendorHome } from '../../../till/home.ts'
import { channelLimits, windowPartMs } from '../limits.ts'
import type { ChannelSettings } from './channel-settings.ts'
import type { Goods } from './goods.ts'

/** The vendor's conditions for channels, as part of `GET /offer`. */
export interface ChannelOffer {
  readonly unit: bigint
  readonly suites: readonly LockSuiteName[]
  readonly paymentsMax: number
  readonly windowMs: number
  /** Bytes of a unit, if it is a piece of a file. */
  readonly chunkBytes?: number
}

/** Most accepted offers that are not open yet, because each is stored. */
const offeredMax = 1_000
/** Most such offers of one client, so that it cannot crowd out the others. */
const offeredOfClientMax = 16
/**
 * Most unsettled channels of one client. Claims for thousands of them would delay an urgent claim on its way to the
 * ledger.
 */
const liveOfClientMax = 64
/** The same limit once the till is half full, so that it takes many clients to fill it. */
const liveOfClientCrowdedMax = 4
/** The time allowed for each claim if all channels end at once: about twice what it takes on two slow cores. */
const claimMs = 50
/**
 * Bounds of the time allowed for all claims, which is a tenth of the dispute window; the rest is a reserve for faults.
 * Windows of less than a minute are only for experiments. The maximum bounds the till's memory.
 */
const claimsMs = { min: 60_000, max: 360_000 }
/** How long an unopened offer may count against the limits: twice what wallets ask for. */
const openWithinMsMax = 2 * channelLimits.openWithinMs

export function channelOffer(settings: ChannelSettings, { units, chunkBytes }: Goods): ChannelOffer {
  const { unit, suites, windowMs } = settings
  // no more payments than the file has pieces
  const paymentsMax = Math.min(settings.paymentsMax, units)
  return { unit, suites, paymentsMax, windowMs, ...(chunkBytes === undefined ? {} : { chunkBytes }) }
}

/**
 * Returns until when the till serves a channel, in milliseconds since 1970: shortly before the channel or the till's
 * certificate expires, because a claim needs both.
 */
export const servedUntil = ({ certificate }: VendorHome, { expiry }: ChannelTerms): number =>
  Math.min(expiry, certificate.facts.notAfter) - channelLimits.expiryMarginMs

/** Checks terms that a client offers at this time, in milliseconds since 1970. Throws `wrong_network`, `channel_terms`. */
export function checkWanted(home: VendorHome, offer: ChannelOffer, terms: ChannelTerms, now: number): void {
  const { members, network, own, name } = home
  const { unit, suites, paymentsMax, windowMs } = offer
  const refuse = (field: keyof ChannelTerms, hint: string): never => {
    throw new MupibError('channel_terms', `${name} does not take a channel with this ${field}`, { field, hint })
  }
  if (terms.network !== network) throw new MupibError('wrong_network', 'a channel of another network')
  if (members.bankOf(terms.bank)?.name !== own.bank || members.isDead(terms.bank))
    refuse('bank', `through the bank ${own.bank} only`)
  if (!suites.includes(terms.suite)) refuse('suite', `one of ${suites.join(', ')}`)
  if (terms.unit < unit) refuse('unit', `at least ${unit}`)
  if (terms.paymentsMax > paymentsMax) refuse('paymentsMax', `at most ${paymentsMax}`)
  if (terms.windowMs < windowMs) refuse('windowMs', `at least ${windowMs} ms to answer a close`)
  if (terms.openBy > now + openWithinMsMax) refuse('openBy', `within ${openWithinMsMax} ms`)
  if (servedUntil(home, terms) <= now + channelLimits.expiryMarginMs) refuse('expiry', 'it is nearly over')
}

/** What every till asks of a tab, whatever its config says about other channels. A tab uses no locks. */
export const tabOffer: ChannelOffer = {
  unit: 1n,
  suites: ['xor'],
  paymentsMax: tabLimits.wordsMax,
  windowMs: tabLimits.windowMs,
}

/** Checks what `checkWanted` leaves open about the terms of a new tab. Throws `channel_terms`. */
export function checkTabTerms(terms: ChannelTerms, now: number): void {
  // The buyer sets the expiry by its own clock, so the till allows for one that is up to `openWithinMs` ahead.
  if (terms.expiry > now + tabLimits.lifeMs + channelLimits.openWithinMs)
    throw new MupibError('channel_terms', 'a tab lasts an hour at most', { field: 'expiry', hint: 'check the clock' })
  if (channelEscrow(terms) * micro > limits.amount)
    throw new MupibError('channel_terms', `a tab holds ${limits.amount / micro} minor units at most`, { field: 'unit' })
}

/** Checks that terms are sound, name this vendor, and are signed by their client. Throws `channel_terms`, `bad_signature`. */
export function checkSigned(channel: Digest, terms: ChannelTerms, signature: Uint8Array, vendor: Uint8Array): void {
  const fault = termsFault(terms)
  if (fault) throw new MupibError('channel_terms', `${fault.field} does not do: ${fault.hint}`, { field: fault.field })
  if (!bytesEqual(terms.vendor, vendor))
    throw new MupibError('channel_terms', 'these terms are for another vendor', { field: 'vendor' })
  if (!verifyChannel(channel, 'client', terms.client, signature))
    throw new MupibError('bad_signature', "the client's signature on the terms does not hold")
}

/** A channel that was accepted and is not settled. */
export interface Accepted {
  readonly terms: ChannelTerms
  /** Undefined until the ledger's answer has arrived. */
  state: ChannelState | undefined
  /** The channel has ended with nothing for the till to claim. It stays unsettled for as long as its client likes. */
  needsNoClaim?: boolean
}

/** Returns the shortest of the configured window and these channels' windows, which may date from a lower setting. */
export const shortestWindowMs = (live: readonly Accepted[], windowMs: number): number =>
  live.reduce((least, { terms }) => Math.min(least, terms.windowMs), windowMs)

/**
 * Throws `rate_limited` unless there is room for one more channel of this client. A till accepts only as many channels
 * as it can claim within a part of the dispute window. Otherwise clients could close all at once, and get back their
 * money from the channels that the till does not claim in time.
 */
export function checkRoom(live: readonly Accepted[], client: Uint8Array, windowMs: number): void {
  const claimable = live.filter(({ needsNoClaim }) => !needsNoClaim)
  const liveMax = windowPartMs(shortestWindowMs(claimable, windowMs), claimsMs) / claimMs
  if (claimable.length >= liveMax)
    throw new MupibError('rate_limited', 'this vendor has as many channels as it can claim in time', {
      hint: 'try again later',
    })
  const own = live.filter(({ terms }) => bytesEqual(terms.client, client))
  const offered = (among: readonly Accepted[]): number => among.filter(({ state }) => !state).length
  const isCrowded = claimable.length >= liveMax / 2 || offered(live) >= offeredMax / 2
  if (own.length >= (isCrowded ? liveOfClientCrowdedMax : liveOfClientMax))
    throw new MupibError('rate_limited', `this client has ${own.length} channels here`, { hint: 'close some first' })
  if (offered(live) >= offeredMax || offered(own) >= offeredOfClientMax)
    throw new MupibError('rate_limited', 'too many channels wait to be opened here', { hint: 'try again later' })
}
