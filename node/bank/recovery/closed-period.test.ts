import { afterEach, beforeEach, expect, it, vi } from 'vitest'
import { toHex } from '../../../proto/bytes.ts'
import { createAmount } from '../../../proto/money.ts'
import { createTestChannel } from '../../../proto/testing/channel.ts'
import { keyOf } from '../../../proto/testing/fixtures.ts'
import { bankExtensions } from '../../extensions/bank.ts'
import type { Database } from '../../platform/storage/database.ts'
import { createMemoryDatabase, type MemoryDatabase } from '../../platform/storage/memory-database.ts'
import { createTestNetwork, type TestNetwork } from '../../testing/client.ts'
import { openAccount } from '../../testing/parties/bank.ts'
import { channelsAt } from '../../testing/parties/bank-world.ts'
import { returnWith, userKey, writeHome } from '../../testing/parties/homes.ts'
import { kept } from '../../testing/parties/stores.ts'
import { Books } from '../accounts/books.ts'
import { journalPage, journalPeriod } from '../accounts/period.ts'
import { Bank } from '../bank.ts'
import { BankContext } from '../context.ts'
import { openBankHome } from '../home.ts'
import { createRecoveryHooks } from './hooks.ts'

const dayMs = 86_400_000
const [key, alice] = [userKey('alice'), toHex(userKey('alice').publicKey)]

let net: TestNetwork
let folder: string
let store: MemoryDatabase
let bank: Bank

const open = (database: Database, recover = false) =>
  Bank.open({ extensions: bankExtensions, home: openBankHome(folder), database: kept(database), recover })

beforeEach(async () => {
  net = await createTestNetwork({ timing: { idleMs: 20 } })
  folder = writeHome(net, 'bank')
  store = createMemoryDatabase()
  bank = await open(store)
})

afterEach(async () => {
  vi.restoreAllMocks()
  await bank.close()
  await net.close()
})

async function restore(copy: Database): Promise<void> {
  await bank.close()
  bank = await open(copy, true)
}

/** Returns a time that is later than all before the call, and not later than any after it. */
async function boundary(): Promise<number> {
  const time = Date.now() + 1
  while (Date.now() < time) await new Promise(setImmediate)
  return time
}

/** Returns the journal before a time, without the numbers and times of its entries. */
async function journalUpTo(end: number) {
  const { closing, ...period } = await journalPeriod(bank.context, { end })
  const entries = await journalPage(bank.context, { ...period, end })
  return {
    closing: new Map(closing),
    entries: entries.map(({ kind, reference, postings }) => ({ kind, reference, postings })),
  }
}

const deposit = (amount: bigint, reference: string) => bank.deposit(alice, createAmount(amount), reference)
const withdraw = (count: number) => bank.issueFinal({ holder: key.publicKey, count })
const position = async () => [bank.account(alice).balance, (await bank.books()).check.faults]

it('a restore keeps a later channel out of the period of the deposit that funds it', async () => {
  await openAccount(bank, net, 'user', 'alice', 0)
  const vendor = await openAccount(bank, net, 'vendor', 'shop')
  const copy = store.snapshot()
  await deposit(100n, 'january')
  const end = await boundary()
  const closed = await journalUpTo(end)
  const terms = { network: net.ledger.network, bank: bank.home.fingerprint, openBy: Date.now() + 60_000 }
  const channel = createTestChannel(
    { client: key, vendor: vendor.key, bank: keyOf('bank') },
    { ...terms, unit: 3n, paymentsMax: 10 },
  )
  await channelsAt(bank).open(channel)
  await bank.confirm()
  await restore(copy)
  expect([await position(), await journalUpTo(end)]).toEqual([[70n, []], closed])
})

it.for(['before', 'after'])(
  'a restore keeps withdrawals in their period, if the account is from %s the copy',
  async when => {
    const empty = store.snapshot()
    await openAccount(bank, net, 'user', 'alice', 10)
    const copy = when === 'before' ? store.snapshot() : empty
    await withdraw(4)
    await deposit(20n, 'january')
    await withdraw(25)
    await deposit(7n, 'january again')
    const end = await boundary()
    const closed = await journalUpTo(end)
    await withdraw(5)
    const rows = async () => (await bank.statement(alice)).map(({ kind, amount, balance }) => [kind, amount, balance])
    const statement = await rows()
    await restore(copy)
    await restore(copy)
    expect([await position(), await journalUpTo(end), await rows()]).toEqual([[3n, []], closed, statement])
  },
)

it('a restore keeps a return in its period', async () => {
  await openAccount(bank, net, 'user', 'alice', 10)
  const { tokens } = await withdraw(4)
  const copy = store.snapshot()
  await bank.returnTokens(returnWith(net.ledger.network, key, tokens))
  const end = await boundary()
  const closed = await journalUpTo(end)
  await restore(copy)
  expect([await position(), await journalUpTo(end)]).toEqual([[10n, []], closed])
})

it('a withdrawal waits for an earlier import, and is a debt if the books do without that file', async () => {
  await openAccount(bank, net, 'user', 'alice', 10)
  const copy = store.snapshot()
  // The import's money comes with its file, and no note has it.
  await bank.change(({ notes }) => bank.context.write(notes.putImport({ mark: 'january', title: 'january' })))
  vi.spyOn(bank.context.notes, 'put').mockReturnValueOnce([])
  await deposit(20n, 'in the file')
  await withdraw(25)
  const end = await boundary()
  await restore(copy)
  const missing = await bank.missing()
  expect([missing, bank.account(alice).balance]).toMatchObject([[{ kind: 'import' }], 10n])
  await expect(withdraw(1)).rejects.toMatchObject({ code: 'stopped' })
  await bank.dismiss(missing[0].id, 'the file is lost')
  expect(await position()).toEqual([0n, [expect.stringContaining('owes 15 ')]])
  expect((await journalUpTo(end)).entries.map(({ kind }) => kind)).toEqual(['deposit', 'issue'])
  await deposit(20n, 'in the file')
  expect(await position()).toEqual([5n, []])
})

/** Opens the store without the ledger, as a command with `--offline` does. */
function offline(): Books {
  const options = { extensions: bankExtensions, allowsSpending: true, isForCommand: true, createRecoveryHooks }
  return new Books(new BankContext(bank.home, store, () => {}, options))
}

it('a report under a clock that was ahead does not date the bookings after the next start', async () => {
  await openAccount(bank, net, 'user', 'alice', 0)
  await bank.close()
  const start = Date.now()
  const clock = vi.spyOn(Date, 'now').mockReturnValue(start + 2 * dayMs)
  await journalPeriod(offline().context, { end: start + dayMs })
  clock.mockRestore()
  bank = await open(store)
  await deposit(1n, 'served')
  await bank.close()
  await offline().deposit(alice, createAmount(2n), 'offline')
  expect(await offline().statement(alice, { start, end: await boundary() })).toMatchObject([
    { amount: 1n },
    { amount: 2n },
  ])
})

it('a reported period stays closed if only the clock, or only the ledger, says that it has not ended', async () => {
  const [{ calendar }, end] = [bank.context, await boundary()]
  await journalPeriod(bank.context, { end })
  expect(calendar.rowsToReopen(end - dayMs)).toEqual([])
  vi.spyOn(Date, 'now').mockReturnValue(end - dayMs)
  expect([calendar.rowsToReopen(end), calendar.dateOf(Date.now())]).toEqual([[], end])
})
