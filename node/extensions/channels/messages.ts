// Messages between client and vendor: a tag, then the fields. After every connection, the client speaks first, with
// `hello`.
import { bytesOfHex, Reader, Writer } from '../../../proto/bytes.ts'
import {
  type ChannelPayment,
  decodePayment,
  decodeRelease,
  encodePayment,
  encodeRelease,
  type Release,
} from '../../../proto/channel/payment.ts'
import type { Digest } from '../../../proto/crypto/hash.ts'
import { signatureBytes } from '../../../proto/crypto/keys.ts'
import { MupibError } from '../../../proto/errors.ts'
import { limits } from '../../../proto/limits.ts'
import { channelLimits } from './limits.ts'

/** Why a vendor refuses what it received. Scripts rely on these words. */
export const channelRefusals = [
  'unknown_channel',
  'not_open',
  'wrong_channel',
  'out_of_order',
  'bad_signature',
  'bad_amount',
  'bad_word',
  'bad_lock',
  'conflict',
  'too_many',
  'bad_release',
  'closed',
  'expired',
] as const
export type ChannelRefusal = (typeof channelRefusals)[number]

export type ClientMessage =
  /** The channel, its payment 0, the last payment made, and the last unit received. */
  | {
      readonly type: 'hello'
      readonly channel: Digest
      readonly start: ChannelPayment
      readonly made: number
      readonly served: number
    }
  | { readonly type: 'payment'; readonly payment: ChannelPayment }
  /** Ends the channel: opens every lock, with the client's signature on a joint close at its index. */
  | { readonly type: 'close'; readonly release: Release; readonly signature: Uint8Array }

export type VendorMessage =
  /** The last payment that the vendor has on disk, with its word of the chain as proof. */
  | { readonly type: 'held'; readonly index: number; readonly word: Uint8Array }
  | { readonly type: 'served'; readonly index: number; readonly content: Uint8Array }
  | { readonly type: 'refused'; readonly index: number; readonly reason: ChannelRefusal }
  /** The vendor's signature on a joint close at `index`. */
  | { readonly type: 'closed'; readonly index: number; readonly signature: Uint8Array }

const tags = {
  hello: 1,
  payment: 2,
  close: 3,
  held: 4,
  served: 5,
  refused: 6,
  closed: 7,
} as const

/** Longest release in bytes: digest, index, and the longest signature. */
const releaseBytesMax = 160

export function encodeMessage(message: ClientMessage | VendorMessage): Uint8Array {
  const writer = new Writer(512).u8(tags[message.type])
  switch (message.type) {
    case 'hello':
      writer.fixed(bytesOfHex(message.channel), 32).u32(message.made).u32(message.served)
      return writer.bytes(encodePayment(message.start)).finish()
    case 'payment':
      return writer.bytes(encodePayment(message.payment)).finish()
    case 'close':
      return writer.bytes(encodeRelease(message.release)).fixed(message.signature, signatureBytes).finish()
    case 'held':
      return writer.u32(message.index).fixed(message.word, 32).finish()
    case 'served':
      return writer.u32(message.index).bytes(message.content).finish()
    case 'refused':
      return writer.u32(message.index).u8(channelRefusals.indexOf(message.reason)).finish()
    case 'closed':
      return writer.u32(message.index).fixed(message.signature, signatureBytes).finish()
  }
}

function whole<T>(bytes: Uint8Array, read: (reader: Reader, tag: number) => T | undefined): T {
  const reader = new Reader(bytes)
  const tag = reader.u8()
  const message = read(reader, tag)
  if (message === undefined) throw new MupibError('malformed', `no message here has the tag ${tag}`)
  reader.end()
  return message
}

/** Throws `malformed`, `too_large`, `trailing_bytes`. */
export function decodeClientMessage(bytes: Uint8Array): ClientMessage {
  return whole<ClientMessage>(bytes, (reader, tag) => {
    if (tag === tags.payment) return { type: 'payment', payment: decodePayment(reader.bytes(limits.paymentBytes)) }
    if (tag === tags.close)
      return {
        type: 'close',
        release: decodeRelease(reader.bytes(releaseBytesMax)),
        signature: reader.fixed(signatureBytes),
      }
    if (tag !== tags.hello) return undefined
    const channel = reader.digest()
    const made = reader.count(limits.channelPayments)
    const served = reader.count(limits.channelPayments)
    return { type: 'hello', channel, made, served, start: decodePayment(reader.bytes(limits.paymentBytes)) }
  })
}

/** Throws `malformed`, `too_large`, `trailing_bytes`. */
export function decodeVendorMessage(bytes: Uint8Array): VendorMessage {
  return whole<VendorMessage>(bytes, (reader, tag) => {
    const index = reader.count(limits.channelPayments)
    if (tag === tags.held) return { type: 'held', index, word: reader.fixed(32) }
    if (tag === tags.served) return { type: 'served', index, content: reader.bytes(channelLimits.contentBytes) }
    if (tag === tags.closed) return { type: 'closed', index, signature: reader.fixed(signatureBytes) }
    if (tag !== tags.refused) return undefined
    const reason = channelRefusals[reader.u8()]
    if (reason === undefined) throw new MupibError('malformed', 'a refusal without a known reason')
    return { type: 'refused', index, reason }
  })
}

/** Name of the protocol between client and vendor. */
export const channelProtocol = 'channel'
