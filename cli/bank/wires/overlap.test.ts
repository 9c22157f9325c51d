import * as fs from 'node:fs'
import { expect, it } from 'vitest'
import { readStatements } from '../../../node/extensions/bank-files/formats/camt.ts'
import { importPart } from '../../../node/extensions/bank-files/imports.ts'
import { withFiles } from './testing/files.ts'
import { asNotification, asReport, zipOf } from './testing/statements.ts'

it('BW11: after an export at noon, every longer copy books only what is new, and two equal credits stay two', async () => {
  const { cli, day, to, balances, books, refusal, reasons } = await withFiles()
  const [five, seven] = [to('alice', 5), to('kiosk', 7)]
  await cli('import', day(11, 0, [five], { id: 'same' }))
  const next = day(12, 17, [five])
  expect(await refusal('import', next)).toMatchObject({
    reason: 'gap',
    file: next,
    hint: expect.stringContaining('2027-01-11'),
  })
  const { statements } = await cli('import', next, day(11, 0, [seven, five, five], { id: 'same' }))
  expect(statements).toMatchObject([{ booked: 2, repeated: false }, { booked: 1 }])
  const monday = [five, five, seven].map(entry => ({ ...entry, date: '2027-01-11' }))
  await cli('import', day(13, 0, [seven, { ...five, date: '2027-01-12' }, ...monday], { from: '2027-01-11' }))
  expect((await cli('import', day(11, 0, [five, five]))).statements).toMatchObject([{ booked: 0, repeated: true }])
  expect([await balances(), await reasons()]).toEqual([{ alice: 15, kiosk: 14 }, []])
  expect((await books()).realAccount).toMatchObject({ closingBalance: '29', date: '2027-01-13' })
})

it('BW11: pages with interim balances are read, together in any order or one by one', async () => {
  const { cli, day, to, balances, books } = await withFiles()
  const five = to('alice', 5)
  const pages = (date, opening) =>
    [1, 2, 3].map(number =>
      day(date, opening + 5 * (number - 1), [five], { id: `of ${date}`, page: { number, isLast: number === 3 } }),
    )
  for (const page of pages(11, 0)) await cli('import', page)
  await cli('import', day(12, 15, [five, five]))
  await cli('import', ...pages(12, 15).reverse())
  expect(await balances()).toEqual({ alice: 30 })
  await books()
})

it('BW11: a past day that comes as a report and as a statement is booked once, and gets its texts from either', async () => {
  const { cli, day, keep, text, to, balances, reasons, books } = await withFiles()
  const bare = (amount: number) => ({ amount, details: [] })
  await cli(
    'import',
    keep(
      asReport(
        text(11, 0, [bare(5), bare(5), { ...bare(3), batch: { id: 'b', count: 2 } }], {
          sequence: 900,
          made: '2027-01-12T08:00',
        }),
      ),
    ),
  )
  expect(await reasons()).toEqual(['5 no_reference', '5 no_reference', '3 sum'])
  const whole = [
    to('kiosk', 5),
    to('alice', 5),
    to('shop', 5),
    { amount: 3, details: [to('alice', 1), to('alice', 2)] },
  ]
  await cli(
    'import',
    keep(
      zipOf({
        'a.pdf': '%PDF',
        'a.xml': text(11, 0, whole, { sequence: 1, made: '2027-01-12T09:00' }),
        'b.xml': asReport(text(11, 0, whole)),
      }),
    ),
  )
  await cli('import', day(12, 18, [], { sequence: 2 }))
  expect([await balances(), await reasons()]).toEqual([{ alice: 8, kiosk: 5, shop: 5 }, []])
  await books()
})

it('BW12: a credit waits if one that the operator has assigned may be the same', async () => {
  const { cli, day, to, balances, decide } = await withFiles()
  await cli('import', day(11, 0, [{ amount: 5, details: [] }]))
  const [{ id }] = await cli('unmatched')
  await decide('assign', id, 'alice')
  await cli('import', day(11, 0, [to('kiosk', 5), { amount: 5, text: 'from alice' }]))
  expect(await cli('unmatched')).toMatchObject([{ reason: 'maybe_repeat', mayRepeat: expect.stringContaining(id) }])
  expect(await balances()).toEqual({ alice: 5 })
})

it("BW11: the real bank's reference tells equal amounts apart, but never pairs the credits of two customers", async () => {
  const { cli, day, to, balances, decide, reasons } = await withFiles()
  await cli('import', day(11, 0, [{ amount: 5, details: [], bankReference: 'R1' }]))
  await decide('assign', (await cli('unmatched'))[0].id, 'alice')
  await cli('import', day(11, 0, [to('kiosk', 5, { bankReference: 'R2' }), to('alice', 5, { bankReference: 'R1' })]))
  await cli('import', day(12, 10, [to('kiosk', 1, { bankReference: 'R1' })]))
  const { unconfirmed } = await cli('import', day(12, 10, [to('shop', 1, { bankReference: 'R1' }), to('shop', 2)]))
  expect(unconfirmed).toMatchObject([{ date: '2027-01-12', amount: '1' }])
  expect([await balances(), await reasons()]).toEqual([{ alice: 5, kiosk: 6, shop: 3 }, []])
})

