// Drafts a client's channel: its terms, and the secrets that only the client stores.

import { Reader, Writer } from '../../../../proto/bytes.ts'
import { PaywordChain } from '../../../../proto/channel/payword-chain.ts'
import { type ChannelTerms, channelDigest } from '../../../../proto/channel/terms.ts'
import type { Digest } from '../../../../proto/crypto/hash.ts'
import { randomSeed } from '../../../../proto/crypto/keys.ts'
import { MupibError } from '../../../../proto/errors.ts'
import { lockSuite } from '../../../../proto/locks/suites.ts'
import type { ChannelStore, StoredChannel } from '../store.ts'

/** The terms that a client chooses itself; the rest is generated. */
type ChannelOptions = Omit<ChannelTerms, 'client' | 'nonce' | 'channelKey' | 'anchors'>

/** Where to find a vendor: its name in services.json, and its last address. */
export interface VendorPlace {
  readonly name: string
  readonly url: string
}

const secretBytes = 32
const placeBytesMax = 1_024

/** What only the client of a channel stores. */
interface Own {
  /** Seeds of the locks' key and of the hash chain. */
  readonly lockSeed: Uint8Array
  readonly top: Uint8Array
  readonly vendor: VendorPlace
}

function encodeOwn({ lockSeed, top, vendor }: Own): Uint8Array {
  const writer = new Writer(256).fixed(lockSeed, secretBytes).fixed(top, secretBytes)
  return writer.text(vendor.name).text(vendor.url).finish()
}

export function decodeOwn(bytes: Uint8Array): Own {
  const reader = new Reader(bytes)
  const [lockSeed, top] = [reader.fixed(secretBytes), reader.fixed(secretBytes)]
  return { lockSeed, top, vendor: { name: reader.text(placeBytesMax), url: reader.text(placeBytesMax) } }
}

/** Returns where to find the vendor of a stored channel. */
export const vendorPlace = ({ own }: StoredChannel): VendorPlace => decodeOwn(own).vendor

/**
 * Generates the secrets of a channel and stores them with its terms, before anything is signed. Throws `usage`.
 * @param tab the first row of a tab, if the channel is one
 */
export async function draftChannel(
  store: ChannelStore,
  options: ChannelOptions,
  client: Uint8Array,
  vendor: VendorPlace,
  tab?: object,
): Promise<{ channel: Digest; terms: ChannelTerms }> {
  if (Buffer.byteLength(vendor.url) > placeBytesMax)
    throw new MupibError('usage', `the address of ${vendor.name} has more than ${placeBytesMax} bytes`)
  const [nonce, lockSeed, top] = [randomSeed(), randomSeed(), randomSeed()]
  const channelKey = lockSuite(options.suite).keyGen(lockSeed).publicKey
  const anchors = new PaywordChain(nonce, top, options.paymentsMax).anchors()
  const terms: ChannelTerms = { ...options, client, nonce, channelKey, anchors }
  const channel = channelDigest(terms)
  await store.create({ channel, terms, own: encodeOwn({ lockSeed, top, vendor }) }, tab)
  return { channel, terms }
}

/**
 * Throws `refused` for a tab. A payment over the stream would reuse its words, and a close without the vendor would cost
 * the client reputation.
 */
export function checkNoTab(store: ChannelStore, channel: Digest): void {
  if (store.tab(channel))
    throw new MupibError('refused', 'this channel is a tab, which only pays for HTTP calls', {
      hint: `mupib channel close ${channel} asks its seller to close it`,
    })
}
