// Keeps a stopped bank's store in memory, for tests that run thousands of commands. Opening the store on disk, and checking
// the keys in the bank's folder, would take most of their time.
import { onTestFinished, vi } from 'vitest'
import { BankContext } from '../../../../node/bank/context.ts'
import * as homes from '../../../../node/bank/home.ts'
import { type Item, sealNote } from '../../../../node/bank/notes/note.ts'
import { createRecoveryHooks } from '../../../../node/bank/recovery/hooks.ts'
import { beginNotes, bookMissing, readNote } from '../../../../node/bank/recovery/missing.ts'
import * as shipped from '../../../../node/extensions/bank.ts'
import * as currencies from '../../../../node/party/currency-note.ts'
import { MemberRegistry } from '../../../../node/party/members/member-registry.ts'
import { openPartyStore } from '../../../../node/party/party-store.ts'
import type { Database, WriteOp } from '../../../../node/platform/storage/database.ts'
import { createMemoryDatabase } from '../../../../node/platform/storage/memory-database.ts'

async function rowsOf(database: Database): Promise<WriteOp[]> {
  const rows: WriteOp[] = []
  for await (const [key, value] of database.iterate({ gte: Uint8Array.of(0), lt: Uint8Array.of(0xff) }))
    rows.push({ type: 'put', key, value })
  return rows
}

/** Does what a start with `--recover` does with notes, given the items of a lost store that has noted none of them. */
export async function recoverFrom(
  context: BankContext,
  items: readonly { number: number; item: Item }[],
): Promise<void> {
  const { accounts, notes, home } = context
  await context.write([accounts.putStart(Date.now(), true)])
  await beginNotes(context, true)
  for (const { number, item } of items.filter(({ number }) => number > notes.lastItem))
    await readNote(context, { number: number + 1, ...sealNote([item], home.key) }, home.key)
  await bookMissing(context)
}

/** For the rest of the test, commands use a copy of the store. `backUp` returns a function that puts its present state back. */
export async function inMemory(dir: string) {
  const home = homes.openBankHome(dir)
  const stored = await openPartyStore(home, { extensions: shipped.bankExtensions, createIfMissing: false })
  await (await MemberRegistry.open(home, stored)).close()
  let database = stored
  async function backUp(): Promise<() => Promise<void>> {
    const rows = await rowsOf(database)
    return async () => {
      database = createMemoryDatabase()
      await database.write(rows)
    }
  }
  await (await backUp())()
  await stored.close()
  const options = { extensions: shipped.bankExtensions, allowsSpending: true, isForCommand: true, createRecoveryHooks }
  const context = () => new BankContext(home, database, () => {}, options) as shipped.FullContext
  const currency = currencies.currencyIn(dir)
  const spies = [
    vi.spyOn(shipped, 'withStore').mockImplementation((_home, work) => work(context())),
    vi.spyOn(homes, 'openBankHome').mockReturnValue(home),
    vi.spyOn(currencies, 'currencyIn').mockReturnValue(currency),
  ]
  onTestFinished(() => {
    for (const spy of spies) spy.mockRestore()
  })
  return { context, backUp }
}
