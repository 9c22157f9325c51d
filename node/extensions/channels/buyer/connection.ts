// A channel's client with a stream to its vendor that reconnects by itself, even if the vendor moves.

import type { Digest } from '../../../../proto/crypto/hash.ts'
import { networkTagOf } from '../../../party/ledger-client/client.ts'
import { createHost, type Host, peerIdFromPublicKey } from '../../../platform/p2p/host.ts'
import { toMupibError } from '../../../platform/runtime/errors.ts'
import { retryUntil } from '../../../platform/runtime/retry.ts'
import { ChannelClient, type ChannelClientOptions } from './client.ts'
import type { WalletChannels } from './wallet-channels.ts'

export interface ConnectionOptions extends Pick<ChannelClientOptions, 'ahead' | 'keep' | 'onUnit'> {
  /** Called when the vendor says that the channel is settled. The connection then stops asking for its address. */
  readonly onSettled?: (error: unknown) => void
}

export class ChannelConnection {
  readonly client: ChannelClient
  readonly #channels: WalletChannels
  readonly #channel: Digest
  readonly #host: Host
  readonly #onSettled: NonNullable<ConnectionOptions['onSettled']>
  readonly #ending = new AbortController()
  #relocating: Promise<void> | undefined

  private constructor(
    channels: WalletChannels,
    channel: Digest,
    host: Host,
    client: ChannelClient,
    { onSettled = () => {} }: ConnectionOptions,
  ) {
    this.#channels = channels
    this.#channel = channel
    this.#host = host
    this.#onSettled = onSettled
    this.client = client
  }

  /** Loads a channel and dials its vendor. Without an address, asks the vendor for one. Throws `not_found`. */
  static async open(
    channels: WalletChannels,
    channel: Digest,
    multiaddrs: readonly string[],
    options: ConnectionOptions,
  ): Promise<ChannelConnection> {
    const { home, store, step } = channels
    const { onSettled: _, ...hooks } = options
    const peerId = peerIdFromPublicKey(channels.terms(channel).vendor)
    let connection: ChannelConnection | undefined
    const client = await ChannelClient.load({
      store,
      channel,
      key: home.key,
      now: Date.now,
      step,
      onDown: () => {
        if (connection) connection.#relocate()
      },
      ...hooks,
    })
    const host = await createHost({
      privateKey: home.seed,
      listen: [],
      networkTag: networkTagOf(home.network),
      isAdmitted: other => (other === peerId ? 'vendor' : undefined),
    })
    connection = new ChannelConnection(channels, channel, host, client, options)
    await host.start()
    client.connect(host, multiaddrs)
    connection.#relocate(multiaddrs.length > 0)
    return connection
  }

  /**
   * Asks the vendor for its addresses until the stream is up, because they may have changed in a restart.
   * @param hasAddress the vendor has just given an address, so that one is tried before asking
   */
  #relocate(hasAddress = false): void {
    const pauses = { firstMs: 200, capMs: 5_000, pausesFirst: hasAddress, signal: this.#ending.signal }
    this.#relocating ??= retryUntil(() => this.#askAddresses(), pauses).finally(() => {
      this.#relocating = undefined
    })
  }

  /** Asks the vendor for its addresses. Returns true to end the search: the stream is up, or the channel is settled. */
  async #askAddresses(): Promise<boolean> {
    if (this.client.isConnected) return true
    try {
      const there = await this.#channels.listening(this.#channel)
      if (!this.#ending.signal.aborted) this.client.setAddresses(there.multiaddrs)
      return false
    } catch (error) {
      // After any other failure, the vendor is asked again.
      if (toMupibError(error).code !== 'already_settled') return false
      this.#onSettled(error)
      return true
    }
  }

  /** Cuts the stream and leaves the store open. Does not wait for a pending call, which the vendor could delay. */
  async stop(): Promise<void> {
    this.#ending.abort()
    await this.client.stop()
    await this.#host.stop()
  }
}
