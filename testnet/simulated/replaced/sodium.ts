// proto/crypto/sodium.ts of the simulated build. In most simulations a signature is a hash of the public key and the
// message. That still catches our forgers, who do not exploit it, and real signatures would take half of the processor
// time.
import { LRUCache } from 'lru-cache'
import { bytesEqual, toLatin1 } from '../../../proto/bytes.ts'
import { sodium as installed, type Sodium } from '../../../proto/crypto/sodium.ts'
import { chargeCheck } from '../costs.ts'
import { currentScheduler } from '../scheduler.ts'

const real = installed!

const hashed = Buffer.alloc(64)

/** Returns 64 bits of hash, spread over the length of a signature. The next call overwrites it. */
function hashedSignature(message: Uint8Array, publicKey: Uint8Array): Buffer {
  let [a, b] = [1, 2]
  for (const bytes of [publicKey, message])
    for (let i = 0; i < bytes.length; i++) {
      a = Math.imul(a ^ bytes[i]!, 0x01000193)
      b = Math.imul((b << 5) ^ (b >>> 27) ^ bytes[i]!, 0x2c1b3c6d)
    }
  for (let i = 0; i < 64; i += 4) {
    a = Math.imul(a ^ (a >>> 15) ^ b, 0x735a2d97)
    b = Math.imul(b ^ (b >>> 13) ^ a, 0x21f0aaad)
    hashed.writeInt32LE(a ^ (b >>> 16), i)
  }
  // Clear the top bits of the last byte, as Ed25519 does. Records use them to tell a single signature from a shared
  // one.
  hashed[63]! &= 15
  return hashed
}

/** Every process of a world checks the same few keys. */
const validPoints = new LRUCache<string, boolean>({ max: 256 })

export const sodium: Sodium = {
  ...real,

  crypto_core_ed25519_is_valid_point(point) {
    const name = toLatin1(point)
    const isValid = validPoints.get(name) ?? real.crypto_core_ed25519_is_valid_point(point)
    validPoints.set(name, isValid)
    return isValid
  },

  crypto_sign_detached(signature, message, secretKey) {
    // a secret key is the seed followed by the public key
    if (currentScheduler()?.signsWithHashes) signature.set(hashedSignature(message, secretKey.subarray(32)))
    else real.crypto_sign_detached(signature, message, secretKey)
  },

  crypto_sign_verify_detached(signature, message, publicKey) {
    chargeCheck(message)
    return currentScheduler()?.signsWithHashes
      ? bytesEqual(hashedSignature(message, publicKey), signature)
      : real.crypto_sign_verify_detached(signature, message, publicKey)
  },
}

export const requireSodium = (): Sodium => sodium
