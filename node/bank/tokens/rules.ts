// What a bank decides about its tokens by itself, without clock, store or network.
// B1 Tokens are issued in publications. All tokens of one publication have the same value and times, so a
//    mix of values takes one order for each.
// B2 A publication is persisted whole, signatures included, before it is submitted. Its tokens go out only with its
//    finality proof.
// B3 A return is accepted if its holder signed it for this bank, and if it holds only tokens of this bank, each once.
// B4 A return is submitted to the ledger only if the bank issued every token in it and has neither paid for it nor
//    refunded it. So made-up tokens cause no work for the validators.

import { bytesEqual, bytesOfHex, toHex } from '../../../proto/bytes.ts'
import type { Digest } from '../../../proto/crypto/hash.ts'
import { publicKeyBytes } from '../../../proto/crypto/keys.ts'
import { MupibError } from '../../../proto/errors.ts'
import { limits } from '../../../proto/limits.ts'
import { type GivenBack, type HolderPayment, paymentDigest, returnTo } from '../../../proto/payment/payment.ts'
import type { LooseToken } from '../../../proto/token.ts'
import { groupDigest, type TokenGroup, TokenHasher, verifyPayload } from '../../../proto/token.ts'
import { type TokenUse, unusableOf } from './token-use.ts'

/** Bytes of an order's name. */
export const orderBytes = 16

/** What each order adds to a publication: holder ‖ name ‖ number of tokens. */
export const sealedOrderBytes = publicKeyBytes + orderBytes + 4

/** Tokens that a holder wants. */
export interface TokenOrder {
  readonly holder: Uint8Array
  /** The holder's name for it, 16 bytes in hex. Each order is filled once. */
  readonly order: string
  readonly count: number
}

/** An order with the value of each of its tokens, in minor units. */
export interface ValuedOrder extends TokenOrder {
  readonly value: bigint
}

/** A holder's tokens in a publication: `count` of them from index `start` on. */
export interface HolderShare extends TokenOrder {
  readonly start: number
}

/** Checks an order. Throws `bad_input`, `too_large`. */
export function checkOrder({ count, holder, order }: TokenOrder): void {
  if (!/^[0-9a-f]{32}$/.test(order))
    throw new MupibError('bad_input', 'an order is 16 bytes in lower-case hex', { field: 'order' })
  if (holder.length !== 32)
    throw new MupibError('bad_input', 'a holder is a public key of 32 bytes', { field: 'holder' })
  if (!Number.isSafeInteger(count) || count < 1)
    throw new MupibError('bad_input', 'at least one token', { field: 'count' })
  if (count > limits.publicationTokens)
    throw new MupibError('too_large', `${count} tokens at once where at most ${limits.publicationTokens} are allowed`, {
      field: 'count',
    })
}

/**
 * Most bytes of hashes and sealed orders in a publication of several holders. Each holder downloads all of it, perhaps
 * on a slow link.
 */
export const sharedBytesMax = 64 * 1024

/**
 * Takes each holder's first order for the value of the oldest order, as many as fit into one publication. The rest waits
 * for the next. Wallets rely on having at most one order in a publication: they treat an order as received once they
 * hold that many tokens of its publication.
 */
export function nextPublication<T extends ValuedOrder>(
  waiting: readonly T[],
): { readonly taken: readonly (T & HolderShare)[]; readonly rest: readonly T[]; readonly tokens: number } {
  const holders = new Set<string>()
  const taken: (T & HolderShare)[] = []
  const [unserved, served]: [T[], T[]] = [[], []]
  let tokens = 0
  let isFull = false
  for (const order of waiting) {
    const holder = toHex(order.holder)
    const bytes = (tokens + order.count) * 32 + (taken.length + 1) * sealedOrderBytes
    const fits = taken.length === 0 || bytes <= sharedBytesMax
    if (holders.has(holder)) served.push(order)
    else if (order.value !== waiting[0]!.value) unserved.push(order)
    else if (isFull || !fits) {
      isFull = true
      unserved.push(order)
    } else {
      holders.add(holder)
      taken.push({ ...order, start: tokens })
      tokens += order.count
    }
  }
  return { taken, rest: [...unserved, ...served], tokens }
}

/**
 * Checks what a holder returns to the bank of this name (B3), and completes it. Throws `bad_input`,
 * `holder_mismatch`, `bad_signature`.
 */
export function checkReturn(
  network: Digest,
  bank: string,
  given: GivenBack,
  isOwn: (group: TokenGroup) => boolean,
): HolderPayment & { readonly holder: Uint8Array } {
  const [first] = given.tokens
  if (!first) throw new MupibError('bad_input', 'a return without tokens')
  const { holder } = first.group
  const seen = new Set<string>()
  for (const token of given.tokens) checkReturned(token, isOwn, holder, seen)
  const payment = { ...given, ...returnTo(bank, given.time), holder }
  if (verifyPayload(paymentDigest(network, payment), holder, given.signature)) return payment
  throw new MupibError('bad_signature', 'the return is not signed by the holder of its tokens', {
    hint: 'the holder signs time, tokens and "return to this bank"',
  })
}

function checkReturned(
  { group, index }: LooseToken,
  isOwn: (group: TokenGroup) => boolean,
  holder: Uint8Array,
  seen: Set<string>,
): void {
  if (!isOwn(group)) throw new MupibError('bad_input', 'a token of another bank', { field: 'bank' })
  if (!bytesEqual(group.holder, holder))
    throw new MupibError('holder_mismatch', 'tokens of two holders in one return', { field: 'holder' })
  const serial = `${group.publication}-${index}`
  if (seen.has(serial)) throw new MupibError('bad_input', `token ${serial} stands twice in the return`)
  seen.add(serial)
}

/** What the bank published, and what has happened to it. */
interface StoredPublication {
  /** 32 bytes for each token. */
  readonly hashes: Uint8Array
  readonly use: TokenUse
}

/** Checks that returned tokens of one publication are this bank's, and unspent (B4). Throws `not_found`, `conflict`. */
export function checkUnspent(
  network: Digest,
  tokens: readonly LooseToken[],
  published: StoredPublication | undefined,
): void {
  const hasher = new TokenHasher()
  let group: TokenGroup | undefined
  for (const token of tokens) {
    const { index, signature } = token
    if (token.group !== group) {
      hasher.group(groupDigest(bytesOfHex(network), token.group))
      group = token.group
    }
    const serial = `${group.publication}-${index}`
    if (!published || !hasher.isIn(published.hashes, index, signature))
      throw new MupibError('not_found', `this bank issued no such token ${serial}`, { field: 'tokens' })
    if (unusableOf(published.use, [index]) !== undefined)
      throw new MupibError('conflict', `token ${serial} was spent or returned before`, { field: 'tokens' })
  }
}
