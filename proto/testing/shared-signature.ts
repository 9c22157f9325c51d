// Makes the shared signatures that stored chains hold (record-signature.ts).
import { bytesOfHex, concatBytes } from '../bytes.ts'
import { type SigningKey, sign } from '../crypto/keys.ts'
import { leafHash, merklePath, merkleRoot } from '../crypto/merkle.ts'
import type { SignedRecord } from '../records.ts'

/** Replaces the signatures of 2 to `limits.sharedSignature` records of one signer by one that they share. */
export function shareSignature(records: readonly SignedRecord[], key: SigningKey): SignedRecord[] {
  const leaves = records.map(({ digest }) => leafHash(bytesOfHex(digest)))
  const ofRoot = sign('recordsSignature', merkleRoot(leaves), key)
  return records.map(({ record, digest, bytes, signature: own }, place) => {
    const signature = concatBytes(ofRoot, ...merklePath(leaves, place), Uint8Array.of(place, 128 + records.length))
    return { record, digest, signature, bytes: concatBytes(bytes.subarray(0, -own.length), signature) }
  })
}
