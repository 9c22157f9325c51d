// What computing costs in simulated worlds whose processors are counted.
import { domainPrefix } from '../../proto/crypto/hash.ts'
import { currentLife } from './scheduler.ts'

/**
 * Milliseconds of a processor for a packet that is received or sent, with all that a process does because of it, signatures included. Those
 * are not counted one by one: what is kept from an earlier run in the same process would make the next one faster.
 */
const costsMs = { packet: 0.12, kilobyte: 0.06, check: 0.12 } as const

/** Charges the process that runs for a packet. */
export const chargePacket = (bytes: number): void =>
  currentLife()?.work(costsMs.packet + (bytes / 1_000) * costsMs.kilobyte)

/** A slow machine's milliseconds for checking a BLS signature or lock; a fast one needs a third. */
const pairingMs = 100

/** Charges the process that runs for checking a BLS signature or lock. */
export const chargePairing = (): void => currentLife()?.work(pairingMs)

const insideRecords = [domainPrefix('tokenSignature'), domainPrefix('payloadSignature')]

/** Charges a validator for checking a token's or a holder's signature. Honest load causes next to none, so packets do not cover them. */
export function chargeCheck(message: Uint8Array): void {
  const life = currentLife()
  if (!life?.party.name.startsWith('validators/')) return
  if (insideRecords.some(tag => tag.every((byte, at) => message[at] === byte))) life.work(costsMs.check)
}
