// Recovers an auditor whose store is an old copy or empty (store-check.ts). It restores what the ledger and the banks
// have; the tills bring back the rest (lost-payments.ts).
import { setTimeout as pause } from 'node:timers/promises'
import { toHex } from '../../../proto/bytes.ts'
import type { Digest } from '../../../proto/crypto/hash.ts'
import { MupibError } from '../../../proto/errors.ts'
import type { TokenBlock } from '../../../proto/records.ts'
import { isGivenUp, type SignedStatement, storeLost, type Transfer } from '../../../proto/statements.ts'
import { verifyPayload } from '../../../proto/token.ts'
import type { TransactionVerdict } from '../../../proto/verdict.ts'
import type { CertificateChecks } from '../../common/http/identity.ts'
import type { LedgerClient } from '../../common/ledger-client/types.ts'
import { lostRecord } from '../../common/party/decided-records.ts'
import { identityOf } from '../../common/party/party-home.ts'
import { toMupibError } from '../../common/runtime/errors.ts'
import type { AuthorizationParts, Authorizations } from '../authorization/authorizations.ts'
import { pendingAnswer } from '../authorization/rules.ts'
import type { AuditorHome, Change, Context } from '../context.ts'
import type { Settlements } from '../settlement/settlements.ts'
import type { KeptOpenPayment, LostBlock, TakenPayment } from '../store.ts'
import { isBelated } from './doubted-approvals.ts'
import { banksWithLastStatement, lastTransfers } from './last-statement.ts'
import { isUnbooked, paysVendor } from './lost-payments.ts'
import { paidTransfers, recallTransfers } from './paid-transfers.ts'
import { bookRoundedUp, isRoundedUp } from './unasked-banks.ts'

interface RulingParts {
  readonly settling: Settlements
  readonly authorizations: Authorizations
}

interface RecoveryParts extends RulingParts {
  readonly checks: CertificateChecks
}

/** What the bank has paid vendors for this auditor, by payment, unless the store has that payment's final answer. */
type Paid = ReadonlyMap<Digest, SignedStatement<Transfer>>

/**
 * Returns whether a transfer is booked as lost. Until its key is revoked it is not, so that reconciling reveals the theft.
 * Any other bank could list what it has never paid.
 */
const isStray = ({ home, money }: Context, transfer: Transfer): boolean =>
  transfer.bank === home.own.bank && home.members.isRevoked(transfer.signer) && !money.isOrdered(transfer)

const isMissing = (context: Context, transfer: Transfer): boolean =>
  !context.store.payments.hasFinalAnswer(transfer.payload) ||
  isUnbooked(context, transfer) ||
  isStray(context, transfer)

const isAccepted = ({ own, members }: AuditorHome, bank: Digest): boolean =>
  (own.bankLimits.get(members.bankOf(bank)?.name ?? '') ?? 0n) > 0n

/**
 * Takes up the own blocks and transfers that the store lacks. Throws if a bank does not answer, unless it has ended or is
 * named in `without`; and `usage` if that names the auditor's own bank, which must always answer.
 */
