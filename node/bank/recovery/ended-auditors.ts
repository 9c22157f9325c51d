// After a bank has lost its store, auditors present their token blocks again. An auditor that has ended does not, so
// the operator has the bank redeem its blocks from the ledger. That money pays the auditor's vendors, and the bank can
// again tell restored wallets which tokens are used.

import { MupibError } from '../../../proto/errors.ts'
import { verifyPayload } from '../../../proto/token.ts'
import { encodeRecordAnswer } from '../../../proto/wire/client-messages.ts'
import type { LedgerClient, VerifiedAnswer } from '../../common/ledger-client/types.ts'
import type { Context } from '../context.ts'
import type { Redemptions } from '../tokens/redemption.ts'

/** A stretch of the ledger that was searched, and what was paid in it for the first time. */
export interface RedeemedStretch {
  /** The last height that was searched. The search is complete once it equals the ledger's `height`. */
  readonly reached: number
  readonly height: number
  readonly blocks: number
  /** In minor units. */
  readonly amount: bigint
}

/** For how long one call reads the ledger, in milliseconds. */
const stretchMs = 5_000

/** Returns whether the bank has yet to pay this auditor for a token block. */
function isDue(
  { home, accounts }: Context,
  auditor: string,
  { digest, verdict, transactions }: VerifiedAnswer,
): boolean {
  const { members, name } = home
  const { signer, user, refusal } = verdict
  if (!user || refusal !== undefined || members.ofCertificate(signer)?.name !== auditor || accounts.redemption(digest))
    return false
  return transactions.some(
    ({ tokens, payload, signature }) =>
      tokens.some(({ use, bank }) => use === 'consumed' && members.bankOf(bank)?.name === name) &&
      verifyPayload(payload, user.key, signature),
  )
}

/**
 * Redeems an ended auditor's token blocks above a height, for some seconds. Idempotent. Throws
 * `not_admitted`, `bad_input` if the auditor has not ended, and like `Redemptions.redeem`.
 */
export async function redeemEnded(
  context: Context,
  client: LedgerClient,
  redemptions: Redemptions,
  { auditor, after }: { readonly auditor: string; readonly after: number },
): Promise<RedeemedStretch> {
  if (!context.home.members.named('auditor', auditor).hasEnded)
    throw new MupibError('bad_input', `${auditor} has not ended, and redeems by itself`, {
      hint: 'mupib auditor flush',
    })
  const stretch = { reached: after, height: await client.height(), blocks: 0, amount: 0n }
  const endsAt = performance.now() + stretchMs
  for await (const { height, answers } of client.follow(after + 1, ['tokenBlock'], new AbortController().signal)) {
    const due = answers.filter(one => isDue(context, auditor, one)).map(({ answer }) => encodeRecordAnswer(answer))
    const results = due.length > 0 ? (await redemptions.redeem(due, 'operator')).results : []
    for (const { amount } of results.filter(({ state }) => state === 'redeemed')) {
      stretch.blocks += 1
      stretch.amount += amount
    }
    stretch.reached = height
    if (height >= stretch.height || performance.now() > endsAt) break
  }
  return stretch
}
