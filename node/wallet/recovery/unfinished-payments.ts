// Gets the money out of payments that cannot end in the ordinary way, because the auditor has lost its approval, a
// thief has forged it, or the auditor was removed (U4).
//
// Limit: If a wallet holds an approval that the auditor has lost, and no receipt, it counts the payment as paid for as
// long as the till is away. `user recover` frees the tokens only after the till has presented the payment again and the
// auditor has declined it.

import { bytesEqual } from '../../../proto/bytes.ts'
import { readAuthorization } from '../../../proto/payment/authorization.ts'
import { presentedToJson } from '../../../proto/payment/payment.ts'
import { isGivenUp } from '../../../proto/statements.ts'
import { auditorRequests } from '../../party/requests/auditor.ts'
import type { WalletContext } from '../context.ts'
import type { PaymentEntry } from '../entries.ts'
import { type VendorReply, waitForRejection } from '../payments.ts'
import { signReturn } from '../returns.ts'
import { usedOf } from './restored.ts'

/**
 * Puts the tokens of a payment without a receipt back into the wallet if the auditor now rejects it, because it has
 * lost the approval or never gave it (U4). Normally this only reads the payment's status: an inquiry would make an auditor with
 * an old store reject a sale that may have been delivered. The wallet inquires only if a thief may have signed the
 * approval and the vendor says that it has delivered nothing.
 */
export async function takeBackTokens(
  { home, state, parties, news }: WalletContext,
  entry: PaymentEntry,
  isUnsold: boolean,
): Promise<PaymentEntry> {
  const { digest, payment } = entry
  const approval = entry.authorization?.statement
  const mayBeForged = approval !== undefined && home.members.isRevoked(approval.signer)
  const isInBlock = approval?.block !== 0 && !mayBeForged
  if (isInBlock || !bytesEqual(payment.holder, home.key.publicKey)) return entry
  const reply: VendorReply =
    mayBeForged && isUnsold
      ? await parties.auditor(payment.auditor, auditorRequests.inquire({ body: presentedToJson(payment) }))
      : await parties.auditor(payment.auditor, auditorRequests.authorization({ digest }))
  const authorization = await news.read(() => readAuthorization(reply.authorization, home, payment.auditor, digest))
  const { answer, block, time } = authorization.statement
  if (!isGivenUp(answer) || block !== 0) return entry
  await waitForRejection(home, time)
  await state.store.loadGroups()
  // A restored wallet may lack the group of an expired token, because backups leave those out.
  const tokens = payment.tokens.filter(({ group }) => state.store.group(group.bank, group.publication))
  const declined: PaymentEntry = { ...entry, authorization, state: 'declined' }
  await state.record(declined, { type: 'receive', tokens, as: state.freeOrUnchecked(entry.time) })
  return declined
}

/**
 * Ends a payment whose auditor was removed before it gave a final answer, so that nobody can present it any more. If
 * the bank has paid for all its tokens, they are spent. Otherwise they go back to the bank: if the auditor had used
 * them, the user would be charged for spending them elsewhere. Throws what asking the bank throws.
 */
export async function endStrandedPayment(context: WalletContext, entry: PaymentEntry): Promise<PaymentEntry> {
  const { home, state } = context
  const { digest, payment } = entry
  const canAsk = !home.members.hasEnded('bank', state.bankOf(entry))
  const epoch = state.keyEpochOf(state.bankOf(entry))
  if (canAsk && (await usedOf(context, payment.tokens)).size === payment.tokens.length) {
    const paid: PaymentEntry = { ...entry, state: 'claim' }
    const { tokens, auditor } = payment
    // The write-off records what the code below would have done with the tokens, in case a thief gave this answer (U9).
    const otherwise =
      state.freeOrUnchecked(entry.time) === 'free'
        ? { returnedAt: Date.now() }
        : { auditors: [...state.auditorsToAsk, auditor] }
    await state.record(
      paid,
      { type: 'spend', to: digest, tokens },
      state.store.putWriteOff({ ...epoch, tokens, ...otherwise }),
    )
    return paid
  }
  const ended: PaymentEntry = { ...entry, state: 'declined' }
  // The original wallet may have freed these tokens, and spent them through another auditor (U6).
  if (state.freeOrUnchecked(entry.time) === 'unchecked') {
    await state.record(ended, { type: 'doubt', tokens: payment.tokens, from: digest })
    return ended
  }
  const returned = signReturn(home, state.nextNumber(), payment.tokens, Date.now())
  await state.record([ended, returned], {
    type: 'return',
    to: returned.digest,
    tokens: returned.payment.tokens,
    from: digest,
  })
  return ended
}
