// Waiting for time to pass, for a condition, or for many pieces of work, on whatever clock the program runs.

/** Resolves when so many milliseconds have passed since `start` (of performance.now()); rejects with the signal's reason. */
export function whenPassed(start: number, milliseconds: number, signal: AbortSignal): Promise<void> {
  return new Promise((resolve, reject) => {
    if (signal.aborted) return reject(signal.reason)
    const onAbort = (): void => {
      clearTimeout(timer)
      reject(signal.reason)
    }
    const timer = setTimeout(
      () => {
        signal.removeEventListener('abort', onAbort)
        resolve()
      },
      Math.max(0, start + milliseconds - performance.now()),
    )
    signal.addEventListener('abort', onAbort, { once: true })
  })
}

/** Resolves after so many milliseconds, or at once when the signal aborts; never rejects. */
export const pause = (milliseconds: number, signal?: AbortSignal): Promise<void> =>
  whenPassed(performance.now(), milliseconds, signal ?? new AbortController().signal).catch(() => {})

/** Polls a condition for which there is no event. Returns true when it holds, or false if the limit passes first. */
export async function holdsWithin(
  limitMs: number,
  everyMs: number,
  condition: () => boolean | Promise<boolean>,
): Promise<boolean> {
  const deadline = performance.now() + limitMs
  while (!(await condition())) {
    if (performance.now() >= deadline) return false
    await pause(everyMs)
  }
  return true
}

/** Repeats a step until the run ends or the returned function is called, which throws what a step has thrown. */
export function repeating(signal: AbortSignal, step: (ended: AbortSignal) => Promise<void>): () => Promise<void> {
  const stop = new AbortController()
  const ended = AbortSignal.any([stop.signal, signal])
  const steps = (async () => {
    while (!ended.aborted) await step(ended)
  })()
  steps.catch(() => {})
  return () => {
    stop.abort()
    return steps
  }
}

/**
 * Runs `work` for each item, `atOnce` at a time. After a failure it starts no more, and throws the first failure once
 * the running ones have finished.
 */
export async function forAll<T>(
  items: readonly T[],
  work: (item: T) => Promise<unknown>,
  atOnce = items.length,
): Promise<void> {
  const queue = [...items]
  const failures: unknown[] = []
  const lane = async (): Promise<void> => {
    while (queue.length > 0 && failures.length === 0) await work(queue.shift()!).catch(error => failures.push(error))
  }
  await Promise.all(Array.from({ length: atOnce }, lane))
  if (failures.length > 0) throw failures[0]
}
