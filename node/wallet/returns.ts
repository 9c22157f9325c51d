// Returns tokens to the bank: signed by the holder, stored, and sent until the bank replies with the ledger's verdict
// (U5).

import { MupibError } from '../../proto/errors.ts'
import { limits } from '../../proto/limits.ts'
import { paymentDigest, returnTo, returnToJson } from '../../proto/payment/payment.ts'
import type { LooseToken } from '../../proto/token.ts'
import { signPayload } from '../../proto/token.ts'
import { toMupibError } from '../common/runtime/errors.ts'
import type { WriteOp } from '../common/storage/database.ts'
import type { PaymentEntry, ReturnEntry } from './entries.ts'
import { statesAt } from './recovery/restored.ts'
import { byAge, type OwnToken, type WalletEvent } from './rules.ts'
import { issuerOf } from './state.ts'
import type { WalletContext, WalletHome } from './wallet.ts'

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

/** Signs tokens back to the bank and stores that: `count` of them, or all; by default of the free ones. Throws `insufficient_tokens`. */
export async function beginReturns(
  { home, book }: Pick<WalletContext, 'home' | 'book'>,
  count: number | undefined,
  among: readonly OwnToken[] = book.tokensIn('free'),
): Promise<readonly ReturnEntry[]> {
  const now = Date.now()
  const tokens = among.filter(({ group }) => group.expiry > now)
  if (count !== undefined && tokens.length < count)
    throw new MupibError('insufficient_tokens', `${count} tokens to give back, and ${tokens.length} are free`)
  // only the ledger knows by how much outages have extended an expiry (E7)
  const overdue = count === undefined ? among.filter(({ group }) => group.expiry <= now) : []
  const parts = [...partsOf(tokens.sort(byAge).slice(0, count)), ...partsOf(overdue)]
  const entries = parts.map(part => signReturn(home, book.nextNumber(), part, now))
  if (entries.length === 0) return []
  // all at once: between two writes, a payment could take tokens of a later part
  await book.note(
    entries,
    entries.map(({ digest, payment }) => ({ type: 'return', to: digest, tokens: payment.tokens })),
  )
  return entries
}

/** Forgets the unchecked tokens that the bank knows as used. Throws what asking it throws. */
export async function dropUsed(context: WalletContext): Promise<void> {
  const { home, book } = context
  const word = book.wordOf(home.own.bank)
  const used = [...(await usedOf(context, book.tokensIn('unchecked')))].filter(token => book.isUnchanged(token))
  const writeOff = book.store.putWriteOff({ ...word, tokens: used, auditors: book.auditorsToAsk })
  await book.apply({ type: 'check', free: [], used }, writeOff)
}

/** Signs tokens back to their bank. The same tokens and time, in milliseconds since 1970, give the same return. */
export function signReturn(home: WalletHome, number: number, of: readonly LooseToken[], time: number): ReturnEntry {
  const tokens = of.map(({ group, index, signature }) => ({ group, index, signature }))
  const digest = paymentDigest(home.network, { ...returnTo(issuerOf(home, tokens), time), tokens })
  const payment = { time, signature: signPayload(digest, home.key), tokens }
  return { kind: 'return', number, time, digest, payment, refunded: undefined }
}

/** Asks the bank which of these tokens are used. */
async function usedOf<T extends LooseToken>(context: WalletContext, tokens: readonly T[]): Promise<Set<T>> {
  const states = await statesAt(context, 'bank', tokens)
  return new Set(tokens.filter((_, at) => states[at] === 'consumed'))
}

/**
 * Ends a payment whose auditor has ended without a final answer: nobody can use it any more. Signs its tokens back to
 * the bank, because spending them elsewhere would be charged if the auditor had used them. If the bank has paid for
 * all of them, they are spent. Throws what asking the bank throws.
 */
