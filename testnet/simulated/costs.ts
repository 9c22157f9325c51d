// What computing costs in simulated worlds whose processors are counted.
import { domainPrefix } from '../../proto/crypto/hash.ts'
import { currentIncarnation } from './scheduler.ts'

/**
 * The processor time charged for a packet that is received or sent, in milliseconds. It covers all work that the packet
 * causes, including signatures. Charging each signature would break determinism, because caches from an earlier run in
 * the same process save some checks.
 */
const costsMs = { packet: 0.12, kilobyte: 0.06, check: 0.12 } as const

/** Charges the current process for a packet. */
export const chargePacket = (bytes: number): void =>
  currentIncarnation()?.work(costsMs.packet + (bytes / 1_000) * costsMs.kilobyte)

/** A slow machine's milliseconds for checking a BLS signature or lock; a fast one needs a third. */
const pairingMs = 100

/** Charges the current process for checking a BLS signature or lock. */
export const chargePairing = (): void => currentIncarnation()?.work(pairingMs)

const insideRecords = [domainPrefix('tokenSignature'), domainPrefix('payloadSignature')]

/**
 * Charges a validator for checking a token's or a holder's signature. Honest load causes almost no such checks, so the
 * cost of a packet does not include them.
 */
export function chargeCheck(message: Uint8Array): void {
  const incarnation = currentIncarnation()
  if (!incarnation?.party.name.startsWith('validators/')) return
  if (insideRecords.some(tag => tag.every((byte, at) => message[at] === byte))) incarnation.work(costsMs.check)
}