it.for([
  ['wait without references', [], [], {}, ['5 maybe_repeat', '-5 maybe_repeat']],
  ['are a repeat by their references', ['R1', 'R2'], ['R1', 'R2'], {}, []],
  ['are a repeat in a longer copy', [], [], { id: 'noon', sequence: 1 }, []],
  ['wait although their references differ', ['R1', 'R2'], ['R3', 'R4'], {}, ['5 maybe_repeat', '-5 maybe_repeat']],
] as const)(
  'BW12: entries that add up to zero and come again on their day %s',
  async ([, first, second, head, waiting]) => {
    const { cli, day, to, balances, reasons, books } = await withFiles()
    const even = ([credit, debit]) => [to('alice', 5, { bankReference: credit }), { amount: -5, bankReference: debit }]
    await cli('import', day(11, 0, even(first), { id: 'noon', sequence: 1 }))
    await cli('import', day(11, 0, [...even(second), to('kiosk', 1)], head))
    expect([await balances(), await reasons()]).toEqual([{ alice: 5, kiosk: 1 }, waiting])
    await books()
  },
)

it('BW12: a credit waits again if a statement shows it beside the one that the operator took it to repeat', async () => {
  const { cli, day, to, reasons, decide, books } = await withFiles()
  const even = [to('alice', 5), { amount: -5 }]
  for (const id of ['one', 'other']) await cli('import', day(11, 0, even, { id }))
  for (const { id } of await cli('unmatched')) await decide('assign', id, '--own')
  await cli('import', day(11, 0, [...even, even[0]], { id: 'one', made: '2027-01-12T08:00Z' }))
  expect([await reasons(), (await books()).realAccount.closingBalance]).toEqual([['5 maybe_repeat'], '5'])
})

it('BW13: a gap is recorded and shown, a late statement replaces it, and its credits wait, also after a restore', async () => {
  const { cli, day, to, balances, books, refusal, reasons, acceptGap, putBack, decisions, attempt } = await withFiles()
  const [monday, tuesday, wednesday, thursday] = [1, 2, 4, 8].map((amount, at) =>
    day(11 + at, amount - 1, [to('alice', amount)]),
  )
  await cli('import', monday)
  expect(await refusal('import', thursday, '--accept-gap')).toMatchObject({ code: 'usage' })
  await acceptGap(thursday)
  expect((await books()).realAccount).toMatchObject({
    steps: { gaps: '6' },
    gaps: [{ from: '2027-01-11', to: '2027-01-14' }],
  })
  expect((await attempt('books', '--no-json')).output).toContain('from 2027-01-11 to 2027-01-14 are missing')
  await cli('import', wednesday)
  expect((await books()).realAccount.steps.gaps).toBe('2')
  await cli('import', tuesday)
  const state = async () => [await balances(), (await reasons()).sort(), (await books()).realAccount]
  const before = await state()
  expect(before).toMatchObject([{ alice: 9 }, ['2 late', '4 late'], { gaps: [], closingBalance: '15' }])
  for (const isInOneCommand of [true, false]) {
    putBack()
    if (!isInOneCommand) await cli('import', monday, tuesday, wednesday, thursday)
    await cli('import', monday, tuesday, wednesday, thursday, decisions)
    expect(await state()).toEqual(before)
  }
})

it('BW13: --accept-gap accepts one gap, and entries that the real bank has moved to another day wait', async () => {
  const { cli, day, to, balances, refusal, reasons, decisions } = await withFiles()
  await cli('import', day(11, 0, [to('alice', 1), to('alice', 5)]))
  const files = [day(12, 1, [to('alice', 5), to('kiosk', 2)]), day(14, 100, [])]
  expect(await refusal('import', ...files, '--accept-gap', '--decisions', decisions)).toMatchObject({
    reason: 'gap',
    file: files[1],
  })
  expect([await balances(), await reasons()]).toEqual([{ alice: 6, kiosk: 2 }, ['5 maybe_repeat']])
})

it('BW13: a lost page is a gap, and a credit after it that equals one before it is not lost', async () => {
  const { cli, day, to, balances, books, reasons, acceptGap } = await withFiles()
  const page = (number, opening, entries) =>
    day(11, opening, entries, { id: 'S', page: { number, isLast: number === 3 } })
  await cli('import', day(10, 0, []), page(1, 0, [to('alice', 5)]))
  await acceptGap(page(3, 12, [to('alice', 5), to('kiosk', 1)]))
  await cli('import', page(2, 5, [to('alice', 5), to('alice', 2)]))
  expect([await balances(), await reasons()]).toEqual([{ alice: 5, kiosk: 1 }, ['5 maybe_repeat', '5 late', '2 late']])
  expect((await books()).realAccount.gaps).toEqual([])
})

it('BW6: a statement from before the first one is late, and one with a wrong date blocks nothing for good', async () => {
  const { cli, day, to, books, reasons, acceptGap, refusal, balances } = await withFiles()
  await cli('import', day(12, 5, [to('alice', 1)]))
  await cli('import', day(11, 0, [to('alice', 5)]))
  expect((await books()).realAccount).toMatchObject({ closingBalance: '6', steps: { openingDifference: '0' } })
  await cli('import', day(29, 6, [to('alice', 2)]))
  const next = day(14, 8, [to('alice', 4)])
  expect(await refusal('import', next)).toMatchObject({ reason: 'older' })
  await acceptGap(next)
  await cli('import', day(15, 12, [to('kiosk', 1)]))
  expect([await balances(), await reasons()]).toEqual([{ alice: 3, kiosk: 1 }, ['5 late', '4 late']])
  await books()
})

