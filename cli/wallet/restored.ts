// Checks tokens after a restore (U6). The wallet cannot know what the original did after it was copied, so it asks
// those who would. A token is free if its auditor has it in no payment and the bank has neither taken it back nor
// paid for it.

import type { LooseToken } from '../../node/ledger/form.ts'
import { MupibError } from '../../proto/errors.ts'
import { FieldReader } from '../shared/config.ts'
import { isoTime } from '../shared/output.ts'
import { readSignedParts } from '../shared/payment.ts'
import { serialText } from '../shared/serial.ts'
import { atMost } from '../shared/timers.ts'
import type { WalletBook } from './book.ts'
import type { Counterparties } from './counterparties.ts'
import { orderedAt } from './order-names.ts'
import { byAge, type OwnToken, tokenName } from './rules.ts'
import type { Restoration } from './store.ts'
import type { WalletHome } from './wallet.ts'

/** A payment does not need the bank, so it waits no longer than this for it, in milliseconds. */
const bankPatienceMs = 1_000

/**
 * Asks auditor and bank whether this wallet has paid or returned something that its store lacks. If so, the store is
 * an old copy, and all tokens that it considers free become unchecked. Throws `store_behind` in that case, and what
 * asking the auditor throws.
 */
export async function refuseOldCopy(parties: Counterparties, home: WalletHome, book: WalletBook): Promise<void> {
  const atBank = lacksReturn(parties, home, book)
  const atAuditor = lacksPayment(parties, home, book)
  const [hasPaid, hasReturned] = await Promise.all([atAuditor.catch(() => false), atMost(bankPatienceMs, atBank)])
  // the auditor's failure is thrown only now, so that it cannot hide what the bank found
  if (!hasReturned) await atAuditor
  if (!hasPaid && !hasReturned) return
  const unchecked = await doubtTokens(book)
  const known = hasPaid ? `${home.own.auditor} knows a payment` : `${home.own.bank} knows a use of tokens`
  throw new MupibError('store_behind', `${known} that this wallet lacks: its store is an old copy`, {
    hint: 'mupib user recover finds out which tokens are left',
    unchecked,
  })
}

/** Treats the store as restored just now. Returns how many tokens became unchecked. */
async function doubtTokens(book: WalletBook): Promise<number> {
  let backedUpAt = 0
  for await (const { time } of book.store.newest(Number.POSITIVE_INFINITY)) backedUpAt = Math.max(backedUpAt, time)
  const free = book.freeTokens()
  await book.apply({ type: 'doubt', tokens: free }, [book.store.putRestoration({ restoredAt: Date.now(), backedUpAt })])
  return free.length
}

/** Returns take the oldest tokens first. One token cannot stand for all, because it may have been pledged then. */
async function lacksReturn(parties: Counterparties, home: WalletHome, book: WalletBook): Promise<boolean> {
  const now = Date.now()
  const spendable = book.freeTokens().filter(({ group }) => group.payBy > now)
  const oldest = spendable.sort(byAge).slice(0, askedMax)
  // whatever a bank answers instead, it must not stop a payment
  const states = await statesAtBank(parties, home, oldest).catch(() => {})
  // this very wallet may have used it meanwhile
  const isFree = (token: OwnToken): boolean => book.tokens.get(tokenName(token))?.state.kind === 'free'
  return !!states && oldest.some((token, at) => states[at] !== 'unknown' && isFree(token))
}

async function lacksPayment(parties: Counterparties, { key, own }: WalletHome, book: WalletBook): Promise<boolean> {
  const reply = new FieldReader(
    await parties.auditor(own.auditor, 'GET', '/payments/newest'),
    "the auditor's newest payment",
    'malformed',
  )
  if (!reply.has('payment')) return false
  // otherwise an auditor could make up a payment, or its time, and stop all its users from paying
  const payment = readSignedParts(reply.raw('payment'), own.auditor, key.publicKey)
  const { store } = book
  if (payment.time <= (store.restoration()?.restoredAt ?? 0)) return false
  for await (const entry of store.newest(Number.POSITIVE_INFINITY))
    if (entry.kind === 'payment' && entry.digest === payment.digest) return false
  return true
}

interface KnownOrder {
  readonly order: string
  readonly count: number
  readonly publication: number
}

