// The simulated build's replacements for Node's clock and timers, in our code and in libraries. They use the clock of
// the party whose event is running. Outside a simulation, such as while modules load, they use the real ones.
import { currentIncarnation, currentScheduler, epochMs, type ScheduledEvent, type Scheduler } from '../scheduler.ts'

const RealDate = globalThis.Date

const now = (): number => {
  const scheduler = currentScheduler()
  return scheduler ? Math.floor(currentIncarnation()?.party.wallMs ?? epochMs + scheduler.now) : RealDate.now()
}

/** `Date` by the party's clock. What it creates are real dates. */
function SimulatedDate(...parts: []): Date | string {
  if (!new.target) return new RealDate(now()).toString()
  return parts.length === 0 ? new RealDate(now()) : new RealDate(...parts)
}
SimulatedDate.prototype = RealDate.prototype
Object.assign(SimulatedDate, { now, UTC: RealDate.UTC, parse: RealDate.parse })

export { SimulatedDate as Date }

export const performance = {
  now(): number {
    return currentScheduler()?.now ?? globalThis.performance.now()
  },
}

/** A timer in virtual time, for as long as its process lives. */
class Timer {
  readonly #scheduler: Scheduler
  readonly #incarnation = currentIncarnation()
  readonly #ms: number
  readonly #run: () => void
  readonly #repeats: boolean
  #event: ScheduledEvent | undefined
  #hasRef = true

  constructor(scheduler: Scheduler, ms: number, run: () => void, repeats = false) {
    this.#scheduler = scheduler
    this.#ms = ms
    this.#run = run
    this.#repeats = repeats
    this.refresh()
  }

  refresh(): this {
    this.close()
    this.#event = this.#scheduler.after(this.#ms, this.#incarnation, () => {
      this.#event = undefined
      if (this.#repeats) this.refresh()
      else this.#keep()
      this.#run()
    })
    return this.#keep()
  }

  close(): this {
    if (this.#event) this.#event.run = undefined
    this.#event = undefined
    return this.#keep()
  }

  #keep(hasRef = this.#hasRef): this {
    this.#hasRef = hasRef
    this.#incarnation?.keepRunning(this, hasRef && this.#event !== undefined)
    return this
  }

  hasRef(): boolean {
    return this.#hasRef
  }

  ref(): this {
    return this.#keep(true)
  }

  unref(): this {
    return this.#keep(false)
  }
}

// As in Node, a delay that is out of range or not a number becomes one millisecond.
function timerMs(ms: unknown): number {
  const wait = Number(ms)
  return wait >= 1 && wait < 2 ** 31 ? Math.trunc(wait) : 1
}

type Task = (...parts: unknown[]) => void

export function setTimeout(run: Task, ms?: number, ...parts: unknown[]): Timer | NodeJS.Timeout {
  const scheduler = currentScheduler()
  if (!scheduler) return globalThis.setTimeout(run, ms, ...parts)
  return new Timer(scheduler, timerMs(ms), () => run(...parts))
}

export function setInterval(run: Task, ms?: number, ...parts: unknown[]): Timer | NodeJS.Timeout {
  const scheduler = currentScheduler()
  if (!scheduler) return globalThis.setInterval(run, ms, ...parts)
  return new Timer(scheduler, timerMs(ms), () => run(...parts), true)
}

export function setImmediate(run: Task, ...parts: unknown[]): Timer | NodeJS.Immediate {
  const scheduler = currentScheduler()
  return scheduler ? new Timer(scheduler, 0, () => run(...parts)) : globalThis.setImmediate(run, ...parts)
}

/** Clears a simulated or a real timer. */
function clear(timer: unknown): void {
  if (timer instanceof Timer) timer.close()
  else globalThis.clearTimeout(timer as NodeJS.Timeout)
}

export { clear as clearImmediate, clear as clearInterval, clear as clearTimeout }

/** `AbortSignal.timeout`. */
export function timeoutSignal(ms: number): AbortSignal {
  const over = new AbortController()
  setTimeout(() => over.abort(new DOMException('The operation was aborted due to timeout', 'TimeoutError')), ms).unref()
  return over.signal
}
