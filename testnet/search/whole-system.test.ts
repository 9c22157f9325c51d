// Schedules that once broke a rule. A change of what seeds draw makes them ordinary ones.
import { expect, test } from 'vitest'
import { runWholeSchedule } from './whole-system.ts'

test.for([
  [7, 'the ledger refuses an order, because the certificate of its bank has expired'],
  [34, 'a validator gets an old store that lacks none of its votes'],
  [54, 'a validator with an empty store catches up over links of 20 kB/s'],
  [59, 'a vendor gets a new key between an offer and its receipt'],
  [135, 'a till with a wrong clock refuses honest payments'],
  [172, 'a bank with channels is revoked, and cannot start again'],
  [568, 'an auditor is removed while a sale waits for its verdict'],
  [655, 'a consumed token is spent again after its expiry'],
  [90456, 'two commands of the authority overtake each other'],
  [348600, 'an auditor starts from an old copy while its bank is away'],
  [360022, 'a wallet has an open order at the bank that it has left'],
] as const)('seed %i: %s', async ([seed]) => {
  expect((await runWholeSchedule(seed)).violations).toEqual([])
})
