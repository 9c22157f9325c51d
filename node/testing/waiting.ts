// How tests wait for what another part does. Vitest's own functions go by the wall clock: they fail if the machine
// stops the process for a moment, although the code under test has had no time either.
import { vi } from 'vitest'

// taken before any test fakes them
const { setTimeout } = globalThis
const now = performance.now.bind(performance)

/** How much of a pause between two checks counts at most, beyond the interval, in milliseconds. */
const lateMsMost = 100

/**
 * Repeats a check until it no longer throws, and returns its result. Throws its last error once the process has run for
 * `limitMs`. A fake clock moves on by `everyMs` before each check.
 */
export async function eventually<T>(check: () => T | Promise<T>, limitMs = 1_000, everyMs = 50): Promise<T> {
  for (let leftMs = limitMs; ;) {
    const since = now()
    if (process.env.VITEST && vi.isFakeTimers()) vi.advanceTimersByTime(everyMs)
    try {
      return await check()
    } catch (error) {
      if (leftMs <= 0) throw error
    }
    await new Promise(resolve => setTimeout(resolve, everyMs))
    leftMs -= Math.min(now() - since, everyMs + lateMsMost)
  }
}

/** Waits in the same way until a condition holds. */
export function until(condition: () => unknown, limitMs = 20_000): Promise<void> {
  const check = async (): Promise<void> => {
    if (!(await condition())) throw new Error(`never true: ${condition.toString()}`)
  }
  return eventually(check, limitMs, 5)
}

/** Stops the wall clock during some work, so that a slow machine cannot make it miss a short deadline. */
export async function atOneMoment<T>(work: () => Promise<T>): Promise<T> {
  const clock = vi.spyOn(Date, 'now').mockReturnValue(Date.now())
  try {
    return await work()
  } finally {
    clock.mockRestore()
  }
}
