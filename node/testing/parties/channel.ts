// Channels for tests: terms and keys that are the same in every run, and the two ends of a channel without a wire.

import type { ChannelPayment } from '../../../proto/channel/payment.ts'
import { PaywordChain } from '../../../proto/channel/payword-chain.ts'
import { type ChannelTerms, channelDigest, type LockSuiteName } from '../../../proto/channel/terms.ts'
import { hashParts, sha256, sha256Hex, zeroDigest } from '../../../proto/crypto/hash.ts'
import { type SigningKey, signingKeyFromSeed } from '../../../proto/crypto/keys.ts'
import { lockSuite } from '../../../proto/locks/suites.ts'
import type { ClientContext } from '../../extensions/channels/buyer/client-rules.ts'
import type { VendorContext } from '../../extensions/channels/seller/vendor-rules.ts'

const named = (text: string): Uint8Array => sha256(Buffer.from(text))
const keyOfName = (name: string): SigningKey => signingKeyFromSeed(named(name))

/** When test channels expire. */
export const testExpiry = 1_000_000

export interface TestChannel {
  readonly client: ClientContext
  readonly vendor: VendorContext
  /** What the vendor has stored. */
  readonly stored: Map<number, ChannelPayment>
}

/** Creates both contexts of a channel. */
export function testChannel(
  options: { suite?: LockSuiteName; paymentsMax?: number; ahead?: number; lockBatch?: number; seed?: string } = {},
): TestChannel {
  const { suite = 'schnorr', paymentsMax = 40, ahead = 1, lockBatch = 1, seed = 'channel' } = options
  const [client, vendor] = [keyOfName('client'), keyOfName('vendor')]
  const nonce = named(`${seed} nonce`)
  const chain = new PaywordChain(nonce, named(`${seed} top`), paymentsMax)
  const lockKey = lockSuite(suite).keyGen(hashParts('lockKey', named(seed)))
  const terms: ChannelTerms = {
    network: zeroDigest,
    bank: sha256Hex(named('bank')),
    client: client.publicKey,
    vendor: vendor.publicKey,
    nonce,
    suite,
    channelKey: lockKey.publicKey,
    unit: 5n,
    paymentsMax,
    anchors: chain.anchors(),
    openBy: 1,
    expiry: testExpiry,
    windowMs: 60_000,
  }
  const channel = channelDigest(terms)
  const stored = new Map<number, ChannelPayment>()
  const expiryMarginMs = 10_000
  return {
    stored,
    client: { terms, channel, key: client, lockKey, word: index => chain.value(index), ahead, expiryMarginMs },
    vendor: {
      terms,
      channel,
      key: vendor,
      verifier: lockSuite(suite).verifier(lockKey.publicKey)!,
      lockBatch,
      expiryMarginMs,
      paymentAt: index => stored.get(index),
    },
  }
}
