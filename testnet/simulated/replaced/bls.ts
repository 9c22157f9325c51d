// proto/locks/bls.ts of the simulated build. A signature is a hash of the public key and the message, and a check costs
// only virtual time. With real pairings, a busy till would be slower to simulate than to run.
import { createHash } from 'node:crypto'
import { bytesEqual } from '../../../proto/bytes.ts'
import { type LockedStep, type LockSuite, messageBytes } from '../../../proto/locks/lock-suite.ts'
import { masked } from '../../../proto/locks/xor.ts'
import { chargePairing } from '../costs.ts'

const [keyBytes, pointBytes] = [48, 96]

const hashed = (outputLength: number, ...parts: Uint8Array[]): Uint8Array =>
  createHash('shake256', { outputLength }).update(Buffer.concat(parts)).digest()

export const blsSuite: LockSuite = {
  isVerifiable: true,
  commitmentBytes: 0,
  lockBytes: pointBytes,
  signatureBytes: pointBytes,

  keyGen(seed) {
    const publicKey = hashed(keyBytes, seed)
    return {
      publicKey,
      sign(message) {
        if (message.length !== messageBytes) throw new RangeError('a message that is signed is 32 bytes')
        return { message, commitment: new Uint8Array(0), signature: hashed(pointBytes, publicKey, message) }
      },
      lock: (previous, next) => masked(previous.signature, next.signature),
    }
  },

  unlock: (lock, next) => (lock.length === pointBytes && next.length === pointBytes ? masked(lock, next) : undefined),

  verifier(publicKey) {
    if (publicKey.length !== keyBytes || !publicKey.some(Boolean)) return undefined
    const verify = (step: LockedStep, signature: Uint8Array): boolean => {
      chargePairing()
      return step.commitment.length === 0 && bytesEqual(hashed(pointBytes, publicKey, step.message), signature)
    }
    const verifyLock = (previous: LockedStep, next: LockedStep, lock: Uint8Array): boolean =>
      next.commitment.length === 0 && verify(previous, masked(lock, hashed(pointBytes, publicKey, next.message)))
    return {
      verify,
      verifyLock,
      verifyLocks: (first, links) => links.every((link, at) => verifyLock(links[at - 1] ?? first, link, link.lock)),
    }
  },
}
