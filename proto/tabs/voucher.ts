// A voucher: what a buyer signs for each call on a tab, and for each message about one. In base64 it is
//   purpose (1) ‖ channel (32) ‖ run (8) ‖ call (8) ‖ index (4) ‖ word (32) ‖ max (8) ‖ acknowledged (8) ‖ signature (64)
// The signature also covers the item of the request, which the seller computes itself.
import { bytesOfHex, concatBytes, fromBase64, Reader, toBase64, toHex, Writer } from '../bytes.ts'
import { paywordBytes } from '../channel/payword.ts'
import type { Digest } from '../crypto/hash.ts'
import { type SigningKey, sign, signatureBytes, verify } from '../crypto/keys.ts'
import { MupibError } from '../errors.ts'
import { limits } from '../limits.ts'

/**
 * What a voucher asks for. Their order gives the signed numbers.
 * - `call`: run the handler for this request.
 * - `raise`: let this stream go on up to `max`.
 * - `last`: the maximum of this stream will not rise again, so cut it there.
 * - `end`: stop this call, or never begin it, and tell its charge.
 * - `resume`: end all calls with lower numbers, and tell the run and the sum of the charges.
 * - `close`: end the tab, and claim what was spent.
 */
const purposes = ['call', 'raise', 'last', 'end', 'resume', 'close'] as const
export type Purpose = (typeof purposes)[number]

export const runBytes = 8

/** Amounts are in micros. */
export interface Voucher {
  readonly purpose: Purpose
  readonly channel: Digest
  /** Random bytes in hex, which the till draws for the tab at each of its starts. It runs no call of another run. */
  readonly run: string
  /** Numbers the buyer's calls in rising order. */
  readonly call: number
  /** The buyer's highest word of the hash chain, and its index: the tab's credit. */
  readonly index: number
  readonly word: Uint8Array
  /** The most that the call may cost. */
  readonly max: bigint
  /** The sum of the charges that the buyer has heard of. */
  readonly acknowledged: bigint
}

export interface SignedVoucher extends Voucher {
  readonly signature: Uint8Array
}

const contentOf = ({ purpose, channel, run, call, index, word, max, acknowledged }: Voucher): Writer =>
  new Writer(256)
    .u8(purposes.indexOf(purpose))
    .digest(channel)
    .fixed(bytesOfHex(run), runBytes)
    .u64(call)
    .u32(index)
    .fixed(word, paywordBytes)
    .u64(max)
    .u64(acknowledged)

/** Returns a signed voucher in base64. The item is empty unless the purpose is `call`. */
export function signVoucher(voucher: Voucher, item: string, key: SigningKey): string {
  const signature = sign('tabVoucher', contentOf(voucher).text(item).finish(), key)
  return toBase64(concatBytes(contentOf(voucher).finish(), signature))
}

export const verifyVoucher = (voucher: SignedVoucher, item: string, publicKey: Uint8Array): boolean =>
  verify('tabVoucher', contentOf(voucher).text(item).finish(), publicKey, voucher.signature)

/** Reads what `signVoucher` returned. Checks no signature. Throws `malformed`, `too_large`, `trailing_bytes`. */
export function readVoucher(text: string): SignedVoucher {
  const reader = new Reader(fromBase64(text))
  const purpose = purposes[reader.u8()]
  if (!purpose) throw new MupibError('malformed', 'a voucher with a purpose that this program does not know')
  const voucher = {
    purpose,
    channel: reader.digest(),
    run: toHex(reader.fixed(runBytes)),
    call: reader.u64(),
    index: reader.count(limits.channelPayments),
    word: reader.fixed(paywordBytes),
    max: reader.amount(limits.amount),
    acknowledged: reader.amount(limits.amount),
    signature: reader.fixed(signatureBytes),
  }
  reader.end()
  return voucher
}
