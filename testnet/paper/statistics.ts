// Means over seeds with their confidence intervals, by Student's t distribution.
import jStat from 'jstat'

/** A mean with an interval that holds the true one with a given confidence. */
export interface Estimate {
  readonly mean: number
  readonly low: number
  readonly high: number
}

export const meanOf = (values: readonly number[]): number =>
  values.length === 0 ? 0 : values.reduce((sum, value) => sum + value, 0) / values.length

/** Mean and interval of independent values; of fewer than two values the interval is unbounded. */
export function estimate(values: readonly number[], confidence = 0.95): Estimate {
  const mean = meanOf(values)
  if (values.length < 2) return { mean, low: Number.NEGATIVE_INFINITY, high: Number.POSITIVE_INFINITY }
  const squares = values.reduce((sum, value) => sum + (value - mean) ** 2, 0)
  const freedom = values.length - 1
  const half = jStat.studentt.inv((1 + confidence) / 2, freedom) * Math.sqrt(squares / freedom / values.length)
  return { mean, low: mean - half, high: mean + half }
}

/** Returns the 95 % interval of the mean, or null for fewer than two values. */
export function intervalOf(values: readonly number[]): readonly [number, number] | null {
  const { low, high } = estimate(values)
  return Number.isFinite(low) ? [low, high] : null
}
