// A vendor's channels: opens their store, connects their two kinds to what both share, and closes everything in order.
// A client pays either over a stream, or through the paywall on a tab. See docs/specification/protocol.md.

import type { PartyLog } from '../../../party/party-log.ts'
import { abandon, shutDown } from '../../../platform/runtime/shut-down.ts'
import type { VendorHome } from '../../../till/home.ts'
import { TabChannels } from '../../tabs/seller/tab-channels.ts'
import { type ChannelStore, openChannelStore } from '../store.ts'
import { tabOffer } from './channel-offers.ts'
import type { ChannelSettings } from './channel-settings.ts'
import { Goods } from './goods.ts'
import { LiveChannels } from './live-channels.ts'
import { StreamChannels } from './streams.ts'
import type { ChannelVendorOptions } from './vendor.ts'

export interface VendorChannelsOptions {
  readonly home: VendorHome
  /** Undefined if the till has only tabs. */
  readonly settings: ChannelSettings | undefined
  readonly log?: PartyLog
  /** Replaces the rules of an honest vendor (`stepVendor`). */
  readonly step?: ChannelVendorOptions['step']
}

export class VendorChannels {
  readonly live: LiveChannels
  /** Undefined if the till has only tabs. */
  readonly streams: StreamChannels | undefined
  readonly tabs: TabChannels
  readonly #goods: Goods | undefined

  private constructor(
    { home, settings, log = () => {}, step }: VendorChannelsOptions,
    store: ChannelStore,
    goods?: Goods,
  ) {
    this.live = new LiveChannels(home, store, (settings ?? tabOffer).windowMs, log)
    this.streams = settings && goods && new StreamChannels(this.live, settings, goods, step)
    this.tabs = new TabChannels(this.live)
    this.#goods = goods
  }

  /**
   * Opens the store and resumes channels that are not settled. Throws what opening a store throws, and `bad_config`
   * if the goods are missing.
   */
  static async open(options: VendorChannelsOptions): Promise<VendorChannels> {
    const { home, settings } = options
    const goods = settings && (await Goods.open(home.dir, settings))
    const damage = Promise.withResolvers<unknown>()
    const channels = new VendorChannels(options, await openChannelStore(home, damage.resolve), goods)
    const { live, streams, tabs } = channels
    void damage.promise.then(live.failStop.stop)
    try {
      await live.store.indexTabs('till')
      await live.resume(streams ? [streams, tabs] : [tabs])
      return channels
    } catch (error) {
      return abandon(error, channels)
    }
  }

  /** Stops accepting payments and closes the store. The next start resumes open channels. */
  async close(): Promise<void> {
    this.live.stop()
    const listening = await this.streams?.listening()
    await shutDown(
      () => this.tabs.stop(),
      () => listening?.vendor.stop(),
      () => listening?.host.stop(),
      () => this.live.watcher.stopped(),
      () => this.#goods?.close(),
      () => this.live.store.close(),
    )
  }
}
