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
