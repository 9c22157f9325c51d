// Deadlines as abort signals. Do not use `AbortSignal.timeout` for them: if only `AbortSignal.any` refers to such a
// signal, Node 20 may collect it as garbage, and it never fires.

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
