// An auditor's signed word that the charges in a key's first blocks no longer count for its W. The ledger knows nothing
// of pardons, so its γ stays, and other auditors are not bound.
import { bytesOfHex, toHex, Writer } from '../bytes.ts'
import type { Digest } from '../crypto/hash.ts'
import { type SigningKey, sign, verify } from '../crypto/keys.ts'
import { roundings, type TrustTerms, trustModels } from '../records.ts'

export interface Pardon {
  /** Fingerprint of the auditor's certificate. */
  readonly signer: Digest
  /** The user's public key in hex. */
  readonly user: string
  /** The number of the key's blocks, at all auditors, that are pardoned. */
  readonly sequence: number
  /** The terms by which W starts anew. */
  readonly terms: TrustTerms
  /** In milliseconds since 1970. */
  readonly time: number
}

export interface SignedPardon extends Pardon {
  /** In hex. */
  readonly signature: string
}

function contentOf(network: Digest, { signer, user, sequence, terms, time }: Pardon): Uint8Array {
  const writer = new Writer(128).digest(network).digest(signer).digest(user).u64(sequence)
  return writer.u32(terms.w0).u8(trustModels[terms.model]).u8(roundings[terms.rounding]).u64(time).finish()
}

export const signPardon = (network: Digest, pardon: Pardon, key: SigningKey): SignedPardon => ({
  ...pardon,
  signature: toHex(sign('pardon', contentOf(network, pardon), key)),
})

export const verifyPardon = (network: Digest, pardon: SignedPardon, publicKey: Uint8Array): boolean =>
  verify('pardon', contentOf(network, pardon), publicKey, bytesOfHex(pardon.signature))
