// Banks that have not told a recovery whom they have paid: they have ended, or the operator has left them out. The auditor
// may have had its account there, and a vendor can hide the transfer that it got.
import { clockSkewMsMax } from '../shared/signed-http.ts'
import type { Context } from './context.ts'

/**
 * Returns the unasked banks at which a lost store may have paid for a payment; undefined if there are none.
 * @param signedAt the payment's time, in milliseconds since 1970. No store takes a payment that is dated ahead.
 */
export function unaskedAbout({ home, store }: Context, signedAt: number): string[] | undefined {
  const banks = home.members
    .all('bank')
    // the present bank pays only once anyway
    .filter(({ name, hasEnded }) => hasEnded || name !== home.own.bank)
    .filter(({ endedAt }) => endedAt === undefined || signedAt <= endedAt + clockSkewMsMax)
    .map(({ name }) => name)
    .filter(name => signedAt <= store.unaskedUpTo(name))
  return banks.length > 0 ? banks : undefined
}
