// A payment as it travels in a header: {"payment": BASE64}. A token takes 66 bytes here, and 220 in JSON.
//   format (1) ‖ secret (16) ‖ user's certificate ‖ holder (32) ‖ auditor ‖ time ‖ holder's signature (64)
//   ‖ vendor ‖ item ‖ price ‖ nonce (16) ‖ deadline ‖ number of runs (2), then the runs
// A run is a sequence of tokens of one group:
//   whether a bank follows (1) ‖ bank (32), unless it is that of the run before ‖ publication ‖ value ‖ issuedAt ‖ payBy
//   ‖ expiry ‖ number of tokens (2), then index (2) ‖ bank's signature (64) of each

import { bytesOfHex, fromBase64, Reader, toBase64, toHex, Writer } from '../bytes.ts'
import type { Digest } from '../crypto/hash.ts'
import { signatureBytes } from '../crypto/keys.ts'
import { MupibError } from '../errors.ts'
import { FieldReader } from '../field-reader.ts'
import { limits } from '../limits.ts'
import { passing } from '../memory/slab.ts'
import { informationDigest, informationLimits } from '../payment/information.ts'
import type { UserPayment } from '../payment/payment.ts'
import { isName } from '../records.ts'
import type { LooseToken, TokenGroup } from '../token.ts'

const format = 1
const holderBytes = 32

export const secretBytes = 16

/** The longest PAYMENT-SIGNATURE that a buyer should send. Node's servers take 16 KiB for all headers together. */
export const headerBytesMax = 15_000

/** Many proxies, such as nginx by default, take no header line above 8 kB. That is about 48 tokens. */
export const shortHeaderBytes = 7_900

/** What a token adds to a header at least: its index and its signature, in base64 twice. */
export const headerBytesPerToken = (2 + signatureBytes) * (4 / 3) ** 2

/** The most tokens that a seller may count on for a price. They fit into `headerBytesMax` if they are of a few groups. */
export const headerTokensMax = 96

/** A payment for an HTTP call. */
export interface CallPayment extends UserPayment {
  /**
   * Random bytes that the buyer sends with every repeat. The auditor learns all the rest of a payment, and could
   * otherwise fetch the buyer's stored response.
   */
  readonly secret: Uint8Array
}

const isSameGroup = (a: TokenGroup, b: TokenGroup): boolean =>
  (['bank', 'publication', 'value', 'issuedAt', 'payBy', 'expiry'] as const).every(field => a[field] === b[field])

function writeTokens(writer: Writer, tokens: readonly LooseToken[]): Writer {
  const runs: LooseToken[][] = []
  for (const token of tokens) {
    const last = runs.at(-1)
    if (last && isSameGroup(last[0]!.group, token.group)) last.push(token)
    else runs.push([token])
  }
  writer.u16(runs.length)
  for (const [at, run] of runs.entries()) {
    const { bank, publication, value, issuedAt, payBy, expiry } = run[0]!.group
    const isNewBank = bank !== runs[at - 1]?.[0]?.group.bank
    writer.boolean(isNewBank)
    if (isNewBank) writer.digest(bank)
    writer.u64(publication).u64(value).u64(issuedAt).u64(payBy).u64(expiry).u16(run.length)
    for (const { index, signature } of run) writer.u16(index).fixed(signature, signatureBytes)
  }
  return writer
}

/** The last moment that a `Date` can hold. The till presents a payment's times as dates. */
const timeMax = 8.64e15

function readTime(reader: Reader): number {
  const time = reader.u64()
  if (time > timeMax) throw new MupibError('malformed', 'a time out of range')
  return time
}

function readTokens(reader: Reader, holder: Uint8Array): LooseToken[] {
  const tokens: LooseToken[] = []
  const runs = reader.u16()
  if (runs > limits.blockGroups) throw new MupibError('too_large', `more than ${limits.blockGroups} groups of tokens`)
  for (let run = 0; run < runs; run++) {
    const bank = reader.boolean() ? reader.digest() : tokens.at(-1)?.group.bank
    const publication = reader.u64()
    const value = reader.amount(limits.amount)
    const [issuedAt, payBy, expiry] = [readTime(reader), readTime(reader), readTime(reader)]
    const count = reader.u16()
    if (bank === undefined || publication === 0 || count === 0)
      throw new MupibError('malformed', 'a group without bank, publication or tokens')
    const group: TokenGroup = { bank, publication, value, issuedAt, payBy, expiry, holder }
    for (let i = 0; i < count; i++) tokens.push({ group, index: reader.u16(), signature: reader.fixed(signatureBytes) })
  }
  if (tokens.length === 0) throw new MupibError('malformed', 'a payment without tokens')
  return tokens
}

/** Returns the `payload` of PAYMENT-SIGNATURE. It is shortest if the tokens of each group stand together. */
export function payloadOf({ certificate, payment, secret }: CallPayment): { readonly payment: string } {
  const { vendor, item, price, nonce, deadline } = payment.details
  const writer = new Writer().u8(format).fixed(secret, secretBytes).bytes(certificate)
  writer.fixed(payment.holder, holderBytes).text(payment.auditor).u64(payment.time)
  writer.fixed(payment.signature, signatureBytes).text(vendor).text(item).u64(price)
  writer.fixed(bytesOfHex(nonce), informationLimits.nonceBytes).u64(deadline)
  return { payment: toBase64(writeTokens(writer, payment.tokens).finish(passing)) }
}

/** Reads what `payloadOf` returned. Checks no signature. Throws `malformed`, `too_large`, `trailing_bytes`. */
export function readPayload(payload: unknown, network: Digest): CallPayment {
  const reader = new Reader(fromBase64(new FieldReader(payload, 'the payload', 'malformed').text('payment')))
  if (reader.u8() !== format) throw new MupibError('malformed', 'a payment in a format that this program does not know')
  const secret = reader.fixed(secretBytes)
  const certificate = reader.bytes(limits.certificateBytes)
  const holder = reader.fixed(holderBytes)
  const auditor = reader.text(limits.nameBytes)
  if (!isName(auditor)) throw new MupibError('malformed', 'a payment that names no auditor')
  const time = readTime(reader)
  const signature = reader.fixed(signatureBytes)
  const details = {
    vendor: reader.text(informationLimits.textBytes),
    item: reader.text(informationLimits.textBytes),
    price: reader.amount(limits.amount),
    nonce: toHex(reader.fixed(informationLimits.nonceBytes)),
    deadline: readTime(reader),
  }
  const tokens = readTokens(reader, holder)
  reader.end()
  const information = informationDigest(network, details)
  return { certificate, secret, payment: { auditor, time, information, signature, tokens, holder, details } }
}
