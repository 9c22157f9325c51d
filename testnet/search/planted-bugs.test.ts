// Random schedules find planted bugs: a check counts only if it can fail. `mupib search system --bugs` looks for all.
import { expect, test } from 'vitest'
import { plantedBugNamed } from './planted-bugs.ts'
import { runWholeSchedule } from './whole-system.ts'

// all bugs are built in for it: their patches fit
test('a random schedule of the whole system finds a planted bug', { timeout: 120_000 }, async () => {
  const { violations } = await runWholeSchedule(101, { bug: plantedBugNamed('duplicate-accepted') })
  expect(violations.map(({ invariant }) => invariant)).toContain('I2')
})
