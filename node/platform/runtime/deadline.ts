// Deadlines as abort signals. `AbortSignal.timeout` takes no more than 25 days, and ignores the clock of a simulation.
import { setMaxListeners } from 'node:events'

/** A timer that is set for longer, some 25 days, fires at once. */
const timerMsMax = 2 ** 31 - 1

/**
 * Returns a signal that aborts after `ms` with a `TimeoutError`, or as soon as one of the others does. It does not
 * keep the process alive.
 */
export function deadline(ms: number, ...others: readonly AbortSignal[]): AbortSignal {
  const over = new AbortController()
  // the timer refers to the controller and so keeps it alive
  const wait = (leftMs: number): void => {
    if (leftMs > timerMsMax) setTimeout(() => wait(leftMs - timerMsMax), timerMsMax).unref()
    else setTimeout(() => over.abort(new DOMException(`not done within ${ms} ms`, 'TimeoutError')), leftMs).unref()
  }
  wait(ms)
  return others.length === 0 ? over.signal : AbortSignal.any([...others, over.signal])
}

/** Returns a controller that also aborts with a signal. Once aborted, it leaves nothing behind on that signal. */
export function following(signal: AbortSignal): AbortController {
  const controller = new AbortController()
  const abort = (): void => controller.abort(signal.reason)
  setMaxListeners(0, signal)
  signal.addEventListener('abort', abort)
  controller.signal.addEventListener('abort', () => signal.removeEventListener('abort', abort))
  if (signal.aborted) abort()
  return controller
}
