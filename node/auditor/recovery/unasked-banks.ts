// Keeps a recovered auditor from paying a vendor twice for one payment, once at each of two banks. This file finds the banks
// that may have paid. lost-payments.ts and corrections.ts then act on them, as described here.
//
// A bank pays only once for a payment, but it does not know what other banks have paid. An auditor may have moved its
// account from one bank to another. If it then loses its store, it no longer knows which banks it has used, and a list
// in its config could be as old as the store. So a recovery asks every bank which transfers it has paid, and fails if
// one does not answer.
//
// Two kinds of bank are "unasked": one that the operator leaves out with `--without`, and one that was removed from the
// network. A removed bank counts as unasked even if the recovery reads its last statement (last-statement.ts). A vendor
// that was paid at an unasked bank could hide that, and ask to be paid again. So when a till presents a sale from
// before the recovery, the auditor acts on the transfer that the till shows with it:
// - The transfer names an unasked bank that is still a member. The auditor sends it to that bank again, which pays it
//   at most once. If the transfer is signed with a retired key, the auditor signs a new one for the same bank. It freezes
//   that new transfer if a second bank is unasked too.
// - The transfer names a removed bank. If the auditor has that bank's last statement, and the statement lacks the
//   transfer, the auditor freezes it. Without a statement, the auditor presumes that the bank has paid.
// - The till shows no transfer, or one for another bank under a retired key. The auditor signs a transfer for its
//   current bank and freezes it, because the vendor may be hiding one that was paid.
// A frozen transfer waits for the operator's ruling (frozen-transfers.ts).
//
// If an old copy of the store holds a payment as pending, the lost store may have gone on to pay for it, so the auditor
// freezes its transfer too. A sale that no till presents again stays out of the books.
//
// A vendor could also hide an unpaid transfer, be paid at the current bank, and then take the hidden transfer to the
// former bank. To prevent that, the auditor first recalls its transfers at the other banks (`recallTransfers`): all
// that are dated up to five minutes after the loss. Those banks then accept such a transfer only from the auditor. So
// if one of them loses its own store, vendors depend on the auditor to send their transfers again.
//
// Limit: After an auditor has changed its bank and lost its store, a vendor can be paid at both banks in three cases.
// First, the former bank has no record that the auditor recalled its transfers: it was still the auditor's own bank at
// the recovery, had no account for it, was skipped with `--anyway`, was itself restored, or was impersonated. Second,
// the auditor loses its store again, and does not ask the bank that has paid. Third, an old copy starts without
// `--recover`, and no bank, till or block of the ledger shows it that it is old.

import type { Member } from '../../../proto/payment/members.ts'
import { clockSkewMsMax } from '../../platform/http/signed-http.ts'
import type { AuditorHome } from '../home.ts'
import type { AuditorStore } from '../store.ts'

/**
 * Returns the banks at which the auditor may have had its account before: all except its current bank, unless that was
 * removed. New transfers go to the current bank, which pays only once for a payment, so it cannot cause a double payment.
 */
export const possibleFormerBanks = ({ members, own }: AuditorHome): Member[] =>
  members.all('bank').filter(({ name, hasEnded }) => hasEnded || name !== own.bank)

/**
 * Returns the unasked banks that may have paid the vendor of a payment, on the order of a lost store. Returns undefined
 * if there are none. A bank is ruled out if the payment was signed after the bank's removal, or after the last recovery
 * that left the bank out.
 * @param signedAt the payment's time, in milliseconds since 1970. An auditor refuses a payment that is dated in the
 * future, so it has signed any transfer for this one after `signedAt`.
 */
export function unaskedBanksFor(
  { home, store }: { readonly home: AuditorHome; readonly store: AuditorStore },
  signedAt: number,
): string[] | undefined {
  const banks = possibleFormerBanks(home)
    .filter(({ endedAt }) => endedAt === undefined || signedAt <= endedAt + clockSkewMsMax)
    .map(({ name }) => name)
    .filter(name => signedAt <= store.unaskedUpTo(name))
  return banks.length > 0 ? banks : undefined
}
