// Capped exponential pauses with jitter, so that peers do not all reconnect at the same moment.
import { randomInt } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'

export interface BackoffOptions {
  firstMs: number
  capMs: number
  /** Uniform in [0, 1); by default from the system. */
  random?: () => number
}

export interface Backoff {
  /** Returns the next pause in milliseconds: half to all of twice the previous one, up to the cap. */
  next(): number
  /** Waits for the next pause to pass, or until the signal aborts. Never rejects. */
  pause(signal: AbortSignal): Promise<void>
  reset(): void
}

export function createBackoff({ firstMs, capMs, random = systemRandom }: BackoffOptions): Backoff {
  let attempt = 0
  const next = (): number => {
    const longest = Math.min(capMs, firstMs * 2 ** Math.min(attempt, 30))
    attempt += 1
    return longest * (0.5 + 0.5 * random())
  }
  return {
    next,
    pause: signal => sleep(next(), undefined, { signal }).catch(() => {}),
    reset() {
      attempt = 0
    },
  }
}

/** Uniform in [0, 1), from the system. */
export const systemRandom = (): number => randomInt(2 ** 32) / 2 ** 32
