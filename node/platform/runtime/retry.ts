// Repeats an attempt with growing pauses until it succeeds.
import { type BackoffOptions, createBackoff } from './backoff.ts'

export interface RetryOptions extends BackoffOptions {
  /** Ends the pause under way, and prevents further attempts. */
  readonly signal: AbortSignal
  /** Pause before the first attempt too, because the caller has just made one. */
  readonly pausesFirst?: boolean
}

/** Calls `attempt` until it returns true or the signal aborts. Throws what `attempt` throws. */
export async function retryUntil(attempt: () => Promise<boolean>, options: RetryOptions): Promise<void> {
  const { signal, pausesFirst } = options
  const backoff = createBackoff(options)
  if (pausesFirst) await backoff.pause(signal)
  while (!signal.aborted && !(await attempt())) await backoff.pause(signal)
}
