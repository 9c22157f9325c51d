// node:timers/promises of the simulated build.
import { clearTimeout, setTimeout as startTimer } from './globals.ts'

interface WaitOptions {
  readonly signal?: AbortSignal | undefined
  readonly ref?: boolean
}

function abortError(signal: AbortSignal): Error {
  const error = new Error('The operation was aborted', { cause: signal.reason })
  return Object.assign(error, { name: 'AbortError', code: 'ABORT_ERR' })
}

function setTimeout_<T>(ms?: number, value?: T, { signal, ref = true }: WaitOptions = {}): Promise<T> {
  return new Promise((resolve, reject) => {
    if (signal?.aborted) return reject(abortError(signal))
    const stop = (): void => {
      clearTimeout(timer)
      reject(abortError(signal!))
    }
    const timer = startTimer(() => {
      signal?.removeEventListener('abort', stop)
      resolve(value as T)
    }, ms)
    if (!ref) timer.unref()
    signal?.addEventListener('abort', stop, { once: true })
  })
}

export { setTimeout_ as setTimeout }
export const setImmediate = (): Promise<void> => setTimeout_(0)
