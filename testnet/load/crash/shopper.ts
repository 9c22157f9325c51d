// A user who buys without end, as a process that may be killed at any moment: `shopper.ts WALLET-FOLDER SEED VENDOR…`. It
// recovers what is open, buys until its parent sends a message, and then reports what the wallet holds.
import { openWalletHome } from '../../../node/wallet/home.ts'
import { SeededRandom } from '../../shared/random.ts'
import { pause } from '../../shared/waiting.ts'
import { shop } from '../shop.ts'
import { serialOf } from '../shopper.ts'
import type { Purchase } from '../trace/trace.ts'
import { WalletShopper } from '../wallet-shopper.ts'

/** What a shopper reports at the end. */
export interface ShopperReport {
  /** Serials of the tokens that can be spent. */
  readonly free: readonly string[]
  readonly delivered: readonly string[]
  /** How many tokens it has spent. */
  readonly spent: number
}

const [folder = '', seed = '0', ...vendors] = process.argv.slice(2)
/** Orders are small, so that kills also hit withdrawals. The deadline leaves time for a service to restart. */
const options = { order: 60, deadlineMs: 20_000 }
/** Pause after a purchase that could not begin, in milliseconds: a service may be restarting. */
const retryMs = 200

function* purchases(user: string): Generator<Purchase> {
  const random = new SeededRandom(Number(seed))
  for (;;) {
    const price = BigInt(random.between(1, 9))
    yield { time: 0, user, vendor: random.pick(vendors), item: `item at ${price}`, price, behaviour: 'honest' }
  }
}

const ending = new AbortController()
process.on('message', () => ending.abort())
// Exit with the parent, or this process would retry for ever.
process.on('disconnect', () => process.exit())
if (!process.connected) process.exit()
const shopper = await WalletShopper.open(openWalletHome(folder), options)
await shopper.settle()
await shop([{ shopper, purchases: purchases(shopper.name) }], {
  atOnce: 3,
  ending: ending.signal,
  see: ({ result }) => (result === 'unsent' ? pause(retryMs, ending.signal) : undefined),
})
await shopper.settle()
const { home, state } = shopper.wallet
const history = await shopper.wallet.history(1_000_000)
const report: ShopperReport = {
  free: state.tokensIn('free').map(token => serialOf(home, token)),
  delivered: history.flatMap(entry => (entry.kind === 'payment' && entry.state === 'delivered' ? [entry.digest] : [])),
  spent: state.totals.spent,
}
process.send!(report)
await shopper.close()
process.disconnect!()
