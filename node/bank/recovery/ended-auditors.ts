// After a bank has lost its store, auditors present their token blocks again. An auditor that has ended does not, so
// the operator has the bank redeem its blocks from the ledger. That money pays the auditor's vendors, and the bank can
// again tell restored wallets which tokens are used.
//
// Finding those blocks means reading all token blocks, so the bank does it only on `bank redeem-ended`.

import { MupibError } from '../../../proto/errors.ts'
import { verifyPayload } from '../../../proto/token.ts'
import { encodeRecordAnswer } from '../../../proto/wire/client-messages.ts'
import { isPruned } from '../../party/ledger-client/answers.ts'
import type { LedgerClient, VerifiedAnswer } from '../../party/ledger-client/types.ts'
import type { BankContext } from '../context.ts'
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

/** Returns whether a record is a token block of this auditor that the bank has not paid for. */
const isUnredeemed = ({ home, accounts }: BankContext, auditor: string, { digest, verdict }: VerifiedAnswer): boolean =>
  verdict.refusal === undefined &&
  home.members.ofCertificate(verdict.signer)?.name === auditor &&
  !accounts.redemption(digest)

/** Returns whether a token block has consumed tokens of this bank, in a payment that their holder has signed. */
const isDue = ({ home: { members, name } }: BankContext, { verdict, transactions }: VerifiedAnswer): boolean =>
  transactions.some(
    ({ tokens, payload, signature }) =>
      tokens.some(({ use, bank }) => use === 'consumed' && members.bankOf(bank)?.name === name) &&
      verifyPayload(payload, verdict.user!.key, signature),
  )

/** Adds the payments to an answer that lacks them. Throws `pruned` if that takes an archive, and `unreachable`. */
async function withPayments(client: LedgerClient, answer: VerifiedAnswer): Promise<VerifiedAnswer> {
  const whole = isPruned(answer) ? await client.lookUp(answer.digest) : answer
  if (!whole) throw new MupibError('unreachable', `no validator shows the payments of record ${answer.digest}`)
  return whole
}

/**
 * Redeems an ended auditor's token blocks above a height, for some seconds. Idempotent. Throws
 * `not_admitted`, `bad_input` if the auditor has not ended, `pruned`, and like `Redemptions.redeem`.
 */
export async function redeemEnded(
  context: BankContext,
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
  // Following takes f + 1 validators, and one archive is enough for the payments of the few blocks that matter.
  const batches = client.follow(after + 1, ['tokenBlock'], new AbortController().signal, { payments: false })
  for await (const { height, answers } of batches) {
    const unredeemed = answers.filter(one => isUnredeemed(context, auditor, one))
    const whole = await Promise.all(unredeemed.map(one => withPayments(client, one)))
    const due = whole.filter(one => isDue(context, one)).map(({ answer }) => encodeRecordAnswer(answer))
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
