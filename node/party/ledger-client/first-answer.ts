// Asks one question of several who can all answer it, so that a silent one does not use up the available time.
import { following } from '../../platform/runtime/deadline.ts'

/**
 * Asks the next one as soon as one fails, or if the last one asked has been silent for `patienceMs`. Those that
 * failed are asked again after that time, so that a silent one cannot keep them from a second chance. Resolves with the
 * first answer and cancels the rest. Once each has failed, throws an AggregateError with their last errors, in the order
 * of `asks`.
 */
export async function firstAnswer<T>(
  asks: readonly ((signal: AbortSignal) => Promise<T>)[],
  patienceMs: number,
  ending: AbortSignal,
): Promise<T> {
  const answered = following(ending)
  const { signal } = answered
  const failures = new Map<number, unknown>()
  const retries = new Map<number, NodeJS.Timeout>()
  let asked = 0
  let silence: NodeJS.Timeout | undefined
  try {
    return await new Promise<T>((resolve, reject) => {
      const ask = (index: number): void => {
        asks[index]!(signal).then(resolve, error => {
          const isFirst = !failures.has(index)
          failures.set(index, error)
          if (failures.size === asks.length || signal.aborted)
            return reject(new AggregateError([...failures].sort(([a], [b]) => a - b).map(([, failure]) => failure)))
          retries.set(index, setTimeout(ask, patienceMs, index))
          if (isFirst) askNext()
        })
      }
      const askNext = (): void => {
        clearTimeout(silence)
        if (signal.aborted || asked === asks.length) return
        silence = setTimeout(askNext, patienceMs)
        ask(asked++)
      }
      askNext()
    })
  } finally {
    for (const timer of [silence, ...retries.values()]) clearTimeout(timer)
    answered.abort()
  }
}
