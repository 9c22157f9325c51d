// Banks that have not told a recovery whom they have paid, because they were removed or the operator left them out. The
// auditor may have had its account at one of them, and a vendor who was paid there can hide that and ask to be paid
// again.
//
// An auditor without its store does not know which banks it has used, and a list in its config could be as old as the
// store. So a recovery asks all banks, and fails if one is silent. The operator can leave a bank out with `--without`.
// A removed bank is always left out, apart from its last statement (last-statement.ts). For a payment that such a bank
// may have paid, the auditor goes by what the till shows:
// - A transfer for that bank: the auditor orders it there again. If the transfer bears a retired key, the auditor signs
//   it anew, and freezes it if a second bank is in doubt.
// - The same, but the bank was removed: the auditor freezes the transfer if the last statement lacks it. Without a
//   statement, it presumes the transfer paid.
// - No transfer, or another one under a retired key: the auditor signs one for its present bank and freezes it, because
//   a vendor could otherwise hide its transfers and be paid twice.
//
// A payment that is pending in an old copy is frozen too, and what no till brings back stays out of the books.
//
// A vendor could also hide an unpaid transfer, be paid at the present bank, and then take that transfer to the former
// one. So the auditor first recalls its transfers at other banks, those dated up to five minutes after the loss. Those
// banks then take them only from the auditor, so vendors depend on the auditor if such a bank loses its store.
//
// Limit: After an auditor has changed its bank and lost its store, a vendor can be paid at both banks in three cases.
// First, the former bank has no record that the auditor recalled its transfers: it was still the auditor's own bank at
// the recovery, had no account for it, was skipped with `--anyway`, was itself restored, or was impersonated. Second,
// the auditor loses its store again, and does not ask the bank that has paid. Third, an old copy starts without
// `--recover`, and nothing reveals it.

import { toHex } from '../../../proto/bytes.ts'
import type { Member } from '../../../proto/payment/members.ts'
import { clockSkewMsMax } from '../../common/http/signed-http.ts'
import type { Change, Context } from '../context.ts'
import type { AuditorHome } from '../home.ts'
import type { Corrections } from './corrections.ts'
import { isShare, type Paid } from './paid-transfers.ts'

/**
 * Returns all banks except the auditor's current one. That one pays only once for a payment, so it cannot be made to
 * pay twice.
 */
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

/**
 * Returns whether a formerly unasked bank has paid for a restored sale that has no transfer in the books. That happens
 * if the vendor's share is below one minor unit and the lost store had rounded it up. No transfer is frozen for such a
 * sale, so no ruling would reveal it.
 */
export function isRoundedUp({ store, money }: Context, paid: Paid): boolean {
  const { bank, payload } = paid.statement
  const upTo = store.unaskedUpTo(bank)
  const settlement = upTo > 0 ? money.settlement(payload) : undefined
  if (!settlement || settlement.transfer || !isShare(paid, settlement)) return false
  return store.payments.presented(payload)!.payment.time <= upTo
}

/** Books those of the transfers that are `isRoundedUp`, and has their users' books made again. */
export async function bookRoundedUp(
  context: Context,
  corrections: Corrections,
  all: readonly Paid[],
): Promise<Change[]> {
  const { store, money } = context
  const found = new Map(all.filter(paid => isRoundedUp(context, paid)).map(paid => [paid.statement.payload, paid]))
  const stale: Change[] = []
  for (const user of new Set(
    [...found.keys()].map(payload => toHex(store.payments.presented(payload)!.payment.holder)),
  ))
    for await (const { number } of money.blockBooks(user))
      stale.push({ operations: [money.putStaleBooks(user, number, true)] })
  return [...stale, ...[...found].map(([payload, paid]) => corrections.replace(money.settlement(payload)!, paid, []))]
}
