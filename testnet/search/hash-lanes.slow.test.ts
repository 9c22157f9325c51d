import { expect, test } from 'vitest'
import { runScript } from '../../node/testing/scripts.ts'

test('a schedule hashes in lanes, and loading them does not change its trace', { timeout: 120_000 }, async () => {
  const { code, output } = await runScript(new URL('hash-lanes.fixture.ts', import.meta.url))
  expect(code).toBe(0)
  const [first, second] = JSON.parse(output)
  expect(first).toMatchObject({ outcome: 'pass', traceHash: second.traceHash })
  // The first includes the four runs of the check at first use, and hashed without lanes until then.
  expect(second.kernelRuns).toBeGreaterThanOrEqual(first.kernelRuns - 4)
  expect(first.kernelRuns).toBeGreaterThan(20)
})
