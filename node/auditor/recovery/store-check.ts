// Finds out whether an auditor's store is an old copy or empty: the ledger has blocks signed by it that it does not know,
// a bank has paid vendors on its behalf, or a till holds an authorization. A bank that is away does not keep the auditor
// from starting, and is asked until it answers.

import { MupibError } from '../../../proto/errors.ts'
import { statementFromJson, statementJsonOf } from '../../../proto/payment/authorization.ts'
import { storeLost, type Transfer } from '../../../proto/statements.ts'
import type { CallerIdentity } from '../../common/http/client.ts'
import type { CertificateChecks } from '../../common/http/identity.ts'
import { identityOf } from '../../common/party/party-home.ts'
import { toMupibError } from '../../common/runtime/errors.ts'
import { retryUntil } from '../../common/runtime/retry.ts'
import type { WriteOp } from '../../common/storage/database.ts'
import type { Context } from '../context.ts'
import { isUnbooked, ownStatement } from './lost-payments.ts'
import { newestTransfers } from './paid-transfers.ts'
import { possibleFormerBanks } from './unasked-banks.ts'

/** How long an auditor waits for its bank's answer, and at most until it asks again, in milliseconds. */
const bankMsMax = 5_000
/** The longest pause until another bank is asked again, in milliseconds. */
const otherBankMsMax = 600_000

const anyTime = Number.MAX_SAFE_INTEGER

const behind = (what: string): MupibError =>
  new MupibError('store_behind', what, {
    hint: 'bring back the newest copy of the store; or, if there is none: mupib auditor serve --recover. If no store was lost, the key is stolen: revoke it before you recover',
  })

export class StoreCheck {
  readonly #context: Context
  readonly #closing = new AbortController()
  readonly #caller: CallerIdentity
  /** As it was at the start: what the own bank says about a new store excuses nothing at the others. */
  readonly #recoveredAt: number
  readonly #asking: Promise<void>[] = []
  /** False after a start with a recovery, which has dealt with every earlier store, whatever dates that has signed. */
  #isInDoubt = false
  /** True from the proof of a loss on. The auditor goes on until that is written down. */
  #isBehind = false

  constructor(context: Context, checks: CertificateChecks) {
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
    if (length > 0) throw behind(`the ledger has ${length} blocks of this auditor that its store lacks`)
    if (store.recovery()?.isComplete === false)
      throw behind('this store was found to be behind, and no recovery has finished')
    if (!(await this.#askOwnBank())) {
      context.uncheckedUpTo = Date.now() + home.genesis.timing.driftMs
      const unchecked = store.putUncheckedSince(store.uncheckedSince() ?? Date.now())
      await context.write([{ operations: [unchecked, ...this.#putUnasked()] }])
      this.#keepAsking(bankMsMax, () => this.#askOwnBank())
    }
    // The auditor may have had its account there. Their silence holds nothing up, since any bank could keep silent.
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
    // what was signed since then may hide the lost ones
    if (!(await this.#ask(home.own.bank, since === undefined ? [anyTime] : [since, anyTime]))) return false
    if (this.#isBehind) return true
    const operations = [
      ...(since === undefined ? [] : [store.putUncheckedSince(undefined)]),
      // a bank that answers has about the same clock, so this refuses no payments for long
      ...(this.#mayBeLost() ? [store.putRecovery({ at: Date.now(), isComplete: true })] : []),
      ...this.#putUnasked(),
    ]
    if (operations.length > 0) await context.write([{ operations }])
    if (!this.#isBehind) context.uncheckedUpTo = 0
    return true
  }

  /** A new store may replace a lost one all the same, and a bank that has ended vouches for none. */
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

  /** Writes the loss down, or the next start would go ahead if its witness is away then. */
  async #noteBehind(what: string): Promise<MupibError> {
    const { store } = this.#context
    this.#isBehind = true
    this.#context.uncheckedUpTo = anyTime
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
    // only what a recovery would cover counts, or the same authorization would stop the auditor again after it
    const isCovered = time > store.recoveredAt() && time <= Date.now() + home.genesis.timing.driftMs
    // a copy may hold as pending what was approved later, and may even have declined it since
    const { answer: storedAnswer, reason } = store.payments.authorization(payload)?.statement ?? {}
    // the settlement stays if an approval is taken back because it rests on a revoked key
    const isApproved =
      storedAnswer === 'approved' || (reason === storeLost && context.money.settlement(payload) !== undefined)
    const isStored = answer === 'approved' ? isApproved : storedAnswer !== undefined
    if (!isCovered || isStored || !ownStatement(home, 'authorization', shown, payload)) return
    context.stopOn(await this.#noteBehind(`${vendor} holds an authorization of this auditor that its store lacks`))
    throw new MupibError('stopped', 'the auditor stops, because its store is an old copy')
  }

  #isLost(transfer: Transfer): boolean {
    const { payload, time, bank, signer } = transfer
    const { store, home } = this.#context
    // a vendor can bring what a lost store had signed at any time, and a thief can sign more
    if (time <= this.#recoveredAt || (bank !== home.own.bank && home.members.isRetired(signer, Date.now())))
      return false
    if (isUnbooked(this.#context, transfer)) return true
    // any other final answer will do, since a recovery could not change it
    return !store.payments.hasFinalAnswer(payload)
  }

  async close(): Promise<void> {
    this.#closing.abort()
    await Promise.all(this.#asking)
  }
}
