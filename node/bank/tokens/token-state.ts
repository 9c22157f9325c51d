// Tells holders what the bank knows about their tokens: used (redeemed or returned), being returned, or nothing. The
// bank cannot know whether a token waits in an auditor's queue, so a restored wallet asks the auditors too.
import { setImmediate } from 'node:timers/promises'
import { bytesEqual } from '../../../proto/bytes.ts'
import { MupibError } from '../../../proto/errors.ts'
import { parseSerial } from '../../../proto/serial.ts'
import type { BankContext } from '../context.ts'
import type { Returns } from './returns.ts'
import type { IssuedPublication } from './store.ts'
import { unusableOf } from './token-use.ts'

export type TokenKnown = 'unknown' | 'queued' | 'consumed'

const notIssued = (serial: string): MupibError => new MupibError('not_found', `this bank issued no token ${serial}`)

/** Returns the states of a holder's tokens by serial. Throws `usage`, `not_found`, `holder_mismatch`. */
export async function tokenStates(
  context: BankContext,
  returns: Returns,
  holder: Uint8Array,
  serials: readonly string[],
): Promise<Record<string, TokenKnown>> {
  const places = serials.map(serial => ({ serial, ...parseSerial(serial) }))
  const read = new Map<number, { readonly shares: IssuedPublication['shares']; readonly count: number }>()
  const { members, name } = context.home
  for (const { serial, bank, publication, index } of places) {
    if (bank !== name && members.find('bank', bank)) throw notIssued(serial)
    if (!read.has(publication)) {
      // a publication may take ten milliseconds to read, and a holder may name thousands
      await setImmediate()
      const issued = context.tokens.publication(publication)
      if (issued) read.set(publication, { shares: issued.shares, count: issued.record.record.hashes.length / 32 })
    }
    const issued = read.get(publication)
    if (!issued || index >= issued.count) throw notIssued(serial)
    // A lost store's publication may have no known holders. Answer anyway, or one such token would block the restoring
    // of a whole wallet.
    const share = issued.shares.find(({ start, count }) => index >= start && index < start + count)
    if (share && !bytesEqual(share.holder, holder))
      throw new MupibError('holder_mismatch', `token ${serial} is another holder's`, { field: 'serials' })
  }
  const queued = new Set(returns.undecided(holder).map(({ group, index }) => `${group.publication}-${index}`))
  // Read the uses after the last await, so that a return that was decided meanwhile shows as either queued or consumed.
  const uses = new Map([...read.keys()].map(publication => [publication, context.tokens.tokenUse(publication)]))
  const stateOf = ({ serial, publication, index }: (typeof places)[number]): TokenKnown => {
    const use = uses.get(publication)
    if (!use) throw notIssued(serial)
    if (unusableOf(use, [index]) !== undefined) return 'consumed'
    return queued.has(`${publication}-${index}`) ? 'queued' : 'unknown'
  }
  return Object.fromEntries(places.map(place => [place.serial, stateOf(place)]))
}
