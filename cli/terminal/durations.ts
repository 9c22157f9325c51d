// Times and rates as people write them on a command line.
import { InvalidArgumentError } from 'commander'

/** Milliseconds of the units in which times are written. */
export const unitsMs: Readonly<Record<string, number>> = { ms: 1, s: 1_000, m: 60_000, h: 3_600_000, d: 86_400_000 }

const unitNames = { ms: 'milliseconds', s: 'seconds', m: 'minutes', d: 'days' } as const

/** Returns the milliseconds of a number with an optional sign and unit, or NaN. A bare number counts `unit`. */
export function signedMs(text: string, unit: keyof typeof unitNames): number {
  const [, count, given = unit] = /^([+-]?\d+(?:\.\d+)?)(ms|s|m|h|d)?$/.exec(text) ?? []
  return Math.round(Number(count) * unitsMs[given]!)
}

/** Creates a parser for a whole number of `unit`, which also takes a time with any unit, such as 2m for 120 seconds. */
export const timeIn =
  (unit: keyof typeof unitNames, min: number, max: number) =>
  (text: string): number => {
    const count = signedMs(text, unit) / unitsMs[unit]!
    if (Number.isInteger(count) && count >= min && count <= max) return Math.abs(count)
    throw new InvalidArgumentError(`Whole ${unitNames[unit]} from ${min} to ${max}, such as 30 or 30${unit}.`)
  }

/** Parses a time with its unit, such as 500ms, 60s, 5m, 2h or 1d, to milliseconds. For commander. */
export function durationMs(text: string): number {
  const [, count, unit] = /^(\d+(?:\.\d+)?)(ms|s|m|h|d)$/.exec(text) ?? []
  const value = Math.round(Number(count) * (unitsMs[unit ?? ''] ?? Number.NaN))
  if (Number.isSafeInteger(value) && value > 0) return value
  throw new InvalidArgumentError('A time with its unit, such as 60s or 5m.')
}

/** Parses a rate, such as 100/s or 30/m, to a number per second. For commander. */
export function ratePerSecond(text: string): number {
  const [, count, unit] = /^(\d+(?:\.\d+)?)\/(s|m|h)$/.exec(text) ?? []
  const value = (Number(count) * 1_000) / (unitsMs[unit ?? ''] ?? Number.NaN)
  if (value > 0 && Number.isFinite(value)) return value
  throw new InvalidArgumentError('A rate, such as 100/s or 30/m.')
}
