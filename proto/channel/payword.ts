// The hash chain that carries a channel's money: PayWord (Rivest and Shamir, 1996), used backwards. The client draws
// w_n at random and computes w_{i-1} = H(i, w_i). Payment i reveals w_i, which nobody can compute from earlier
// payments. The terms commit to H'(w_0), H'(w_1024), …, never to a w itself: w_1024 in the open would be worth 1,024
// payments.
import { bytesEqual, concatBytes, Writer } from '../bytes.ts'
import { domainPrefix, hashParts, sha256Latin1 } from '../crypto/hash.ts'
import { limits } from '../limits.ts'

/** Length of a value of the chain and of an anchor. */
export const paywordBytes = 32

const span = limits.channelAnchorSpan

/** Computes w_{index - 1} from w_index. The nonce and the index bind a value to one place in one channel. */
export function paywordStep(nonce: Uint8Array, index: number, value: Uint8Array): Uint8Array {
  return hashParts('payword', new Writer(68).fixed(nonce, 32).u32(index).fixed(value, paywordBytes).finish())
}

/** Computes the terms' commitment to w_index, for multiples of 1,024. */
export function paywordAnchor(nonce: Uint8Array, index: number, value: Uint8Array): Uint8Array {
  return hashParts('paywordAnchor', new Writer(68).fixed(nonce, 32).u32(index).fixed(value, paywordBytes).finish())
}

/** The two hashes of a chain, passed in so that callers can count or replace them. */
export interface PaywordHashes {
  readonly step: typeof paywordStep
  readonly anchor: typeof paywordAnchor
}

export const paywordHashes: PaywordHashes = { step: paywordStep, anchor: paywordAnchor }

/** Number of anchors in the terms of a channel with this many payments: for w_0, w_1024, … up to the last payment. */
export const anchorCount = (paymentsMax: number): number => Math.floor(paymentsMax / span) + 1

/**
 * Returns whether `value` is w_index of the chain that the terms commit to; takes at most 1,024 hashes. Index from 1
 * to `paymentsMax`.
 */
export function checkClaim(
  terms: { readonly nonce: Uint8Array; readonly paymentsMax: number; readonly anchors: readonly Uint8Array[] },
  index: number,
  value: Uint8Array,
): boolean {
  if (!Number.isSafeInteger(index) || index < 1 || index > terms.paymentsMax) return false
  if (value.length !== paywordBytes) return false
  const { nonce, anchors } = terms
  const place = Math.floor(index / span)
  const anchor = anchors[place]
  if (!anchor) return false
  return bytesEqual(paywordAnchor(nonce, place * span, stepsDown(nonce, index, value, place * span)), anchor)
}

/**
 * Computes w_to from w_from, as `paywordStep` does, but in one buffer. That is several times as fast, and anybody can have
 * a validator or a bank do it for a false claim.
 */
function stepsDown(nonce: Uint8Array, from: number, value: Uint8Array, to: number): Uint8Array {
  const hashed = concatBytes(domainPrefix('payword'), nonce, new Uint8Array(4), value)
  const valueAt = hashed.length - paywordBytes
  const view = new DataView(hashed.buffer, hashed.byteOffset)
  for (let index = from; index > to; index--) {
    view.setUint32(valueAt - 4, index)
    const next = sha256Latin1(hashed)
    for (let at = 0; at < paywordBytes; at++) hashed[valueAt + at] = next.charCodeAt(at)
  }
  return hashed.subarray(valueAt)
}
