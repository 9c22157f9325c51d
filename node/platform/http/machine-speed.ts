// Measures how fast this machine computes, so that a service admits as much work as its processor can do.
import { seedBytes, signingKeyFromSeed, signUntagged, verifyUntagged } from '../../../proto/crypto/keys.ts'

/** The quickest of so many checks counts, because other processes can only make a check slower. */
const samples = 32
/** No real core is this fast. It is the speed of a simulated one, whose clock stands still while it computes. */
const checksPerSecondMax = 200_000

export const machineSpeed = {
  /** Returns how many Ed25519 signatures one core checks in a second. Takes a few milliseconds. */
  checksPerSecond(): number {
    const message = new Uint8Array(seedBytes)
    const key = signingKeyFromSeed(message)
    const signature = signUntagged(message, key)
    const times = Array.from({ length: samples }, () => {
      const begun = performance.now()
      verifyUntagged(message, key.publicKey, signature)
      return performance.now() - begun
    })
    return Math.min(checksPerSecondMax, 1_000 / Math.min(...times))
  },
}
