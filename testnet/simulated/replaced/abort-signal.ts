// `AbortSignal.any` of the simulated build: Node's own, remembered so that a world can be forgotten.
import { getEventListeners } from 'node:events'

const joined: AbortSignal[] = []

export function anySignal(signals: AbortSignal[]): AbortSignal {
  const signal = globalThis.AbortSignal.any(signals)
  joined.push(signal)
  return signal
}

/** Call this when a world is over. Node holds such a signal while anybody listens, and killed processes never stop. */
export function freeSignals(): void {
  for (const signal of joined.splice(0))
    for (const listener of getEventListeners(signal, 'abort'))
      signal.removeEventListener('abort', listener as () => void)
}
