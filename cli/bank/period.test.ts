import { syncBuiltinESMExports } from 'node:module'
import os from 'node:os'
import { parse } from 'csv-parse/sync'
import { expect, it, onTestFinished, vi } from 'vitest'
import { Books } from '../../node/bank/accounts/books.ts'
import { journalPeriod } from '../../node/bank/accounts/period.ts'
import { inMemory, recoverFrom } from './wires/testing/in-memory.ts'
import { bankWithRealAccount } from './wires/testing/world.ts'

const [hourMs, dayMs] = [3_600_000, 86_400_000]

async function bankAtNoon() {
  const world = await bankWithRealAccount()
  const memory = await inMemory(world.net.dir)
  const noon = (Math.floor(Date.now() / dayMs) + 1.5) * dayMs
  vi.useFakeTimers({ toFake: ['Date'], now: noon })
  onTestFinished(() => void vi.useRealTimers())
  const dayOf = (later: number) => new Date(noon + later * dayMs).toISOString().slice(0, 10)
  const period = (later: number) => ['--from', dayOf(later), '--to', dayOf(later)]
  const journal = async (later: number, as = 'csv') =>
    (await world.attempt('books', '--journal', as, ...period(later))).output
  /** Returns what a day's statement shows of alice, which its journal has to show too. */
  async function day(later: number) {
    const { opening, rows, closing } = await world.cli('statement', 'alice', ...period(later))
    const lines = parse(await journal(later), { columns: true }).filter(({ account }) => account.endsWith('alice'))
    const balanceAt = kind => String(-(lines.find(line => line.kind === kind)?.balance ?? 0))
    const booked = lines.filter(({ entry }) => entry).map(({ reference, balance }) => `${reference} ${-balance}`)
    const shown = [opening, ...rows.map(({ reference, balance }) => `${reference} ${balance}`), closing]
    expect([balanceAt('opening'), ...booked, balanceAt('closing')]).toEqual(shown)
    return shown
  }
  const deposit = (amount: number, reference: string) =>
    world.cli('deposit', 'alice', String(amount), '--reference', reference)
  return { world, ...memory, noon, journal, day, deposit }
}

it.for([13 * hourMs, 40 * dayMs])(
  "dates a running bank's bookings rightly while its clock is %i ms ahead",
  async ahead => {
    const { context, noon, day, deposit } = await bankAtNoon()
    const books = new Books(context())
    vi.setSystemTime(noon + ahead)
    await books.deposit(books.accountsNamed('alice')[0].key, 1n, 'ahead')
    await expect(journalPeriod(books.context, { end: noon + ahead - 1 })).rejects.toMatchObject({ code: 'too_early' })
    vi.setSystemTime(noon + hourMs)
    await deposit(20, 'right')
    expect(await day(0)).toEqual(['0', 'ahead 1', 'right 21', '21'])
  },
)

it('believes a clock that has jumped ahead once somebody else confirms it', async () => {
  const { context, noon, day } = await bankAtNoon()
  const books = new Books(context())
  vi.setSystemTime(noon + dayMs)
  books.context.calendar.reached(Date.now())
  await books.deposit(books.accountsNamed('alice')[0].key, 1n, 'corrected')
  expect(await day(1)).toEqual(['0', 'corrected 1', '1'])
})

it('believes the clock of a host that has slept, and closes the period that has ended meanwhile', async () => {
  const { context, noon, day } = await bankAtNoon()
  const books = new Books(context())
  vi.setSystemTime(noon + dayMs)
  const slept = vi.spyOn(os, 'uptime').mockReturnValue(os.uptime() + dayMs / 1_000)
  syncBuiltinESMExports()
  onTestFinished(() => {
    slept.mockRestore()
    syncBuiltinESMExports()
  })
  await journalPeriod(books.context, { end: noon + dayMs / 2 })
  await books.deposit(books.accountsNamed('alice')[0].key, 1n, 'awake')
  expect(await day(1)).toEqual(['0', 'awake 1', '1'])
})

it('keeps later bookings in their own days after an offline one under a clock that was ahead', async () => {
  const { noon, day, deposit, journal } = await bankAtNoon()
  await deposit(300, 'before')
  vi.setSystemTime(noon + 40 * dayMs)
  await deposit(1, 'ahead')
  for (const later of [0, 1]) {
    vi.setSystemTime(noon + later * dayMs + hourMs)
    await deposit(20, `day-${later}`)
  }
  expect(await day(0)).toEqual(['0', 'before 300', 'day-0 320', '320'])
  expect(await day(1)).toEqual(['320', 'day-1 340', '340'])
  expect(await day(40)).toEqual(['340', 'ahead 341', '341'])
  expect(await journal(1, 'hledger')).toContain(`${new Date().toISOString().slice(0, 10)} (4) deposit day-1`)
})

it('gives a closed day the same journal after a restore, although the bank has booked more before the files came', async () => {
  const { world, context, backUp, noon, day, deposit, journal } = await bankAtNoon()
  const putBack = await backUp()
  const file = world.write([{ amount: 500, text: world.reference('alice') }])
  await world.cli('import', file)
  await deposit(20, 'closed')
  vi.setSystemTime(noon + dayMs)
  const withoutNumbers = text => text.replace(/^\d+,/gm, '')
  const [kept, items] = [await journal(0), await context().notes.unnoted()]
  await putBack()
  await recoverFrom(context(), items)
  await deposit(1, 'new')
  await world.cli('import', file)
  expect(withoutNumbers(await journal(0))).toBe(withoutNumbers(kept))
  expect(await day(1)).toEqual(['520', 'new 521', '521'])
})
