// INF (eq. 2 of the first paper): what a payment is for. The holder signs its digest together with time, tokens and
// auditor, so a payment to one vendor is worthless to another. The ledger sees only the digest.
import { bytesOfHex, utf8Of, Writer } from '../bytes.ts'
import { type Digest, digestOf } from '../crypto/hash.ts'
import { MupibError } from '../errors.ts'
import { limits } from '../limits.ts'
import { passing } from '../memory/slab.ts'

export interface PaymentInformation {
  readonly vendor: string
  readonly item: string
  /** In minor units: the value of a token times the number of tokens. */
  readonly price: bigint
  /** 16 random bytes in hex, so that two purchases of the same item differ. */
  readonly nonce: string
  /** After this time the auditor refuses the payment. Milliseconds since 1970. */
  readonly deadline: number
}

export const informationLimits = { textBytes: 128, nonceBytes: 16 } as const

/** Returns the digest that the holder signs. Throws `too_large`, `malformed`. */
export function informationDigest(network: Digest, information: PaymentInformation): Digest {
  const { vendor, item, price, nonce, deadline } = information
  for (const text of [vendor, item])
    if (utf8Of(text).length > informationLimits.textBytes)
      throw new MupibError('too_large', `a text of more than ${informationLimits.textBytes} bytes in a payment`)
  if (!/^[0-9a-f]{32}$/.test(nonce)) throw new MupibError('malformed', 'a nonce is 16 bytes in lower-case hex')
  if (price < 0n || price > limits.amount) throw new MupibError('malformed', 'a price out of range')
  const content = new Writer(256)
    .text('payment')
    .text(vendor)
    .text(item)
    .u64(price)
    .fixed(bytesOfHex(nonce), informationLimits.nonceBytes)
    .u64(deadline)
    .finish(passing)
  return digestOf('information', bytesOfHex(network), content)
}
