// Channels with known keys and chains, claims on them, and arbitrary ones, for tests.
import * as fc from 'fast-check'
import { bytesOfHex } from '../bytes.ts'
import type { ChannelClaim } from '../channel/claims.ts'
import { signClose } from '../channel/claims.ts'
import { paywordAnchor, paywordStep } from '../channel/payword.ts'
import {
  type ChannelSignatures,
  type ChannelTerms,
  channelDigest,
  channelKeyBytes,
  signChannel,
} from '../channel/terms.ts'
import { type Digest, sha256Hex } from '../crypto/hash.ts'
import type { SigningKey } from '../crypto/keys.ts'
import { limits } from '../limits.ts'
import { signRecord, unnumbered } from '../records.ts'
import { type ChannelStatus, channelStates, settledBy } from '../verdict.ts'
import { amount, arbitraryBytes, arbitraryDigest, safe } from './arbitrary.ts'

export interface TestChannel {
  readonly terms: ChannelTerms
  readonly channel: Digest
  /** w_0, w_1, … */
  readonly chain: readonly Uint8Array[]
  readonly client: SigningKey
  readonly vendor: SigningKey
  readonly signatures: ChannelSignatures
  joint(index: number): ChannelClaim
  /** `value` replaces w_index. */
  byVendor(index: number, value?: Uint8Array): ChannelClaim
  byClient(index: number): ChannelClaim
}

export const settleClaim: ChannelClaim = { form: 'settle' }

/** Computes the whole chain below a last value, starting with w_0. */
function chainOf(nonce: Uint8Array, last: Uint8Array, count: number): Uint8Array[] {
  const chain = new Array<Uint8Array>(count + 1)
  chain[count] = last
  for (let i = count; i > 0; i--) chain[i - 1] = new Uint8Array(paywordStep(nonce, i, chain[i]!))
  return chain
}

let channels = 0

/** Creates a channel that client, vendor and bank have signed. Each has another nonce. Times in milliseconds. */
export function createTestChannel(
  parties: { readonly client: SigningKey; readonly vendor: SigningKey; readonly bank: SigningKey },
  parts: Pick<ChannelTerms, 'network' | 'bank' | 'openBy'> & Partial<ChannelTerms>,
): TestChannel {
  const { client, vendor } = parties
  channels += 1
  const nonce = parts.nonce ?? bytesOfHex(sha256Hex(Buffer.from(`nonce ${channels}`)))
  const paymentsMax = parts.paymentsMax ?? 10
  const chain = chainOf(nonce, bytesOfHex(sha256Hex(nonce)), paymentsMax)
  const span = limits.channelAnchorSpan
  const anchors = chain.flatMap((value, i) => (i % span === 0 ? [new Uint8Array(paywordAnchor(nonce, i, value))] : []))
  const terms: ChannelTerms = {
    client: client.publicKey,
    vendor: vendor.publicKey,
    suite: 'schnorr',
    channelKey: new Uint8Array(32).fill(2),
    unit: 3n,
    expiry: parts.openBy + 60_000,
    windowMs: 10_000,
    ...parts,
    nonce,
    paymentsMax,
    anchors,
  }
  const channel = channelDigest(terms)
  return {
    terms,
    channel,
    chain,
    client,
    vendor,
    signatures: {
      client: signChannel(channel, 'client', client),
      vendor: signChannel(channel, 'vendor', vendor),
      bank: signChannel(channel, 'bank', parties.bank),
    },
    joint: index => ({
      form: 'joint',
      index,
      client: signClose(channel, 'joint', index, client),
      vendor: signClose(channel, 'joint', index, vendor),
    }),
    byVendor: (index, value = chain[index]!) => ({
      form: 'vendor',
      index,
      value,
      vendor: signClose(channel, 'vendor', index, vendor),
    }),
    byClient: index => ({ form: 'client', index, client: signClose(channel, 'client', index, client) }),
  }
}

/** Returns the bytes of the record by which a member submits a channel's opening. */
export const openingOf = ({ terms, signatures }: TestChannel, key: SigningKey, signer = terms.bank): Uint8Array =>
  signRecord({ kind: 'channelOpen', network: terms.network, signer, ...unnumbered, nonce: 0, terms, signatures }, key)
    .bytes

/** Terms that are well-formed, but need not make sense. */
export const arbitraryTerms: fc.Arbitrary<ChannelTerms> = fc
  .constantFrom('xor' as const, 'schnorr' as const, 'bls' as const)
  .chain(suite =>
    fc.record({
      network: arbitraryDigest,
      bank: arbitraryDigest,
      client: arbitraryBytes(32),
      vendor: arbitraryBytes(32),
      nonce: arbitraryBytes(32),
      suite: fc.constant(suite),
      channelKey: arbitraryBytes(channelKeyBytes[suite]),
      unit: amount,
      paymentsMax: fc.nat(limits.channelPayments),
      anchors: fc.array(arbitraryBytes(32), { maxLength: 3 }),
      openBy: safe,
      expiry: safe,
      windowMs: safe,
    }),
  )
const paymentIndex = fc.nat(limits.channelPayments)
export const arbitraryClaim: fc.Arbitrary<ChannelClaim> = fc.oneof(
  fc.record({
    form: fc.constant('joint' as const),
    index: paymentIndex,
    client: arbitraryBytes(64),
    vendor: arbitraryBytes(64),
  }),
  fc.record({
    form: fc.constant('vendor' as const),
    index: paymentIndex,
    value: arbitraryBytes(32),
    vendor: arbitraryBytes(64),
  }),
  fc.record({ form: fc.constant('client' as const), index: paymentIndex, client: arbitraryBytes(64) }),
  fc.record({ form: fc.constant('settle' as const) }),
)

export const arbitraryStatus: fc.Arbitrary<ChannelStatus> = fc
  .record({
    channel: arbitraryDigest,
    state: fc.constantFrom(...channelStates),
    index: paymentIndex,
    by: fc.constantFrom(...settledBy),
    paid: amount,
    returned: amount,
    windowEnd: safe,
    contested: fc.option(fc.nat(), { nil: undefined }),
  })
  .map(({ contested, ...rest }) => ({
    ...rest,
    contestedAt:
      contested === undefined || rest.by !== 'vendor' || rest.index === 0 ? undefined : contested % rest.index,
  }))
