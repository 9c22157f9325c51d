// Timers for times that may be far away, and waits that end after a while.

/**
 * The longest wait of one timer, in milliseconds. Timers do not notice if the clock is corrected or the machine has
 * slept, so whoever waits for a time has to look at the clock now and then.
 */
const timerMsMax = 2_000

/**
 * Returns how long a timer should wait for a time (in milliseconds since 1970). If the time is far away, wait again
 * afterwards.
 */
export const timerMsUntil = (time: number): number => Math.min(timerMsMax, Math.max(0, time - Date.now()))

export interface AlarmOptions {
  /** Looks up when to ring next, in milliseconds since 1970; undefined if never. */
  readonly next: () => Promise<number | undefined>
  /** Does what is due. It must change what `next` returns. */
  readonly ring: () => Promise<unknown>
  /** The alarm does not ring again after this, until it is set. */
  readonly onFailure: (error: unknown) => void
}

/** Waits for a time that has to be looked up in a store. It keeps no process alive. */
export class Alarm {
  readonly #options: AlarmOptions
  #timer: NodeJS.Timeout | undefined
  /** Numbers of the newest look that has begun, and of the one that the timer follows. */
  #begun = 0
  #followed = 0
  #isStopped = false

  constructor(options: AlarmOptions) {
    this.#options = options
  }

  /** Looks the time up again. Call it whenever that may have changed. Throws what `next` throws. */
  async set(): Promise<void> {
    const look = ++this.#begun
    const time = await this.#options.next()
    // reads may end in any order, and an earlier one lacks what was written since
    if (look < this.#followed) return
    this.#followed = look
    clearTimeout(this.#timer)
    if (time === undefined || this.#isStopped) return
    this.#timer = setTimeout(() => void this.#wake(time), timerMsUntil(time))
    this.#timer.unref()
  }

  async #wake(time: number): Promise<void> {
    try {
      if (Date.now() >= time) await this.#options.ring()
      await this.set()
    } catch (error) {
      if (!this.#isStopped) this.#options.onFailure(error)
    }
  }

  stop(): void {
    this.#isStopped = true
    clearTimeout(this.#timer)
  }
}

/**
 * Returns the promise's value, or undefined if it takes longer than this; the work continues then. Throws if the
 * promise rejects in time.
 */
export async function atMost<T>(milliseconds: number, promise: Promise<T>): Promise<T | undefined> {
  let timer: NodeJS.Timeout | undefined
  const late = new Promise<undefined>(resolve => {
    timer = setTimeout(() => resolve(undefined), milliseconds)
  })
  try {
    return await Promise.race([promise, late])
  } finally {
    clearTimeout(timer)
  }
}

/** How long a report may keep its service from other work, in milliseconds. */
const turnMs = 10

/** Yields the same items, and lets other work run whenever their reader has been busy for a while. */
export async function* inTurns<T>(items: Iterable<T> | AsyncIterable<T>): AsyncGenerator<T> {
  let begun = performance.now()
  for await (const item of items) {
    yield item
    if (performance.now() - begun < turnMs) continue
    await new Promise(resolve => setImmediate(resolve))
    begun = performance.now()
  }
}
