// The time that tills have to bring back the sales of a lost store. After it, the auditor frees the tokens of payments that
// nobody has shown, and bears the loss of those that still come. So only time counts in which tills could have shown them.
// See docs/decisions/lost-stores.md.
import { timerMsUntil } from '../../common/runtime/timers.ts'
import type { AuditorStore } from '../store.ts'

/** What each sale that comes back adds, in milliseconds: several times what it takes, so that no history is too long. */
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

  /** Returns its last moment as far as is known now, in milliseconds since 1970. */
  end(): number {
    // the clock may have been set back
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
