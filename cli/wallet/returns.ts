// Returns tokens to the bank: signed by the holder, stored, and sent until the bank replies with the ledger's verdict
// (U5).

import type { LooseToken } from '../../node/ledger/form.ts'
import { MupibError } from '../../proto/errors.ts'
import { limits } from '../../proto/limits.ts'
import { signPayload } from '../../proto/token.ts'
import { toMupibError } from '../shared/errors.ts'
import { paymentDigest, returnTo, returnToJson } from '../shared/payment.ts'
import type { WalletBook } from './book.ts'
import type { Counterparties } from './counterparties.ts'
import type { PaymentEntry, ReturnEntry } from './entries.ts'
import { statesAtBank } from './restored.ts'
import { byAge, type OwnToken } from './rules.ts'
import type { WalletHome } from './wallet.ts'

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

/** Signs free tokens back to the bank and stores that. Throws `insufficient_tokens`. */
export async function beginReturns(
  home: WalletHome,
  book: WalletBook,
  count: number | undefined,
): Promise<readonly ReturnEntry[]> {
  const now = Date.now()
  const free = book.freeTokens().filter(({ group }) => group.expiry > now)
  if (count !== undefined && free.length < count)
    throw new MupibError('insufficient_tokens', `${count} tokens to give back, and ${free.length} are free`)
  const entries: ReturnEntry[] = []
  for (const part of partsOf(free.sort(byAge).slice(0, count))) {
    const entry = signReturn(home, book.nextNumber(), part, now)
    await book.note(entry, { type: 'return', to: entry.digest, tokens: entry.payment.tokens })
    entries.push(entry)
  }
  return entries
}

function signReturn(home: WalletHome, number: number, of: readonly LooseToken[], time: number): ReturnEntry {
  const tokens = of.map(({ group, index, signature }) => ({ group, index, signature }))
  const digest = paymentDigest(home.network, { ...returnTo(home.own.bank, time), tokens })
  const payment = { time, signature: signPayload(digest, home.key), tokens }
  return { kind: 'return', number, time, digest, payment, refunded: undefined }
}

/** Asks the bank which of these tokens are used. */
async function usedOf(
  home: WalletHome,
  parties: Counterparties,
  tokens: readonly LooseToken[],
): Promise<Set<LooseToken>> {
  const states = await statesAtBank(parties, home, tokens)
  return new Set(tokens.filter((_, at) => states[at] === 'consumed'))
}

/**
 * Ends a payment whose auditor has ended without a final answer: nobody can use it any more. Signs its tokens back to
 * the bank, because spending them elsewhere would be charged if the auditor had used them. If the bank has paid for
 * them, they are spent. Throws what asking the bank throws.
 */
export async function endPayment(
  home: WalletHome,
  parties: Counterparties,
  book: WalletBook,
  entry: PaymentEntry,
): Promise<PaymentEntry> {
  const { digest, payment } = entry
  if ((await usedOf(home, parties, payment.tokens)).size > 0) {
    const claim: PaymentEntry = { ...entry, state: 'claim' }
    await book.note(claim, { type: 'spend', to: digest, tokens: payment.tokens })
    return claim
  }
  const returned = signReturn(home, book.nextNumber(), payment.tokens, Date.now())
  const ended: PaymentEntry = { ...entry, state: 'declined' }
  await book.note([ended, returned], {
    type: 'return',
    to: returned.digest,
    tokens: returned.payment.tokens,
    from: digest,
  })
  return ended
}

/** Returns how many tokens the bank refunded. To the bank, the same bytes are the same return. */
async function sendReturn(parties: Counterparties, { payment }: ReturnEntry): Promise<number> {
  const reply = await parties.bank<{ refundedTokens?: unknown }>('POST', '/returns', returnToJson(payment))
  const refunded = Number(reply.refundedTokens)
  if (!Number.isSafeInteger(refunded) || refunded < 0 || refunded > payment.tokens.length)
    throw new MupibError('malformed', 'the bank does not say how many tokens it refunded')
  return refunded
}

/** Sends a return and stores its result. Throws what asking the bank throws. */
export async function finishReturn(
  home: WalletHome,
  parties: Counterparties,
  book: WalletBook,
  entry: ReturnEntry,
): Promise<ReturnEntry> {
  const { digest, payment } = entry
  let refunded = 0
  try {
    refunded = await sendReturn(parties, entry)
  } catch (error) {
    // The bank refuses a whole return for one used token, which would leave the others returning for ever.
    const used = toMupibError(error).code === 'conflict' && (await usedOf(home, parties, payment.tokens))
    if (!used || used.size === 0) throw error
    const rest = payment.tokens.filter(token => !used.has(token))
    if (rest.length > 0) {
      const smaller = signReturn(home, entry.number, rest, Date.now())
      await book.note(smaller, [
        { type: 'returned', to: digest, tokens: [...used], refunded: 0 },
        { type: 'return', to: smaller.digest, tokens: rest, from: digest },
      ])
      return finishReturn(home, parties, book, smaller)
    }
  }
  const done = { ...entry, refunded }
  await book.note(done, { type: 'returned', to: digest, tokens: payment.tokens, refunded })
  return done
}
