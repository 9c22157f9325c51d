// One user's queue in memory: how it is created, how it is restored from the store, and how its blocks become signed
// records.

import { bytesOfHex } from '../../../proto/bytes.ts'
import type { Digest } from '../../../proto/crypto/hash.ts'
import type { SequenceHead } from '../../../proto/records.ts'
import { type SignedRecord, signRecord, type TokenBlock, type TrustTerms } from '../../../proto/records.ts'
import { layOutTokens } from '../../ledger/form.ts'
import type { AuditorContext } from '../context.ts'
import type { AuditorHome } from '../home.ts'
import type { StoredOpenPayment, TakenPayment } from '../store.ts'
import type { StoredTrust } from '../trust/trust-store.ts'
import { factsOf } from './check.ts'
import type { UserLimit } from './exposure.ts'
import { createUserState, type OpenBlock, type OpenPayment, tokensOf, type UserState, worthOfAll } from './rules.ts'

export type QueueState = UserState<TakenPayment>

export interface User {
  /** The user's public key in hex, by which the auditor knows its users. */
  readonly name: string
  readonly terms: TrustTerms
  state: QueueState
  /** Position of this auditor's last decided block among the user's blocks of all auditors. */
  lastSequence: number
  /** The record of the open block. */
  record: SignedRecord<TokenBlock> | undefined
  /** Flushes that wait, each for the payments that were open when it began. */
  flushes: { readonly payments: ReadonlySet<Digest>; readonly end: () => void }[]
}

/** Returns the payments that no block has decided yet. */
export const openPaymentsIn = ({ block, queue, held }: QueueState) => [...(block?.payments ?? []), ...queue, ...held]

export const openIn = (state: QueueState): Digest[] => openPaymentsIn(state).map(({ digest }) => digest)

/** Ends the flushes whose payments are decided, and all of them after a refusal. */
export function endFlushes(user: User): void {
  if (user.flushes.length === 0 || user.state.awaitsTrust) return
  const open = user.state.refusal === undefined ? openIn(user.state) : []
  for (const flush of user.flushes.splice(0))
    if (open.some(digest => flush.payments.has(digest))) user.flushes.push(flush)
    else flush.end()
}

/** Creates an empty queue. */
export function newQueue(
  { members, own }: AuditorHome,
  last: SequenceHead,
  { blockSize, terms }: StoredTrust,
): QueueState {
  const { tokenValue = 1n } = members.find('bank', own.bank) ?? {}
  const limit: UserLimit = { amount: own.limits.user ?? BigInt(terms.w0) * tokenValue, w0: terms.w0 }
  return createUserState<TakenPayment>(last, blockSize, limit, own.early)
}

/**
 * Restores a user from the store: approved payments are queued, pending ones are held, and those of the open block
 * are in it.
 */
export function restoreUser(
  { store, home }: AuditorContext,
  name: string,
  trustState: StoredTrust,
  open: readonly StoredOpenPayment[],
): User {
  const stored = store.user(name)!
  const payments = open.map((each): OpenPayment<TakenPayment> => {
    const facts = factsOf(each.payment.payment, home)
    return { ...each, facts }
  })
  const number = stored.last.number + 1
  const block = store.block(name, number)
  const inBlock = new Set(block?.sequences)
  const authorizations = new Map(
    payments.map(({ digest }) => [digest, store.payments.authorization(digest)?.statement]),
  )
  const outside = payments.filter(({ sequence }) => !inBlock.has(sequence))
  const blocked = payments.filter(({ sequence }) => inBlock.has(sequence))
  const queue = outside.filter(({ digest }) => authorizations.get(digest)?.answer === 'approved')
  const held = outside.filter(({ digest }) => authorizations.get(digest)?.answer === 'pending')
  const state: QueueState = {
    ...newQueue(home, stored.last, trustState),
    queue,
    queuedTokens: tokensOf(queue),
    worth: worthOfAll([...queue, ...blocked]),
    held,
    block: block && {
      number,
      previous: stored.last.digest,
      pending: block.record.record.pending,
      tokens: tokensOf(blocked),
      payments: blocked,
    },
    awaitsTrust: trustState.sequence < stored.lastSequence,
    nextSequence: (payments.at(-1)?.sequence ?? -1) + 1,
  }
  const { terms, lastSequence } = stored
  return { name, terms, state, lastSequence, record: block?.record, flushes: [] }
}

/** Signs a closed block. */
export function recordOf(
  { network, fingerprint: signer, key }: AuditorHome,
  { name, terms }: User,
  block: OpenBlock<TakenPayment>,
): SignedRecord<TokenBlock> {
  const { number, previous, pending, payments } = block
  const { groups, transactions } = layOutTokens(payments.map(({ payment }) => payment.payment))
  const content: TokenBlock = {
    kind: 'tokenBlock',
    network,
    signer,
    number,
    previous,
    user: bytesOfHex(name),
    pending,
    terms: number === 1 ? terms : undefined,
    groups,
    transactions,
  }
  return signRecord(content, key)
}