/**
 * Stores orders that the bank knows and the wallet does not, as open ones. One that the wallet named itself since its
 * last restore shows that the store is an old copy. Throws what asking throws.
 */
export async function findOrders(
  parties: Counterparties,
  { members, own, seed }: WalletHome,
  book: WalletBook,
): Promise<void> {
  const { orders } = await parties.bank<{ orders: readonly KnownOrder[] }>('GET', '/withdrawals')
  const known = new Set<string>()
  for await (const entry of book.store.newest(Number.POSITIVE_INFINITY))
    if (entry.kind === 'withdrawal') known.add(entry.order)
  const { certificates } = members.named('bank', own.bank)
  for (const { order, count, publication } of orders) {
    // a backup has tokens without the orders that brought them
    const hasTokens = certificates.some(({ fingerprint }) => book.store.hasGroup(fingerprint, publication))
    if (known.has(order) || hasTokens) continue
    if ((orderedAt(order, seed) ?? 0) > (book.store.restoration()?.restoredAt ?? 0)) await doubtTokens(book)
    const restoredAt = book.store.restoration()?.restoredAt
    if (restoredAt === undefined) continue
    const number = book.nextNumber()
    await book.note({ kind: 'withdrawal', number, time: restoredAt, order, count, publication: undefined })
  }
}

/** Tokens in one request. */
const askedMax = 2_048

/** What a bank or an auditor knows about a token: nothing, that it is in an undecided payment, or that it is used. */
type Known = 'unknown' | 'queued' | 'consumed'

/** Asks what happened to tokens, by serial number. Throws what asking throws, and `malformed`. */
async function statesAt(
  ask: <T>(method: 'POST', path: string, body: unknown) => Promise<T>,
  serials: readonly string[],
): Promise<ReadonlyMap<string, Known>> {
  const states = new Map<string, Known>()
  for (let from = 0; from < serials.length; from += askedMax) {
    const part = serials.slice(from, from + askedMax)
    const reply = await ask<{ states?: Record<string, unknown> }>('POST', '/tokens/state', { serials: part })
    for (const serial of part) {
      const state = reply.states?.[serial]
      if (state !== 'unknown' && state !== 'queued' && state !== 'consumed')
        throw new MupibError('malformed', `no state of token ${serial} in the answer`)
      states.set(serial, state)
    }
  }
  return states
}

/** Asks the bank about tokens. Resolves with their states in the same order, and rejects as `statesAt` does. */
export function statesAtBank(
  parties: Counterparties,
  { members }: WalletHome,
  tokens: readonly LooseToken[],
): Promise<Known[]> {
  const serials = tokens.map(({ group, index }) => serialText(members, group.bank, group.publication, index))
  const asked = statesAt((method, path, body) => parties.bank(method, path, body), serials)
  return asked.then(states => serials.map(serial => states.get(serial)!))
}

/**
 * Asks about all unchecked tokens. Throws `too_early` while an older payment may still be presented, and if somebody
 * does not answer.
 */
export async function checkRestored(
  parties: Counterparties,
  { genesis, members, own }: WalletHome,
  book: WalletBook,
  { restoredAt }: Restoration,
): Promise<void> {
  const unchecked = new Map<string, OwnToken>()
  for (const token of book.tokens.values()) {
    const { bank, publication } = token.group
    if (token.state.kind === 'unchecked') unchecked.set(serialText(members, bank, publication, token.index), token)
  }
  if (unchecked.size === 0) return
  const surely = restoredAt + genesis.timing.paymentMs
  if (Date.now() <= surely)
    throw new MupibError('too_early', `payments from before the restore may run until ${isoTime(surely)}`, {
      hint: 'mupib user recover after that; until then these tokens pay for nothing',
      unchecked: unchecked.size,
    })
  const serials = [...unchecked.keys()]
  const [atAuditor, atBank] = await Promise.all([
    statesAt((method, path, body) => parties.auditor(own.auditor, method, path, body), serials),
    statesAt((method, path, body) => parties.bank(method, path, body), serials),
  ])
  const free: OwnToken[] = []
  const used: OwnToken[] = []
  for (const [serial, token] of unchecked) {
    const states = [atAuditor.get(serial), atBank.get(serial)]
    if (states.includes('consumed')) used.push(token)
    else if (!states.includes('queued')) free.push(token)
  }
  if (free.length + used.length > 0) await book.apply({ type: 'check', free, used })
}
