// Returns tokens to the bank. A return is signed and stored, and stays open until the bank replies with the ledger's
// verdict (U5).
//
// Limit: A return uploads all its tokens within one time limit, so it can time out on a slow line. `user recover` then sends
// one part at a time. If even that fails, the user has to return fewer than 2,048 tokens at once.

import { MupibError } from '../../proto/errors.ts'
import { counted } from '../../proto/formatting.ts'
import { limits } from '../../proto/limits.ts'
import { paymentDigest, returnTo, returnToJson } from '../../proto/payment/payment.ts'
import { type LooseToken, signPayload } from '../../proto/token.ts'
import { auditorRequests } from '../party/requests/auditor.ts'
import { bankRequests } from '../party/requests/bank.ts'
import { toMupibError } from '../platform/runtime/errors.ts'
import { atMost } from '../platform/runtime/timers.ts'
import type { WalletContext, WalletRecoveryHooks } from './context.ts'
import type { ReturnEntry, Withdrawal } from './entries.ts'
import type { Outcome } from './entry-runner.ts'
import type { WalletHome } from './home.ts'
import { newOrder } from './orders.ts'
import { byAge, type OwnToken } from './rules.ts'
import { issuerOf } from './state.ts'

/** Returns `count` of these tokens to the bank; all by default. Throws `insufficient_tokens`. */
export async function returnToBank(
  context: WalletContext,
  recovery: WalletRecoveryHooks,
  tokens: readonly OwnToken[],
  count?: number,
): Promise<readonly Outcome<ReturnEntry>[]> {
  const entries = await beginReturns(context, count, tokens)
  return Promise.all(entries.map(entry => context.runner.run(entry, () => finishReturn(context, recovery, entry))))
}

/** Splits tokens into parts that fit into one record each. */
function partsOf(tokens: readonly OwnToken[]): OwnToken[][] {
  const parts: { tokens: OwnToken[]; groups: Set<unknown> }[] = []
  for (const token of tokens) {
    const { group } = token
    let part = parts.find(
      ({ tokens: of, groups }) =>
        of.length < limits.blockTokens && (groups.has(group) || groups.size < limits.blockGroups),
    )
    if (!part) {
      part = { tokens: [], groups: new Set() }
      parts.push(part)
    }
    part.tokens.push(token)
    part.groups.add(group)
  }
  return parts.map(part => part.tokens)
}

/** Signs and stores returns for `count` of the tokens in `among`, or for all of them. Throws `insufficient_tokens`. */
export async function beginReturns(
  { home, state }: Pick<WalletContext, 'home' | 'state'>,
  count: number | undefined,
  among: readonly OwnToken[] = state.tokensIn('free'),
): Promise<readonly ReturnEntry[]> {
  const now = Date.now()
  const tokens = among.filter(({ group }) => group.expiry > now)
  if (count !== undefined && tokens.length < count)
    throw new MupibError(
      'insufficient_tokens',
      `${counted(count, 'token')} to give back, and ${tokens.length} are free`,
    )
  // A return of all tokens includes expired ones: only the ledger knows whether outages have extended their expiry
  // (E7).
  const overdue = count === undefined ? among.filter(({ group }) => group.expiry <= now) : []
  const parts = [...partsOf(tokens.sort(byAge).slice(0, count)), ...partsOf(overdue)]
  const entries = parts.map(part => signReturn(home, state.nextNumber(), part, now))
  if (entries.length === 0) return []
  // All returns are stored in one write. Between two writes, a payment could take the tokens of a later return.
  await state.record(
    entries,
    entries.map(({ digest, payment }) => ({ type: 'return', to: digest, tokens: payment.tokens })),
  )
  return entries
}

/** Signs a return. The same tokens and time, in milliseconds since 1970, give the same return. */
export function signReturn(home: WalletHome, number: number, of: readonly LooseToken[], time: number): ReturnEntry {
  const tokens = of.map(({ group, index, signature }) => ({ group, index, signature }))
  const digest = paymentDigest(home.network, { ...returnTo(issuerOf(home, tokens), time), tokens })
  const payment = { time, signature: signPayload(digest, home.key), tokens }
  return { kind: 'return', number, time, digest, payment, refunded: undefined }
}

/** How long a return waits for the auditor, in milliseconds. A silent auditor must not hold back a user's money. */
const auditorWaitMs = 1_000

type Counts = Record<'refunded' | 'credited', number>

/** Sends a return, and returns for how many tokens the account has got money. Idempotent: the bank recognizes a return by its bytes. */
async function sendReturn({ home, parties }: WalletContext, bank: string, { payment }: ReturnEntry): Promise<Counts> {
  const body = returnToJson(payment)
  const reply = await parties.bank<Record<string, unknown>>(bank, bankRequests.returnTokens({ body }))
  const [refunded, credited] = [Number(reply.refundedTokens), Number(reply.creditedTokens ?? 0)]
  const isCount = (count: number): boolean => Number.isSafeInteger(count) && count >= 0
  if (!isCount(refunded) || !isCount(credited) || refunded + credited > payment.tokens.length)
    throw new MupibError('malformed', 'the bank does not say how many tokens it refunded')
  // From now on the auditor declines these tokens if an old copy of this wallet pays with them. It hears of the return
  // only after the bank, because the tokens of a return that never arrives are still good in a restored wallet.
  const showToAuditor = async (): Promise<unknown> =>
    parties.auditor(home.own.auditor, auditorRequests.noteReturn({ body }))
  await atMost(auditorWaitMs, showToAuditor()).catch(() => {})
  return { refunded, credited }
}

/**
 * How many returns one attempt sends at most. Without a limit, a bank could call one more token used each time, and
 * make the wallet send a return for every token.
 */
const roundsMax = 3

/** Sends a return and stores its result. Throws what asking the bank throws. */
export async function finishReturn(
  context: WalletContext,
  recovery: WalletRecoveryHooks,
  entry: ReturnEntry,
  round = 1,
): Promise<ReturnEntry> {
  const { home, state } = context
  const { digest, payment } = entry
  const bank = state.bankOf(entry)
  const epoch = state.keyEpochOf(bank)
  let counts: Counts = { refunded: 0, credited: 0 }
  try {
    // The ledger decides no return of a removed bank, so its tokens are lost and nothing is sent.
    if (!home.members.hasEnded('bank', bank)) counts = await sendReturn(context, bank, entry)
  } catch (error) {
    const smaller = round < roundsMax && (await recovery.shrinkReturn(entry, epoch, toMupibError(error)))
    if (!smaller) throw error
    return smaller.refunded === undefined ? finishReturn(context, recovery, smaller, round + 1) : smaller
  }
  const { refunded, credited } = counts
  const done = { ...entry, refunded, ...(credited > 0 && { credited }) }
  const { tokens } = payment
  const writeOff = state.store.putWriteOff({ ...epoch, returnedAt: payment.time, tokens })
  const orders = refunded === tokens.length ? changeOrders(context, entry, bank) : []
  await state.record(
    [done, ...orders],
    { type: 'returned', to: digest, tokens, refunded: refunded + credited },
    writeOff,
  )
  return done
}

/**
 * Returns the orders that follow a return for change (U13). A return from before a restore has none: the original wallet
 * may have placed them already. Its money stays in the account.
 */
function changeOrders(context: WalletContext, { change = [], time }: ReturnEntry, bank: string): Withdrawal[] {
  if (context.state.freeOrUnchecked(time) === 'unchecked' || bank !== context.home.own.bank) return []
  return change.map(lot => ({ ...newOrder(context, bank, lot), isChange: true }))
}
