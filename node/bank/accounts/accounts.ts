// The bank's double-entry books, without clock, store or network.
// BA1 Every event is one numbered entry whose postings sum to 0, so all balances together sum to 0.
// BA2 Money that came in is a negative balance of `cash`. What the bank owes is positive: to account holders, to
//    holders of issued tokens (`tokens`), to whoever the ledger will name (`channel/…`, a channel's escrow), and, for
//    tokens that expired unspent, to itself (`expired`). Credits of the real account that nobody has got yet are `unmatched`.
// BA3 Only `cash` goes below zero, and not below -(2^63 - 1). An entry that would break this is refused.
// BA4 An event is named by kind, scope and reference, and is booked once. Booking is idempotent; other content
//    under the same name is a conflict.
//
// Limit: An auditor can fill a vendor's statement, and so the bank's disk, with transfers of the amount 0.

import type { Digest } from '../../../proto/crypto/hash.ts'
import { assert } from '../../../proto/errors.ts'
import { limits } from '../../../proto/limits.ts'
import type { Amount } from '../../../proto/money.ts'

/** Half of what the books can hold. The rest is for a recovery, which must book whatever a thief has published. */
export const depositsMax = limits.amount / 2n

/** A party's public key in hex, or one of the bank's own accounts. */
export type AccountId = string
export const ownAccounts = ['cash', 'tokens', 'expired', 'unmatched'] as const

const escrowPrefix = 'channel/'

/** Returns the account that holds a channel's escrow. */
export const escrowAccount = (channel: Digest): AccountId => `${escrowPrefix}${channel}`

/** Returns the channel whose escrow an account holds; undefined for other accounts. */
export const channelOfAccount = (account: AccountId): Digest | undefined =>
  account.startsWith(escrowPrefix) ? account.slice(escrowPrefix.length) : undefined

export const isOwnAccount = (account: AccountId): boolean =>
  (ownAccounts as readonly string[]).includes(account) || account.startsWith(escrowPrefix)

/** Kinds of the entries that follow from the real account's statements and payouts. */
const wireKinds = { wire: 16, payout: 17, payout_return: 18, chargeback: 19 } as const
export type WireKind = keyof typeof wireKinds
export const isWireKind = (kind: EntryKind): boolean => kind in wireKinds

/** Kinds of entries, with their numbers in the store. */
export const entryKinds = {
  deposit: 1,
  issue: 2,
  refund: 3,
  redeem: 4,
  transfer: 5,
  expire: 6,
  escrow: 7,
  settle: 8,
  recover: 9,
  move: 10,
  repay: 11,
  debit: 12,
  vendor_refund: 13,
  expiry_credit: 14,
  expiry_reversal: 15,
  ...wireKinds,
} as const
export type EntryKind = keyof typeof entryKinds

export interface Posting {
  readonly account: AccountId
  /** Minor units; positive if the account gains. */
  readonly amount: bigint
}

/** Something that moves money. */
export interface BookedEvent {
  readonly kind: EntryKind
  /** `reference` is unique within this scope: an account, or '' for the whole bank. */
  readonly scope: AccountId | ''
  readonly reference: string
  /** Milliseconds since 1970. */
  readonly time: number
  readonly postings: readonly Posting[]
}

/** An event in the journal. */
export interface BankEntry extends Omit<BookedEvent, 'postings'> {
  readonly number: number
  /** With each account's balance afterwards. */
  readonly postings: readonly (Posting & { readonly balance: bigint })[]
}

/** What an event needs to know about the books. */
export interface BooksView {
  /** Number of the last entry; 0 if there is none. */
  lastEntry(): number
  /** Returns undefined if there is no such account. */
  balanceOf(account: AccountId): bigint | undefined
  entryOf(kind: EntryKind, scope: AccountId | '', reference: string): BankEntry | undefined
}

export type Posted =
  | { readonly outcome: 'booked' | 'repeated' | 'conflict'; readonly entry: BankEntry }
  | {
      readonly outcome: 'no_account' | 'insufficient_funds' | 'too_large'
      readonly account: AccountId
      readonly balance: bigint
    }

const event = (
  kind: EntryKind,
  scope: AccountId | '',
  reference: string,
  time: number,
  ...postings: readonly Posting[]
): BookedEvent => ({ kind, scope, reference, time, postings })

const move = (from: AccountId, to: AccountId, amount: Amount): [Posting, Posting] => [
  { account: from, amount: -amount },
  { account: to, amount },
]

/** What most events have in common. */
export interface Occasion {
  readonly reference: string
  readonly time: number
  readonly amount: Amount
}

