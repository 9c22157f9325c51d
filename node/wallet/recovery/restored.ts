// Checks tokens after a restore (U6). The wallet cannot know what the original did after it was copied, so it asks
// auditor and bank. A token is free if no auditor has it in a payment, and the bank has neither refunded it nor paid
// for it.
//
// Both answer `POST /tokens/state` with `unknown`, `queued` or `consumed`, for the caller's own tokens only. An auditor
// that may still hear of lost payments says `unsure`. If the backup's auditor has ended, the wallet returns the tokens
// to the bank.
//
// `user restore` marks every free token as unchecked. The wallet pays with such a token only when
//
// 1. `timing.paymentMs` plus `timing.driftMs` have passed since the restore,
// 2. its present auditor, the auditor of the backup, and every other one that shows a payment of this wallet, say that
//    the token is in no payment, and
// 3. its bank says that the token was neither returned nor redeemed.
//
// Why: A backup does not know what was spent after it. Spending that again is double spending, which lowers the user's
// trust forever. The wait covers payments that were signed but not yet presented, because tills refuse a payment with a
// later deadline (`deadline_too_late`).
//
// Cost: A restored wallet cannot pay for ten minutes by default, nor until its bank and all auditors have answered.
//
// A wallet that finds its own folder to be an old copy reports `store_behind`, and continues in the same way.
//
// Limit: A wallet checks tokens only at the bank that its config names. Unchecked tokens of a former bank wait until
// the config names that bank again.
//
// Limit: An auditor can hide from a restored wallet the payments that it has not redeemed yet. The user then spends
// those tokens again, is charged, and cannot prove why. Likewise, the wallet has only its bank's word on which tokens
// are used, withdrawn or returned.
//
// Limit: If a wallet's clock is far ahead at a restore, the wallet waits until that time, unless the user sets the
// clock and restores again. If the clock is far behind, the wallet may not wait long enough for the payments of the
// lost wallet to expire.

import { MupibError } from '../../../proto/errors.ts'
import { serialText } from '../../../proto/payment/serial.ts'
import { isoTime } from '../../../proto/time.ts'
import type { LooseToken } from '../../../proto/token.ts'
import { auditorRequests } from '../../party/requests/auditor.ts'
import { bankRequests } from '../../party/requests/bank.ts'
import { partsOf } from '../../platform/runtime/parts.ts'
import type { WalletContext } from '../context.ts'
import { type OwnToken, type TokenId, tokenName } from '../rules.ts'
import { checkBankServes, issuerOf, isUnsigned } from '../state.ts'
import type { Restoration } from '../store.ts'
import { findAuditorsUsed } from './other-auditors.ts'

/** The most tokens that one request asks about. */
export const askedMax = 2_048

/**
 * What a bank or an auditor says about a token. `unknown`: it knows of no use. `unsure`: it knows of none, but has lost
 * its store. `queued`: the token is in an undecided payment. `consumed`: the token is used.
 */
const knownStates = ['unknown', 'unsure', 'queued', 'consumed'] as const
type Known = (typeof knownStates)[number]

/** Asks what happened to tokens of one bank. Returns their states in the same order. Throws what asking throws, and `malformed`. */
export async function statesAt(
  { home, parties }: WalletContext,
  party: 'bank' | 'auditor',
  tokens: readonly TokenId[],
  auditor = home.own.auditor,
): Promise<Known[]> {
  const { members } = home
  const states: Known[] = []
  for (const part of partsOf(tokens, askedMax)) {
    const serials = part.map(({ group, index }) => serialText(members, group.bank, group.publication, index))
    const body = { serials }
    const reply: { states?: Record<string, unknown> } =
      party === 'bank'
        ? await parties.bank(issuerOf(home, part), bankRequests.tokenStates({ body }))
        : await parties.auditor(auditor, auditorRequests.tokenStates({ body }))
    for (const serial of serials) {
      const answer = knownStates.find(known => known === reply.states?.[serial])
      if (!answer) throw new MupibError('malformed', `no state of token ${serial} in the answer`)
      states.push(answer)
    }
  }
  return states
}