it('BW7: another export finishes an import that was interrupted', async () => {
  const { cli, day, to, balances, books, interrupt } = await withFiles()
  const entries = [...Array.from({ length: 501 }, () => to('alice', 1)), to('kiosk', 1)]
  const first = day(11, 0, entries)
  await interrupt(first)
  await cli('import', day(11, 0, entries.slice(0, -1)))
  await cli('import', first)
  expect(await balances()).toEqual({ alice: 501, kiosk: 1 })
  await books()
})

it.for([
  [2_026_250, 2_027_001, true],
  [26_250, 27_001, true],
  [250, 1, true],
  [2_026_250, 2_027_002, false],
  [250, 252, false],
])('the number after %i may be %i in a new year: %s', async ([last, next, fits]) => {
  const { cli, attempt, day } = await withFiles()
  await cli('import', day(11, 0, [], { date: '2026-12-30', sequence: last }))
  expect((await attempt('import', day(11, 0, [], { sequence: next }))).errors).toMatch(fits ? /^$/ : 'gap_in_numbers')
})

it('BW17: a restore applies each decision to its wire, whichever files bring it, and in whichever order', async () => {
  const { cli, day, decide, balances, reasons, putBack, decisions, payOut, file, books } = await withFiles()
  const [a, b, c] = ['a', 'b', 'c'].map(text => ({ amount: 5, text }))
  const [noon, evening] = [day(11, 0, [a, b], { id: 'same' }), day(11, 0, [c, b, b, a], { id: 'same' })]
  await cli('import', noon)
  const [ofA, ofB] = await cli('unmatched')
  await decide('send-back', ofA.id)
  await decide('assign', ofB.id, 'alice')
  await cli('import', evening)
  await decide('assign', (await cli('unmatched')).at(-1).id, 'kiosk')
  await payOut('a')
  for (const commands of [[[evening, noon]], [[evening], [noon]], [[evening]]]) {
    putBack()
    for (const files of commands.slice(0, -1)) await cli('import', ...files)
    await cli('import', file('a.xml'), decisions, ...commands.at(-1))
    expect([await balances(), await reasons()]).toEqual([{ alice: 5, kiosk: 5 }, ['5 no_reference']])
    const rows = (await cli('unmatched', '--all')).map(({ text, bookedAs }) => `${text} ${bookedAs}`)
    expect(rows.sort()).toEqual(['a sent_back', 'b credited', 'b credited', 'c waiting'])
    await books()
  }
})

it('a restore goes on past refused downloads, names them, and names the file after a gap', async () => {
  const { cli, day, keep, text, decide, balances, putBack, decisions, refusal } = await withFiles()
  const days = [11, 12, 13].map(date => day(date, date - 11, [{ amount: 1 }]))
  await cli('import', ...days)
  await decide('assign', (await cli('unmatched')).at(-1).id, 'alice')
  const refused = [
    keep(text(12, 1, [{ amount: 1 }]).slice(0, -40)),
    day(12, 1, [], { closing: 9 }),
    day(12, 50, [{ amount: 3 }]),
  ]
  putBack()
  const { restored } = await cli('import', ...refused, ...days, decisions)
  expect(restored.leftOut).toEqual(refused.map(file => expect.stringContaining(file)))
  expect(await balances()).toEqual({ alice: 1 })
  putBack()
  expect(await refusal('import', days[0], days[2], decisions)).toMatchObject({ reason: 'gap', file: days[2] })
  expect(await cli('import', days[0], days[2], decisions, '--skip-missing')).toMatchObject({ gaps: [{ amount: '1' }] })
  expect(await balances()).toEqual({ alice: 1 })
})

it.for(['before', 'after'])(
  'BW15: a notification that comes %s its statement splits one sum, and books nothing itself',
  async order => {
    const { cli, day, keep, text, to, balances, reasons, books } = await withFiles()
    const sum = (bankReference: string) => ({ amount: 3, details: [], batch: { id: 'b', count: 2 }, bankReference })
    const statement = day(11, 0, [
      sum('R1'),
      sum('R2'),
      { amount: 4, details: [], bankReference: 'R3' },
      { amount: 4, details: [] },
    ])
    const entries = [
      { ...sum('R2'), details: [to('alice', 1), to('kiosk', 2)] },
      to('shop', 4, { bankReference: 'R3' }),
      to('shop', 4),
      to('shop', 9),
    ]
    const notify = () => cli('import', keep(asNotification(text(11, 0, entries))))
    if (order === 'before') expect([await notify(), await balances()]).toMatchObject([{ credits: '0' }, {}])
    await cli('import', statement)
    for (const _twice of [1, 2]) await notify()
    expect([await balances(), await reasons()]).toEqual([{ alice: 1, kiosk: 2, shop: 4 }, ['3 sum', '4 no_reference']])
    await books()
  },
)

