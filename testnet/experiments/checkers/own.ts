// Runs the checks that a user has written, as files or for the library.
import type { Check, Run } from '../history.ts'
import type { Expectation } from '../report.ts'

/** A report lists this many violations of a check. */
const violationsMax = 5

/** Returns all that a check knows of a run besides its history. A report stores the same. */
export function factsOf(run: Run): Omit<Run, 'history'> {
  const { engine, validators, adversaries, lost, timeoutMs, redialCapMs, linkMs, graph, zeroTime } = run
  return {
    engine,
    validators,
    adversaries,
    lost,
    timeoutMs,
    redialCapMs,
    linkMs,
    ...(graph && { graph }),
    ...(zeroTime && { zeroTime }),
  }
}

/** A check that throws fails with the error's message, so it can use any library of assertions. */
async function violationsOf(check: Check, run: Run): Promise<readonly string[]> {
  try {
    // The check gets a copy, so that one which sorts the history changes neither the report nor other checks.
    const result = await check(structuredClone({ ...factsOf(run), history: run.history }))
    if (typeof result === 'boolean') return result ? [] : ['the check returned false']
    if (Array.isArray(result) && result.every(one => typeof one === 'string')) return result
    return ['the check returned neither a boolean nor a list of violations in words']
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
