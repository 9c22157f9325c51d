// Finds out whether an auditor's store is an old copy or empty. Any of three things proves it: the ledger has blocks of
// this auditor, a bank has paid transfers for it, or a till holds an authorization from it, that the store lacks. A
// bank that is down does not keep the auditor from starting, and is asked until it answers.
//
// A till can stop the auditor in this way only with an authorization signed after the last recovery, and never in a run
// that began with `--recover`. Until its bank has answered, the auditor frees no tokens of earlier payments. The
// exception is a held payment, which blocks its user's later ones, and so may be declined as `store_lost`.
//
// Limit: An auditor notices that its store is an old copy only if the ledger, its bank or a till shows it something
// newer. Until then it takes payments, and it may sign a second token block under the number of one that the ledger has
// not decided yet.
//
// Limit: An auditor never finishes asking a bank for newer transfers if its account there has some 100,000 entries
// after its newest transfer. Until its own bank has answered, the auditor frees the tokens of no earlier payment, so
// tills keep those sales open.

import { MupibError } from '../../../proto/errors.ts'
import { counted } from '../../../proto/formatting.ts'
import { statementFromJson, statementJsonOf } from '../../../proto/payment/authorization.ts'
import { storeLost, type Transfer } from '../../../proto/statements.ts'
import { identityOf } from '../../party/party-home.ts'
import type { CallerIdentity } from '../../platform/http/client.ts'
import type { CertificateChecks } from '../../platform/http/identity.ts'
import { toMupibError } from '../../platform/runtime/errors.ts'
import { retryUntil } from '../../platform/runtime/retry.ts'
import type { WriteOp } from '../../platform/storage/database.ts'
import type { AuditorContext } from '../context.ts'
import { isUnbooked, ownStatement } from './lost-payments.ts'
import { newestTransfers } from './paid-transfers.ts'
import { possibleFormerBanks } from './unasked-banks.ts'

/**
 * How long the auditor waits for a bank's answer, and the longest pause before it asks its own bank again, in
 * milliseconds.
 */
const bankMsMax = 5_000
/** The longest pause until another bank is asked again, in milliseconds. */
const otherBankMsMax = 600_000

const anyTime = Number.MAX_SAFE_INTEGER

const behind = (what: string): MupibError =>
  new MupibError('store_behind', what, {
    hint: 'bring back the newest copy of the store; or, if there is none: mupib auditor serve --recover. If no store was lost, the key is stolen: revoke it before you recover',
  })

export class StoreCheck {
  readonly #context: AuditorContext
  readonly #closing = new AbortController()
  readonly #caller: CallerIdentity
  /**
   * The time of the last recovery, read once at startup. A later answer from the auditor's own bank must not relax the
   * check against other banks.
   */
  readonly #recoveredAt: number
  readonly #asking: Promise<void>[] = []
  /**
   * False if this start ran a recovery. That has dealt with every earlier store, whatever the dates of its signatures.
   */
  #isInDoubt = false
  /** True once a loss is proved. The auditor keeps running until it has stored that fact. */
  #isBehind = false

  constructor(context: AuditorContext, checks: CertificateChecks) {
    this.#context = context
    this.#recoveredAt = context.store.recoveredAt()
    this.#caller = { identity: identityOf(context.home), checks, limitMs: bankMsMax, signal: this.#closing.signal }
  }

