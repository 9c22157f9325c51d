// What a wallet decides by itself, without clock, store or network.
// U1 A token is in one state: free, unchecked (after a restore), pledged to a payment, or returning to the bank. Then
//    it is gone.
// U2 A payment takes free tokens that add up to exactly its price, none of which the vendor may refuse before the
//    payment's deadline. Large values go first, and of each value those that expire first.
// U3 Pledged tokens become free again only when the auditor signs `declined` or `not_queued`, and not before the time
//    in that statement. Nothing that a vendor says frees them.
// U4 A payment is spent if the auditor approved it or the vendor signed a delivery. Without the vendor's receipt it
//    stays open, as paid without a receipt. If the auditor has lost the approval or a thief has forged it, and the auditor
//    then rejects the payment, the tokens come back to the wallet.
//    If the auditor was removed, nobody can present the payment any more, and its tokens go back to the bank. They
//    never become free, not even after the checks of U6.
// U5 Tokens on their way back to the bank never become free again. The bank's answer removes them. If it refuses
//    a return because some were used or damaged, the others go back in a new one. Only those that the auditor has in a
//    payment become unchecked instead. After a use, the store counts as an old copy, unless only a former bank reports it.
// U6 A restored wallet, or one whose store is an old copy, pays with no token until its bank and its auditors have said
//    that they know of no use of it. Their answers count only once every payment signed before the restore is past
//    its deadline. The same holds for tokens that become free or arrive through a payment or order begun before the
//    restore. Only the bank's answer writes off an unchecked token, and the user may return it whatever the auditor
//    says. A store also counts as an old copy once the auditor has declined a payment as `token_spent`.
// U7 A token arrives once, and all tokens of a publication agree in what they share, whatever the bank sends.
// U8 A wallet spends and returns only tokens of the bank that it names now. Tokens of a former bank stay as they are.
//    Orders and returns that are open with a former bank are finished there.
// U9 A thief of the bank's key can answer in its name. So after each revocation of one of its keys, the wallet asks the
//    bank again about the tokens that it wrote off on the bank's word (U4 to U6). Those that are not used come back,
//    either unchecked or in a return.
// U10 A payment for an HTTP call goes only to the server that was called. About one that is left open, the wallet asks the
//    auditor alone, because a till that got the payment in another way would charge for a call that has failed.
// The paywall defines U11 and U12, in stored-calls.ts and spending.ts of node/extensions/paywall/buyer.
// U13 A wallet that cannot pay a price exactly returns tokens, and orders others of the same worth. It stores those orders
//    in the write that ends the return, and only if the bank has refunded every token. So change is ordered once, and
//    takes nothing else from the account.
// U14 Before a payment, a wallet with denominations returns the tokens that are past their pay-by date.
// U15 A wallet takes the tokens that its bank has published, because the ledger judges them by their hashes alone. Vendors
//    also want the bank's signature. The wallet checks that in its first payment after it opens, and in each payment that
//    fails. Once it has found a false one, it checks every payment before it signs, and returns all tokens with false signatures.
//    It does not top up while such a return is open.

import type { Digest } from '../../proto/crypto/hash.ts'
import { assert } from '../../proto/errors.ts'
import { type AnswerName, isGivenUp, type Receipt } from '../../proto/statements.ts'
import type { LooseToken } from '../../proto/token.ts'

export type TokenState =
  | { readonly kind: 'free' }
  | { readonly kind: 'unchecked' }
  | { readonly kind: 'pledged'; readonly to: Digest }
  | { readonly kind: 'returning'; readonly to: Digest }

/** A token in the wallet. */
export interface OwnToken extends LooseToken {
  readonly state: TokenState
}

/** Says which token is meant, without its signature. */
export type TokenId = Pick<LooseToken, 'group' | 'index'>

/** Names a token within a wallet: bank, publication, index. */
export type TokenName = string

export const tokenName = ({ group, index }: TokenId): TokenName => `${group.bank}-${group.publication}-${index}`

/** Returns the sum of the values of tokens, or of runs of them, in minor units. */
export const worthOf = (tokens: readonly (TokenId & { readonly count?: number })[]): bigint =>
  tokens.reduce((sum, { group, count = 1 }) => sum + group.value * BigInt(count), 0n)

/** Events that change the state of tokens. */
export type WalletEvent =
  | { readonly type: 'receive'; readonly tokens: readonly LooseToken[]; readonly as: 'free' | 'unchecked' }
  | {
      readonly type: 'free'
      readonly to: Digest
      readonly tokens: readonly LooseToken[]
      readonly as: 'free' | 'unchecked'
    }
  | { readonly type: 'pledge' | 'spend'; readonly to: Digest; readonly tokens: readonly LooseToken[] }
  | {
      readonly type: 'return'
      readonly to: Digest
      readonly tokens: readonly LooseToken[]
      /** The payment or earlier return that has the tokens; omitted if none has. */
      readonly from?: Digest
    }
  | {
      readonly type: 'returned'
      readonly to: Digest
      readonly tokens: readonly LooseToken[]
      readonly refunded: number
    }
  | { readonly type: 'doubt'; readonly tokens: readonly TokenId[]; readonly from?: Digest }
  | { readonly type: 'check'; readonly free: readonly LooseToken[]; readonly used: readonly LooseToken[] }