export async function takeUpLost(
  context: Context,
  client: LedgerClient,
  parts: RecoveryParts,
  without: readonly string[],
): Promise<void> {
  const { store, money, home } = context
  for (const bank of without) home.members.named('bank', bank)
  if (without.includes(home.own.bank))
    throw new MupibError('usage', `${home.own.bank} is this auditor's own bank, and cannot be left out`, {
      hint: 'start it, or name another bank in config.json',
    })
  // the auditor may have had its account elsewhere before
  const banks = home.members.all('bank').map(({ name }) => name)
  const isLeftOut = (bank: string): boolean =>
    bank !== home.own.bank && (without.includes(bank) || home.members.hasEnded('bank', bank))
  // a bank counts as unasked in spite of its last statement, so that what is missing there waits for the operator
  const stated = banksWithLastStatement(home).filter(bank => !without.includes(bank))
  const asked = banks.filter(bank => !isLeftOut(bank) || stated.includes(bank))
  const told = await Promise.all(asked.map(bank => paidBefore(context, parts, bank)))
  const unknown = told.flat()
  const undecided = unknown.filter(({ statement }) => !store.payments.hasFinalAnswer(statement.payload))
  // where two banks have paid, the own bank's comes last, and counts
  const atOwn = undecided.filter(({ statement }) => statement.bank === home.own.bank && statement.amount > 0n)
  const paid: Paid = new Map([...undecided, ...atOwn].map(transfer => [transfer.statement.payload, transfer]))
  const lost = await store.lostBlocks()
  // do this first, so that no payment from before this time gets a new answer, even if the lost store had answered it
  // outside any block; payments that it accepted may be dated slightly ahead
  const at = Date.now() + home.genesis.timing.driftMs
  const unasked = banks.filter(isLeftOut).map(bank => store.putUnasked(bank, at))
  await context.write([{ operations: [...unasked, store.putRecovery({ at, isComplete: false })] }])
  for (const block of [...openBlocksBefore(context, lost), ...lost])
    await context.write([await recoverBlock(context, client, parts, paid, block)])
  const elsewhere = [...paid.values()].filter(({ statement }) => !store.payments.authorization(statement.payload))
  const unbooked = unknown.filter(({ statement }) => isUnbooked(context, statement))
  const strays = unknown.filter(({ statement }) => isStray(context, statement))
  const strayRows = await money.replaceStrays(home.own.bank, strays)
  await context.write([
    ...(await bookRoundedUp(context, parts.settling, unknown)),
    ...unbooked.map(transfer => bookPaid(parts, transfer)),
    ...elsewhere.flatMap(transfer => takeUpTransfer(parts, transfer)),
    ...(await forgetWaiting(context, parts, paid)),
    {
      operations: [
        ...strayRows,
        store.putRecovery({ at, isComplete: true }),
        store.putUncheckedSince(undefined),
        store.putAwaitsSales(true),
      ],
    },
  ])
  // payments that are signed from now on are taken; `at` itself counts as lost, and a timer may fire a millisecond early
  await pause(Math.max(0, at + 2 - Date.now()))
  context.log({ kind: 'recovered', blocks: lost.length, transfers: elsewhere.length })
}

/** Returns the transfers that a bank has paid and the store lacks. Throws `unreachable` and the like. */
async function paidBefore(context: Context, { checks }: RecoveryParts, bank: string) {
  const { home } = context
  try {
    const unknown: SignedStatement<Transfer>[] = []
    // an old copy knows most of them, and millions would not fit into memory
    for await (const transfer of paidBy(home, checks, bank))
      if (isMissing(context, transfer.statement) || isRoundedUp(context, transfer)) unknown.push(transfer)
    return unknown
  } catch (error) {
    const { code, message } = toMupibError(error)
    throw new MupibError(code, `${bank} does not say whom it has paid for this auditor: ${message}`, {
      hint: adviceOnSilent(home, bank),
    })
  }
}

async function* paidBy(home: AuditorHome, checks: CertificateChecks, bank: string) {
  if (bank !== home.own.bank && home.members.hasEnded('bank', bank)) return yield* lastTransfers(home, bank)
  const caller = { identity: identityOf(home), checks }
  // the own bank pays only once anyway
  if (bank !== home.own.bank) await recallTransfers(caller, home, bank, Date.now())
  yield* paidTransfers(caller, home, bank)
}

function adviceOnSilent({ own, members }: AuditorHome, bank: string): string {
  const hasEnded = members.hasEnded('bank', bank)
  if (bank === own.bank) return hasEnded ? 'it was removed: name another in config.json' : 'start the bank first'
  if (hasEnded) return 'get its last statement again, or remove that file'
  return `start it first; or, if it has never been this auditor's bank or stays away, add --without ${bank}`
}

/** Returns blocks that are undecided in an old copy although the ledger has later ones. */
function openBlocksBefore({ store }: Context, lost: readonly LostBlock[]): LostBlock[] {
  const names = new Set(lost.map(({ user, number }) => `${user} ${number}`))
  return [...new Set(lost.map(({ user }) => user))].flatMap(user => {
    const number = (store.user(user)?.last.number ?? 0) + 1
    const open = store.block(user, number)
    const isFollowed = names.has(`${user} ${number + 1}`) && !names.has(`${user} ${number}`)
    return open && isFollowed ? [{ user, number, digest: open.record.digest }] : []
  })
}

/**
 * Takes up a block that a lost store had submitted. `paid` are transfers about which this store knows nothing. Throws
 * `store_behind` if the block is newer than the loss or holds an unsigned payment, because then somebody else signs
 * with this auditor's key, and that is not revoked yet.
 */
