// Schedules that once broke a rule. A change of what seeds draw makes them ordinary ones.
import { expect, test } from 'vitest'
import { runWholeSchedule } from './whole-system.ts'

test.for([
  [29, 'the bank dies before it answers an order that it has filled'],
  [34, 'a validator gets an old store that lacks none of its votes'],
  [54, 'a validator with an empty store catches up over links of 20 kB/s'],
  [135, 'a till with a wrong clock refuses honest payments'],
  [172, 'a bank with channels is revoked, and cannot start again'],
  [347, 'validators hold a record with different signatures'],
  [427, 'a channel is drafted with the former certificate of its bank'],
  [655, 'a consumed token is spent again after its expiry'],
  [2028, 'all lose power while the auditor is starting'],
  [10608, 'a validator is told to stop while its disk fails'],
  [90456, 'two commands of the authority overtake each other'],
] as const)('seed %i: %s', async ([seed]) => {
  expect((await runWholeSchedule(seed)).violations).toEqual([])
})
