// Banks that have not told a recovery whom they have paid: they have ended, or the operator has left them out. The auditor
// may have had its account there, and a vendor can hide the transfer that it got.

import type { Member } from '../shared/members.ts'
import { clockSkewMsMax } from '../shared/signed-http.ts'
import type { AuditorHome, Context } from './context.ts'

/** Returns all banks but the one that pays for the auditor now, which pays only once for a payment anyway. */
export const possibleFormerBanks = ({ members, own }: AuditorHome): Member[] =>
  members.all('bank').filter(({ name, hasEnded }) => hasEnded || name !== own.bank)

/**
 * Returns the unasked banks at which a lost store may have paid for a payment; undefined if there are none.
 * @param signedAt the payment's time, in milliseconds since 1970. No store takes a payment that is dated ahead.
 */
export function unaskedAbout({ home, store }: Context, signedAt: number): string[] | undefined {
  const banks = possibleFormerBanks(home)
    .filter(({ endedAt }) => endedAt === undefined || signedAt <= endedAt + clockSkewMsMax)
    .map(({ name }) => name)
    .filter(name => signedAt <= store.unaskedUpTo(name))
  return banks.length > 0 ? banks : undefined
}