/** Asks the bank which of these tokens are used. */
export async function usedOf<T extends LooseToken>(context: WalletContext, tokens: readonly T[]): Promise<Set<T>> {
  const states = await statesAt(context, 'bank', tokens)
  return new Set(tokens.filter((_, at) => states[at] === 'consumed'))
}

/** Writes off the unchecked tokens that the bank calls used. Throws what asking the bank throws. */
export async function dropUsed(context: WalletContext): Promise<void> {
  const { home, state } = context
  const epoch = state.keyEpochOf(home.own.bank)
  const used = [...(await usedOf(context, state.tokensIn('unchecked')))].filter(token => state.isUnchanged(token))
  const writeOff = state.store.putWriteOff({ ...epoch, tokens: used, auditors: state.auditorsToAsk })
  await state.apply({ type: 'check', free: [], used }, writeOff)
}

/**
 * Asks about all unchecked tokens, frees the unused ones, and writes off the used ones. Returns those that seem unused
 * but must go back to the bank, because a removed auditor may have used them, or their signatures fail. Throws
 * `too_early` while a payment from before the restore can still be presented, and if a party does not answer.
 */
export async function checkRestored(context: WalletContext, { restoredAt }: Restoration): Promise<OwnToken[]> {
  const { home, state } = context
  const unchecked = state.tokensIn('unchecked')
  if (unchecked.length === 0) return []
  checkBankServes(home)
  if (home.members.hasEnded('auditor', home.own.auditor))
    throw new MupibError('certificate_dead', `${home.own.auditor} was removed, and checks no tokens any more`, {
      hint: 'name your present auditor in config.json, and repeat this; if you have had no other: mupib user return --unchecked',
    })
  const { paymentMs, driftMs } = home.genesis.timing
  // The auditor judges deadlines by its own clock, which may be behind by `driftMs`.
  const surely = restoredAt + paymentMs + driftMs
  if (Date.now() <= surely)
    throw new MupibError('too_early', `payments from before the restore may run until ${isoTime(surely)}`, {
      hint: 'mupib user recover after that; until then these tokens pay for nothing',
      unchecked: unchecked.length,
    })
  await findAuditorsUsed(context)
  const auditors = state.auditorsToAsk
  const serving = auditors.filter(name => !home.members.hasEnded('auditor', name))
  const epoch = state.keyEpochOf(home.own.bank)
  const [atAuditors, atBank, payments] = await Promise.all([
    Promise.all(serving.map(name => statesAt(context, 'auditor', unchecked, name))),
    statesAt(context, 'bank', unchecked),
    state.strandedPayments(),
  ])
  // The store was found to be old again meanwhile. The answers may predate the original's last payments, so start over.
  if (state.restoration!.restoredAt !== restoredAt) return checkRestored(context, state.restoration!)
  const atAuditor = unchecked.map((_, at) => atAuditors.find(states => states[at] !== 'unknown')?.[at] ?? 'unknown')
  // If one of the auditors was removed, it may have used any of the tokens without the bank having paid for them.
  const doubted = serving.length < auditors.length ? unchecked : payments.flatMap(({ payment }) => payment.tokens)
  const stranded = new Set(doubted.map(tokenName))
  // Only the bank's answer writes a token off. If an auditor truly has used it, the bank says so too once it has paid.
  const used = unchecked.filter((token, at) => atBank[at] === 'consumed' && state.isUnchanged(token))
  const unused = unchecked.filter(
    (token, at) => atBank[at] === 'unknown' && atAuditor[at] === 'unknown' && state.isUnchanged(token),
  )
  // The ledger would charge the user for paying with a token that was damaged in the backup.
  const unfit = new Set(unused.filter(token => stranded.has(tokenName(token)) || isUnsigned(home, token)))
  const free = unused.filter(token => !unfit.has(token))
  if (free.length + used.length > 0)
    await state.apply({ type: 'check', free, used }, state.store.putWriteOff({ ...epoch, tokens: used, auditors }))
  if (atAuditor.some((answer, at) => answer === 'unsure' && atBank[at] === 'unknown'))
    throw new MupibError('too_early', `${serving.join(' or ')} may still hear of payments that its store lacks`, {
      hint: `mupib user recover again once the auditor has run for ${Math.ceil(paymentMs / 1_000)} s without a restart, and has reached its bank`,
    })
  return [...unfit]
}