/** A token's next state; undefined if it is gone. */
export interface TokenChange {
  readonly token: TokenId
  readonly state: TokenState | undefined
}

/** Total numbers of tokens received and gone. A token that comes back (U4, U9) counts as received again. */
export interface TokenTotals {
  readonly received: number
  readonly spent: number
  readonly returned: number
  /** Returned without a refund or an expiry credit, or found to be used after a restore. */
  readonly lost: number
}

export const noTotals: TokenTotals = { received: 0, spent: 0, returned: 0, lost: 0 }

interface Tokens {
  stateOf(token: TokenId): TokenState | undefined
}

const isPledgedTo =
  (payment: Digest) =>
  (state: TokenState): boolean =>
    state.kind === 'pledged' && state.to === payment

/** Tests whether a token is in this payment or return or, for undefined, in none. */
const belongsTo =
  (owner: Digest | undefined) =>
  (state: TokenState): boolean =>
    ('to' in state ? state.to : undefined) === owner

function changed(
  tokens: Tokens,
  which: readonly TokenId[],
  from: (state: TokenState) => boolean,
  state: TokenState | undefined,
): TokenChange[] {
  return which.map(token => {
    const before = tokens.stateOf(token)
    assert(before && from(before), `token ${tokenName(token)} is not in the state that this begins with`)
    return { token, state }
  })
}

/** Returns what an event does to tokens (U1). If it cannot happen in their state, that is a bug. */
export function changesOf(tokens: Tokens, event: WalletEvent): TokenChange[] {
  switch (event.type) {
    case 'receive':
      return event.tokens.map(token => {
        assert(!tokens.stateOf(token), `token ${tokenName(token)} is there already`)
        return { token, state: { kind: event.as } }
      })
    case 'pledge':
      return changed(tokens, event.tokens, ({ kind }) => kind === 'free', { kind: 'pledged', to: event.to })
    case 'return':
      return changed(tokens, event.tokens, belongsTo(event.from), { kind: 'returning', to: event.to })
    case 'doubt':
      return changed(tokens, event.tokens, belongsTo(event.from), { kind: 'unchecked' })
    case 'spend':
      return changed(tokens, event.tokens, isPledgedTo(event.to), undefined)
    case 'free':
      return changed(tokens, event.tokens, isPledgedTo(event.to), { kind: event.as })
    case 'returned': {
      const isReturning = (state: TokenState): boolean => state.kind === 'returning' && state.to === event.to
      return changed(tokens, event.tokens, isReturning, undefined)
    }
    case 'check': {
      const isUnchecked = ({ kind }: TokenState): boolean => kind === 'unchecked'
      return [
        ...changed(tokens, event.free, isUnchecked, { kind: 'free' }),
        ...changed(tokens, event.used, isUnchecked, undefined),
      ]
    }
  }
}

/** Returns the totals after an event. The wallet always holds received − spent − returned − lost. */
export function totalsAfter(totals: TokenTotals, event: WalletEvent): TokenTotals {
  switch (event.type) {
    case 'receive':
      return { ...totals, received: totals.received + event.tokens.length }
    case 'spend':
      return { ...totals, spent: totals.spent + event.tokens.length }
    case 'returned': {
      const lost = totals.lost + event.tokens.length - event.refunded
      return { ...totals, returned: totals.returned + event.refunded, lost }
    }
    case 'check':
      return { ...totals, lost: totals.lost + event.used.length }
    default:
      return totals
  }
}

/** Sorts tokens that expire first to the front, and keeps those issued together adjacent. */
export function byAge(a: TokenId, b: TokenId): number {
  return a.group.payBy - b.group.payBy || a.group.publication - b.group.publication || a.index - b.index
}

/** What a wallet knows about a payment after an answer. */
export interface AnswerFacts {
  readonly answer: AnswerName | undefined
  readonly outcome: Receipt['outcome'] | undefined
}

/** `claim` is the name that stores and JSON have for "paid without a receipt". It has nothing to do with channels. */
export type PaymentState = 'open' | 'delivered' | 'declined' | 'claim'

/** Returns whether a payment's tokens are spent, and the vendor's receipt is missing (U4). */
export const lacksReceipt = (state: PaymentState): boolean => state === 'claim'

export const isPaid = (state: PaymentState): boolean => state === 'delivered' || lacksReceipt(state)

/** Returns the state of a payment (U3, U4). */
export function paymentState({ answer, outcome }: AnswerFacts): PaymentState {
  if (outcome === 'delivered') return 'delivered'
  if (answer === 'approved') return 'claim'
  return answer && isGivenUp(answer) ? 'declined' : 'open'
}

/** Returns what happens to the pledged tokens of a payment that reaches this state. */
export function eventOf(state: PaymentState): 'spend' | 'free' | undefined {
  if (state === 'open') return undefined
  return state === 'declined' ? 'free' : 'spend'
}

/** What a user does about a payment that the auditor has declined as `token_spent` (U6). */
export const copyHint = 'another copy of this wallet has spent these tokens: stop that one, then run mupib user recover'