it('BW15: details without a reference wait if they may be those of a sum that was booked by hand', async () => {
  const { cli, day, keep, text, to, balances, reasons, decide, putBack, decisions, books } = await withFiles()
  const sum = { amount: 3, details: [], batch: { id: 'b', count: 2 } }
  const statement = day(11, 0, [sum, sum])
  await cli('import', statement)
  await decide('assign', (await cli('unmatched'))[0].id, '--own')
  const notification = keep(asNotification(text(11, 0, [{ ...sum, details: [to('alice', 1), to('kiosk', 2)] }])))
  await cli('import', notification)
  expect([await balances(), await reasons()]).toEqual([{}, ['1 maybe_repeat', '2 maybe_repeat']])
  putBack()
  await cli('import', statement, notification, decisions)
  expect(await balances()).toEqual({})
  expect(await books()).toMatchObject({ own: { unmatched: '3' }, realAccount: { steps: { ownEntries: '3' } } })
})

it('a statement in Windows-1252 reads the same on every Node, and repeats what 0.3.0 has booked under any', async () => {
  const { cli, keep, text, reference, balances, putBack } = await withFiles()
  const xml = text(11, 0, [{ amount: 5, text: `${reference('alice')} 5 \x80` }]).replace('UTF-8', 'windows-1252')
  const file = keep(Buffer.from(xml, 'latin1'))
  expect(readStatements(file)[0].wires[0].text).toMatch(/ 5 €$/)
  for (const sign of ['\x80', '€']) {
    putBack()
    await cli('import', keep(xml.replace('windows-1252', 'UTF-8').replace('\x80', sign)))
    expect((await cli('import', file)).statements).toMatchObject([{ repeated: true }])
    expect(await balances()).toEqual({ alice: 5 })
  }
})

it('BW13: a lost first page comes late together with the booked ones, and the import counts as finished', async () => {
  const { cli, day, to, balances, books, reasons, acceptGap } = await withFiles()
  const pages = [1, 2].map(number =>
    day(11, 5 * (number - 1), [to('alice', 5)], { id: 'S', page: { number, isLast: number === 2 } }),
  )
  await cli('import', day(10, 0, []))
  await acceptGap(pages[1])
  await cli('import', ...pages)
  expect([await balances(), await reasons(), (await books()).realAccount.gaps]).toEqual([{ alice: 5 }, ['5 late'], []])
})

it('BW13: --accept-gap is for the statement after the gap, and not for a stale download beside it', async () => {
  const { cli, day, to, balances, refusal, decisions } = await withFiles()
  await cli('import', ...[10, 11, 12].map(date => day(date, date - 10, [to('alice', 1)])))
  const stale = day(11, 50, [to('shop', 7)])
  const error = await refusal('import', stale, day(14, 9, [to('kiosk', 1)]), '--accept-gap', '--decisions', decisions)
  expect([error.file, await balances()]).toEqual([stale, { alice: 3, kiosk: 1 }])
})

it('BW13: a gap stays open until the last page of its late statement, also if the first one has its sum', async () => {
  const { cli, day, to, books, reasons, acceptGap } = await withFiles()
  await cli('import', day(10, 0, []))
  await acceptGap(day(12, 5, []))
  const entries = [[to('alice', 5)], [to('alice', 1), { amount: -1, code: 'CHRG' }]]
  await cli(
    'import',
    ...entries.map((of, at) => day(11, 5 * at, of, { id: 'S', page: { number: at + 1, isLast: at === 1 } })),
  )
  expect([await reasons(), (await books()).realAccount.gaps]).toEqual([['5 late', '1 late'], []])
})

it('BW17: a decision finds its wire although a notification has given that its texts first', async () => {
  const { cli, day, keep, text, to, decide, balances, reasons, putBack, decisions } = await withFiles()
  const statement = day(
    11,
    0,
    ['R1', 'R2'].map(bankReference => ({ amount: 4, details: [], bankReference })),
  )
  await cli('import', statement)
  await decide('assign', (await cli('unmatched'))[0].id, 'alice')
  putBack()
  await cli(
    'import',
    statement,
    decisions,
    keep(asNotification(text(11, 0, [to('alice', 4, { bankReference: 'R1' })]))),
  )
  expect([await balances(), await reasons()]).toEqual([{ alice: 4 }, ['4 no_reference']])
})

it('BW6: the first page of the very first statement may come after the second', async () => {
  const { cli, day, to, balances, reasons, books } = await withFiles()
  for (const number of [2, 1])
    await cli(
      'import',
      day(11, 5 * (number - 1), [to('alice', 5)], { id: 'S', page: { number, isLast: number === 2 } }),
    )
  expect([await balances(), await reasons()]).toEqual([{ alice: 5 }, ['5 late']])
  expect((await books()).realAccount.steps.openingDifference).toBe('0')
})

it('BW6: a statement that may begin anywhere within a booked day is refused, and the whole day settles it', async () => {
  const { cli, day, to, balances, reasons, refusal } = await withFiles()
  const [one, two] = [to('kiosk', 1), to('alice', 2)]
  await cli('import', day(11, 0, [one, two, two]))
  const part = day(11, 3, [two, two])
  expect((await refusal('import', part)).hint).toContain('fetch the whole days from 2027-01-11 to 2027-01-11')
  await cli('import', part, day(11, 0, [one, two, two, two]))
  expect([await balances(), await reasons()]).toEqual([{ kiosk: 1, alice: 6 }, []])
})