/** A party deposits money. */
export const depositEvent = ({ reference, time, amount }: Occasion, account: AccountId): BookedEvent =>
  event('deposit', '', reference, time, ...move('cash', account, amount))

/** Money leaves the books: it is paid out, or its deposit was a mistake. */
export const debitEvent = ({ reference, time, amount }: Occasion, account: AccountId): BookedEvent =>
  event('debit', '', reference, time, ...move(account, 'cash', amount))

/** Money moves because of the real account. The scope is the party's account, if one takes part. */
export const wireEvent = (
  kind: WireKind,
  { reference, time, amount }: Occasion,
  from: AccountId,
  to: AccountId,
): BookedEvent =>
  event(kind, [from, to].find(account => !isOwnAccount(account)) ?? '', reference, time, ...move(from, to, amount))

/** Tokens are issued for an account's money. The reference is the order. */
export const issueEvent = ({ reference, time, amount }: Occasion, account: AccountId): BookedEvent =>
  event('issue', account, reference, time, ...move(account, 'tokens', amount))

/** Tokens issued by a lost store are owed again. Their price had been paid, but the books do not say by whom. */
export const lostIssueEvent = ({ reference, time, amount }: Occasion): BookedEvent =>
  event('recover', '', reference, time, ...move('cash', 'tokens', amount))

/** The buyer of a lost store's tokens pays for them, because the old copy lacks that debit. */
export const lostPriceEvent = ({ reference, time, amount }: Occasion, payer: AccountId): BookedEvent =>
  event('recover', payer, reference, time, ...move(payer, 'cash', amount))

/** A holder gets the refund for tokens that it had returned to a lost store. */
export const lostRefundEvent = ({ reference, time, amount }: Occasion, account: AccountId): BookedEvent =>
  event('recover', account, reference, time, ...move('cash', account, amount))

/** Moves money to another account of the same person. */
export const moveEvent = ({ reference, time, amount }: Occasion, from: AccountId, to: AccountId): BookedEvent =>
  event('move', from, reference, time, ...move(from, to, amount))

/** Refunds tokens that were returned unspent, or whose publication the ledger refused. */
export const refundEvent = ({ reference, time, amount }: Occasion, account: AccountId): BookedEvent =>
  event('refund', account, reference, time, ...move('tokens', account, amount))

/** Pays for the consumed tokens of a token block. The reference is the record's digest. */
export const redeemEvent = ({ reference, time, amount }: Occasion, auditor: AccountId): BookedEvent =>
  event('redeem', '', reference, time, ...move('tokens', auditor, amount))

/**
 * An auditor passes on to their holder what it was paid for tokens that it had given up. The reference is the token
 * block's digest and the payment's place in it, with a slash between them.
 */
export const repayEvent = ({ reference, time, amount }: Occasion, auditor: AccountId, holder: AccountId): BookedEvent =>
  event('repay', '', reference, time, ...move(auditor, holder, amount))

/** An auditor pays a vendor for a payment. The reference is the payment's digest. */
export const transferEvent = (
  { reference, time, amount }: Occasion,
  auditor: AccountId,
  payee: AccountId,
): BookedEvent => event('transfer', auditor, reference, time, ...move(auditor, payee, amount))

/**
 * An auditor cancels a payment with a transfer of 0. This uses up the reference, so no later transfer can pay for it
 * (BA4). The vendor needs no account.
 */
export const cancelEvent = ({ reference, time }: Omit<Occasion, 'amount'>, auditor: AccountId): BookedEvent =>
  event('transfer', auditor, reference, time, { account: auditor, amount: 0n })

/** A vendor gives money back to a buyer. The reference begins with the payment's digest. */
export const vendorRefundEvent = (
  { reference, time, amount }: Occasion,
  vendor: AccountId,
  buyer: AccountId,
): BookedEvent => event('vendor_refund', '', reference, time, ...move(vendor, buyer, amount))

/** Unspent tokens of an expired publication become income. */
export const expireEvent = ({ reference, time, amount }: Occasion): BookedEvent =>
  event('expire', '', reference, time, ...move('tokens', 'expired', amount))

/** Tokens already booked as expired turn out to have been spent in time. */
export const reviveEvent = ({ reference, time, amount }: Occasion): BookedEvent =>
  event('expire', '', reference, time, ...move('expired', 'tokens', amount))

/**
 * The holder of expired tokens gets their value, in the account of its newest key. The scope is the key that held them, so
 * that the credit is found again after any change of keys.
 */
export const expiryCreditEvent = (
  { publication, time, amount }: Omit<Occasion, 'reference'> & { readonly publication: number },
  holder: AccountId,
  heir: AccountId,
): BookedEvent => event('expiry_credit', holder, `publication ${publication}`, time, ...move('expired', heir, amount))

