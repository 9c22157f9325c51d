// Finds out whether an auditor's store is an old copy or empty: the ledger has blocks signed by it that it does not know,
// or its bank has paid vendors on its behalf. A bank that is away does not keep the auditor from starting, and is asked
// until it answers.
import { setTimeout as pause } from 'node:timers/promises'
import { createBackoff, systemRandom } from '../../node/p2p/backoff.ts'
import { MupibError } from '../../proto/errors.ts'
import { identityOf } from '../shared/actor-home.ts'
import { toMupibError } from '../shared/errors.ts'
import type { CallerIdentity } from '../shared/http.ts'
import type { CertificateChecks } from '../shared/identity.ts'
import type { Context } from './context.ts'
import { newestTransfer } from './paid-transfers.ts'

/** How long an auditor waits for its bank's answer, and at most until it asks again, in milliseconds. */
const bankMsMax = 5_000

const behind = (what: string): MupibError =>
  new MupibError('store_behind', what, {
    hint: 'bring back the newest copy of the store; or, if there is none: mupib auditor serve --recover. If no store was lost, the key is stolen: revoke it before you recover',
  })

export class StoreCheck {
  readonly #context: Context
  readonly #closing = new AbortController()
  readonly #caller: CallerIdentity
  #asking: Promise<void> = Promise.resolve()

  constructor(context: Context, checks: CertificateChecks) {
    this.#context = context
    this.#caller = { identity: identityOf(context.home), checks, limitMs: bankMsMax, signal: this.#closing.signal }
  }

  /** Throws `store_behind`. If only a later answer of the bank shows it, the auditor stops with that error. */
  async run(): Promise<void> {
    const context = this.#context
    const { store } = context
    const { length } = await store.lostBlocks()
    if (length > 0) throw behind(`the ledger has ${length} blocks of this auditor that its store lacks`)
    const recovery = store.recovery()
    if (recovery?.isComplete === false) throw behind('this store was found to be behind, and no recovery has finished')
    if (!(await this.#askBank(Number.MAX_SAFE_INTEGER))) {
      const startedAt = Date.now()
      await context.write([{ operations: [store.putUncheckedSince(store.uncheckedSince() ?? startedAt)] }])
      this.#asking = this.#keepAsking(startedAt).catch(error => context.stopOn(error))
    } else if (!recovery && (await store.users()).length === 0) {
      // An empty store may be a lost one all the same. A bank that answers has about the same clock, so this refuses no
      // payments for long.
      await context.write([{ operations: [store.putRecovery({ at: Date.now(), isComplete: true })] }])
    }
  }

  async #keepAsking(startedAt: number): Promise<void> {
    const backoff = createBackoff({ firstMs: 200, capMs: bankMsMax, random: systemRandom })
    do await pause(backoff.next(), undefined, { signal: this.#closing.signal })
    while (!(await this.#askBank(startedAt)))
  }

  /**
   * Asks for the newest transfer that was signed before this start, and before the first one without an answer: what was
   * signed since would hide a lost one. Returns whether the bank has answered. Throws `store_behind`.
   */
  async #askBank(startedAt: number): Promise<boolean> {
    const { store, home, log } = this.#context
    const { bank } = home.own
    const since = store.uncheckedSince()
    const asked = [...new Set([since ?? startedAt, startedAt])].map(time =>
      newestTransfer(this.#caller, home, bank, time),
    )
    const newest = await Promise.all(asked).catch(error =>
      log({ kind: 'bank_unasked', bank, code: toMupibError(error).code }),
    )
    if (!newest) return false
    if (newest.some(transfer => transfer && !store.payments.authorization(transfer.statement.payload))) {
      // or the next start would go ahead if the bank is away then
      await this.#context.write([{ operations: [store.putRecovery({ at: store.recoveredAt(), isComplete: false })] }])
      throw behind(`${bank} has paid vendors for this auditor of whom its store knows nothing`)
    }
    if (since !== undefined) await this.#context.write([{ operations: [store.putUncheckedSince(undefined)] }])
    return true
  }

  async close(): Promise<void> {
    this.#closing.abort()
    await this.#asking
  }
}
