// Recovers an auditor whose store is an old copy or empty. The strategy:
// - store-check.ts notices the loss, and the auditor refuses to run until its operator asks for a recovery.
// - This file restores what others have kept: the blocks on the ledger (lost-blocks.ts), and the transfers that banks
//   have paid (paid-transfers.ts).
// - Tills then present their sales again, with the approvals that they hold (lost-payments.ts). After a while, the
//   auditor gives up the payments that nobody has shown (sales-window.ts).
// - What the auditor cannot decide from these sources waits for the operator (frozen-transfers.ts).
//
// Seen from outside. At every start, an auditor asks the ledger for its blocks and the banks for its newest transfers.
// Every request of a till also shows the newest authorization that the till holds. If the store lacks any of these, it
// is an old copy. The auditor then stops with `store_behind`, and from then on starts only with `--recover`.
//
// After the recovery, tills present every delivered sale again, with the approval that they hold. The auditor honours
// those approvals. After `timing.paymentMs`, ten minutes by default, it declines all other earlier payments as
// `store_lost`, so that their users can spend the tokens again. A vendor that shows its approval later is still paid,
// at the auditor's cost.
//
// If the auditor cannot tell whether a vendor has been paid already, it freezes the transfer until the operator
// decides.
//
// Limit: A recovery holds every lost payment in memory. Beyond three million, it needs
// `NODE_OPTIONS=--max-old-space-size=16000`.
import { setTimeout as pause } from 'node:timers/promises'
import { toHex } from '../../../proto/bytes.ts'
import { MupibError } from '../../../proto/errors.ts'
import type { SignedStatement, Transfer } from '../../../proto/statements.ts'
import type { LedgerClient } from '../../party/ledger-client/types.ts'
import { identityOf } from '../../party/party-home.ts'
import type { CertificateChecks } from '../../platform/http/identity.ts'
import { toMupibError } from '../../platform/runtime/errors.ts'
import type { AuditorContext, Change } from '../context.ts'
import type { AuditorHome } from '../home.ts'
import type { LostBlock, TakenPayment } from '../store.ts'
import type { Corrections } from './corrections.ts'
import { isBelated } from './doubted-approvals.ts'
import { banksWithLastStatement, lastTransfers } from './last-statement.ts'
import { type PaidByPayment, type RulingParts, recoverBlock } from './lost-blocks.ts'
import { isUnbooked, paysVendor } from './lost-payments.ts'
import { isShare, type Paid, paidTransfers, recallTransfers } from './paid-transfers.ts'

interface RecoveryParts extends RulingParts {
  readonly checks: CertificateChecks
}

/**
 * Returns whether a transfer is a thief's, and is booked as a loss. That needs its key to be revoked; until then it
 * stays out of the books, so that reconciling reveals the theft. Only the auditor's own bank counts, since any other
 * could list transfers that it never paid.
 */
const isStray = ({ home, money }: AuditorContext, transfer: Transfer): boolean =>
  transfer.bank === home.own.bank && home.members.isRevoked(transfer.signer) && !money.isOrdered(transfer)

const isMissing = (context: AuditorContext, transfer: Transfer): boolean =>
  !context.store.payments.hasFinalAnswer(transfer.payload) ||
  isUnbooked(context, transfer) ||
  isStray(context, transfer)

/**
 * Restores the auditor's blocks and transfers that the store lacks. Throws if a bank does not answer, unless it was
 * removed or is named in `without`. Throws `usage` if `without` names the auditor's own bank, which must always answer.
 */
