// The signature at the end of a record (R10): its signer's, either over this record alone or over several at once. A shared
// one covers the root of a Merkle tree over the digests of its records. Each of them carries the path to the root, so
// it can be checked wherever it goes without the others.
//
//   alone    signature (64)
//   shared   signature (64) ‖ path to the root (32 each) ‖ place (1) ‖ 128 + number of records (1)
//
// Clients sign each record alone, or token blocks as a batch. Stored chains hold shared signatures, so validators accept them.
import { bytesOfHex } from './bytes.ts'
import type { Digest } from './crypto/hash.ts'
import { type SignatureCheck, signatureBytes, verify } from './crypto/keys.ts'
import { leafHash, rootFromPath } from './crypto/merkle.ts'
import { limits } from './limits.ts'

// The last byte of an Ed25519 signature is at most 16, the top of a number below 2^253.
const sharedMark = 128

/** Returns how many of a record's last bytes are its signature; undefined if they are none. */
export function signatureLength(record: Uint8Array): number | undefined {
  if (record.length < signatureBytes) return undefined
  const count = record[record.length - 1]! - sharedMark
  if (count < 0) return signatureBytes
  const place = record[record.length - 2]!
  if (count < 2 || count > limits.sharedSignature || place >= count) return undefined
  let length = signatureBytes + 2
  for (let at = place, width = count; width > 1; at >>= 1, width = (width + 1) >> 1) if ((at ^ 1) < width) length += 32
  return length <= record.length ? length : undefined
}

/**
 * Returns whether a record's signature holds. `check` is asked about shared ones, which are worth remembering. A
 * signature of its own is verified.
 */
export function verifyRecordSignature(
  digest: Digest,
  publicKey: Uint8Array,
  signature: Uint8Array,
  check: SignatureCheck,
): boolean {
  const { length } = signature
  if (length === signatureBytes) return verify('recordSignature', bytesOfHex(digest), publicKey, signature)
  const path: Uint8Array[] = []
  for (let at = signatureBytes; at < length - 2; at += 32) path.push(signature.subarray(at, at + 32))
  const [place, mark] = signature.subarray(length - 2) as unknown as [number, number]
  const root = rootFromPath(leafHash(bytesOfHex(digest)), place, mark - sharedMark, path)
  return check('recordsSignature', root, publicKey, signature.subarray(0, signatureBytes))
}
