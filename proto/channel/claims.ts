// How a channel ends: who says so, after which payment, and what proves it. A claim is valid by its own signatures,
// whoever submits it.
import { bytesOfHex, Reader, Writer } from '../bytes.ts'
import type { Digest } from '../crypto/hash.ts'
import { type SignatureCheck, type SigningKey, sign, signatureBytes, verify } from '../crypto/keys.ts'
import { MupibError } from '../errors.ts'
import { limits } from '../limits.ts'
import { paywordBytes } from './payword.ts'
import type { ChannelTerms } from './terms.ts'

/** Forms of a claim; the numbers are signed. */
export const claimForms = { joint: 1, vendor: 2, client: 3, settle: 4 } as const
export type ClaimForm = keyof typeof claimForms
/** Forms that a party signs. */
export type SignedForm = Exclude<ClaimForm, 'settle'>

/** `index` is the number of payments made; 0 for none. */
export type ChannelClaim =
  /** Both agree. */
  | { readonly form: 'joint'; readonly index: number; readonly client: Uint8Array; readonly vendor: Uint8Array }
  /** The vendor proves the payments by w_index. */
  | { readonly form: 'vendor'; readonly index: number; readonly value: Uint8Array; readonly vendor: Uint8Array }
  /** The client names a payment, and the vendor may prove later ones. */
  | { readonly form: 'client'; readonly index: number; readonly client: Uint8Array }
  /** Anybody may ask for the settlement that is due once the time has passed. */
  | { readonly form: 'settle' }

function closeMessage(channel: Digest, form: SignedForm, index: number): Uint8Array {
  return new Writer(37).fixed(bytesOfHex(channel), 32).u8(claimForms[form]).u32(index).finish()
}

/** Signs the end of a channel after a payment, in one of the forms of a claim. */
export function signClose(channel: Digest, form: SignedForm, index: number, key: SigningKey): Uint8Array {
  return sign('channelClose', closeMessage(channel, form, index), key)
}

/** Returns whether a party's signature on the end of a channel holds. */
export function verifyClose(
  channel: Digest,
  form: SignedForm,
  index: number,
  publicKey: Uint8Array,
  signature: Uint8Array,
  check: SignatureCheck = verify,
): boolean {
  return check('channelClose', closeMessage(channel, form, index), publicKey, signature)
}

/** Returns whether every signature of a claim holds. What it says about payments is up to the ledger. */
export function verifyClaim(
  channel: Digest,
  terms: Pick<ChannelTerms, 'client' | 'vendor'>,
  claim: ChannelClaim,
): boolean {
  if (claim.form === 'settle') return true
  const { form, index } = claim
  if ('client' in claim && !verifyClose(channel, form, index, terms.client, claim.client)) return false
  return !('vendor' in claim) || verifyClose(channel, form, index, terms.vendor, claim.vendor)
}

/** Writes a claim as part of something larger. */
export function writeClaim(writer: Writer, claim: ChannelClaim): Writer {
  writer.u8(claimForms[claim.form])
  if (claim.form === 'settle') return writer
  writer.u32(claim.index)
  if (claim.form === 'vendor') writer.fixed(claim.value, paywordBytes)
  if ('client' in claim) writer.fixed(claim.client, signatureBytes)
  return 'vendor' in claim ? writer.fixed(claim.vendor, signatureBytes) : writer
}

/** Reads a claim as part of something larger; checks form and limits only. */
export function readClaim(reader: Reader): ChannelClaim {
  const tag = reader.u8()
  if (tag === claimForms.settle) return { form: 'settle' }
  if (tag < 1 || tag > claimForms.settle) throw new MupibError('malformed', `no form of claim has the number ${tag}`)
  const index = reader.count(limits.channelPayments)
  if (tag === claimForms.joint)
    return { form: 'joint', index, client: reader.fixed(signatureBytes), vendor: reader.fixed(signatureBytes) }
  if (tag === claimForms.client) return { form: 'client', index, client: reader.fixed(signatureBytes) }
  return { form: 'vendor', index, value: reader.fixed(paywordBytes), vendor: reader.fixed(signatureBytes) }
}

/** Encodes a claim on its own, as parties pass it on. */
export const encodeClaim = (claim: ChannelClaim): Uint8Array => writeClaim(new Writer(192), claim).finish()

/** Decodes such a claim. Throws `malformed`, `too_large`, `trailing_bytes`. */
export function decodeClaim(bytes: Uint8Array): ChannelClaim {
  const reader = new Reader(bytes)
  const claim = readClaim(reader)
  reader.end()
  return claim
}
