// Reports (camt.052) of days that have not ended.
import * as fs from 'node:fs'
import { expect, it } from 'vitest'
import { withFiles } from './testing/files.ts'
import { asNotification, asReport } from './testing/statements.ts'
import { payeeIban } from './testing/world.ts'

async function withReports() {
  const world = await withFiles()
  const report = (...args: Parameters<typeof world.text>) => world.keep(asReport(world.text(...args)))
  return { ...world, report, state: async () => [await world.balances(), await world.reasons()] }
}

it('BW19: a report credits early, says what it leaves for the statement, and moves no balance', async () => {
  const { cli, attempt, day, report, to, state, books } = await withReports()
  await cli('import', day(10, 0, []))
  const entries = [to('alice', 5), { amount: 3 }, { amount: -1 }, to('kiosk', 2), to('kiosk', -2, { isReversal: true })]
  const { output } = await attempt('import', report(11, 0, entries), '--no-json')
  expect(output).toContain('has 1 entry booked, of which 0 wait, and 4 that are left for the statement')
  await cli('import', report(11, 0, [...entries, to('alice', 5)]))
  expect(await state()).toEqual([{ alice: 10 }, []])
  expect((await books()).realAccount).toMatchObject({ closingBalance: '0', surplus: '0', steps: { early: '-10' } })
  await cli('import', day(11, 0, [...entries, to('alice', 5), to('alice', 5)]))
  expect(await state()).toEqual([{ alice: 15 }, ['3 no_reference']])
  expect((await books()).realAccount).toMatchObject({ closingBalance: '17', steps: { early: '0' } })
  expect(await cli('unmatched', '--all')).toHaveLength(7)
})

it.for(['before', 'after'])('BW19: a report of a part of a day books nothing twice %s its statement', async order => {
  const { cli, day, report, to, state, books } = await withReports()
  // The report opens with the day's closing balance by chance.
  const files = [report(11, 10, [to('alice', 5)]), day(11, 0, [{ amount: -5 }, to('alice', 5), to('alice', 10)])]
  for (const file of order === 'before' ? files : files.reverse()) await cli('import', file)
  await cli('import', day(12, 10, [to('alice', 2)]))
  expect([await state(), (await books()).realAccount.closingBalance]).toEqual([[{ alice: 17 }, []], '12'])
})

it('BW19: an early credit that moves is booked once, and the operator is told while no statement shows it', async () => {
  const { cli, attempt, day, report, to, state, books } = await withReports()
  await cli('import', day(10, 0, []), report(11, 0, [to('alice', 5, { bankReference: 'R1' })]))
  const { unconfirmed } = await cli('import', day(11, 0, []), day(12, 0, []))
  expect(unconfirmed).toMatchObject([{ date: '2027-01-11', amount: '5' }])
  expect((await attempt('books', '--no-json')).output).toContain(`${unconfirmed[0].id} --own --correct`)
  await cli('import', day(11, 0, [to('alice', 5, { bankReference: 'R7' })], { date: '2027-02-05' }))
  expect([await state(), (await books()).realAccount.unconfirmed]).toEqual([[{ alice: 5 }, []], []])
})

it("BW19: after the operator has taken an early credit back, the customer's next payment counts", async () => {
  const { cli, day, report, to, state, books, decide } = await withReports()
  await cli('import', day(10, 0, []), report(11, 0, [to('alice', 5)]))
  const { unconfirmed } = await cli('import', day(12, 0, []))
  await decide('assign', unconfirmed[0].id, '--own', '--correct')
  await cli('import', day(13, 0, [to('alice', 5)]))
  expect([await state(), (await books()).realAccount]).toMatchObject([
    [{ alice: 5 }, []],
    { unconfirmed: [], surplus: '0' },
  ])
})

it('BW19: a detail of a sum confirms an early credit, and so does a credit that the operator assigns', async () => {
  const { cli, day, report, keep, text, to, state, books, decide, putBack, decisions } = await withReports()
  const sum = { amount: 3, details: [], batch: { id: 'b', count: 2 } }
  const files = [
    report(11, 0, [to('alice', 1), to('shop', 4)]),
    day(11, 0, [sum, { amount: 4, details: [] }]),
    keep(asNotification(text(11, 0, [{ ...sum, details: [to('alice', 1), to('kiosk', 2)] }]))),
  ]
  for (const file of files) await cli('import', file)
  await decide('assign', (await cli('unmatched'))[0].id, 'shop')
  for (const isRestored of [false, true]) {
    if (isRestored) putBack()
    await cli('import', ...files, decisions)
    expect([await state(), (await books()).realAccount.steps.early]).toEqual([
      [{ alice: 1, kiosk: 2, shop: 4 }, []],
      '0',
    ])
  }
})

it('BW19: a report of a day that had not ended does not stand in for its statement', async () => {
  const { cli, day, report, to, state, refusal } = await withReports()
  await cli('import', day(10, 0, []))
  const error = await refusal('import', report(11, 0, [to('alice', 5)]), day(12, 5, [to('alice', 5)]))
  expect([error.reason, await state()]).toEqual(['gap', [{ alice: 5 }, []]])
})

