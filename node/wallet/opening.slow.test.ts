import * as fs from 'node:fs'
import * as path from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { firstMinuteOf, spendingTable } from '../extensions/paywall/buyer/spending.ts'
import { PartyWorld } from '../testing/parties/party-world.ts'
import type { PaymentEntry } from './entries.ts'
import { startShop, walletWithHistory } from './testing/history.ts'

it('a wallet verifies runs, open entries and spending at its opening, and its history when it reads that', async () => {
  const world = await PartyWorld.start()
  onTestFinished(() => world.close())
  await startShop(world)
  const { dir, store } = await walletWithHistory(world, 'alice', 250)
  const first = await world.openWallet(dir)
  const entry = first.state.entry(100) as PaymentEntry
  await first.state.record({ ...entry, state: 'claim' })
  for (const amount of [987_654n, 1n])
    await first.state.store.write([spendingTable.put([firstMinuteOf('hour') + 5], amount)])
  // Many reads would make LevelDB compact the outdated rows away.
  const signature = first.state.store.signature(first.state.runsIn('free')[0])
  await first.close()
  // The next opening moves these rows from LevelDB's log into a table.
  await (await world.openWallet(dir)).close()
  fs.renameSync(store, `${store}.sound`)

  /** Opens a copy of the store with one flipped bit, in the middle one of the places that hold these bytes. */
  function openDamaged(bytes: string | Uint8Array) {
    fs.rmSync(store, { recursive: true, force: true })
    fs.cpSync(`${store}.sound`, store, { recursive: true })
    const places = fs.readdirSync(store).flatMap(name => {
      const content = fs.readFileSync(path.join(store, name))
      const found = []
      for (let at = content.indexOf(bytes); at >= 0; at = content.indexOf(bytes, at + 1))
        found.push({ name, content, at })
      return found
    })
    const { name, content, at } = places[places.length >> 1]
    content[at] ^= 1
    fs.writeFileSync(path.join(store, name), content)
    return world.openWallet(dir)
  }

  // These are outdated rows, which nobody reads. So only the checksums of their blocks show the damage.
  const corrupt = { code: 'store_corrupt' }
  const pledgedRun = Buffer.from(`0000000502${entry.digest}`, 'hex')
  for (const bytes of [pledgedRun, '"number":100,', '"987654"'])
    await expect(openDamaged(bytes)).rejects.toMatchObject(corrupt)

  const spend = async () => {
    const damaged = await openDamaged(signature)
    try {
      damaged.state.tokensIn('free')
    } finally {
      await damaged.close().catch(() => {})
    }
  }
  await expect(spend()).rejects.toMatchObject(corrupt)

  const wallet = await openDamaged('"number":180,')
  expect(wallet.balance()).toMatchObject({ tokens: 95, open: 1 })
  expect(await wallet.history(10)).toHaveLength(10)
  await expect(wallet.history()).rejects.toMatchObject(corrupt)
})