export async function recoverStore(
  context: AuditorContext,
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
  // Ask all banks, because the auditor may have had its account at another one before.
  const banks = home.members.all('bank').map(({ name }) => name)
  const isLeftOut = (bank: string): boolean =>
    bank !== home.own.bank && (without.includes(bank) || home.members.hasEnded('bank', bank))
  // A removed bank's last statement is read, but the bank still counts as unasked. So a transfer that the statement
  // lacks waits for the operator.
  const stated = banksWithLastStatement(home).filter(bank => !without.includes(bank))
  const asked = banks.filter(bank => !isLeftOut(bank) || stated.includes(bank))
  const listed = await Promise.all(asked.map(bank => paidBefore(context, parts, bank)))
  const unknown = listed.flat()
  const undecided = unknown.filter(({ statement }) => !store.payments.hasFinalAnswer(statement.payload))
  // If two banks have paid for a payment, the own bank's transfer comes last, and so wins in the map.
  const atOwn = undecided.filter(({ statement }) => statement.bank === home.own.bank && statement.amount > 0n)
  const paid: PaidByPayment = new Map([...undecided, ...atOwn].map(transfer => [transfer.statement.payload, transfer]))
  const lost = await store.lostBlocks()
  // Store the time of the recovery first, so that no earlier payment is treated as new: the lost store may have
  // answered it outside any block. Add the allowed clock drift, because that store accepted payments dated so far
  // ahead.
  const at = Date.now() + home.genesis.timing.driftMs
  const unasked = banks.filter(isLeftOut).map(bank => store.putUnasked(bank, at))
  const begun = [store.putRecovery({ at, isComplete: false }), context.journal.putRecovery()]
  await context.write([{ operations: [...unasked, ...begun] }])
  for (const block of [...openBlocksBefore(context, lost), ...lost])
    await context.write([await recoverBlock(context, client, parts, paid, block)])
  const elsewhere = [...paid.values()].filter(({ statement }) => !store.payments.authorization(statement.payload))
  const unbooked = unknown.filter(({ statement }) => isUnbooked(context, statement))
  const strays = unknown.filter(({ statement }) => isStray(context, statement))
  const strayRows = await money.replaceStrays(home.own.bank, strays)
  await context.write([
    ...(await bookRoundUps(context, parts.corrections, unknown)),
    ...unbooked.map(transfer => bookPaid(parts, transfer)),
    ...elsewhere.flatMap(transfer => restoreTransfer(parts, transfer)),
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
  // Wait until `at` has passed, so that payments signed from now on are accepted. `at` itself counts as lost, and a
  // timer may fire a millisecond early.
  await pause(Math.max(0, at + 2 - Date.now()))
  context.log({ kind: 'recovered', blocks: lost.length, transfers: elsewhere.length })
}

/** Returns the transfers that a bank has paid and the store lacks. Throws `unreachable` and the like. */
async function paidBefore(context: AuditorContext, { checks }: RecoveryParts, bank: string) {
  const { home } = context
  try {
    const unknown: SignedStatement<Transfer>[] = []
    // Collect only the transfers that the store lacks. An old copy knows most of them, and millions would not fit into
    // memory.
    for await (const transfer of paidBy(home, checks, bank))
      if (isMissing(context, transfer.statement) || isUnbookedRoundUp(context, transfer)) unknown.push(transfer)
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
  // The own bank needs no recall: any new transfer goes there too, and it pays only once for a payment.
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
function openBlocksBefore({ store }: AuditorContext, lost: readonly LostBlock[]): LostBlock[] {
  const names = new Set(lost.map(({ user, number }) => `${user} ${number}`))
  return [...new Set(lost.map(({ user }) => user))].flatMap(user => {
    const number = (store.user(user)?.last.number ?? 0) + 1
    const open = store.block(user, number)
    const isFollowed = names.has(`${user} ${number + 1}`) && !names.has(`${user} ${number}`)
    return open && isFollowed ? [{ user, number, digest: open.record.digest }] : []
  })
}

/**
 * Restores a payment that is in no block. It must have been approved, because the bank has paid its vendor. `held` is
 * the payment, if the store has it.
 */
function restoreTransfer(parts: RulingParts, transfer: SignedStatement<Transfer>, held?: TakenPayment): Change[] {
  const approval = parts.authorizations.sign(transfer.statement.payload, { answer: 'approved' })
  return [approval, bookPaid(parts, transfer, held)]
}

function bookPaid({ corrections }: RulingParts, transfer: SignedStatement<Transfer>, held?: TakenPayment): Change {
  const { payload, amount } = transfer.statement
  const about = held ? { worth: held.worth, vendorName: held.payment.details.vendor } : { worth: amount }
  return corrections.restore({ payload, ...about, transfer, isPaid: true })
}

/**
 * Forgets the unanswered payments that an old copy holds outside blocks. The lost store may have answered them since,
 * so they are treated like payments that the copy never saw. Those that a bank has paid for stay, and are queued.
 */
async function forgetWaiting(
  { store, home }: AuditorContext,
  parts: RecoveryParts,
  paid: PaidByPayment,
): Promise<Change[]> {
  const changes: Change[] = []
  for (const user of await store.users()) {
    const inBlock = store.block(user, store.user(user)!.last.number + 1)?.sequences ?? []
    for (const { sequence, digest, payment } of await store.openPayments(user)) {
      if (inBlock.includes(sequence) || store.payments.hasFinalAnswer(digest)) continue
      const transfer = paid.get(digest)
      const isInTime = transfer && !isBelated(transfer.statement, payment.payment)
      if (isInTime && paysVendor(home, transfer.statement, payment.worth, [toHex(payment.vendor)])) {
        changes.push(...restoreTransfer(parts, transfer, payment))
        continue
      }
      // Book the transfer even if it may be a thief's. The auditor judges it when the vendor presents the payment
      // again.
      const answer = transfer
        ? restoreTransfer(parts, transfer)
        : [{ operations: [store.payments.dropAuthorization(digest)] }]
      changes.push({ operations: [store.dropOpenPayment(user, sequence)] }, ...answer)
    }
  }
  return changes
}

/**
 * Returns whether a transfer is a round-up that the books lack. If a vendor's share of a sale is less than one minor
 * unit, a recovery rounds it down to 0, and restores the sale without a transfer. But the lost store may have rounded it
 * up, and paid that unit at an unasked bank (unasked-banks.ts). Such a sale has no frozen transfer, so no ruling makes
 * the auditor ask that bank. The auditor learns of the unit only if the bank lists it in a later recovery.
 */
function isUnbookedRoundUp({ store, money }: AuditorContext, paid: Paid): boolean {
  const { bank, payload } = paid.statement
  const unaskedUpTo = store.unaskedUpTo(bank)
  const settlement = unaskedUpTo > 0 ? money.settlement(payload) : undefined
  if (!settlement || settlement.transfer || !isShare(paid, settlement)) return false
  return store.payments.presented(payload)!.payment.time <= unaskedUpTo
}

/**
 * Books the round-ups among the transfers that banks have listed. Also marks the books of all blocks of their users as
 * stale, so that the auditor computes them again with these transfers.
 */
async function bookRoundUps(
  context: AuditorContext,
  corrections: Corrections,
  listed: readonly Paid[],
): Promise<Change[]> {
  const { store, money } = context
  const roundUps = new Map(
    listed.filter(paid => isUnbookedRoundUp(context, paid)).map(paid => [paid.statement.payload, paid]),
  )
  const users = new Set([...roundUps.keys()].map(payload => toHex(store.payments.presented(payload)!.payment.holder)))
  const staleMarks: Change[] = []
  for (const user of users)
    for await (const { number } of money.blockBooks(user))
      staleMarks.push({ operations: [money.putStaleBooks(user, number, true)] })
  const booked = [...roundUps].map(([payload, paid]) => corrections.replace(money.settlement(payload)!, paid, []))
  return [...staleMarks, ...booked]
}