it('BW17: a decision of 0.4.0 about an entry of a report replays', async () => {
  const { cli, day, report, state, decide, putBack, decisions, books } = await withReports()
  // 0.4.0 has booked every report as this release books one of a past day.
  const noon = report(11, 0, [{ amount: 5, details: [] }], { made: '2027-01-12T08:00' })
  await cli('import', noon)
  await decide('assign', (await cli('unmatched'))[0].id, 'alice')
  fs.writeFileSync(noon, fs.readFileSync(noon, 'utf8').replace('2027-01-12T08:00', '2027-01-11T12:00'))
  putBack()
  await cli('import', noon, day(11, 0, [{ amount: 5, text: 'from alice' }]), decisions)
  expect(await state()).toEqual([{ alice: 5 }, []])
  await books()
})

it('BW19: a wire that may be a repeat does not use up the early credit of another payment', async () => {
  const { cli, day, report, to, state, decide, books } = await withReports()
  const [moved, other] = ['R1', 'R2'].map(bankReference => to('alice', 5, { bankReference }))
  await cli('import', day(11, 0, [moved]))
  // The real bank has moved the first credit to the next day, and the report begins after it.
  await cli('import', report(12, 5, [other]))
  await cli('import', day(11, 0, [], { made: '2027-01-12T08:00Z' }), day(12, 0, [moved, other]))
  expect(await state()).toEqual([{ alice: 10 }, ['5 maybe_repeat']])
  await decide('assign', (await cli('unmatched'))[0].id, '--own')
  expect((await books()).realAccount).toMatchObject({ closingBalance: '10', surplus: '0', unconfirmed: [] })
})

it("BW19: a report's details split the sum that its statement has instead", async () => {
  const { cli, day, report, to, state, books } = await withReports()
  const sum = { amount: 3, batch: { id: 'b', count: 2 }, bankReference: 'R1' }
  await cli('import', day(10, 0, []), report(11, 0, [{ ...sum, details: [to('alice', 1), to('kiosk', 2)] }]))
  await cli('import', day(11, 0, [{ ...sum, details: [] }]))
  expect([await state(), (await books()).realAccount.steps.early]).toEqual([[{ alice: 1, kiosk: 2 }, []], '0'])
})

it('BW19: a credit that may be an early one is neither sent back nor given to others, until it is confirmed', async () => {
  const { cli, day, report, to, state, decide, refusal, decisions } = await withReports()
  await cli('import', day(10, 0, []), report(11, 0, [to('alice', 5)]))
  await cli('import', day(11, 0, [{ amount: 5, text: 'another text' }]))
  const [{ id, mayRepeat, advice }] = await cli('unmatched')
  expect(advice).toContain('early')
  for (const args of [
    ['send-back', id],
    ['assign', id, '--own'],
    ['assign', id, 'kiosk'],
  ])
    expect(await refusal(...args, '--decisions', decisions)).toMatchObject({ reason: 'maybe_early', early: mayRepeat })
  await decide('assign', id, 'alice')
  expect(await state()).toEqual([{ alice: 5 }, []])
})

it('BW19: a sum without details is booked by hand only once its early part is taken back', async () => {
  const { cli, day, report, to, state, decide, refusal, decisions, books } = await withReports()
  await cli('import', day(10, 0, []), report(11, 0, [to('alice', 1)]))
  await cli('import', day(11, 0, [{ amount: 3, details: [], batch: { id: 'b', count: 2 } }]))
  const [{ id }] = await cli('unmatched')
  const { early } = await refusal('assign', id, '--own', '--decisions', decisions)
  await decide('assign', early, '--own', '--correct')
  await decide('assign', id, '--own')
  await cli('deposit', 'alice', '1')
  await cli('import', day(12, 3, [to('alice', 1)]))
  expect([await state(), (await books()).realAccount]).toMatchObject([
    [{ alice: 2 }, []],
    { surplus: '2', unconfirmed: [] },
  ])
})

it.for(['with', 'without'])(
  'BW16: a payout that a report shows %s its id is not cancelled before the statement',
  async kind => {
    const { cli, day, report, to, payOut, refusal, decide, decisions, balances } = await withReports()
    await cli('import', day(10, 0, [to('kiosk', 500)]))
    await cli('iban', 'kiosk', payeeIban, '--holder', 'kiosk')
    const [{ id }] = (await payOut('a')).payouts
    await cli('import', report(11, 500, [{ amount: -500, ...(kind === 'with' && { endToEndId: id }) }]))
    expect(await refusal('cancel-payout', id, '--decisions', decisions)).toMatchObject({ reason: 'reported' })
    await cli('import', day(11, 500, []))
    await decide('cancel-payout', id)
    expect(await balances()).toEqual({ kiosk: 500 })
  },
)
