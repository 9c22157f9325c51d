// Statements that continue the booked ones, and have an entry with an earlier booking day.
import { expect, it } from 'vitest'
import { withFiles } from './testing/files.ts'
import { asReport } from './testing/statements.ts'

const monday = '2027-01-11'
const kinds = [
  { kind: 'with', references: ['R1', 'R2', 'R3'] },
  { kind: 'without', references: [] },
]

/** Alice has paid 10 on Monday. Wednesday's statement is to have a second such credit, dated Monday. */
async function afterTuesday(references = ['R1', 'R2', 'R3']) {
  const world = await withFiles()
  const { cli, day, to } = world
  const first = to('alice', 10, { bankReference: references[0], date: monday })
  const second = to('kiosk', 3, { bankReference: references[1], date: '2027-01-12' })
  const backdated = to('alice', 10, { bankReference: references[2], date: monday })
  await cli('import', day(11, 0, [first], { sequence: 1 }), day(12, 10, [second], { sequence: 2 }))
  return { ...world, first, second, backdated }
}

it('BW20: a statement with a backdated credit is no gap, and only that credit waits', async () => {
  const { cli, day, to, balances, reasons, books } = await withFiles()
  await cli('import', day(10, 0, []), day(11, 0, []), day(13, 0, [to('shop', 5)]))
  await cli('import', day(14, 5, [to('alice', 10, { date: monday }), to('kiosk', 15)]))
  await cli('import', day(15, 30, [to('alice', 10)]))
  expect([await balances(), await reasons()]).toEqual([{ alice: 10, shop: 5, kiosk: 15 }, ['10 late']])
  expect((await books()).realAccount).toMatchObject({ closingBalance: '40', gaps: [], unconfirmed: [] })
})

it.for(kinds)('BW20: a backdated credit that equals a booked one counts once, $kind references', async kind => {
  const { cli, day, to, balances, reasons, books, decide, first, second, backdated } = await afterTuesday(
    kind.references,
  )
  await cli('import', day(13, 13, [backdated], { made: '2027-01-13T12:00Z' }))
  expect([await balances(), await reasons()]).toEqual([{ alice: 10, kiosk: 3 }, ['10 maybe_repeat']])
  await decide('assign', (await cli('unmatched'))[0].id, 'alice')

  const last = to('shop', 1, { date: '2027-01-13' })
  await cli('import', day(13, 13, [backdated, last]))
  await cli('import', day(14, 0, [first, backdated, second, last], { from: '2027-01-01' }))
  await cli('import', day(14, 10, [second, backdated, last], { from: '2027-01-12' }))
  await cli('import', day(15, 24, [to('alice', 10)]))
  expect([await balances(), await reasons()]).toEqual([{ alice: 30, kiosk: 3, shop: 1 }, []])
  expect((await books()).realAccount).toMatchObject({ surplus: '0', gaps: [], unconfirmed: [] })
})

it('BW20: an export of the days before a statement may have its backdated credit', async () => {
  const { cli, day, reasons, books, first, second, backdated } = await afterTuesday()
  await cli('import', day(13, 13, [backdated]))
  await cli('import', day(12, 0, [first, backdated, second], { from: '2027-01-01', made: '2027-01-14T08:00Z' }))
  await cli('import', day(14, 23, []))
  expect(await reasons()).toEqual(['10 maybe_repeat'])
  expect((await books()).realAccount).toMatchObject({ surplus: '0', gaps: [], unconfirmed: [] })
})

it('BW20: without references, that credit of the export waits as a possible repeat', async () => {
  const { cli, day, to, balances, reasons, first, second } = await afterTuesday([])
  const backdated = to('shop', 7, { date: monday })
  await cli('import', day(13, 13, [backdated]))
  await cli('import', day(12, 0, [first, backdated, second], { from: '2027-01-01', made: '2027-01-14T08:00Z' }))
  expect([await balances(), await reasons()]).toEqual([{ alice: 10, kiosk: 3 }, ['7 late', '7 maybe_repeat']])
})

it('BW20: a backdated credit hides no skipped number, and a report does not credit it early', async () => {
  const { cli, day, keep, text, balances, refusal, backdated } = await afterTuesday()
  expect(await refusal('import', day(14, 13, [backdated], { sequence: 4 }))).toMatchObject({ reason: 'gap_in_numbers' })
  await cli('import', keep(asReport(text(13, 13, [backdated]))))
  expect(await balances()).toEqual({ alice: 10, kiosk: 3 })
})

it('BW20: a credit that is dated on the last booked day does not wait', async () => {
  const { cli, day, to, balances, reasons } = await afterTuesday()
  await cli('import', day(13, 13, [to('shop', 7, { date: '2027-01-12' })]))
  expect([await balances(), await reasons()]).toEqual([{ alice: 10, kiosk: 3, shop: 7 }, []])
})
