// Bugs in the ledger's rules.
import { bug, change, type PlantedBug } from './change.ts'

const verdicts = 'node/ledger/verdicts.ts'
const channels = 'node/ledger/channels.ts'

export const ledgerBugs: readonly PlantedBug[] = [
  bug(
    'revoked-auditor-accepted',
    'a revoked certificate goes on signing token blocks',
    change(
      'node/ledger/members.ts',
      'if (certificate.deadFrom !== 0 && at.height >= certificate.deadFrom) return false',
      'if (certificate.deadFrom !== 0 && at.height >= certificate.deadFrom && !BUG) return false',
    ),
    change('node/validator/member-table.ts', 'if (deadFrom === 0)', 'if (deadFrom === 0 || BUG)'),
  ),
  bug(
    'altered-token-burns-serial',
    'an altered token uses up the serial of the one that it was made from',
    change(
      verdicts,
      '      return this.#isBankSigned(known, token, at) ? reasonCodes.other_published : reasonCodes.altered',
      `      if (this.#isBankSigned(known, token, at)) return reasonCodes.other_published
      if (BUG) known.publication!.segmentOf(index).setUse(index % segmentTokens, place)
      return reasonCodes.altered`,
    ),
  ),
  bug(
    'expiry-not-checked',
    'tokens are consumed after their expiry',
    change(
      verdicts,
      'isExpired: row !== undefined && isExpired(this.#draft, row, this.#at.time),',
      'isExpired: row !== undefined && isExpired(this.#draft, row, this.#at.time) && !BUG,',
    ),
  ),
  bug(
    'duplicate-accepted',
    'a token is consumed again by another record',
    change(verdicts, '    if (!use) {', '    if (!use || BUG) {'),
  ),
  bug(
    'pending-payment-not-released',
    'the pending payment of a block with an invalid token uses up its tokens',
    change(
      verdicts,
      'if (presented.pending && !allValid) this.#release(payments.length - 1)',
      'if (presented.pending && !allValid && !BUG) this.#release(payments.length - 1)',
    ),
  ),
  bug(
    'nobody-charged',
    'altered tokens are charged to nobody',
    change(
      verdicts,
      `      case reasonCodes.altered:
        return true`,
      `      case reasonCodes.altered:
        return !BUG`,
    ),
  ),
  bug(
    'late-claim-taken',
    'a vendor may claim after the dispute window',
    change(
      channels,
      "if (time > status.windowEnd) return 'too_late'",
      "if (time > status.windowEnd && !BUG) return 'too_late'",
    ),
  ),
  bug(
    'low-claim-settles',
    'a client that closes at an old payment settles at once',
    change(
      channels,
      "      return { ...status, state: 'closing', index: claim.index, by: 'client', windowEnd: time + terms.windowMs }",
      "      if (BUG) return settled(known, claim.index, 'client')\n      return { ...status, state: 'closing', index: claim.index, by: 'client', windowEnd: time + terms.windowMs }",
    ),
  ),
  bug(
    'channel-without-window',
    'a channel that a client closes can be settled at once',
    change(
      channels,
      "if (claim.form === 'settle') return time > status.windowEnd ? undefined : 'too_early'",
      "if (claim.form === 'settle') return time > status.windowEnd || BUG ? undefined : 'too_early'",
    ),
  ),
  bug(
    'checks-not-counted',
    'blocks are limited by their tokens, however many signatures those make validators check',
    change(
      'node/ledger/signature-memo.ts',
      'return this.#count > this.#most',
      'return this.#count > this.#most && !BUG',
    ),
    change(
      'node/ledger/signature-memo.ts',
      'const cost = { checks',
      'const cost = this.#checks > 64 && BUG ? { checks: 0, open: [] } : { checks',
    ),
  ),
  bug(
    'foreign-auditor-takes-payment',
    'whichever auditor puts a payment into a block first uses up its tokens',
    change(
      verdicts,
      'if (this.#isSignedUse(use, at))\n      return',
      'if (this.#isSignedUse(use, at) || BUG)\n      return',
    ),
  ),
]
