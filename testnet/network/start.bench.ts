// Measures how soon each service serves with a store of 64 MiB and with a larger one, which take turns. The history is rows
// of 1 kB under random keys, to which nothing refers.
//
//   npm run build && node testnet/network/start.bench.ts [MiB of the larger store]
//
// With 1 GiB, a till, an auditor, a bank or a validator is ready after 1.1 to 1.2 times the time that it takes with
// 64 MiB (medians of five starts, on two busy cores, with the files in the system's cache).
import { randomBytes } from 'node:crypto'
import * as fs from 'node:fs'
import * as path from 'node:path'
import { readGenesis } from '../../node/platform/runtime/network-files.ts'
import { procFields } from '../../node/platform/runtime/run-file.ts'
import type { Put } from '../../node/platform/storage/database.ts'
import { openLevelDatabase } from '../../node/platform/storage/level-database.ts'
import { bytesOfHex } from '../../proto/bytes.ts'
import { genesisHash } from '../../proto/genesis.ts'
import { stopActor } from './control.ts'
import type { Actor, NetworkFiles } from './folders.ts'
import { upNetwork } from './network.ts'
import { inScratch } from './scratch.ts'
import { startProcess } from './start-process.ts'

const sizes = [64, Number(process.argv[2] ?? 1_024)]
const rounds = 5

/** The tables of payments, sales and transfers. A validator's history is mostly in its value log. */
const prefixes: Readonly<Record<string, number>> = { auditor: 0x26, vendor: 0x50, bank: 0x31, validator: 0xf0 }

async function fill(store: string, { kind }: Actor, mebibytes: number, { genesisFile }: NetworkFiles): Promise<void> {
  const database = await openLevelDatabase(store, { genesisHash: bytesOfHex(genesisHash(readGenesis(genesisFile))) })
  for (let at = 0; at < mebibytes; at++) {
    // Keys rise from batch to batch, so that filling takes no compactions.
    const start = [prefixes[kind]!, at >> 8, at & 0xff]
    const row = (): Put => {
      return {
        type: 'put',
        key: Uint8Array.of(...start, ...randomBytes(30)),
        value: randomBytes(987),
        isLasting: kind === 'validator',
      }
    }
    await database.write(Array.from({ length: 1_024 }, row))
  }
  await database.close()
}

/** Returns the milliseconds until the service is ready: on the clock, and of its processor time. */
async function timeStart(actor: Actor, store: string): Promise<number[]> {
  const own = path.join(actor.folder, 'store')
  fs.renameSync(store, own)
  const begun = performance.now()
  const { run } = await startProcess(actor, 120_000)
  const [user, system] = procFields(run.pid).slice(11, 13).map(Number)
  const times = [performance.now() - begun, 10 * (user! + system!)]
  await stopActor(actor)
  fs.renameSync(own, store)
  return times
}

const median = (values: number[]): number => Math.round(values.toSorted((a, b) => a - b)[values.length >> 1]!)

await inScratch('starts', async folder => {
  const network = await upNetwork(path.join(folder, 'net'), { validators: 1, vendors: 1 }, () => {})
  const { files } = network
  try {
    for (const actor of [...files.vendors, files.auditor, files.bank, ...files.validators]) {
      await stopActor(actor)
      const stores = sizes.map(size => ({ size, store: path.join(folder, String(size)), times: [] as number[][] }))
      for (const { size, store } of stores) {
        fs.cpSync(path.join(actor.folder, 'store'), store, { recursive: true })
        await fill(store, actor, size, files)
      }
      fs.rmSync(path.join(actor.folder, 'store'), { recursive: true })
      for (let round = 0; round < rounds; round++)
        for (const { store, times } of stores) times.push(await timeStart(actor, store))
      for (const { size, store, times } of stores) {
        const [clock, processor] = [0, 1].map(at => median(times.map(each => each[at]!)))
        console.log(`${actor.kind}, ${size} MiB: ready after ${clock} ms, and ${processor} ms of processor time`)
        fs.rmSync(store, { recursive: true })
      }
    }
  } finally {
    await network.stop()
  }
})