export async function endPayment(context: WalletContext, entry: PaymentEntry): Promise<PaymentEntry> {
  const { home, book } = context
  const { digest, payment } = entry
  const canAsk = !home.members.hasEnded('bank', book.bankOf(entry))
  const word = book.wordOf(book.bankOf(entry))
  if (canAsk && (await usedOf(context, payment.tokens)).size === payment.tokens.length) {
    const claim: PaymentEntry = { ...entry, state: 'claim' }
    const { tokens, auditor } = payment
    // what would have become of them below
    const otherwise =
      book.surenessOf(entry.time) === 'free'
        ? { returnedAt: Date.now() }
        : { auditors: [...book.auditorsToAsk, auditor] }
    await book.note(
      claim,
      { type: 'spend', to: digest, tokens },
      book.store.putWriteOff({ ...word, tokens, ...otherwise }),
    )
    return claim
  }
  const ended: PaymentEntry = { ...entry, state: 'declined' }
  // U6: the original wallet may have got them back, and spent them through another auditor
  if (book.surenessOf(entry.time) === 'unchecked') {
    await book.note(ended, { type: 'doubt', tokens: payment.tokens, from: digest })
    return ended
  }
  const returned = signReturn(home, book.nextNumber(), payment.tokens, Date.now())
  await book.note([ended, returned], {
    type: 'return',
    to: returned.digest,
    tokens: returned.payment.tokens,
    from: digest,
  })
  return ended
}

/** Returns how many tokens the bank refunded. To the bank, the same bytes are the same return. */
async function sendReturn({ parties }: WalletContext, bank: string, { payment }: ReturnEntry): Promise<number> {
  const reply = await parties.bank<{ refundedTokens?: unknown }>(bank, 'POST', '/returns', returnToJson(payment))
  const refunded = Number(reply.refundedTokens)
  if (!Number.isSafeInteger(refunded) || refunded < 0 || refunded > payment.tokens.length)
    throw new MupibError('malformed', 'the bank does not say how many tokens it refunded')
  return refunded
}

/** How many returns one attempt sends. A bank could have one sent for every token, by calling one of them used each time. */
const roundsMax = 3

/** Sends a return and stores its result. Throws what asking the bank throws. */
export async function finishReturn(context: WalletContext, entry: ReturnEntry, round = 1): Promise<ReturnEntry> {
  const { home, book } = context
  const { digest, payment } = entry
  const bank = book.bankOf(entry)
  const word = { ...book.wordOf(bank), returnedAt: payment.time }
  let refunded = 0
  try {
    // a bank that was removed gets no verdict any more, and nobody takes its tokens
    if (!home.members.hasEnded('bank', bank)) refunded = await sendReturn(context, bank, entry)
  } catch (error) {
    // The bank refuses a whole return for one used token, which would leave the others returning for ever.
    const used = round < roundsMax && toMupibError(error).code === 'conflict' && (await usedOf(context, payment.tokens))
    if (!used || used.size === 0) throw error
    const rest = await returnRest(context, entry, used, book.store.putWriteOff({ ...word, tokens: [...used] }))
    return rest.refunded === undefined ? finishReturn(context, rest, round + 1) : rest
  }
  const done = { ...entry, refunded }
  const { tokens } = payment
  await book.note(done, { type: 'returned', to: digest, tokens, refunded }, book.store.putWriteOff({ ...word, tokens }))
  return done
}

/** Replaces a return that the bank refused for its used tokens (U5). */
async function returnRest(
  context: WalletContext,
  entry: ReturnEntry,
  used: ReadonlySet<LooseToken>,
  writeOff: readonly WriteOp[],
): Promise<ReturnEntry> {
  const { home, book } = context
  const { digest, payment } = entry
  const unused = payment.tokens.filter(token => !used.has(token))
  // A silent or unsure auditor holds nothing back.
  const states = await statesAt(context, 'auditor', unused).catch(() => unused.map(() => 'unknown'))
  const isSpent = states.map(state => state === 'queued' || state === 'consumed')
  const rest = unused.filter((_, at) => !isSpent[at])
  const spent = unused.filter((_, at) => isSpent[at])
  // A store that missed one use may have missed others. A former bank's word alone must not stop the wallet.
  if (spent.length > 0 || book.bankOf(entry) === home.own.bank) await book.doubt(Date.now())
  const events: WalletEvent[] = [
    { type: 'returned', to: digest, tokens: [...used], refunded: 0 },
    { type: 'doubt', tokens: spent, from: digest },
  ]
  if (rest.length === 0) {
    const done = { ...entry, refunded: 0 }
    await book.note(done, events, writeOff)
    return done
  }
  const smaller = signReturn(home, entry.number, rest, Date.now())
  await book.note(smaller, [...events, { type: 'return', to: smaller.digest, tokens: rest, from: digest }], writeOff)
  return smaller
}
