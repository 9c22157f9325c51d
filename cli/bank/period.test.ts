import { expect, it, onTestFinished, vi } from 'vitest'
import { bankWithRealAccount } from './wires/testing/world.ts'

it('a statement of a period has its rows, and the balances before and after them', async () => {
  const { cli, book, reference, refusal } = await bankWithRealAccount()
  vi.useFakeTimers({ toFake: ['Date'] })
  onTestFinished(() => void vi.useRealTimers())
  const credit = { amount: 1, text: reference('alice') }
  for (const [time, count] of [
    ['01-31T23:59:59.999', 3],
    ['02-01T00:00', 1_100],
    ['02-28T23:59', 1],
    ['04-01T00:00', 2],
  ] as const) {
    vi.setSystemTime(new Date(`2028-${time}Z`))
    await book(...Array(count).fill(credit))
  }
  const period = async (...flags: string[]) => {
    const { opening, rows, closing } = await cli('statement', 'alice', ...flags)
    return [opening, rows.length, closing]
  }
  expect(await period('--from', '2028-02-01', '--to', '2028-02-28')).toEqual(['3', 1_101, '1104'])
  expect(await period('--from', '2028-03-01', '--to', '2028-03-31')).toEqual(['1104', 0, '1104'])
  expect(await period('--to', '2028-02-01T01:00+01:00')).toEqual(['0', 3, '3'])
  expect(await period('--from', '2028-05-01')).toEqual(['1106', 0, '1106'])
  for (const flags of [
    ['--from', '2028-02-30'],
    ['--to', '1.2.2028'],
    ['--from', '2028-02-02', '--to', '2028-02-01'],
  ])
    expect(await refusal('statement', 'alice', ...flags)).toMatchObject({ code: 'usage' })
})
