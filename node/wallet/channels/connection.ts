// A channel's client with a stream to its vendor that reconnects by itself, even if the vendor moves.

import type { Digest } from '../../../proto/crypto/hash.ts'
import { networkTagOf } from '../../common/ledger-client/client.ts'
import { createHost, type Host, peerIdFromPublicKey } from '../../common/p2p/host.ts'
import { createBackoff } from '../../common/runtime/backoff.ts'
import { toMupibError } from '../../common/runtime/errors.ts'
import { ChannelClient, type ChannelClientOptions } from './client.ts'
import type { WalletChannels } from './wallet-channels.ts'

export interface ConnectionOptions extends Pick<ChannelClientOptions, 'ahead' | 'keep' | 'onUnit'> {
  /** The vendor says that the channel is settled, so stop looking for the vendor. */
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
   * Asks the vendor where it listens, until the stream is up, because it may have moved during a restart. Tries an
   * address it has just given first.
   */
  #relocate(isTold = false): void {
    this.#relocating ??= this.#untilConnected(isTold).finally(() => {
      this.#relocating = undefined
    })
  }

  async #untilConnected(isTold: boolean): Promise<void> {
    const { signal } = this.#ending
    const backoff = createBackoff({ firstMs: 200, capMs: 5_000 })
    if (isTold) await backoff.pause(signal)
    while (!signal.aborted && !this.client.isConnected) {
      try {
        const there = await this.#channels.listening(this.#channel)
        if (!signal.aborted) this.client.setAddresses(there.multiaddrs)
      } catch (error) {
        // a vendor that does not answer is asked again
        if (toMupibError(error).code === 'already_settled') return this.#onSettled(error)
      }
      await backoff.pause(signal)
    }
  }

  /** Cuts the stream; the store stays. Does not wait for a call to the vendor, who could hold that up. */
  async stop(): Promise<void> {
    this.#ending.abort()
    await this.client.stop()
    await this.#host.stop()
  }
}
