// Lockable signatures (Thyagarajan and Malavolta, 2021), chained as in the micropayment paper: the lock of payment i
// reveals the signature of payment i - 1 to whoever has that of payment i. docs/design/locks.md says what each suite proves
// and what it does not.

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
