// I6: in tokens, issued = held + queued + consumed but unredeemed + redeemed + taken back + expired unspent. Account
// balances and channel escrow are checked separately, in minor units. The books of banks, auditors and vendors agree.

import { counted } from '../../../proto/formatting.ts'
import type { Checker } from '../history.ts'
import { checkChannelMoney } from './channels.ts'
import { eventsOf, Inquiry } from './inquiry.ts'

export const moneyBalances: Checker = run => {
  const inquiry = new Inquiry('I6')
  for (const { money } of eventsOf(run, 'money')) {
    const { issued, held, queued, consumedUnredeemed, redeemed, takenBack, expiredUnspent, books } = money
    const found = held + queued + consumedUnredeemed + redeemed + takenBack + expiredUnspent
    const parts = `${held} held + ${queued} queued + ${consumedUnredeemed} consumed + ${redeemed} redeemed + ${takenBack} taken back + ${expiredUnspent} expired`
    inquiry.checked += 1 + books.length
    if (found !== issued) inquiry.broken(`${issued} tokens issued, ${found} found: ${parts}`)
    else inquiry.restsOn(`${counted(issued, 'token')} issued = ${parts}`)
    for (const { name, left, right, fault } of books)
      if (BigInt(left) !== BigInt(right) || fault !== undefined)
        inquiry.broken(`${name}: ${left} on one side, ${right} on the other${fault ? ` (${fault})` : ''}`)
    if (books.length > 0) inquiry.restsOn(`${counted(books.length, 'account')} balanced to the unit`)
  }
  for (const { party, isThiefs, gain, findings } of eventsOf(run, 'bystander')) {
    inquiry.checked += 1
    // A thief's account may show a loss, because its own money may still be in a channel's escrow.
    if (isThiefs ? BigInt(gain) > 0n : gain !== '0')
      inquiry.broken(`a theft or a restore has changed the money of ${party} by ${gain}`)
    if (!isThiefs && findings > 0) inquiry.broken(`${party} is blamed for a thief's channel`)
  }
  checkChannelMoney(inquiry, run)
  return inquiry.finding()
}
