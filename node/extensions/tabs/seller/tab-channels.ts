// Tabs as a kind of channel: signs their terms, keeps one `SellerTab` for each that is in use, and closes it when its
// channel ends.
import { type ChannelTerms, signChannel } from '../../../../proto/channel/terms.ts'
import type { Digest } from '../../../../proto/crypto/hash.ts'
import type { ChannelStatus } from '../../../../proto/verdict.ts'
import { checkSigned, checkTabTerms, servedUntil, tabOffer } from '../../channels/seller/channel-offers.ts'
import type { ChannelKind, ChannelServer, Earned, Live, LiveChannels } from '../../channels/seller/live-channels.ts'
import { booksOf, newSellerRow, type SellerRow, SellerTab } from './tab.ts'

export class TabChannels implements ChannelKind, ChannelServer {
  readonly offer = tabOffer
  readonly checkTerms = checkTabTerms
  readonly #channels: LiveChannels
  /** A tab's books, once the ledger has opened it and somebody has needed them. */
  readonly #tabs = new WeakMap<Live, SellerTab>()

  constructor(channels: LiveChannels) {
    this.#channels = channels
  }

  holds(channel: Digest): boolean {
    return this.#channels.store.tab(channel) !== undefined
  }

  async earned(channel: Digest): Promise<Earned | undefined> {
    const { store } = this.#channels
    const [row, { terms }] = [store.tab<SellerRow>(channel)!, store.channel(channel)!]
    return booksOf(terms, row).due()
  }

  async resume(): Promise<void> {
    const { store } = this.#channels
    // The till may have crashed before it stored or submitted its claim for a tab that has ended. A tab of a former
    // key ends here, with its spare claim.
    for (const [channel, { state }] of this.#channels.of(this))
      if (state === 'closing' || store.tab<SellerRow>(channel)!.isClosed || store.progress(channel)?.claim)
        await this.find(channel)?.close('seller')
  }

  async ready(): Promise<ChannelServer> {
    return this
  }

  async sign(channel: Digest, terms: ChannelTerms, signature: Uint8Array): Promise<Uint8Array> {
    const { home, store, failStop } = this.#channels
    checkSigned(channel, terms, signature, home.key.publicKey)
    const own = signChannel(channel, 'vendor', home.key)
    if (!store.channel(channel)) await failStop.guard(store.create({ channel, terms, own }, newSellerRow))
    return own
  }

  /** Returns a tab that the ledger has opened and not settled. */
  find(channel: Digest): SellerTab | undefined {
    const { home, store, failStop, onClosed, isStopped } = this.#channels
    const live = this.#channels.get(channel)
    if (live?.kind !== this || !live.state || isStopped) return undefined
    if (!this.#tabs.has(live))
      this.#tabs.set(live, new SellerTab({ store, key: home.key, failStop, onClosed }, channel, live.terms))
    return this.#tabs.get(live)
  }

  learn({ channel, state }: ChannelStatus): Promise<void> | undefined {
    return state === 'open' ? undefined : this.find(channel)?.close('buyer')
  }

  async endNow(channel: Digest, live: Live): Promise<void> {
    const isBuyers =
      Date.now() >= servedUntil(this.#channels.home, live.terms) || this.#channels.isOfRevokedClient(live)
    await this.find(channel)?.close(isBuyers ? 'buyer' : 'seller')
  }

  /** Cuts the open calls of all tabs, and stores their charges. */
  async stop(): Promise<void> {
    await Promise.all([...this.#channels.of(this)].map(([, live]) => this.#tabs.get(live)?.stop()))
  }
}