  /** Throws `store_behind`. If only a later answer of a bank shows it, the auditor stops with that error. */
  async run(): Promise<void> {
    const context = this.#context
    const { store, home } = context
    this.#isInDoubt = true
    const { length } = await store.lostBlocks()
    if (length > 0) throw behind(`the ledger has ${counted(length, 'block')} of this auditor that its store lacks`)
    if (store.recovery()?.isComplete === false)
      throw behind('this store was found to be behind, and no recovery has finished')
    if (!(await this.#askOwnBank())) {
      context.guards.uncheckedUpTo = Date.now() + home.genesis.timing.driftMs
      const unchecked = store.putUncheckedSince(store.uncheckedSince() ?? Date.now())
      await context.write([{ operations: [unchecked, ...this.#putUnasked()] }])
      this.#keepAsking(bankMsMax, () => this.#askOwnBank())
    }
    // Ask the other banks too, since the auditor may have had its account there. Do not wait for them: any bank could
    // block the start by keeping silent.
    for (const { name } of home.members.all('bank'))
      if (name !== home.own.bank) this.#keepAsking(otherBankMsMax, () => this.#ask(name, [anyTime]))
  }

  #keepAsking(capMs: number, ask: () => Promise<boolean>): void {
    const asking = retryUntil(ask, { firstMs: 200, capMs, signal: this.#closing.signal, pausesFirst: true })
    this.#asking.push(asking.catch(error => this.#context.stopOn(error)))
  }

  async #askOwnBank(): Promise<boolean> {
    const context = this.#context
    const { store, home } = context
    const since = store.uncheckedSince()
    // Also ask for transfers from before the first unchecked start. Newer ones may have pushed the lost ones out of the
    // bank's short list.
    if (!(await this.#ask(home.own.bank, since === undefined ? [anyTime] : [since, anyTime]))) return false
    if (this.#isBehind) return true
    const operations = [
      ...(since === undefined ? [] : [store.putUncheckedSince(undefined)]),
      // A bank answers only if its clock is close to the auditor's. So this time is not far ahead, and does not get
      // payments refused for long. `at` itself counts as lost, and a payment signed from now on must not.
      ...(this.#mayBeLost() ? [store.putRecovery({ at: Date.now() - 1, isComplete: true })] : []),
      ...this.#putUnasked(),
    ]
    if (operations.length > 0) await context.write([{ operations }])
    if (!this.#isBehind) context.guards.uncheckedUpTo = 0
    return true
  }

  /**
   * Returns whether a store may have been lost although the bank shows nothing: this store is new, or the bank was
   * removed and cannot be asked.
   */
  #mayBeLost(): boolean {
    const { store, home } = this.#context
    return !store.recovery() || home.members.hasEnded('bank', home.own.bank)
  }

  /** Notes the banks that a start does not wait for, if they may have paid for a lost store. */
  #putUnasked(): WriteOp[] {
    const { store, home } = this.#context
    if (!this.#mayBeLost()) return []
    return possibleFormerBanks(home).map(({ name }) => store.putUnasked(name, store.uncheckedSince() ?? Date.now()))
  }

  /** Asks a bank for its newest transfers from before each of these times. Returns whether it has answered, or never will. Throws `store_behind`. */
  async #ask(bank: string, times: readonly number[]): Promise<boolean> {
    const { home, log } = this.#context
    if (home.members.hasEnded('bank', bank)) return true
    const asked = Promise.all(times.map(time => newestTransfers(this.#caller, home, bank, time)))
    const newest = await asked.catch(error => log({ kind: 'bank_unasked', bank, code: toMupibError(error).code }))
    if (!newest) return false
    if (!newest.flat().some(({ statement }) => this.#isLost(statement))) return true
    throw await this.#noteBehind(`${bank} has paid vendors for this auditor of whom its store knows nothing`)
  }

  /**
   * Stores the fact of the loss, and returns the error. Otherwise the next start would go ahead if the bank or till
   * that proved it is down then.
   */
  async #noteBehind(what: string): Promise<MupibError> {
    const { store } = this.#context
    this.#isBehind = true
    this.#context.guards.uncheckedUpTo = anyTime
    await this.#context.write([{ operations: [store.putRecovery({ at: store.recoveredAt(), isComplete: false })] }])
    return behind(what)
  }

  /**
   * Checks the newest authorization that a vendor holds, as `statementToText` writes it. If it proves a loss, the auditor
   * stops, and this throws `stopped`. Throws `malformed`.
   */
  async checkNewest(vendor: string, newest: string): Promise<void> {
    if (!this.#isInDoubt) return
    const context = this.#context
    const { store, home } = context
    const shown = statementJsonOf(newest)
    const { payload, time, answer } = statementFromJson('authorization', shown).statement
    // For an approval, any other stored answer is no match: an old copy may hold the payment as pending, or have
    // declined it since.
    const { answer: storedAnswer, reason } = store.payments.authorization(payload)?.statement ?? {}
    // If the auditor has withdrawn an approval that rested on a revoked key, the settlement remains and shows that it
    // knew of it.
    const isApproved =
      storedAnswer === 'approved' || (reason === storeLost && context.money.settlement(payload) !== undefined)
    const isStored = answer === 'approved' ? isApproved : storedAnswer !== undefined
    if (isStored) return
    // Count only an authorization that a recovery would cover. Any other would stop the auditor again after the
    // recovery.
    const isCovered = time > store.recoveredAt() && time <= Date.now() + home.genesis.timing.driftMs
    if (!isCovered || !ownStatement(home, 'authorization', shown, payload)) return
    context.stopOn(await this.#noteBehind(`${vendor} holds an authorization of this auditor that its store lacks`))
    throw new MupibError('stopped', 'the auditor stops, because its store is an old copy')
  }

  #isLost(transfer: Transfer): boolean {
    const { payload, time, bank, signer } = transfer
    const { store, home } = this.#context
    // Two kinds of transfer prove nothing. A vendor can bring one from before the last recovery to the bank at any
    // time, and another bank can show one that a thief has signed under a retired key.
    if (time <= this.#recoveredAt || (bank !== home.own.bank && home.members.isRetired(signer, Date.now())))
      return false
    if (isUnbooked(this.#context, transfer)) return true
    // Any other final answer means that nothing is missing, since a recovery could not change it.
    return !store.payments.hasFinalAnswer(payload)
  }

  async close(): Promise<void> {
    this.#closing.abort()
    await Promise.all(this.#asking)
  }
}
