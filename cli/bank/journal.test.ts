import { parse } from 'csv-parse/sync'
import { expect, it, onTestFinished, vi } from 'vitest'
import { depositEvent, issueEvent } from '../../node/bank/accounts/accounts.ts'
import { run } from '../testing/in-process.ts'
import { writeJournal } from './journal.ts'
import { bankWithRealAccount } from './wires/testing/world.ts'

it("exports any period of a bank's journal, with every entry and the balances around it", async () => {
  const world = await bankWithRealAccount()
  const start = Date.parse('2026-03-01')
  // One entry each minute: an odd one deposits 3, and an even one turns 1 into tokens.
  await world.inStore(async context => {
    const alice = context.accounts.accountNamed('user', 'alice')
    for (let first = 1; first < 3_000; first += 100) {
      const draft = context.draft()
      for (let number = first; number < first + 100; number++) {
        const occasion = { reference: `=${number}`, time: start + (number - 1) * 60_000, amount: number % 2 ? 3n : 1n }
        draft.mustPost((number % 2 ? depositEvent : issueEvent)(occasion, alice))
      }
      await context.write(draft.operations)
    }
  })
  const exported = async (...args) => {
    const { output, errors } = await world.attempt('books', '--journal', 'csv', ...args)
    expect(errors).toBe('')
    return parse(output, { columns: true })
  }
  const balances = (rows, kind) => rows.filter(row => row.kind === kind).map(row => `${row.account} ${row.balance}`)
  const after = entries => [
    `assets:cash ${1.5 * entries}`,
    `liabilities:tokens ${-entries / 2}`,
    `liabilities:users:alice ${-entries}`,
  ]
  const second = await exported('--from', '2026-03-02', '--to', '2026-03-02')
  expect([balances(second, 'opening'), balances(second, 'closing')]).toEqual([after(1_440), after(2_880)])
  expect(second).toHaveLength(3 + 2 * 1_440 + 3)
  expect(second[3]).toMatchObject({ entry: '1441', reference: "'=1441", account: 'assets:cash', amount: '3' })
  const empty = await exported('--from', '2026-04-01')
  expect([balances(empty, 'opening'), empty.length]).toEqual([after(3_000), 6])
  expect(await exported('--to', '2026-02-01')).toEqual([])
  expect((await world.attempt('books', '--from', '2026-03-02')).exitCode).toBe(2)
})

it('has both sides of every entry in the CSV of all statements, also of money that waits', async () => {
  const world = await bankWithRealAccount()
  await world.book({ amount: 500, text: 'no reference' }, { amount: 300, text: world.reference('kiosk') })
  const exported = async (...args) =>
    parse((await world.attempt('statement', '--csv', ...args)).output, { columns: true })
  const rows = await exported()
  expect(rows.map(({ role, name, amount }) => `${role} ${name} ${amount}`).sort()).toEqual([
    'bank cash -300',
    'bank cash -500',
    'bank unmatched 500',
    'vendor kiosk 300',
  ])
  expect(await exported('--after', '1')).toEqual(expect.arrayContaining(rows.filter(({ entry }) => entry === '2')))
  expect(await exported('--after', '1')).toHaveLength(2)
})

it.for([
  ['an entry with one side', [['a', '1']], [['a', '1']]],
  [
    'entries that miss the closing balances',
    [
      ['a', '1'],
      ['b', '-1'],
    ],
    [],
  ],
])('refuses to finish a journal with %s', async ([, postings, closing]) => {
  const written = vi.spyOn(process.stdout, 'write').mockReturnValue(true)
  onTestFinished(() => written.mockRestore())
  const source = {
    period: async () => ({ after: 0, last: 1, opening: [], closing }),
    entries: async () => [{ number: 1, time: 1, kind: 'deposit', reference: '', postings }],
  }
  await expect(writeJournal({}, source, {}, 'csv')).rejects.toMatchObject({ code: 'store_corrupt' })
  expect(written.mock.calls.join()).not.toContain('closing')
})

it('refuses options that do not go together before it opens a store', async () => {
  for (const args of [
    ['books', '--reconcile', '--from', '2027-01-01'],
    ['payments', '--day', '2027-01-01'],
    ['payments', '--user', 'alice', '--day', '2027-01-01', '--to', '2027-01-02'],
  ])
    expect(JSON.parse((await run('auditor', ...args, '--dir', 'nowhere')).errors).error.code).toBe('usage')
})
