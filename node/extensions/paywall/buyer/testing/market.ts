// A bank, an auditor, a paywall and the buyer alice, all real and in this process. For tests of paid calls.
import { once } from 'node:events'
import { createServer, type IncomingMessage, type RequestListener, type ServerResponse } from 'node:http'
import type { AddressInfo } from 'node:net'
import { onTestFinished, vi } from 'vitest'
import { headerNames } from '../../../../../proto/x402/headers.ts'
import { openAccount } from '../../../../testing/parties/bank.ts'
import { PartyWorld, type ServedTill, writePartyHome } from '../../../../testing/parties/party-world.ts'
import { publicTill } from '../../seller/open-till.ts'
import { paywall } from '../../seller/paywall.ts'
import type { Prices, Till } from '../../seller/types.ts'

/** Lets time pass for all parties in this process, for the rest of the test. */
export function skipTime(milliseconds: number): void {
  if (!vi.isFakeTimers()) {
    vi.useFakeTimers({ toFake: ['Date'], shouldAdvanceTime: true })
    onTestFinished(() => void vi.useRealTimers())
  }
  vi.setSystemTime(Date.now() + milliseconds)
}

export class Market {
  readonly world: PartyWorld
  readonly served: ServedTill
  readonly till: Till
  /** The folder of alice's wallet. */
  readonly folder: string
  url = ''
  /** The prices of the sales that were charged. */
  readonly charged: number[] = []
  /** How often the handler has run for a paid call. */
  runs = 0
  handler: RequestListener = (_, response) => void response.end(`answer ${this.runs}`)
  /** If set, it is called in place of sending a paid call's response, and the connection is cut afterwards. */
  loseResponse: (() => unknown) | undefined

  private constructor(world: PartyWorld, served: ServedTill, till: Till, folder: string) {
    this.world = world
    this.served = served
    this.till = till
    this.folder = folder
    till.on('sale', ({ price }) => this.charged.push(price))
  }

  /** Starts everything for one test. Alice has this much money in her account, and no tokens. */
  static async start(prices: Prices = { '/*': 2 }, money = 100, denominations = false): Promise<Market> {
    const world = await (denominations ? PartyWorld.start({ rules: 3 }, { denominations }) : PartyWorld.start())
    onTestFinished(() => world.close())
    await world.auditor(100, 100_000_000)
    await openAccount(world.bank, world.net, 'vendor', 'shop', 0)
    await openAccount(world.bank, world.net, 'user', 'alice', money)
    const served = await world.till('shop')
    const till = await publicTill(served, { onWarning() {} })
    const market = new Market(
      world,
      served,
      till,
      await writePartyHome(world.net, 'user', 'alice', { auditor: 'auditor' }),
    )
    const wall = paywall(till, prices)
    market.url = await market.listen((request, response) => {
      market.#mayLose(request, response)
      wall(request, response, () => {
        if (request.headers[headerNames.signature]) market.runs += 1
        return market.handler(request, response)
      })
    })
    return market
  }

  #mayLose(request: IncomingMessage, response: ServerResponse): void {
    const lose = this.loseResponse
    if (!lose || !request.headers[headerNames.signature]) return
    const cut = (): ServerResponse => {
      void Promise.resolve(lose()).then(() => request.socket.destroy())
      return response
    }
    Object.assign(response, { write: () => true, end: cut })
  }

  /** Serves on loopback until the test ends, and returns the URL. */
  async listen(listener: RequestListener): Promise<string> {
    const server = createServer(listener)
    await once(server.listen(0, '127.0.0.1'), 'listening')
    this.world.onClose(async () => void server.close().closeAllConnections())
    return `http://127.0.0.1:${(server.address() as AddressInfo).port}`
  }
}
