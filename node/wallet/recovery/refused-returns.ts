// A bank refuses a whole return if one of its tokens is used, or was damaged in a backup. The wallet then signs a smaller
// return, because the other tokens would otherwise never leave the state `returning` (U5).

import type { MupibError } from '../../../proto/errors.ts'
import type { LooseToken } from '../../../proto/token.ts'
import type { WalletContext } from '../context.ts'
import type { KeyEpoch, ReturnEntry } from '../entries.ts'
import { signReturn } from '../returns.ts'
import type { WalletEvent } from '../rules.ts'
import { isUnsigned } from '../state.ts'
import { statesAt, usedOf } from './restored.ts'

/** Returns the tokens because of which the bank has refused a return. Throws what asking the bank throws. */
async function refusedOf(
  context: WalletContext,
  tokens: readonly LooseToken[],
  { code }: MupibError,
): Promise<Set<LooseToken>> {
  if (code === 'conflict') return usedOf(context, tokens)
  return new Set(code === 'not_found' ? tokens.filter(token => isUnsigned(context.home, token)) : [])
}

/** See `WalletRecoveryHooks.shrinkReturn`. Throws what asking the bank throws. */
export async function shrinkReturn(
  context: WalletContext,
  entry: ReturnEntry,
  epoch: KeyEpoch,
  refusal: MupibError,
): Promise<ReturnEntry | undefined> {
  const { home, state } = context
  const { digest, payment } = entry
  const refused = await refusedOf(context, payment.tokens, refusal)
  if (refused.size === 0) return undefined
  const writeOff = state.store.putWriteOff({ ...epoch, returnedAt: payment.time, tokens: [...refused] })
  const unused = payment.tokens.filter(token => !refused.has(token))
  // If the auditor is silent or unsure, the tokens stay in the return. It must not be able to hold them back.
  const states = await statesAt(context, 'auditor', unused).catch(() => unused.map(() => 'unknown'))
  const isSpent = states.map(answer => answer === 'queued' || answer === 'consumed')
  const rest = unused.filter((_, at) => !isSpent[at])
  const spent = unused.filter((_, at) => isSpent[at])
  // A store that has missed one use of a token may have missed others, so it counts as an old copy. The exception is a
  // use that only a former bank reports: that bank must not be able to stop the wallet.
  const hasMissedUse = refusal.code === 'conflict' && state.bankOf(entry) === home.own.bank
  if (spent.length > 0 || hasMissedUse) await state.treatAsRestored(Date.now())
  const events: WalletEvent[] = [
    { type: 'returned', to: digest, tokens: [...refused], refunded: 0 },
    { type: 'doubt', tokens: spent, from: digest },
  ]
  if (rest.length === 0) {
    const done = { ...entry, refunded: 0 }
    await state.record(done, events, writeOff)
    return done
  }
  // A command's attempt finds its entry by number and time, so the entry keeps both.
  const smaller = { ...signReturn(home, entry.number, rest, Date.now()), time: entry.time }
  await state.record(smaller, [...events, { type: 'return', to: smaller.digest, tokens: rest, from: digest }], writeOff)
  return smaller
}
