// The outcomes of a replay as CSV: the trace's columns, the result, the latency, and γ and W after the purchase.
import { csv } from '../../../node/platform/runtime/csv.ts'
import type { Outcome } from '../shopper.ts'
import { purchaseRow } from '../trace/trace.ts'

/** An outcome with the user's trust after it, if that was asked for. */
export interface Ended extends Outcome {
  readonly trustState: { readonly gamma: number; readonly blockSize: number } | undefined
}

const results = { declined: 'declined', unsent: 'not sent', unknown: 'not answered' } as const

export const resultText = ({ result, waited }: Outcome): string =>
  result === 'delivered' ? `delivered ${waited ? 'after waiting' : 'at once'}` : results[result]

/** Formats one line per purchase. */
export const outcomesCsv = (outcomes: readonly Ended[]): string =>
  csv(
    outcomes.map(outcome => ({
      ...purchaseRow(outcome.purchase),
      result: resultText(outcome),
      reason: outcome.reason,
      wait_ms: outcome.latencyMs.toFixed(1),
      gamma: outcome.trustState?.gamma,
      block_size: outcome.trustState?.blockSize,
    })),
  )
