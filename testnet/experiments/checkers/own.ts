// Runs the checks that a caller of the library has written.
import type { Check, Run } from '../history.ts'
import type { Expectation } from '../report.ts'

/** A report lists this many violations of a check. */
const violationsMax = 5

/** A check that throws fails with the error's message, so it can use any library of assertions. */
async function violationsOf(check: Check, run: Run): Promise<readonly string[]> {
  try {
    const result = await check(run)
    if (typeof result === 'boolean') return result ? [] : ['the check returned false']
    return Array.isArray(result) ? result : ['the check returned neither a boolean nor a list of violations']
  } catch (error) {
    return [error instanceof Error ? error.message : String(error)]
  }
}

/** Returns an expectation for each check, in their order. */
export const ownExpectations = (checks: Readonly<Record<string, Check>>, run: Run): Promise<Expectation[]> =>
  Promise.all(
    Object.entries(checks).map(async ([name, check]) => {
      const violations = await violationsOf(check, run)
      if (violations.length === 0) return { text: name, holds: true }
      const more = violations.length > violationsMax ? [`and ${violations.length - violationsMax} more`] : []
      return { text: `${name}: ${[...violations.slice(0, violationsMax), ...more].join('; ')}`, holds: false }
    }),
  )
