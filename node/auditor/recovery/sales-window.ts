// The time that tills have to present the sales of a lost store again. After it, the auditor frees the tokens of
// payments that nobody has shown, and bears the loss of any that still come. So the window counts only time in which
// the auditor was serving. See recovery.ts.
//
// The window is `timing.paymentMs`, and a restart begins it anew. Each sale that comes back adds 50 ms, so a till with
// a long history is in time as long as it brings twenty a second. Tills bring the newest first, 32 at a time.
//
// Limit: If a till is too late to present its sales to a recovered auditor, or holds its approvals back, the tokens of
// those sales become free again. Each of its users can then spend up to W tokens a second time, at the auditor's cost.
// The same happens if auditor and till lose their stores together.
//
// Limit: Each sale that a till presents again gives the tills 50 ms more. So a vendor who presents its sales slowly can
// keep users waiting for their tokens by 50 ms for each sale that it has ever made.
import { timerMsUntil } from '../../platform/runtime/timers.ts'
import type { AuditorStore } from '../store.ts'

/**
 * Each sale that comes back extends the window by this many milliseconds. That is several times what a sale takes, so a
 * till with a long history still finishes in time.
 */
const saleMs = 50

export class SalesWindow {
  readonly #store: AuditorStore
  readonly #lengthMs: number
  #until = 0
  #timer: NodeJS.Timeout | undefined

  constructor(store: AuditorStore, lengthMs: number) {
    this.#store = store
    this.#lengthMs = lengthMs
  }

  /**
   * Call this when the auditor begins to serve. If no earlier run has served the whole window of a recovery, it begins
   * again, and `onServed` is called at its end.
   */
  start(onServed: () => void): void {
    if (!this.#store.awaitsSales()) return
    this.#until = Date.now() + this.#lengthMs
    const watch = (): void => {
      const end = this.end()
      if (Date.now() > end) onServed()
      else this.#timer = setTimeout(watch, timerMsUntil(end + 1)).unref()
    }
    watch()
  }

  /** Returns the end of the window as far as it is known now, in milliseconds since 1970. */
  end(): number {
    // The clock may have been set back.
    this.#until = Math.min(this.#until, Date.now() + this.#lengthMs)
    return Math.max(this.#until, this.#store.recoveredAt() + this.#lengthMs)
  }

  /** Counts a sale that the lost store had approved, unless the window is over. */
  noteSale(): void {
    const end = this.end()
    if (Date.now() <= end) this.#until = Math.min(end + saleMs, Date.now() + this.#lengthMs)
  }

  close(): void {
    clearTimeout(this.#timer)
  }
}
