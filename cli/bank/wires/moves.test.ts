// Statements that a later one of their day contradicts or links, and the export that a refusal names.
import { expect, it } from 'vitest'
import { withFiles } from './testing/files.ts'
import { asNotification } from './testing/statements.ts'

const atNoon = { made: '2027-01-11T12:00Z' }

it.for([
  { kind: 'without', references: [], amount: 10 },
  { kind: 'with', references: ['A1', 'B1'], amount: 7 },
])('BW12: a credit that moves after an export at noon waits, $kind references', async ({ references, amount }) => {
  const { cli, day, to, balances, reasons, books, decide } = await withFiles()
  const moved = to('alice', 10, { bankReference: references[0] })
  const other = to('kiosk', amount, { bankReference: references[1], date: '2027-01-11' })
  await cli('import', day(10, 0, []), day(11, 0, [moved], atNoon))
  expect((await cli('import', day(11, 0, [other]))).unconfirmed).toMatchObject([{ amount: '10' }])
  await cli('import', day(12, amount, []))
  await cli('import', day(13, amount, [moved]))
  await cli('import', day(13, 0, [other, moved], { from: '2027-01-01' }))
  expect([await balances(), await reasons()]).toEqual([{ alice: 10, kiosk: amount }, ['10 maybe_repeat']])
  await decide('assign', (await cli('unmatched'))[0].id, '--own')
  await cli('import', day(14, amount + 10, [to('alice', 10)]))
  expect([await balances(), await reasons()]).toEqual([{ alice: 20, kiosk: amount }, []])
  expect((await books()).realAccount).toMatchObject({ surplus: '0', gaps: [], unconfirmed: [] })
})

it("BW6: an export without entries on its first day may begin after it, which that day's statement settles", async () => {
  const { cli, day, to, balances, reasons, books, refusal } = await withFiles()
  await cli('import', day(10, 0, []), day(11, 0, [to('alice', 5)], atNoon))
  const both = day(12, 0, [to('alice', 5)], { from: '2027-01-11' })
  expect((await refusal('import', both)).hint).toContain('the statement of each day')
  await cli('import', both, day(11, 0, []))
  await cli('import', day(13, 5, [to('kiosk', 1)], { from: '2027-01-12' }))
  expect([await balances(), await reasons()]).toEqual([{ alice: 5, kiosk: 1 }, ['5 maybe_repeat']])
  expect((await books()).realAccount).toMatchObject({ closingBalance: '6', gaps: [] })
})

it('BW12: a credit that has passed for a repeat waits once the statement between the two comes', async () => {
  const { cli, day, to, balances, reasons, books } = await withFiles()
  const at = (hour: number) => ({ made: `2027-01-11T${hour}:00Z` })
  await cli('import', day(10, 0, []), day(11, 0, [to('alice', 5)], at(10)))
  await cli('import', day(11, 0, [to('alice', 5)], at(18)))
  expect(await reasons()).toEqual([])
  await cli('import', day(11, 5, [{ amount: -5, code: 'CHRG' }], at(14)))
  expect([await balances(), (await reasons()).at(-1)]).toEqual([{ alice: 5 }, '5 maybe_repeat'])
  expect((await books()).realAccount).toMatchObject({ closingBalance: '5', gaps: [] })
})

it('BW12: a statement without a number may begin within an export', async () => {
  const { cli, day, to, balances, reasons } = await withFiles()
  const [first, second, third] = [1, 2, 3].map(number => to('alice', 5, { bankReference: `R${number}` }))
  await cli('import', day(11, 0, [first], { made: '2027-01-11T10:00Z' }), day(11, 0, [first, second], atNoon))
  await cli('import', day(11, 5, [second, third]))
  expect([await balances(), await reasons()]).toEqual([{ alice: 15 }, []])
})

it('BW12: a statement without a number may end within an export that was fetched before it', async () => {
  const { cli, day, to, balances, reasons } = await withFiles()
  const fee = { amount: -5, code: 'CHRG', bankReference: 'X2' }
  await cli('import', day(10, 0, []), day(11, 0, [to('alice', 5, { bankReference: 'X1' }), fee], atNoon))
  await cli('import', day(11, 0, [to('alice', 5, { bankReference: 'Y1' })], { made: '2027-01-11T13:00Z' }))
  expect([await balances(), await reasons()]).toEqual([{ alice: 5 }, ['5 maybe_repeat']])
})

it("BW15: a notification splits an entry that is not marked as a sum, by the real bank's reference", async () => {
  const { cli, day, keep, text, to, balances, reasons } = await withFiles()
  const entry = { amount: 3, bankReference: 'SUM' }
  await cli('import', day(11, 0, [{ ...entry, details: [] }]))
  await cli('import', keep(asNotification(text(11, 0, [{ ...entry, details: [to('alice', 1), to('kiosk', 2)] }]))))
  expect([await balances(), await reasons()]).toEqual([{ alice: 1, kiosk: 2 }, []])
})
