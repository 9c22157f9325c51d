// What the parties keep for a paid call. It prints the figures of docs/operating/performance.md.
//
// They count the keys, values and checksums of the rows that stay, after 300 calls with two tokens each by two users.
// The page's other figures are for 3,000 such calls: a validator's store before pruning, and for PostgreSQL
// `pg_total_relation_size('mupib_rows')` after `mupib postgres import`, with indexes and without the write-ahead log.
// The auditor's is computed: its bytes here, times the 1.44 that were measured for its tables.
import { once } from 'node:events'
import { createServer } from 'node:http'
import * as path from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { mupib } from '../../cli/testing/programs.ts'
import { openTill, openWallet, paywall, startTestnet } from '../../index.ts'
import { readGenesis } from '../../node/platform/runtime/network-files.ts'
import { readRunFile } from '../../node/platform/runtime/run-file.ts'
import { checksumBytes, wholeRange } from '../../node/platform/storage/database.ts'
import { openLevelDatabase } from '../../node/platform/storage/level-database.ts'
import { bytesOfHex } from '../../proto/bytes.ts'
import { genesisHash } from '../../proto/genesis.ts'
import { openScratch } from './scratch.ts'

const calls = 300
const users = ['ann', 'bob']

/** Tables that do not grow with history: the ring of batches, the paywall's rows that it sweeps daily, and unspent tokens. */
const passing = { wallet: [0x02, 0x60], till: [0x02, 0x57, 0x58, 0x59, 0x5a, 0x5b], auditor: [0x02], bank: [0x02] }

async function buy(net): Promise<void> {
  const till = await openTill(net.vendorDir('shop'))
  const wall = paywall(till, { 'GET /a/*': 2 })
  const server = createServer((request, response) => wall(request, response, () => response.end('ok')))
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const base = `http://127.0.0.1:${server.address().port}`
  // The probes are the operator's: on the public port, these paths belong to the application.
  for (const route of ['/health', '/alive']) expect(await (await fetch(base + route)).text()).toBe('ok')
  const own = readRunFile(path.join(net.vendorDir('shop'), 'run.json'))!.http
  expect(await (await fetch(`${own}/health`)).json()).toEqual({ isOwner: true })
  const buyer = async (user: string): Promise<void> => {
    const wallet = await openWallet(net.userDir(user))
    const pay = wallet.fetch({ maxPrice: 2, topUp: calls })
    for (let at = 0; at < calls / users.length; at++) expect(await (await pay(`${base}/a/${at}`)).text()).toBe('ok')
    await wallet.close()
  }
  await Promise.all(users.map(buyer))
  for (const command of [['flush'], ['books', '--reconcile']])
    expect(await mupib('auditor', ...command, '--dir', net.dir)).toMatchObject({ exitCode: 0 })
  server.close().closeAllConnections()
  await till.close()
}

test('wallet, till, auditor and bank keep at most 5.7 kB for a call of 2 cents', { timeout: 240_000 }, async () => {
  const scratch = await openScratch('growth')
  onTestFinished(scratch.remove)
  const net = await startTestnet({ dir: path.join(scratch.folder, 'net'), validators: 1, users, vendors: ['shop'] })
  await buy(net).finally(net.stop)

  const options = { genesisHash: bytesOfHex(genesisHash(readGenesis(net.genesisFile))) }
  const folders = {
    wallet: users.map(net.userDir),
    till: [net.vendorDir('shop')],
    auditor: ['auditor'],
    bank: ['bank'],
  }
  const kept = { wallet: 0, till: 0, auditor: 0, bank: 0 }
  for (const party of Object.keys(kept))
    for (const folder of folders[party]) {
      const database = await openLevelDatabase(path.resolve(net.dir, folder, 'store'), options)
      for await (const [key, value] of database.iterate(wholeRange))
        if (!passing[party].includes(key[0])) kept[party] += (key.length + value.length + checksumBytes) / calls
      await database.close()
    }
  console.log(
    Object.entries(kept)
      .map(([party, bytes]) => `${party} ${Math.round(bytes)}`)
      .join(', '),
  )
  expect(Object.values(kept).reduce((sum, bytes) => sum + bytes)).toBeLessThanOrEqual(5_700)
})
