// A seller with tabs and its buyer, both real and in this process. Either can be killed. For tests of tabs.
import { once } from 'node:events'
import * as fs from 'node:fs'
import { createServer, type IncomingMessage, type RequestListener, type Server, type ServerResponse } from 'node:http'
import type { AddressInfo } from 'node:net'
import * as path from 'node:path'
import { onTestFinished } from 'vitest'
import { toHex } from '../../../../../proto/bytes.ts'
import { headerNames } from '../../../../../proto/x402/headers.ts'
import { openAccount } from '../../../../testing/parties/bank.ts'
import { keepCopy, restoreCopy } from '../../../../testing/parties/homes.ts'
import { PartyWorld, type ServedTill } from '../../../../testing/parties/party-world.ts'
import { publicWallet } from '../../../paywall/buyer/open-wallet.ts'
import type { FetchOptions, PayingFetch, Wallet } from '../../../paywall/buyer/public-types.ts'
import { publicTill } from '../../../paywall/seller/open-till.ts'
import { paywall } from '../../../paywall/seller/paywall.ts'
import type { CallInfo, Paywall, PaywallOptions, Prices, Till } from '../../../paywall/seller/types.ts'
import type { FullWallet } from '../../../wallet.ts'
import type { SellerTab } from '../../seller/tab.ts'

type Handler = (request: IncomingMessage & { payment: CallInfo }, response: ServerResponse) => unknown

/** What each buyer has at the bank at first. */
const startMoney = 10_000n

/** Starts a network for all tests of a file. */
export async function startWorld(): Promise<PartyWorld> {
  const world = await PartyWorld.start()
  await world.scriptedAuditor()
  return world
}

let bars = 0

export class Bar {
  readonly world: PartyWorld
  readonly vendor = `bar-${++bars}`
  readonly warnings: string[] = []
  /** The headers PAYMENT-SIGNATURE that have arrived. */
  readonly payments: string[] = []
  /** How many requests have come without a payment, apart from those to the tab's address. */
  unpaid = 0
  runs = 0
  url = ''
  prices: Prices
  options: PaywallOptions
  /** The vendor's config, beyond the usual. */
  own: Record<string, unknown> = {}
  served!: ServedTill
  till!: Till
  wall!: Paywall
  core!: FullWallet
  wallet!: Wallet
  handler: Handler = (_, response) => response.end('served')
  /** Gets every request first, like a proxy or a dishonest seller. */
  front: (request: IncomingMessage, response: ServerResponse, pass: () => void) => unknown = (_, __, pass) => pass()
  #server!: Server

  private constructor(world: PartyWorld, prices: Prices, options: PaywallOptions) {
    this.world = world
    this.prices = prices
    this.options = options
  }

  /** Starts a new seller and a new buyer for one test. */
  static async start(world: PartyWorld, prices: Prices, options: PaywallOptions = {}, own = {}): Promise<Bar> {
    const bar = new Bar(world, prices, options)
    bar.own = own
    await openAccount(world.bank, world.net, 'vendor', bar.vendor, 0)
    await bar.startSeller()
    // A wallet has to find the seller through its application alone.
    world.address(bar.vendor, 'http://127.0.0.1:1')
    bar.core = await world.wallet(`guest-${bars}`, Number(startMoney))
    bar.wallet = publicWallet(bar.core)
    bar.url = await bar.listen((request, response) => bar.#take(request, response))
    onTestFinished(() => bar.wallet.close().then(bar.served.stop))
    return bar
  }

  #take(request: IncomingMessage, response: ServerResponse): void {
    const payment = request.headers[headerNames.signature]
    if (payment) this.payments.push(String(payment))
    else if (!request.url!.includes('.well-known')) this.unpaid += 1
    const run = (): unknown => {
      this.runs += 1
      return this.handler(request as Parameters<Handler>[0], response)
    }
    this.front(request, response, () => this.wall(request, response, run))
  }

  /** Serves on loopback until the test ends, and returns the URL. */
  async listen(listener: RequestListener): Promise<string> {
    const server = createServer(listener)
    this.#server ??= server
    await once(server.listen(0, '127.0.0.1'), 'listening')
    onTestFinished(() => void server.close().closeAllConnections())
    return `http://127.0.0.1:${(server.address() as AddressInfo).port}`
  }

  async startSeller(): Promise<void> {
    this.served = await this.world.till(this.vendor, this.own)
    const onWarning = (text: string): void => void this.warnings.push(text)
    this.till = await publicTill(this.served, { onWarning })
    this.wall = paywall(this.till, this.prices, this.options)
  }

  get sellerStore(): string {
    return path.join(this.served.till.home.dir, 'channels')
  }

  /** Stops the seller with only what is on its disk right now, as `kill -9` would. */
  async killSeller(): Promise<void> {
    keepCopy(this.sellerStore)
    this.#server.closeAllConnections()
    await this.served.stop()
    restoreCopy(this.sellerStore)
  }

  /** Restarts the buyer. `meanwhile` may do something to its stores. */
  async restartBuyer(meanwhile: (stores: readonly string[]) => unknown = () => {}): Promise<void> {
    await this.wallet.close()
    await meanwhile(this.buyerStores)
    this.core = await this.world.openWallet(this.core.home.dir)
    this.wallet = publicWallet(this.core)
  }

  get buyerStores(): string[] {
    return [this.core.home.store, path.join(this.core.home.dir, 'channels')].filter(store => fs.existsSync(store))
  }

  /** Restarts the buyer with only what is on its disk right now. */
  killBuyer(): Promise<void> {
    this.buyerStores.forEach(keepCopy)
    return this.restartBuyer(stores => stores.forEach(restoreCopy))
  }

  /** Returns a paying `fetch` for paths of this seller. */
  fetch(options: Partial<FetchOptions> = {}): (path: string, init?: Parameters<PayingFetch>[1]) => Promise<Response> {
    const pay = this.wallet.fetch({ maxPrice: 50, tab: { deposit: 500 }, ...options })
    return (path, init) => pay(this.url + path, init)
  }

  /** Returns the till's own object for its newest tab that is not settled. */
  async sellerTab(): Promise<SellerTab> {
    const open = (await this.served.tabs.list()).filter(({ state }) => state !== 'settled')
    return this.served.tabs.find(open.sort((a, b) => b.expiry - a.expiry)[0]!.channel) as SellerTab
  }

  /** Returns what the bank has: the vendor's balance, and what is missing from the buyer's. */
  money(): { readonly vendor: bigint; readonly buyerLacks: bigint } {
    const vendor = this.world.bank.account(toHex(this.served.till.home.key.publicKey)).balance
    return { vendor, buyerLacks: startMoney - this.world.moneyOf(this.core) }
  }
}
