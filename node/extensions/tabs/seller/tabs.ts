// A till's tabs, as the paywall and the operator use them. A tab is one of the till's channels (../../channels/seller/), which
// watch the ledger for it. A till without channels in its config opens their store only for its first tab.
import { toHex } from '../../../../proto/bytes.ts'
import type { ChannelTerms } from '../../../../proto/channel/terms.ts'
import type { Digest } from '../../../../proto/crypto/hash.ts'
import { MupibError } from '../../../../proto/errors.ts'
import type { ChannelState } from '../../../../proto/verdict.ts'
import { CertificateChecks } from '../../../platform/http/identity.ts'
import { stoppedError } from '../../../platform/runtime/mutex.ts'
import type { VendorHome } from '../../../till/home.ts'
import type { VendorChannels } from '../../channels/seller/channels.ts'
import type { AskedTabs, ChannelStore } from '../../channels/store.ts'
import type { SellerRow, SellerTab } from './tab.ts'

/** A tab as shown to its vendor. */
export interface VendorTabShown {
  readonly channel: Digest
  /** The buyer's public key in hex. */
  readonly client: string
  /** `offered` until the ledger has opened it. `closing` from its end until the ledger has settled it. */
  readonly state: ChannelState | 'offered'
  /** In minor units: the escrow, what the stored word is worth, and what the ledger has settled. */
  readonly deposit: bigint
  readonly credit: bigint
  readonly paid?: bigint
  /** The sum of the charges, in micros. */
  readonly spent: bigint
  /** Milliseconds since 1970. */
  readonly expiry: number
}

/** Returns tabs of a till's channel store. Those in use have newer sums than their rows. */
export async function showTabs(
  store: ChannelStore,
  asked: AskedTabs,
  inUse?: (channel: Digest) => SellerTab | undefined,
): Promise<VendorTabShown[]> {
  return (await store.tabs<SellerRow>(asked)).flatMap(({ channel, row }) => {
    // A lapsed offer may be deleted while the list is made.
    const terms = store.channel(channel)?.terms
    if (!terms) return []
    const status = store.certified(channel)?.status
    const { index, spent, isClosed } = inUse?.(channel)?.books ?? row
    return {
      channel,
      client: toHex(terms.client),
      state: status?.state === 'open' && isClosed ? 'closing' : (status?.state ?? 'offered'),
      deposit: terms.unit * BigInt(terms.paymentsMax),
      credit: terms.unit * BigInt(index),
      ...(status?.state === 'settled' && { paid: status.paid }),
      spent: BigInt(spent),
      expiry: terms.expiry,
    }
  })
}

export class TillTabs {
  /** Set by a paywall that offers tabs. Until then, the till only finishes those that it has. */
  isOffered = false
  readonly #failure = Promise.withResolvers<never>()
  /** Rejects if the channel store fails. */
  readonly failed: Promise<never> = this.#failure.promise
  readonly #checks: CertificateChecks
  readonly #open: () => Promise<VendorChannels>
  #opening: Promise<VendorChannels> | undefined
  #channels: VendorChannels | undefined
  #isClosed = false

  constructor(home: VendorHome, open: () => Promise<VendorChannels>) {
    this.#checks = new CertificateChecks(home.roots, home.members)
    this.#open = open
    this.failed.catch(() => {})
  }

  /** Opens the till's channels, once. Throws what opening them throws. */
  async openChannels(): Promise<VendorChannels> {
    this.#opening ??= this.#open()
    try {
      const channels = await this.#opening
      if (!this.#channels) channels.live.failStop.failed.catch(this.#failure.reject)
      this.#channels = channels
      return channels
    } catch (error) {
      this.#opening = undefined
      throw error
    }
  }

  /** Signs and stores the terms of a tab. Throws `refused`, for a bad certificate, and like `LiveChannels.accept`. */
  async accept(certificate: Uint8Array, terms: ChannelTerms, signature: Uint8Array): Promise<Uint8Array> {
    if (this.#isClosed) throw stoppedError()
    if (!this.isOffered) throw new MupibError('refused', 'this seller offers no tabs')
    const client = this.#checks.check(certificate, ['user'], Date.now())
    const { live, tabs } = await this.openChannels()
    return live.accept(tabs, client, terms, signature)
  }

  /** Takes the buyer's signature on a joint close at 0. Throws `not_found`, `bad_signature`. */
  takeConsent(channel: Digest, signature: Uint8Array): Promise<void> {
    return this.#holding(channel).live.takeConsent(channel, { index: 0, signature })
  }

  /** Takes the ledger's answer that a tab is open. Throws `not_found`, and like `LiveChannels.learnOpening`. */
  async opened(channel: Digest, answer: unknown): Promise<void> {
    const { live } = this.#holding(channel)
    if (!live.store.certified(channel)) await live.learnOpening(channel, answer)
  }

  /** Returns a tab that the ledger has opened and not settled, or else why there is none. Throws `stopped`. */
  find(channel: Digest): SellerTab | 'unknown_tab' | 'closed' {
    if (this.#isClosed) throw stoppedError()
    const tab = this.#channels?.tabs.find(channel)
    return tab ?? (this.#channels?.live.store.certified(channel)?.status.state === 'settled' ? 'closed' : 'unknown_tab')
  }

  /** Ends a tab without its buyer, and claims what was spent. Throws `not_found`. */
  async end(channel: Digest): Promise<void> {
    await this.#holding(channel).tabs.find(channel)?.close('seller')
  }

  #holding(channel: Digest): VendorChannels {
    if (this.#isClosed) throw stoppedError()
    if (this.#channels?.tabs.holds(channel)) return this.#channels
    throw new MupibError('not_found', `no tab ${channel} here`)
  }

  /** Returns all tabs that the till has accepted. */
  async list(asked: AskedTabs = {}): Promise<VendorTabShown[]> {
    const channels = this.#channels
    return channels ? showTabs(channels.live.store, asked, channel => channels.tabs.find(channel)) : []
  }

  /** Closes the till's channels, including those that are no tabs. */
  async close(): Promise<void> {
    this.#isClosed = true
    await (await this.#opening?.catch(() => undefined))?.close()
  }
}