it('BW13: a statement may fill a gap, and the operator is told of a booked credit that it lacks', async () => {
  const { cli, day, to, books, reasons, acceptGap } = await withFiles()
  await cli('import', day(10, 0, []))
  await acceptGap(day(12, 5, [to('alice', 1)]))
  await cli('import', day(13, 0, [to('alice', 5, { date: '2027-01-11' }), to('alice', 2)], { from: '2027-01-11' }))
  expect([await reasons(), (await books()).realAccount]).toMatchObject([
    ['5 late'],
    { gaps: [], unconfirmed: [{ amount: '1' }] },
  ])
})

it('a restore stops at a decision if the store has another one under its number', async () => {
  const { cli, day, decide, refusal, putBack, decisions, file } = await withFiles()
  const statement = day(11, 0, [{ amount: 1 }])
  await cli('import', statement)
  const [{ id }] = await cli('unmatched')
  await decide('assign', id, 'alice')
  putBack()
  await cli('import', statement)
  await cli('assign', id, 'kiosk', '--decisions', file('others.json'))
  expect((await refusal('import', decisions)).message).toContain('has another decision 1')
})

it('BW6: a longer copy follows an export whose closing day has not come yet', async () => {
  const { cli, day, to, balances, books } = await withFiles()
  const first = to('alice', 1, { date: '2027-01-11' })
  await cli('import', day(31, 0, [first], { from: '2027-01-01', made: '2027-01-11T12:00Z' }))
  await cli('import', day(11, 0, [first, to('alice', 2)]))
  expect([await balances(), (await books()).realAccount.closingBalance]).toEqual([{ alice: 3 }, '3'])
})

it('BW15: an entry that only its statement shows to be a sum is split, and its parts are listed in order', async () => {
  const { cli, day, keep, text, reasons } = await withFiles()
  const sum = { amount: 3, details: [], batch: { id: 'b', count: 2 } }
  await cli('import', day(11, 0, [{ amount: 3, details: [] }, { amount: 7 }]))
  await cli('import', day(11, 0, [sum, { amount: 7 }]))
  await cli('import', keep(asNotification(text(11, 0, [{ ...sum, details: [{ amount: 1 }, { amount: 2 }] }]))))
  expect(await reasons()).toEqual(['7 no_reference', '1 no_reference', '2 no_reference'])
  expect((await cli('unmatched')).map(({ id }) => id.split('-')[1])).toEqual(['2', '1.1', '1.2'])
})

it('the bank itself refuses a statement of another account, wrong sums, and a part of another import', async () => {
  const { day, to, interrupt, inStore, balances } = await withFiles()
  for (const other of [{ account: 'other' }, { currency: 'CHF' }, { closing: '4' }])
    await expect(interrupt(day(11, 0, [to('alice', 5)]), other)).rejects.toMatchObject({ code: 'bad_input' })
  await expect(inStore(context => importPart(context, { id: 'two', from: 0, wires: [] }))).rejects.toThrow('in between')
  expect(await balances()).toEqual({})
})

it('BW12: a wire that waits gets no texts that may be those of an equal one which is assigned', async () => {
  const { cli, day, to, balances, reasons, decide } = await withFiles()
  await cli(
    'import',
    day(
      11,
      0,
      [5, 5].map(amount => ({ amount, details: [] })),
    ),
  )
  await decide('assign', (await cli('unmatched'))[0].id, 'alice')
  await cli('import', day(11, 0, [to('kiosk', 5), { amount: 5, text: 'from alice' }]))
  expect([await balances(), await reasons()]).toEqual([{ alice: 5 }, ['5 no_reference']])
  await cli('import', day(11, 0, [to('kiosk', 5), to('alice', 5)]))
  expect([await balances(), await reasons()]).toEqual([{ alice: 5, kiosk: 5 }, []])
})

it('BW12: an assigned credit stands for the one with its reference mistyped, so equal ones get their texts', async () => {
  const { cli, day, to, reference, decide, balances } = await withFiles()
  const bare = { amount: 5, details: [] }
  await cli('import', day(11, 0, [bare, bare, bare]))
  await decide('assign', (await cli('unmatched'))[0].id, 'kiosk')
  const stranger = { amount: 5, text: 'rent', iban: 'FR1420041010050500013M02606' }
  await cli('import', day(11, 0, [stranger, to('shop', 5), { amount: 5, text: reference('kiosk').slice(0, -2) }]))
  expect(await cli('unmatched')).toMatchObject([{ reason: 'no_reference', text: 'rent', iban: stranger.iban }])
  expect(await balances()).toEqual({ kiosk: 5, shop: 5 })
})

it.for([
  ['add up to zero', [{ amount: -5, text: 'rent' }]],
  ['do not', []],
] as const)('BW12: moved entries that %s wait if their file lacks them on their former day', async ([, debits]) => {
  const { cli, day, to, balances, reasons, books, decide } = await withFiles()
  const [first, moved] = [to('kiosk', 1, { date: '2027-01-11' }), [to('alice', 5), ...debits]]
  await cli('import', day(11, 0, [first, ...moved]))
  for (const _twice of [1, 2]) await cli('import', day(13, 0, [first, ...moved, to('shop', 2)], { from: '2027-01-11' }))
  expect([await balances(), await reasons()]).toEqual([
    { alice: 5, kiosk: 1, shop: 2 },
    moved.map(({ amount }) => `${amount} maybe_repeat`),
  ])
  for (const { id } of await cli('unmatched')) await decide('assign', id, '--own')
  expect((await books()).realAccount).toMatchObject({ surplus: String(debits[0]?.amount ?? 0), gaps: [] })
})

