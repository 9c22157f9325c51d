// What the parties to a channel agree on: client, vendor, and the bank that holds the money all sign it before the
// first payment. The digest of the terms names the channel everywhere.
import { bytesEqual, bytesOfHex, Reader, Writer } from '../bytes.ts'
import { type Digest, digestOf } from '../crypto/hash.ts'
import { type SignatureCheck, type SigningKey, sign, signatureBytes, verify } from '../crypto/keys.ts'
import { MupibError } from '../errors.ts'
import { limits } from '../limits.ts'
import { anchorCount, paywordBytes } from './payword.ts'

/** How the signatures of a channel's payments are locked; the numbers are signed. */
export const lockSuites = { xor: 1, schnorr: 2, bls: 3 } as const
export type LockSuiteName = keyof typeof lockSuites

/** Length of each suite's public key. */
export const channelKeyBytes = { xor: 32, schnorr: 32, bls: 48 } as const satisfies Record<LockSuiteName, number>

/** Times are block times in milliseconds since 1970; money is in minor units. */
export interface ChannelTerms {
  /** Genesis hash. */
  readonly network: Digest
  /** Fingerprint of the bank's certificate. */
  readonly bank: Digest
  /** Ed25519 public key of the user who pays. */
  readonly client: Uint8Array
  /** Ed25519 public key of the vendor. */
  readonly vendor: Uint8Array
  /** 32 random bytes. */
  readonly nonce: Uint8Array
  readonly suite: LockSuiteName
  /** P: the suite's public key, new for each channel. */
  readonly channelKey: Uint8Array
  /** Value of one payment. */
  readonly unit: bigint
  readonly paymentsMax: number
  /** H'(w_0), H'(w_1024), …: the `paywordAnchor` of every 1,024th value of the chain. */
  readonly anchors: readonly Uint8Array[]
  /** Until when the opening must be decided. */
  readonly openBy: number
  /** Until when the client may close alone. */
  readonly expiry: number
  /** How long the vendor may answer a close by the client, and claim after expiry. */
  readonly windowMs: number
}

/** Signers of a channel's terms, with the domains of their signatures. */
export const channelSigners = { client: 'channelClient', vendor: 'channelVendor', bank: 'channelBank' } as const
export type ChannelSigner = keyof typeof channelSigners

/**
 * The three signatures over the channel's digest. The bank's signature says that it holds the escrow and that both
 * reputations suffice.
 */
export type ChannelSignatures = Readonly<Record<ChannelSigner, Uint8Array>>

/** Money that the bank holds for a channel: unit × paymentsMax. */
export const channelEscrow = ({ unit, paymentsMax }: Pick<ChannelTerms, 'unit' | 'paymentsMax'>): bigint =>
  unit * BigInt(paymentsMax)

/** Encodes terms canonically; the channel's digest covers these bytes. */
export function encodeTerms(terms: ChannelTerms): Uint8Array {
  const writer = new Writer(512 + terms.anchors.length * paywordBytes)
    .digest(terms.network)
    .digest(terms.bank)
    .fixed(terms.client, 32)
    .fixed(terms.vendor, 32)
    .fixed(terms.nonce, 32)
    .u8(lockSuites[terms.suite])
    .fixed(terms.channelKey, channelKeyBytes[terms.suite])
    .u64(terms.unit)
    .u32(terms.paymentsMax)
    .u64(terms.openBy)
    .u64(terms.expiry)
    .u64(terms.windowMs)
    .u32(terms.anchors.length)
  for (const anchor of terms.anchors) writer.fixed(anchor, paywordBytes)
  return writer.finish()
}

function readSuite(reader: Reader): LockSuiteName {
  const tag = reader.u8()
  for (const [name, number] of Object.entries(lockSuites)) if (number === tag) return name as LockSuiteName
  throw new MupibError('malformed', `no lock suite has the number ${tag}`)
}

/** Reads terms as part of something larger; checks form and limits only, see `termsFault`. */
export function readTerms(reader: Reader): ChannelTerms {
  const network = reader.digest()
  const bank = reader.digest()
  const client = reader.fixed(32)
  const vendor = reader.fixed(32)
  const nonce = reader.fixed(32)
  const suite = readSuite(reader)
  const channelKey = reader.fixed(channelKeyBytes[suite])
  const unit = reader.amount(limits.amount)
  const paymentsMax = reader.count(limits.channelPayments)
  const times = { openBy: reader.u64(), expiry: reader.u64(), windowMs: reader.u64() }
  const count = reader.count(anchorCount(limits.channelPayments))
  const anchors: Uint8Array[] = []
  for (let i = 0; i < count; i++) anchors.push(reader.fixed(paywordBytes))
  return { network, bank, client, vendor, nonce, suite, channelKey, unit, paymentsMax, ...times, anchors }
}

/** Decodes terms on their own. Throws `malformed`, `too_large`, `trailing_bytes`. */
export function decodeTerms(bytes: Uint8Array): ChannelTerms {
  const reader = new Reader(bytes)
  const terms = readTerms(reader)
  reader.end()
  return terms
}

/**
 * Returns what is wrong with terms whatever the state, or undefined. Nobody should sign faulty terms, and the ledger
 * refuses them.
 */
export function termsFault(terms: ChannelTerms): { field: keyof ChannelTerms; hint: string } | undefined {
  const { client, vendor, unit, paymentsMax, anchors, openBy, expiry, windowMs } = terms
  if (bytesEqual(client, vendor)) return { field: 'vendor', hint: 'another key than the client' }
  if (unit < 1n) return { field: 'unit', hint: 'at least 1 minor unit' }
  if (paymentsMax < 1 || paymentsMax > limits.channelPayments)
    return { field: 'paymentsMax', hint: `from 1 to ${limits.channelPayments}` }
  if (channelEscrow(terms) > limits.amount) return { field: 'unit', hint: 'money for all payments within the limit' }
  if (anchors.length !== anchorCount(paymentsMax))
    return { field: 'anchors', hint: `one for every ${limits.channelAnchorSpan} payments` }
  if (openBy >= expiry) return { field: 'expiry', hint: 'after openBy' }
  if (windowMs < limits.channelWindowMsMin || windowMs > limits.channelWindowMsMax)
    return { field: 'windowMs', hint: `from ${limits.channelWindowMsMin} to ${limits.channelWindowMsMax} ms` }
  return Number.isSafeInteger(expiry + windowMs)
    ? undefined
    : { field: 'expiry', hint: 'a time before the year 287,396' }
}

/** Returns the digest of the terms, which names the channel. */
export const channelDigest = (terms: ChannelTerms): Digest => digestOf('channel', encodeTerms(terms))

/** Signs a channel's terms as one of its parties. */
export function signChannel(channel: Digest, as: ChannelSigner, key: SigningKey): Uint8Array {
  return sign(channelSigners[as], bytesOfHex(channel), key)
}

/** Returns whether a party's signature over the channel's terms holds. */
export function verifyChannel(
  channel: Digest,
  as: ChannelSigner,
  publicKey: Uint8Array,
  signature: Uint8Array,
  check: SignatureCheck = verify,
): boolean {
  return signature.length === signatureBytes && check(channelSigners[as], bytesOfHex(channel), publicKey, signature)
}
