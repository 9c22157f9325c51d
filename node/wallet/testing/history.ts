// Gives a wallet a long history cheaply, for tests and benchmarks of its opening.
import { bytesOfHex } from '../../../proto/bytes.ts'
import { firstMinuteOf, spendingTable } from '../../extensions/paywall/buyer/spending.ts'
import { openLevelDatabase } from '../../platform/storage/level-database.ts'
import { openAccount } from '../../testing/parties/bank.ts'
import type { PartyWorld } from '../../testing/parties/party-world.ts'
import type { PaymentEntry } from '../entries.ts'
import type { WalletHome } from '../home.ts'
import { WalletStore } from '../store.ts'

/** Starts an auditor and the vendor `shop`. */
export async function startShop(world: PartyWorld): Promise<void> {
  await world.auditor(100, 100_000_000)
  await openAccount(world.bank, world.net, 'vendor', 'shop', 0)
  await world.till('shop')
}

/**
 * Returns a closed wallet with 95 tokens and so many finished payments of five tokens, one for each past minute. The
 * first is real. The others are copies of it, stored with the two writes of a paid call, and with a withdrawal for every 40.
 */
export async function walletWithHistory(world: PartyWorld, name: string, payments: number): Promise<WalletHome> {
  const wallet = await world.wallet(name, 100)
  await wallet.withdraw(100)
  const { entry } = await wallet.pay({ vendor: 'shop', item: 'it', price: 5n })
  const { group } = entry.payment.tokens[0]!
  const stored = wallet.state.store.group(group.bank, group.publication)!
  await wallet.close()
  const { home } = wallet
  const database = await openLevelDatabase(home.store, { genesisHash: bytesOfHex(home.network), isCache: true })
  const store = new WalletStore(database, home.network)
  const [totals, now] = [store.totals(), firstMinuteOf('minute')]
  for (let copy = 1; copy < payments; copy++) {
    const publication = 1_000 + Math.floor(copy / 40)
    const paid: PaymentEntry = { ...entry, number: entry.number + copy }
    const open: PaymentEntry = { ...paid, state: 'open', authorization: undefined, receipt: undefined }
    const run = { group: { ...group, publication }, index: (copy % 40) * 5, count: 5 }
    const tokens = entry.payment.tokens.map(({ signature }, at) => ({ ...run, index: run.index + at, signature }))
    await store.write([
      ...(copy % 40 === 0 ? [store.putGroup({ ...stored, group: { ...group, publication } })] : []),
      ...tokens.map(token => store.putSignature(token)),
      store.putRun({ ...run, state: { kind: 'pledged', to: entry.digest } }),
      ...store.putEntry(open),
      spendingTable.put([now - payments + copy], 5n),
      store.putTotals(totals),
    ])
    await store.write([
      store.putRun({ ...run, state: undefined }),
      ...tokens.map(token => store.dropSignature(token)),
      ...store.putEntry(paid),
      store.putTotals(totals),
    ])
  }
  await store.close()
  return home
}