it.for(['a later day', 'a longer copy of the day between', 'the day after a gap', 'an earlier day', 'a later year'])(
  'BW18: entries wait if they come again with their references in %s',
  async kind => {
    const { cli, day, to, balances, reasons, books, decide, acceptGap, putBack, decisions } = await withFiles()
    const even = [to('alice', 2), to('alice', 3), { amount: -5, text: 'rent' }].map((of, at) => ({
      ...of,
      bankReference: `R${at + 1}`,
    }))
    const between = to('shop', 7)
    const kept = [day(10, 0, []), day(11, 0, [even[0], to('kiosk', 1), ...even.slice(1)]), day(12, 1, [between])]
    await cli('import', ...kept)
    const first = await cli('unmatched', '--all')
    const moved = {
      'a later day': day(13, 8, even),
      'a longer copy of the day between': day(12, 1, [between, ...even]),
      'the day after a gap': day(14, 50, even),
      'an earlier day': day(10, 0, even),
      'a later year': day(13, 8, even, { date: '2028-06-01' }),
    }[kind]
    await (kind.includes('gap') ? acceptGap(moved) : cli('import', moved))
    const waiting = await cli('unmatched')
    expect(waiting).toMatchObject([0, 2, 3].map(at => ({ reason: 'maybe_repeat', mayRepeat: first[at].id })))
    await decide('assign', waiting[0].id, '--own')
    await decide('assign', waiting[1].id, 'alice')
    const state = async () => [await balances(), await reasons(), (await books()).realAccount]
    const before = await state()
    expect(before.slice(0, 2)).toEqual([{ alice: 8, kiosk: 1, shop: 7 }, ['-5 maybe_repeat']])
    putBack()
    await cli('import', moved, ...kept, decisions)
    expect(await state()).toEqual(before)
  },
)

it.for([
  { change: 'lie on several days', debitDay: 12, text: 'rent' },
  { change: 'change their texts', debitDay: 11, text: 'Standing order' },
])("BW18: moved entries wait by the real bank's references if they $change", async ({ debitDay, text }) => {
  const { cli, day, to, balances, reasons } = await withFiles()
  const credit = to('alice', 5, { bankReference: 'R1', date: '2027-01-11' })
  const debit = { amount: -5, text: 'rent', bankReference: 'R2', date: `2027-01-${debitDay}` }
  await cli('import', day(12, 0, [credit, debit, to('shop', 2)], { from: '2027-01-11' }))
  const moved = [credit, { ...debit, text }].map(entry => ({ ...entry, date: '2027-01-13' }))
  await cli('import', day(13, 2, [...moved, to('alice', 5, { bankReference: 'R3' })]))
  expect([await balances(), await reasons()]).toEqual([{ alice: 10, shop: 2 }, ['5 maybe_repeat', '-5 maybe_repeat']])
})

it('BW18: references that the real bank counts anew each day make no wire wait', async () => {
  const { cli, day, to, balances, reasons } = await withFiles()
  for (const [at, name] of ['alice', 'kiosk', 'alice'].entries()) {
    const sweep = { amount: -5, text: `sweep ${at}`, bankReference: '2' }
    await cli('import', day(11 + at, at, [to(name, 5, { bankReference: '1' }), sweep, to('shop', 1)]))
  }
  expect([await balances(), await reasons()]).toEqual([{ alice: 10, kiosk: 5, shop: 3 }, []])
})

it.for(['2027-01-11', '2027-01-12'])(
  'BW11: an account that is swept each day books equal credits at once, with an opening balance of %s',
  async from => {
    const { cli, day, to, balances, reasons } = await withFiles()
    const swept = number => [
      to('alice', 5, { bankReference: `C${number}` }),
      { amount: -5, bankReference: `D${number}` },
    ]
    await cli('import', day(11, 0, swept(1)), day(12, 0, swept(2), { from }))
    expect([await balances(), await reasons()]).toEqual([{ alice: 10 }, []])
  },
)

it('BW6: days before the first statement may come in any order', async () => {
  const { cli, day, to, reasons, books } = await withFiles()
  for (const [date, amount] of [
    [13, 4],
    [11, 1],
    [12, 2],
  ])
    await cli('import', day(date, amount - 1, [to('alice', amount)]))
  expect([await reasons(), (await books()).realAccount.steps]).toMatchObject([
    ['1 late', '2 late'],
    { openingDifference: '0', gaps: '0' },
  ])
})

it('BW13: missing days that add up to zero become a gap once one of them comes', async () => {
  const { cli, day, to, reasons, books } = await withFiles()
  await cli('import', day(10, 100, []), day(14, 100, [{ amount: -5 }]))
  await cli('import', day(13, 95, [to('alice', 5)]))
  expect((await books()).realAccount.gaps).toMatchObject([{ from: '2027-01-10', to: '2027-01-13', amount: '-5' }])
  await cli('import', day(12, 100, [to('alice', 10, { date: '2027-01-11' }), { amount: -15 }], { from: '2027-01-11' }))
  expect([await reasons(), (await books()).realAccount.gaps]).toEqual([['5 late', '10 late', '-15 late'], []])
})

