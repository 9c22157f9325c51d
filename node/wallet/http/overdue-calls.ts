// Brings back the tokens of HTTP calls that were never charged. Once the deadline of such a payment has passed, the
// wallet asks the auditor, whose rejection frees the tokens (U3, U10). This goes on for as long as the wallet is open.
import { createBackoff } from '../../common/runtime/backoff.ts'
import { timerMsUntil } from '../../common/runtime/timers.ts'
import type { RecoveryHooks } from '../context.ts'
import type { PaymentEntry } from '../entries.ts'
import type { WalletState } from '../state.ts'

export class OverdueCalls {
  readonly #state: WalletState
  readonly #recovery: RecoveryHooks
  readonly #ending: AbortSignal
  /** Pauses after a round that has left a payment open: the auditor is away, or its clock is behind. */
  readonly #backoff = createBackoff({ firstMs: 200, capMs: 10_000 })
  #timer: NodeJS.Timeout | undefined

  constructor(state: WalletState, recovery: RecoveryHooks, ending: AbortSignal) {
    this.#state = state
    this.#recovery = recovery
    this.#ending = ending
    ending.addEventListener('abort', () => clearTimeout(this.#timer))
  }

  #undecided(): PaymentEntry[] {
    return this.#state.openEntries
      .filter(entry => entry.kind === 'payment')
      .filter(({ isCall, state }) => isCall && state === 'open')
  }

  /** Asks the auditor about all calls that are past their deadline. Returns whether it has decided all. Never throws. */
  async inquire(): Promise<boolean> {
    const overdue = this.#undecided().filter(({ payment }) => payment.details.deadline < Date.now())
    const outcomes = await this.#recovery.resume(overdue)
    // Tokens that the ledger calls used suggest that the store is an old copy.
    if (
      outcomes.some(
        ({ entry }) => entry.kind === 'payment' && entry.authorization?.statement.reason === 'invalid_tokens',
      )
    )
      this.#recovery.forgetStoreCheck()
    return outcomes.every(({ entry }) => entry.kind !== 'payment' || entry.state !== 'open')
  }

  /** Asks about calls as they become overdue, until none is open. Call it after each new one. It keeps no process alive. */
  watch(pauseMs = 0): void {
    if (this.#timer || this.#ending.aborted || this.#state.hasFailed) return
    const first = this.#undecided().reduce((time, { payment }) => Math.min(time, payment.details.deadline), Infinity)
    if (first === Infinity) return
    this.#timer = setTimeout(() => void this.#wake(), Math.max(pauseMs, timerMsUntil(first + 1))).unref()
  }

  async #wake(): Promise<void> {
    const areAllDecided = await this.inquire()
    if (areAllDecided) this.#backoff.reset()
    this.#timer = undefined
    this.watch(areAllDecided ? 0 : this.#backoff.next())
  }
}
