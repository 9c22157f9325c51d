// `AbortSignal.any` of the simulated build: calls Node's own, and tracks the signals so that `freeSignals` can release
// them.
import { getEventListeners } from 'node:events'

const joined: AbortSignal[] = []

export function anySignal(signals: AbortSignal[]): AbortSignal {
  const signal = globalThis.AbortSignal.any(signals)
  joined.push(signal)
  return signal
}

/**
 * Call this when a simulation is over. Node keeps a combined signal in memory while it has listeners, and killed
 * processes never remove theirs.
 */
export function freeSignals(): void {
  for (const signal of joined.splice(0))
    for (const listener of getEventListeners(signal, 'abort'))
      signal.removeEventListener('abort', listener as () => void)
}
