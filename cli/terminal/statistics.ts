// Percentiles and means of measured values.

/**
 * Returns the value below which this share (0 to 1) of the values lies, by nearest rank; undefined if there are none.
 */
export function percentile(values: readonly number[], share: number): number | undefined {
  if (values.length === 0) return undefined
  const sorted = values.toSorted((a, b) => a - b)
  return sorted[Math.min(sorted.length - 1, Math.max(0, Math.ceil(share * sorted.length) - 1))]
}

/** Rounds to this many digits after the point, for output. */
export function rounded(value: number, digits = 1): number {
  const scale = 10 ** digits
  return Math.round(value * scale) / scale
}
