// Tells holders what the bank knows about their tokens: used (redeemed or returned), being returned, or nothing. It
// cannot know whether a token is in an auditor's queue, so restored wallets ask both.
import { setImmediate } from 'node:timers/promises'
import { bytesEqual } from '../../proto/bytes.ts'
import { MupibError } from '../../proto/errors.ts'
import { parseSerial } from '../shared/serial.ts'
import type { Context } from './context.ts'
import type { Issued } from './store.ts'
import { unusableOf } from './token-use.ts'

export type TokenKnown = 'unknown' | 'queued' | 'consumed'

/** Returns publications and indices of tokens in undecided returns. */
function placesInReturns(context: Context, returns: readonly number[]): Set<string> {
  const places = new Set<string>()
  for (const number of returns) {
    const record = context.records.record('return', number)?.record
    for (const { group, index } of record?.payment.tokens ?? [])
      places.add(`${record!.groups[group]!.publication}-${index}`)
  }
  return places
}

const notIssued = (serial: string): MupibError => new MupibError('not_found', `this bank issued no token ${serial}`)

/** Returns the states of a holder's tokens by serial. Throws `usage`, `not_found`, `holder_mismatch`. */
export async function tokenStates(
  context: Context,
  openReturns: () => readonly number[],
  holder: Uint8Array,
  serials: readonly string[],
): Promise<Record<string, TokenKnown>> {
  const places = serials.map(serial => ({ serial, ...parseSerial(serial) }))
  const shares = new Map<number, Issued['shares'] | undefined>()
  const { members, name } = context.home
  for (const { serial, bank, publication, index } of places) {
    if (bank !== name && members.find('bank', bank)) throw notIssued(serial)
    if (!shares.has(publication)) {
      // a publication may take ten milliseconds to read, and a holder may name thousands
      await setImmediate()
      shares.set(publication, context.tokens.publication(publication)?.shares)
    }
    const share = shares.get(publication)?.find(({ start, count }) => index >= start && index < start + count)
    if (!share) throw notIssued(serial)
    if (!bytesEqual(share.holder, holder))
      throw new MupibError('holder_mismatch', `token ${serial} is another holder's`, { field: 'serials' })
  }
  const queued = placesInReturns(context, openReturns())
  const stateOf = ({ serial, publication, index }: (typeof places)[number]): TokenKnown => {
    const use = context.tokens.tokenUse(publication)
    if (!use) throw notIssued(serial)
    if (unusableOf(use, [index]) !== undefined) return 'consumed'
    return queued.has(`${publication}-${index}`) ? 'queued' : 'unknown'
  }
  return Object.fromEntries(places.map(place => [place.serial, stateOf(place)]))
}