export async function recoverBlock(
  context: Context,
  client: LedgerClient,
  parts: RulingParts,
  paid: Paid,
  lost: LostBlock,
): Promise<Change> {
  const { store, home } = context
  const { user, number, digest } = lost
  // this store has closed the same block, and stopped before it noticed
  if (store.blockAnswer(user, number)) return { operations: [store.dropLostBlock(lost)] }
  const { signed, decided } = await lostRecord<TokenBlock>(client, digest, `block ${number} of user ${user}`)
  const { record } = signed
  const { answer, transactions, height, verdict, time } = decided
  const isSigned = transactions.map(({ payload, signature }) => verifyPayload(payload, record.user, signature))
  const counted = transactions.filter((_, at) => isSigned[at])
  const isRevoked = home.members.isRevoked(record.signer)
  const isForeign = isSigned.includes(false) || record.transactions.some(({ time }) => time > store.recoveredAt())
  if (isForeign && !isRevoked)
    throw new MupibError('store_behind', `the ledger has a block of user ${user} that this auditor did not sign`, {
      hint: 'if its key was stolen: revoke it, admit a new one, and recover with that',
    })
  // a thief can date payments as it likes, and by now the tills have shown what a lost store had approved
  const mayBeThiefs = isRevoked || time > context.salesWindow.end()
  // payments in this block must not go into another one, even if the copy still has them in a queue
  const payloads = new Set(counted.map(({ payload }) => payload))
  const known = (await store.openPayments(user)).filter(payment => payloads.has(payment.digest))
  const terms = mayBeThiefs ? (store.user(user)?.terms ?? home.own.terms) : (record.terms ?? store.user(user)?.terms)
  if (!terms) throw new MupibError('store_corrupt', `the first block of user ${user} is missing`)
  const answerTo = (transaction: TransactionVerdict, at: number): AuthorizationParts => {
    // A thief's block shows no approval: nobody is paid for more than the user has given up.
    const isUnpromised = mayBeThiefs && !paid.has(transaction.payload)
    if (isUnpromised && !transaction.tokens.every(({ bank }) => isAccepted(home, bank)))
      return { answer: 'declined', reason: storeLost, block: number }
    // The verdict decided the pending payment. The others had been approved, whatever happened to their tokens.
    const byVerdict = pendingAnswer(transaction, number)
    if (record.pending && at === transactions.length - 1) return byVerdict
    // The block may be an own one after all, and any other reason would be evidence beside its approval.
    if (isUnpromised && byVerdict.answer === 'declined') return { ...byVerdict, reason: storeLost }
    return { answer: 'approved', block: number }
  }
  const ruled = transactions.flatMap((transaction, at) =>
    isSigned[at]
      ? ruleOn(context, parts, paid, {
          transaction,
          signer: record.signer,
          known,
          answer: { ...answerTo(transaction, at), notBefore: time },
        })
      : [],
  )
  const unsigned = [...isSigned.keys()].filter(at => !isSigned[at])
  const givenUp = isRevoked ? counted.filter(transaction => isTakenFromHolder(parts, transaction)) : []
  const others = counted.filter(transaction => !givenUp.includes(transaction))
  const booked = { user, number, record: digest, height, transactions: others, givenUp }
  const changes = [...ruled, parts.settling.book(booked, { mayBeThiefs })]
  return {
    operations: [
      ...store.putBlock(user, {
        record: signed,
        sequences: known.map(({ sequence }) => sequence),
      }),
      store.putBlockAnswer(user, number, {
        answer,
        latencyMs: 0,
        unsigned,
        givenUp: givenUp.map(({ index }) => index),
      }),
      ...record.transactions.flatMap(({ time: signedAt }, at) => {
        const { payload, signature } = transactions[at]!
        // a wallet that is shown a made-up payment as its newest pays no more
        if (!isSigned[at]) return []
        return store.payments.putMark(record.user, { digest: payload, time: signedAt, signature })
      }),
      ...known.map(({ sequence }) => store.dropOpenPayment(user, sequence)),
      store.putUser(user, {
        terms,
        last: { number, digest },
        lastSequence: verdict.user!.sequence,
      }),
      store.dropLostBlock(lost),
      ...changes.flatMap(({ operations }) => operations),
    ],
    done: () => {
      for (const { done } of changes) done?.()
    },
  }
}

