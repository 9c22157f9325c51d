// `bench postgres`: what PostgreSQL costs in purchases, how long a takeover stops them, and how fast a cache loads.
import { randomBytes } from 'node:crypto'
import * as fs from 'node:fs'
import * as path from 'node:path'
import { percentile, rounded } from '../../cli/terminal/statistics.ts'
import { ownStore } from '../../node/extensions/postgres/ownership.ts'
import type { WriteOp } from '../../node/platform/storage/database.ts'
import { closeAll, openCustomers } from '../load/customers.ts'
import { openNetworkClient } from '../load/network-client.ts'
import { killActor, killUnder, pauseActor, restartActor } from '../network/control.ts'
import type { Actor, NetworkFiles } from '../network/folders.ts'
import { onScratchNetwork, type Progress } from '../network/network.ts'
import { inScratch } from '../network/scratch.ts'
import { PostgresServer } from '../postgres/server.ts'
import { addSecondMachine, asStandby } from '../postgres/standbys.ts'
import { pause } from '../shared/waiting.ts'
import { benchPurchases } from './purchases.ts'
import type { BenchOptions, BenchRow } from './row.ts'

const rounds = 3
const loaded = { rows: 500_000, perBatch: 5_000, keyBytes: 33, valueBytes: 300 } as const

/** Runs `bench purchases` without and with PostgreSQL in turns. */
async function compareRates(
  url: string,
  options: BenchOptions,
  progress: Progress,
  signal: AbortSignal,
): Promise<BenchRow> {
  const rateWith = async (postgres?: string): Promise<number> =>
    (await benchPurchases({ ...options, postgres }, progress, signal))[0]!.value
  const pairs: (readonly [local: number, postgres: number])[] = []
  for (let round = 0; round < rounds; round++) pairs.push([await rateWith(), await rateWith(url)])
  const ratios = pairs.map(([local, postgres]) => postgres / local)
  const detail = `median of ${pairs.map(([local, postgres]) => `${postgres}/${local}`).join(', ')} purchases/s`
  return {
    operation: 'purchases with PostgreSQL',
    value: rounded(percentile(ratios, 0.5)!, 2),
    unit: 'of LevelDB',
    detail,
  }
}

/** Stops each owner once by kill -9 and once by SIGSTOP, and times the next withdrawal and purchase. */
async function timeTakeovers(files: NetworkFiles, progress: Progress, signal: AbortSignal): Promise<BenchRow[]> {
  const networkClient = openNetworkClient(files)
  const plan = { name: 'user', purchases: [], isHonest: true, tokens: 1, money: 1_000n * networkClient.tokenValue }
  const pairs: Actor[][] = []
  for (const first of [files.bank, files.auditor]) pairs.push([first, await addSecondMachine(files, first)])
  const customers = await openCustomers(networkClient, [plan], 60_000)
  const { shopper } = customers[0]!
  const purchase = {
    time: 0,
    user: plan.name,
    vendor: files.vendors[0]!.name,
    item: 'product',
    price: networkClient.tokenValue,
  }
  const buys = async (): Promise<boolean> => {
    const hasTokens = await shopper.withdraw(1).then(
      () => true,
      () => false,
    )
    return hasTokens && (await shopper.buy({ ...purchase, behaviour: 'honest' })).result === 'delivered'
  }
  const rows: BenchRow[] = []
  try {
    for (const pair of pairs)
      for (const [fault, stop] of Object.entries({ 'kill -9': killActor, SIGSTOP: pauseActor })) {
        const [owner, standby] = pair as [Actor, Actor]
        await restartActor(standby, asStandby, signal)
        progress(`${fault} of the ${owner.kind}`)
        const start = performance.now()
        await stop(owner)
        while (!(await buys())) await pause(100, signal).then(() => signal.throwIfAborted())
        const value = rounded((performance.now() - start) / 1_000)
        rows.push({ operation: `from ${fault} of the ${owner.kind} to the next purchase`, value, unit: 's' })
        if (stop === pauseActor) await killActor(owner)
        pair.reverse()
      }
    return rows
  } finally {
    await closeAll(customers)
  }
}

async function timeLoading(url: string, folder: string, signal: AbortSignal): Promise<BenchRow> {
  const store = path.join(folder, 'store')
  const home = { name: 'bank', network: randomBytes(32).toString('hex'), store, postgres: { url, leaseMs: 4_000 } }
  const row = (): WriteOp => ({
    type: 'put',
    key: randomBytes(loaded.keyBytes).fill(0x60, 0, 1),
    value: randomBytes(loaded.valueBytes),
  })
  const filled = await ownStore(home)
  for (let rows = 0; rows < loaded.rows && !signal.aborted; rows += loaded.perBatch)
    await filled.write(Array.from({ length: loaded.perBatch }, row))
  await filled.close()
  signal.throwIfAborted()
  fs.rmSync(store, { recursive: true })
  const start = performance.now()
  await (await ownStore(home)).close()
  const value = Math.round((loaded.rows * 1_000) / (performance.now() - start))
  const detail = `${loaded.rows} rows of ${loaded.keyBytes + loaded.valueBytes} bytes`
  return { operation: 'start with an empty cache', value, unit: 'rows/s', detail }
}

/** Starts a PostgreSQL of its own. Throws `usage` if none is installed. */
export async function benchPostgres(
  options: BenchOptions,
  progress: Progress,
  signal: AbortSignal,
): Promise<BenchRow[]> {
  const server = await PostgresServer.open()
  try {
    const network = { validators: options.validators, vendors: 1, postgres: server.url }
    const takeovers = await onScratchNetwork(network, progress, signal, async ({ files }) => {
      try {
        return await timeTakeovers(files, progress, signal)
      } finally {
        await killUnder(files.dir)
      }
    })
    progress(`loading ${loaded.rows} rows`)
    const loading = await inScratch('cache', folder => timeLoading(server.url, folder, signal))
    return [await compareRates(server.url, options, progress, signal), ...takeovers, loading]
  } finally {
    server.close()
  }
}
