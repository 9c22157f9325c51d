// Lockable signatures (Thyagarajan and Malavolta, 2021), chained as in the micropayment paper: the lock of payment i
// reveals the signature of payment i - 1 to whoever has that of payment i. Each suite's file has its equations.
//
// What is proved. An accepted lock opens (`schnorr`, `bls`). The check is an equation whose only solution is the opened
// value. So if every lock was checked, one valid `σ_n` proves all earlier signatures. `schnorr` multiplies every
// equation by the cofactor 8, and rejects keys with a component of small order. `bls` rejects zero and points outside
// the subgroup. Both reject encodings that are not canonical.
//
// A bad lock is evidence (`schnorr`, `bls`). With the terms, anybody can check the two payments that the client signed
// (`proto/channel/misconduct.ts`).
//
// Batches are safe. `bls` checks a weighted sum of the equations, with 128-bit weights hashed from the whole batch. A
// bad lock passes with a probability of 2^-128 for each attempt. A batch that fails is halved to find it.
//
// What is not proved. Nobody has published or reviewed a security proof for these chains. We have only arguments:
//
// - Hiding, `schnorr`. A lock is an adaptor signature under the statement `S_i`. The vendor knows n differences of n
//   + 1 scalars, and finding one scalar means finding the discrete logarithm of `S_i`. The chain starts from a secret
//   signature on payment 0. It must never start from a public one, which would reveal all the others.
// - Hiding, `bls`. Each sum joins an even index to an odd one, so no combination isolates a single `σ_i`. No message
//   is locked twice, because it contains the channel and the index.
// - Hiding, `xor`. If H is a random oracle, `H(σ_i)` hides `σ_{i-1}`. But nothing can be checked, so a till never
//   notices if a client sends random bytes.
// - Nonces, `schnorr`. `k = H(sk, m)`, with 512 bits of hash modulo `q`, where `m` covers channel, index and content.
//   So different payments with one index have different nonces.
// - Timing. JavaScript's big integers do not take constant time. Each channel therefore has a new key; use it for
//   nothing else.
//
// Locks open in both directions. Whoever gets `s_i` can also compute every later signature from the following locks. So
// a client releases only once, at the last index (CC6).
//
// The micropayment paper is Wang et al., "A blockchain-based continuous micropayment scheme using lockable signature"
// (2023). Three points do not work as printed. With `ℓk_n := σ_n`, nothing locks `σ_{n-1}`, so our payment n has a real
// lock, and `σ_n` is released separately. `f_i = H(f_{i-1})` runs forward, so one value would reveal all later ones.
// And the output of H must be as long as a signature.
//
// A till stores the payments and `σ_n`. No command opens the receipts; `openChain` in suites.ts does.

/**
 * What a signature is about: a digest bound to its channel and index, and the part of the signature that is shown at
 * once (possibly empty).
 */
export interface LockedStep {
  /** 32 bytes. */
  readonly message: Uint8Array
  readonly commitment: Uint8Array
}

/** A signature that only its signer has so far. */
export interface SecretSignature extends LockedStep {
  readonly signature: Uint8Array
}

/** A step with the lock that ties the previous signature to this one. */
export interface LockLink extends LockedStep {
  readonly lock: Uint8Array
}

/** A channel's signing key. */
export interface LockKey {
  readonly publicKey: Uint8Array
  /** Signs a message, always with the same bytes. Throws RangeError unless it has 32 bytes. */
  sign(message: Uint8Array): SecretSignature
  /** Computes ℓk, which reveals the previous signature to whoever has the next. */
  lock(previous: SecretSignature, next: SecretSignature): Uint8Array
}

/** Checks locks and signatures under one channel's public key. No method throws on what the signer sent. */
export interface LockVerifier {
  /**
   * Returns whether the lock reveals the signature of `previous` to whoever has that of `next`. If the suite is not
   * verifiable, true only says that the lock has the right length.
   */
  verifyLock(previous: LockedStep, next: LockedStep, lock: Uint8Array): boolean
  /** Checks consecutive links, at less cost if the suite can. False means that at least one is bad, not which. */
  verifyLocks(first: LockedStep, links: readonly LockLink[]): boolean
  /** Returns whether the signature of a step holds; each has exactly one encoding. */
  verify(step: LockedStep, signature: Uint8Array): boolean
}

export interface LockSuite {
  /** False if a wrong lock is noticed only when it is opened. */
  readonly isVerifiable: boolean
  readonly commitmentBytes: number
  readonly lockBytes: number
  readonly signatureBytes: number
  /** Derives the key from 32 secret bytes. */
  keyGen(seed: Uint8Array): LockKey
  /**
   * Opens the lock and returns the previous signature, unverified; undefined if the bytes cannot be a lock or a
   * signature.
   */
  unlock(lock: Uint8Array, next: Uint8Array): Uint8Array | undefined
  /** Returns undefined if the bytes are not a public key of this suite. */
  verifier(publicKey: Uint8Array): LockVerifier | undefined
}

/** Length of a signed message. */
export const messageBytes = 32