it("BW17: a restore that lacks the first of two equal wires does not make the other the operator's own", async () => {
  const { cli, day, to, decide, balances, reasons, putBack, decisions, books } = await withFiles()
  const even = [to('alice', 5), { amount: -5, text: 'rent' }]
  const [noon, evening] = [day(11, 0, [to('kiosk', 1), ...even]), day(11, 1, even)]
  await cli('import', noon)
  await cli('import', evening)
  for (const { id } of await cli('unmatched')) await decide('assign', id, '--own')
  putBack()
  await cli('import', evening, noon, decisions)
  expect([await balances(), await reasons()]).toEqual([{ alice: 5, kiosk: 1 }, []])
  putBack()
  await cli('import', evening, decisions)
  expect(await reasons()).toEqual(['5 maybe_repeat'])
  await decide('assign', (await cli('unmatched'))[0].id, 'alice')
  expect(await balances()).toEqual({ alice: 5 })
  await books()
})

it('BW11: a detail of a booked sum does not take the place of an equal credit beside it', async () => {
  const { cli, day, to, balances, reasons } = await withFiles()
  const one = to('alice', 1)
  await cli('import', day(11, 0, [{ amount: 3, details: [], batch: { id: '', count: 2 } }, one]))
  await cli('import', day(11, 0, [{ amount: 3, details: [one, to('kiosk', 2)] }, one]))
  expect([await balances(), await reasons()]).toEqual([{ alice: 2, kiosk: 2 }, []])
})

it('BW17: a decision of 0.3.0 is not applied to the entry that a refused copy has at its position', async () => {
  const { cli, day, decide, refusal, putBack, decisions } = await withFiles()
  const [a, b] = ['a', 'b'].map(text => ({ amount: 5, text }))
  const [noon, evening] = [day(11, 0, [a], { id: 'same' }), day(11, 0, [b, a], { id: 'same' })]
  await cli('import', evening)
  await decide('assign', (await cli('unmatched'))[0].id, 'alice')
  const {
    imports,
    decisions: [{ subjectPrint, ...decision }],
    ...rest
  } = JSON.parse(fs.readFileSync(decisions, 'utf8'))
  fs.writeFileSync(decisions, JSON.stringify({ ...rest, decisions: [decision] }))
  putBack()
  expect((await refusal('import', noon, evening, decisions)).message).toContain(`${noon} and ${evening}`)
  await cli('import', evening, decisions)
  await cli('import', noon, evening, decisions)
  expect(await cli('unmatched')).toMatchObject([{ text: 'a' }])
})

it('an archive whose files claim the same bytes is refused', async () => {
  const { keep, text } = await withFiles()
  const archive = zipOf({ 'a.xml': text(11, 0, []), 'b.xml': text(12, 0, []) })
  archive.writeUInt32LE(archive.length, archive.indexOf('PK\x01\x02', 0, 'latin1') + 20)
  expect(() => readStatements(keep(archive))).toThrow('damaged')
})

it('BW11: a restore does not take the last page of a longer copy for a further page of the shorter one', async () => {
  const { cli, day, to, balances, reasons, putBack } = await withFiles()
  const page = (number, isLast, opening, entry) => day(11, opening, [entry], { id: 'same', page: { number, isLast } })
  const [first, second, third] = [to('alice', 5), to('kiosk', 7), to('shop', 5)]
  // The real bank lists the newest entry first, so the evening's last page begins with the closing balance of noon.
  const noon = [page(1, false, 0, second), page(2, true, 7, first)]
  const evening = [page(1, false, 0, third), page(2, false, 5, second), page(3, true, 12, first)]
  for (const files of [[noon, evening], [[...noon, ...evening]]]) {
    putBack()
    for (const together of files) await cli('import', ...together)
    expect([await balances(), await reasons()]).toEqual([{ alice: 5, kiosk: 7, shop: 5 }, []])
  }
})

it("BW11: a balance that fits by chance does not rule out a repeat that the real bank's reference names", async () => {
  const { cli, day, to, balances, reasons, books, acceptGap } = await withFiles()
  const [late, credit, fee, newest] = [
    to('shop', 30),
    to('alice', 10),
    { amount: -10, code: 'CHRG' },
    to('kiosk', 10),
  ].map((entry, at) => ({ ...entry, bankReference: `R${at + 1}`, date: at === 0 ? '2027-01-12' : '2027-01-13' }))
  await cli('import', day(11, 0, []))
  await acceptGap(day(13, 30, [credit, fee]))
  // The export closes with 40, which was also the balance before the fee.
  await cli('import', day(13, 0, [late, credit, fee, newest], { from: '2027-01-12' }))
  expect([await balances(), await reasons()]).toEqual([{ alice: 10, kiosk: 10 }, ['30 late']])
  expect((await books()).realAccount).toMatchObject({ closingBalance: '40', gaps: [], steps: { ownEntries: '-10' } })
})

