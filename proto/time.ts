// Times as text.

/** The last millisecond of a Date (ECMA-262, 21.4.1.1). Times in records go up to 2^53 - 1. */
const lastDateMs = 8.64e15

/**
 * Formats milliseconds since 1970 as ISO 8601 in UTC. Times beyond the year 275,760 are shown as that, so that one
 * record cannot make a whole list fail.
 */
export const isoTime = (milliseconds: number): string => new Date(Math.min(milliseconds, lastDateMs)).toISOString()
