// Benchmarks that could never end are refused before anything starts.
import { expect, test } from 'vitest'
import { checkGiven, runBenches } from './run.ts'

test.for([
  ['degraded', 2],
  ['sync', 3],
  [undefined, 1],
] as const)('%s is refused with %i validators', async ([name, validators]) => {
  const started = (line: string): never => expect.unreachable(line)
  const run = runBenches(name, { seconds: 1, warmUp: 0, validators }, started, new AbortController().signal)
  await expect(run).rejects.toMatchObject({ code: 'usage', hint: expect.stringContaining('--validators 4') })
})

test('an option is refused where it has no effect', () => {
  const given = (option: string): boolean => option === 'warmUp'
  expect(() => checkGiven('crypto', given)).toThrow('--warm-up has no effect on crypto')
  checkGiven('throughput', given)
})