it('BW6: an export of the month brings a day that was skipped although no balance showed it', async () => {
  const { cli, day, to, balances, reasons, books } = await withFiles()
  const entries = [[to('alice', 5)], [to('kiosk', 7), { amount: -7, code: 'CHRG' }], [to('shop', 1)]]
  await cli('import', day(11, 0, entries[0]), day(13, 5, entries[2]))
  const month = entries.flatMap((ofDay, at) => ofDay.map(entry => ({ ...entry, date: `2027-01-${11 + at}` })))
  await cli('import', day(13, 0, month, { from: '2027-01-11' }))
  expect([await balances(), await reasons()]).toEqual([{ alice: 5, shop: 1 }, ['7 late']])
  await books()
})

it('advises the details of a late sum, and the statement for a credit that a report gives no sender', async () => {
  const { cli, day, keep, text, acceptGap } = await withFiles()
  await cli('import', day(11, 0, []))
  await acceptGap(keep(asReport(text(13, 8, [{ amount: 5, details: [] }], { made: '2027-01-14T08:00' }))))
  await cli('import', day(12, 0, [{ amount: 8, details: [], batch: { id: 'credits', count: 2 } }]))
  expect(await cli('unmatched')).toMatchObject([
    { reason: 'no_reference', advice: expect.stringMatching(/^import the statement of its day(?!.*send-back)/) },
    { reason: 'late', advice: expect.stringMatching(/several credits.*camt\.054/) },
  ])
})

it('BW11: pages of two copies that have the same balance between them are joined by their times', async () => {
  const { cli, day, to, balances, reasons, putBack } = await withFiles()
  const copy = (hour, ...pages) =>
    pages.map((entries, at) =>
      day(11, 5 * at, entries, {
        id: 'same',
        made: `2027-01-11T${hour}:00:0${at}`,
        page: { number: at + 1, isLast: at === 1 },
      }),
    )
  const [first, second, third] = [to('alice', 5), to('kiosk', 5), to('shop', 5)]
  const [noon, evening] = [copy(12, [second], [first]), copy(18, [third], [second, first])]
  for (const files of [
    [noon[0], evening[0], evening[1], noon[1]],
    [evening[0], noon[0], noon[1], evening[1]],
  ]) {
    putBack()
    await cli('import', ...files)
    expect([await balances(), await reasons()]).toEqual([{ alice: 5, kiosk: 5, shop: 5 }, []])
  }
})

it.for([
  { missing: -7, waiting: ['-7 late'], gaps: [] },
  { missing: -9, waiting: ['-9 late'], gaps: [] },
])(
  'BW12: an export that opens with the booked balance by chance books no credit again, with $missing in the gap',
  async ({ missing, waiting, gaps }) => {
    const { cli, day, to, balances, reasons, books, acceptGap } = await withFiles()
    await cli('import', day(11, 10, []))
    await acceptGap(day(13, 3, [to('alice', 7)]))
    await cli('import', day(13, 10, [{ amount: missing, date: '2027-01-12' }, to('alice', 7)], { from: '2027-01-12' }))
    expect(await balances()).toEqual({ alice: 7 })
    expect(await reasons()).toEqual(waiting)
    expect((await books()).realAccount.gaps).toMatchObject(gaps)
  },
)

it('BW17: a restore sets a debit against an equal credit if an earlier reversal has now undone the decided one', async () => {
  const { cli, day, keep, text, to, decide, decisions, balances, reasons, putBack } = await withFiles()
  const sum = { amount: 15, batch: { id: 'credits', count: 2 }, details: [], bankReference: 'R1' }
  const files = [
    day(11, 0, [to('alice', 10), sum]),
    day(12, 25, [to('alice', -10, { isReversal: true })]),
    keep(asNotification(text(11, 0, [{ ...sum, details: [to('alice', 10), to('kiosk', 5)] }]))),
    day(13, 15, [{ amount: -10, isReversal: true }]),
  ]
  for (const file of files) await cli('import', file)
  const credit = (await cli('unmatched', '--all')).find(
    ({ bookedAs, to }) => bookedAs === 'credited' && to[0] === 'alice',
  )
  await decide('assign', (await cli('unmatched'))[0].id, '--against', credit.id)
  putBack()
  await cli('import', ...files, decisions)
  expect([await balances(), await reasons()]).toEqual([{ kiosk: 5 }, []])
})

it("BW15: details without the real bank's reference split a sum that has one, and those with another do not", async () => {
  const { cli, day, keep, text, to, balances } = await withFiles()
  const sum = { amount: 3, details: [], batch: { id: 'b', count: 2 } }
  const notify = (details, more = {}) =>
    cli('import', keep(asNotification(text(11, 0, [{ ...sum, details, ...more }]))))
  await cli('import', day(11, 0, [{ ...sum, bankReference: 'R1' }]))
  await notify([to('shop', 1), to('shop', 2)], { bankReference: 'R2' })
  await notify([to('alice', 1), to('kiosk', 2)])
  expect(await balances()).toEqual({ alice: 1, kiosk: 2 })
})

it('a page that comes alone follows the one before, even if it begins on a later day', async () => {
  const { cli, day, to, balances } = await withFiles()
  const page = (number: number) => ({ id: 'week', page: { number, isLast: number === 2 } })
  await cli('import', day(11, 0, [to('alice', 5)], page(1)))
  await cli('import', day(12, 5, [to('alice', 5)], page(2)))
  expect(await balances()).toEqual({ alice: 10 })
})
