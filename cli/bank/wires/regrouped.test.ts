// Exports that show the same money in different shapes.
import { expect, it } from 'vitest'
import { withFiles } from './testing/files.ts'
import { asNotification } from './testing/statements.ts'

const at = (hour: number) => ({ made: `2027-01-11T${hour}:00Z` })

async function withSum() {
  const world = await withFiles()
  const { day, keep, text, to } = world
  const parts = [to('alice', 5), to('kiosk', 2)]
  const bare = { amount: 7, bankReference: 'S1', details: [] }
  const notification = (date: number) => keep(asNotification(text(date, 0, [{ ...bare, details: parts }])))
  await world.cli('import', day(10, 0, []))
  return { ...world, parts, bare, notification }
}

it.for(['parts, sum, details', 'sum, parts, details', 'sum, details, parts'])(
  'BW12: a sum and its parts as single entries pay once, in the order %s',
  async order => {
    const { cli, day, parts, bare, notification, balances, reasons } = await withSum()
    for (const [step, file] of order.split(', ').entries())
      await cli(
        'import',
        file === 'details' ? notification(11) : day(11, 0, file === 'sum' ? [bare] : parts, at(20 + step)),
      )
    expect(await balances()).toEqual({ alice: 5, kiosk: 2 })
    expect((await reasons()).sort()).toEqual(['2 maybe_repeat', '5 maybe_repeat'])
  },
)

it.for([0, 1])('BW12: a sum pays once if one of its details pairs with an equal single credit (%i)', async first => {
  const { cli, day, to, parts, bare, notification, balances } = await withSum()
  const exports = [
    [bare, to('alice', 5, { bankReference: 'S2' })],
    [{ amount: 7, bankReference: 'T1', details: parts }, to('alice', 5, { bankReference: 'T2' })],
  ]
  await cli('import', day(11, 0, exports[first], at(20)))
  await cli('import', day(11, 0, exports[1 - first], at(21)))
  await cli('import', notification(11))
  expect(await balances()).toEqual({ alice: 10, kiosk: 2 })
})

it('BW12: a credit that has moved into a sum of the next day pays once', async () => {
  const { cli, day, parts, bare, notification, balances, decide, books } = await withSum()
  await cli('import', day(11, 0, [parts[0]], at(12)))
  await cli('import', day(11, 0, []), day(12, 0, [bare]), notification(12))
  expect(await balances()).toEqual({ alice: 5 })
  for (const { id, amount } of await cli('unmatched')) await decide('assign', id, amount === '5' ? '--own' : 'kiosk')
  expect(await balances()).toEqual({ alice: 5, kiosk: 2 })
  expect((await books()).realAccount).toMatchObject({ surplus: '0', unconfirmed: [] })
})

it('BW12: an entry that names two customers pays one, although an export lacks one of the two fields', async () => {
  const { cli, day, to, reference, balances, reasons } = await withSum()
  const entry = to('alice', 5, { bankReference: 'R1' })
  await cli('import', day(11, 0, [entry], at(20)))
  await cli('import', day(11, 0, [{ ...entry, reference: reference('kiosk') }], at(21)))
  expect([await balances(), await reasons()]).toEqual([{ alice: 5 }, ['5 maybe_repeat']])
})