/** Returns whether a block has consumed tokens that were promised to their holder, and that no vendor can be owed for. */
function isTakenFromHolder({ authorizations, settling }: RulingParts, transaction: TransactionVerdict): boolean {
  const { answer, reason } = authorizations.known(transaction.payload)!.statement
  // after `store_lost`, a vendor may still show an approval
  return isGivenUp(answer) && reason !== storeLost && settling.consumedIn(transaction) > 0n
}

/** What a lost block implies for one of its payments. */
interface Implied {
  readonly transaction: TransactionVerdict
  readonly signer: Digest
  /** The block's payments that the store has. */
  readonly known: readonly KeptOpenPayment[]
  readonly answer: AuthorizationParts
}

/** Gives a payment of a lost block its answer, unless it has a final one, and settles it. */
function ruleOn(
  { home, money }: Context,
  { authorizations, settling }: RulingParts,
  paid: Paid,
  { transaction: { payload, tokens }, signer, known, answer }: Implied,
): Change[] {
  // including an answer that is still being written
  const before = authorizations.known(payload)?.statement
  // only its transfer had shown it; without the block's number, it would go into another when its till brings it
  if (before?.answer === 'approved' && before.block === 0 && settling.isUnclaimed(payload))
    return [authorizations.rule(payload, { ...answer, answer: 'approved', reason: '' })]
  if (before && before.answer !== 'pending') return []
  const ruling = authorizations.rule(payload, answer)
  if (answer.answer !== 'approved' || money.settlement(payload)) return [ruling]
  const transfer = paid.get(payload)
  const payment = transfer ? undefined : known.find(({ digest }) => digest === payload)
  const worth = tokens.reduce((sum, { bank }) => sum + (home.members.bankOf(bank)?.tokenValue ?? 0n), 0n)
  if (payment) return [ruling, settling.settle(payment)]
  // the key may turn out to be stolen before the vendor asks for what these tokens have not brought
  const shownUnder = !transfer && tokens.some(({ use }) => use !== 'consumed') ? signer : undefined
  return [ruling, settling.restore({ payload, worth, transfer, isPaid: true, shownUnder })]
}

/**
 * Restores a payment that is in no block. It must have been approved, because the bank has paid its vendor. `held` is
 * the payment, if the store has it.
 */
function takeUpTransfer(parts: RulingParts, transfer: SignedStatement<Transfer>, held?: TakenPayment): Change[] {
  const approval = parts.authorizations.rule(transfer.statement.payload, { answer: 'approved' })
  return [approval, bookPaid(parts, transfer, held)]
}

function bookPaid({ settling }: RulingParts, transfer: SignedStatement<Transfer>, held?: TakenPayment): Change {
  const { payload, amount } = transfer.statement
  const about = held ? { worth: held.worth, vendorName: held.payment.details.vendor } : { worth: amount }
  return settling.restore({ payload, ...about, transfer, isPaid: true })
}

/**
 * Forgets payments that an old copy holds outside blocks: the lost store may have answered them since, just like later
 * ones. Those that were paid for stay, and are queued.
 */
async function forgetWaiting({ store, home }: Context, parts: RecoveryParts, paid: Paid): Promise<Change[]> {
  const changes: Change[] = []
  for (const user of await store.users()) {
    const inBlock = store.block(user, store.user(user)!.last.number + 1)?.sequences ?? []
    for (const { sequence, digest, payment } of await store.openPayments(user)) {
      if (inBlock.includes(sequence) || store.payments.hasFinalAnswer(digest)) continue
      const transfer = paid.get(digest)
      const isInTime = transfer && !isBelated(transfer.statement, payment.payment)
      if (isInTime && paysVendor(home, transfer.statement, payment.worth, [toHex(payment.vendor)])) {
        changes.push(...takeUpTransfer(parts, transfer, payment))
        continue
      }
      // a thief's transfer belongs in the books, and is judged when the vendor presents the payment again
      const answer = transfer
        ? takeUpTransfer(parts, transfer)
        : [{ operations: [store.payments.dropAuthorization(digest)] }]
      changes.push({ operations: [store.dropOpenPayment(user, sequence)] }, ...answer)
    }
  }
  return changes
}
