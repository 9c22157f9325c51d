import * as fc from 'fast-check'
import { expect, it, onTestFinished, vi } from 'vitest'
import { codec, column, table } from '../party/table.ts'
import { createMemoryDatabase, type MemoryDatabase } from '../platform/storage/memory-database.ts'
import { PartyWorld } from '../testing/parties/party-world.ts'
import { endOf, Inventory, placesIn, type RunChange } from './inventory.ts'
import { startShop } from './testing/history.ts'

it('runs say the same as a state for each token, and their stored rows stay equal to them', async () => {
  const groups = [1, 2].map(publication => ({ bank: 'bank', publication }))
  const states = [undefined, { kind: 'free' }, { kind: 'pledged', to: 'a' }, { kind: 'pledged', to: 'b' }]
  const change = fc.record({
    group: fc.constantFrom(...groups),
    index: fc.nat(12),
    count: fc.integer({ min: 1, max: 6 }),
    state: fc.constantFrom(...states),
  })
  await fc.assert(
    fc.property(fc.array(change, { maxLength: 30, size: 'max' }), changes => {
      const [inventory, rows, tokens] = [new Inventory(), new Map<string, RunChange>(), new Map()]
      for (const change of changes) {
        for (const run of inventory.set(change)) rows.set(`${run.group.publication} ${endOf(run)}`, run)
        for (const token of placesIn([change])) tokens.set(`${token.group.publication} ${token.index}`, token)
      }
      const all = [...tokens.values()]
      expect(all.map(token => inventory.stateOf(token))).toEqual(all.map(({ state }) => state))
      expect(inventory.size).toBe(all.filter(({ state }) => state).length)
      const stored = [...rows.values()].filter(({ state }) => state)
      expect(new Set(stored)).toEqual(new Set(inventory.runs))
      // No two rows continue each other, or the next opening would join them and never delete the first.
      expect(new Inventory(stored).runs).toHaveLength(stored.length)
    }),
  )
})

async function start(): Promise<PartyWorld> {
  const world = await PartyWorld.start()
  onTestFinished(() => world.close())
  await startShop(world)
  return world
}

const purchase = { vendor: 'shop', item: 'it', price: 5n }

function countRows(database: MemoryDatabase): () => number {
  const [get, iterate] = [vi.spyOn(database, 'get'), database.iterate.bind(database)]
  let scanned = 0
  database.iterate = async function* (options) {
    for await (const row of iterate(options)) {
      scanned += 1
      yield row
    }
  }
  return () => get.mock.calls.length + scanned
}

it('a wallet reads as many rows to open, pay, count and return with 1,000 tokens as with 10', async () => {
  const world = await start()
  const rowsWith = async (name: string, tokens: number): Promise<number> => {
    const database = createMemoryDatabase()
    const first = await world.wallet(name, tokens, {}, database)
    await first.withdraw(tokens)
    const copy = database.snapshot()
    const rows = countRows(copy)
    const wallet = await world.openWallet(first.home.dir, copy)
    expect((await wallet.pay(purchase)).entry.state).toBe('delivered')
    await wallet.returnTokens(2)
    expect(wallet.balance()).toMatchObject({ tokens: tokens - 7 })
    return rows()
  }
  expect(await rowsWith('bob', 1_000)).toBe(await rowsWith('alice', 10))
})

it('a store of an earlier release is read as it is, and gets its runs with its first change', async () => {
  const world = await start()
  const database = createMemoryDatabase()
  const first = await world.wallet('alice', 10, {}, database)
  await first.withdraw(10)
  const { store, tokens } = first.state
  const oldTokens = table(0x60, [column.hex(32), column.number, column.number], codec.bytes)
  // The first token is unchecked, the second is pledged, and the others are free.
  const oldRows = first.state
    .tokensIn('free')
    .map(({ group, index, signature }, at) =>
      oldTokens.put(
        [group.bank, group.publication, index],
        Uint8Array.of(...signature, [1, 2][at] ?? 0, ...new Uint8Array(32)),
      ),
    )
  await store.write([...oldRows, store.putRun({ ...tokens.runs[0], state: undefined })])

  const old = database.snapshot()
  const write = vi.spyOn(old, 'write')
  const wallet = await world.openWallet(first.home.dir, old)
  expect(wallet.balance()).toMatchObject({ tokens: 8, unchecked: 1, pledged: 1 })
  expect(write).not.toHaveBeenCalled()
  const { entry } = await wallet.pay(purchase)
  expect([entry.state, entry.payment.tokens.map(({ index }) => index)]).toEqual(['delivered', [2, 3, 4, 5, 6]])
  await wallet.state.treatAsRestored(Date.now())
  const again = await world.openWallet(first.home.dir, old.snapshot())
  expect(again.balance()).toMatchObject({ tokens: 0, unchecked: 4, pledged: 1 })
})