/** Takes such a credit back, because its tokens were redeemed or returned after all. */
export const expiryReversalEvent = ({ reference, time, amount }: Occasion, account: AccountId): BookedEvent =>
  event('expiry_reversal', account, reference, time, ...move(account, 'expired', amount))

/** The bank advances what a holder's account lacks for that. It collects the debt as it does that of a lost store. */
export const expiryDebtEvent = ({ reference, time, amount }: Occasion, debtor: AccountId): BookedEvent =>
  event('recover', debtor, reference, time, ...move('cash', 'expired', amount))

/** Puts a client's money into escrow, before the bank signs that it holds it. The reference is the channel. */
export const escrowEvent = ({ reference, time, amount }: Occasion, client: AccountId): BookedEvent =>
  event('escrow', '', reference, time, ...move(client, escrowAccount(reference), amount))

/**
 * Pays out a channel's escrow as the ledger says, or returns it if the channel never opened. Happens once, because
 * the reference is the channel.
 */
export const settleEvent = (
  { reference, time }: Omit<Occasion, 'amount'>,
  to: { readonly vendor: AccountId; readonly paid: Amount; readonly client: AccountId; readonly returned: Amount },
): BookedEvent => {
  const shares = new Map<AccountId, bigint>([[to.vendor, to.paid]])
  // a thief of the bank's key can open a channel between two keys that share an account
  shares.set(to.client, (shares.get(to.client) ?? 0n) + to.returned)
  const gains = [...shares].map(([account, amount]) => ({ account, amount })).filter(({ amount }) => amount > 0n)
  const escrow = { account: escrowAccount(reference), amount: -(to.paid + to.returned) }
  return event('settle', '', reference, time, escrow, ...gains)
}

/** Returns whether two events are the same (BA4), whenever they were booked. */
const isSameEvent = (entry: BankEntry, { postings }: BookedEvent): boolean =>
  entry.postings.length === postings.length &&
  entry.postings.every(({ account, amount }, i) => account === postings[i]!.account && amount === postings[i]!.amount)

const nameOf = (kind: EntryKind, scope: AccountId | '', reference: string): string => `${kind}/${scope}/${reference}`

/** Entries to be written together, on top of the current books. */
export class JournalDraft implements BooksView {
  readonly #base: BooksView
  readonly #balances = new Map<AccountId, bigint>()
  readonly #entries = new Map<string, BankEntry>()

  constructor(base: BooksView) {
    this.#base = base
  }

  get entries(): readonly BankEntry[] {
    return [...this.#entries.values()]
  }

  /** Returns the new balances of all affected accounts. */
  get balances(): ReadonlyMap<AccountId, bigint> {
    return this.#balances
  }

  lastEntry(): number {
    return this.#base.lastEntry() + this.#entries.size
  }

  balanceOf(account: AccountId): bigint | undefined {
    return this.#balances.get(account) ?? this.#base.balanceOf(account)
  }

  entryOf(kind: EntryKind, scope: AccountId | '', reference: string): BankEntry | undefined {
    return this.#entries.get(nameOf(kind, scope, reference)) ?? this.#base.entryOf(kind, scope, reference)
  }

  /** Books an event, or returns why not, with nothing changed. */
  post(booked: BookedEvent): Posted {
    const { kind, scope, reference, postings } = booked
    assert(new Set(postings.map(({ account }) => account)).size === postings.length, 'an entry names an account once')
    assert(postings.reduce((sum, { amount }) => sum + amount, 0n) === 0n, `the postings of a ${kind} sum to 0`)
    const known = this.entryOf(kind, scope, reference)
    if (known) return { outcome: isSameEvent(known, booked) ? 'repeated' : 'conflict', entry: known }
    const after = new Map<AccountId, bigint>()
    for (const { account, amount } of postings) {
      const balance = after.get(account) ?? this.balanceOf(account) ?? (isOwnAccount(account) ? 0n : undefined)
      if (balance === undefined) return { outcome: 'no_account', account, balance: 0n }
      const sum = balance + amount
      if (account === 'cash' ? sum < -limits.amount : sum > limits.amount)
        return { outcome: 'too_large', account, balance }
      if (account !== 'cash' && sum < 0n) return { outcome: 'insufficient_funds', account, balance }
      after.set(account, sum)
    }
    const balanced = postings.map(posting => ({ ...posting, balance: after.get(posting.account)! }))
    const entry = { ...booked, number: this.lastEntry() + 1, postings: balanced }
    for (const [account, balance] of after) this.#balances.set(account, balance)
    this.#entries.set(nameOf(kind, scope, reference), entry)
    return { outcome: 'booked', entry }
  }
}
