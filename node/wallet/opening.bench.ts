// Measures the processor time of opening and closing a wallet, in all threads, by the number of its past payments.
// Run: node node/wallet/opening.bench.ts 200 20000

import { FullWallet } from '../extensions/wallet.ts'
import { PartyWorld } from '../testing/parties/party-world.ts'
import { openWalletHome } from './home.ts'
import { startShop, walletWithHistory } from './testing/history.ts'

const rounds = 21
const counts = process.argv.length > 2 ? process.argv.slice(2).map(Number) : [200, 20_000]

/** Returns milliseconds. Each opening writes a row, as a command would, so that LevelDB has its usual work at the next. */
async function timeOpening(dir: string): Promise<number> {
  const before = process.cpuUsage()
  const wallet = await FullWallet.open({ home: openWalletHome(dir) })
  const { store, totals } = wallet.state
  await store.write([store.putTotals(totals)])
  await wallet.close()
  const { user, system } = process.cpuUsage(before)
  return (user + system) / 1_000
}

const median = (values: readonly number[]): number => values.toSorted((a, b) => a - b)[values.length >> 1]!

const world = await PartyWorld.start()
try {
  await startShop(world)
  const wallets: { readonly payments: number; readonly dir: string; readonly times: number[] }[] = []
  for (const [at, payments] of counts.entries()) {
    console.error(`storing ${payments} payments`)
    wallets.push({ payments, dir: (await walletWithHistory(world, `user-${at}`, payments)).dir, times: [] })
  }
  for (let round = 0; round < rounds; round++) for (const { dir, times } of wallets) times.push(await timeOpening(dir))
  console.table(
    wallets.map(({ payments, times }) => ({
      payments,
      'first ms': Math.round(times[0]!),
      'median ms': Math.round(median(times)),
      'mean ms': Math.round(times.reduce((sum, time) => sum + time) / rounds),
      'ratio of medians': Number((median(times) / median(wallets[0]!.times)).toFixed(2)),
    })),
  )
} finally {
  await world.close()
}
