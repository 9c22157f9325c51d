import { spawnSync } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import { parse } from 'csv-parse/sync'
import { expect, it, onTestFinished, vi } from 'vitest'
import { depositEvent, issueEvent } from '../../node/bank/accounts/accounts.ts'
import { journalPeriod } from '../../node/bank/accounts/period.ts'
import { run } from '../testing/in-process.ts'
import { writeJournal } from './journal.ts'
import { camtOf } from './wires/testing/statements.ts'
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

it('keeps an exported period as it was when the clock steps back into it', async () => {
  const world = await bankWithRealAccount()
  const end = Date.parse('2026-04-01')
  const depositAt = (...times: number[]) =>
    world.inStore(async context => {
      const [draft, alice] = [context.draft(), context.accounts.accountNamed('user', 'alice')]
      for (const time of times) draft.mustPost(depositEvent({ reference: String(time), time, amount: 1n }, alice))
      await context.write(draft.operations)
    })
  const march = async () => (await world.attempt('books', '--to', '2026-03-31', '--journal', 'csv')).output
  // The clock has stepped back once before the export.
  await depositAt(end - 9, end + 1, end - 8)
  const exported = await march()
  for (const time of [end - 7, end - 6, end + 2]) {
    await depositAt(time)
    expect(await march()).toBe(exported)
  }
  expect((await world.cli('statement', 'alice', '--from', '2026-04-01')).rows.length).toBeGreaterThanOrEqual(3)
})

const hasHledger = spawnSync('hledger', ['--version']).status === 0
const hledger = (input: string, ...args: string[]) =>
  spawnSync('hledger', ['-f', '-', ...args], { input, encoding: 'utf8' })

it.skipIf(!hasHledger)('has hledger refuse joined files unless each continues the one before it', async () => {
  const world = await bankWithRealAccount()
  const depositOn = (day: string, amount: bigint) =>
    world.inStore(async context => {
      const [draft, alice] = [context.draft(), context.accounts.accountNamed('user', 'alice')]
      draft.mustPost(depositEvent({ reference: String(amount), time: Date.parse(day), amount }, alice))
      await context.write(draft.operations)
    })
  const exported = (day: string) => world.attempt('books', '--from', day, '--to', day, '--journal', 'hledger')
  const days = (...numbers: number[]) =>
    numbers.reduce(async (text, day) => (await text) + (await exported(`2026-03-0${day}`)).output, Promise.resolve(''))
  await depositOn('2026-03-01', 1n)
  const putBack = world.backUp()
  await depositOn('2026-03-02', 20n)
  const kept = await days(2)
  putBack()
  await world.inStore(context => context.write([context.accounts.putStart(Date.parse('2026-03-03'), true)]))
  await depositOn('2026-03-03', 20n)
  for (const text of [kept, await days(3), await days(1, 2, 3, 4)]) expect(hledger(text, 'check').stderr).toBe('')
  for (const text of [kept + (await days(3)), await days(2, 4)])
    expect(hledger(text, 'check').stderr).toContain('export both periods again')
  const period = span => world.inStore(context => journalPeriod(context, span))
  expect(await period({ start: Date.parse('2026-03-03') })).toMatchObject({ isShifted: true })
  expect(await period({ start: Date.parse('2026-03-04') })).toMatchObject({ isShifted: false })
})

it("gives a wire the real bank's date besides that of its import", async () => {
  const world = await bankWithRealAccount()
  const entries = [{ amount: 500 }, { amount: 300, text: world.reference('kiosk') }]
  writeFileSync(world.file('march.xml'), camtOf([{ id: '1', date: '2026-03-31', opening: 0, entries }]))
  await world.cli('import', world.file('march.xml'))
  await world.decide('assign', (await world.cli('unmatched', '--all'))[0].id, 'alice')
  await world.cli('deposit', 'alice', '7', '--reference', 'by hand')
  const exported = async (format: string) => (await world.attempt('books', '--journal', format)).output
  const cash = parse(await exported('csv'), { columns: true }).filter(row => row.entry && row.account === 'assets:cash')
  expect(cash.map(row => `${row.amount} ${row.bankDate}`)).toEqual(['500 2026-03-31', '300 2026-03-31', '7 '])
  if (!hasHledger) return
  const { stdout } = hledger(await exported('hledger'), 'balance', 'assets:cash', '--date2', '--end', '2026-04-01')
  expect(stdout).toContain('8.00 EUR')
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
    period: async () => ({ after: 0, last: 1, counts: [0, 1], opening: [], closing }),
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
  const { errors } = await run('auditor', 'payments', '--user', 'alice', '--day', '2027-02-30', '--dir', 'nowhere')
  expect(JSON.parse(errors).error.message).toBe('--day "2027-02-30" is no date')
})
