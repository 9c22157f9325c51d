// `testnet shop`: a news site behind the paywall, and the wallet's page, on a local network.
import { once } from 'node:events'
import { createServer, type IncomingMessage } from 'node:http'
import type { AddressInfo } from 'node:net'
import type { Output } from '../../cli/terminal/output.ts'
import { createVendor } from '../../cli/till/create.ts'
import { openTill } from '../../node/extensions/paywall/seller/open-till.ts'
import { paywall } from '../../node/extensions/paywall/seller/paywall.ts'
import { sellerOf } from '../../node/extensions/paywall/seller/seller.ts'
import type { Till } from '../../node/extensions/paywall/seller/types.ts'
import { listen } from '../../node/platform/http/server.ts'
import { toMupibError } from '../../node/platform/runtime/errors.ts'
import { aborted, interruptible } from '../../node/platform/runtime/interrupt.ts'
import { abandon, shutDown } from '../../node/platform/runtime/shut-down.ts'
import { parseCurrency } from '../../proto/money.ts'
import type { NetworkFiles } from '../network/folders.ts'
import { onScratchNetwork, type UpOptions } from '../network/network.ts'
import { articlePathOf, articles, newsSite } from './news.ts'
import { walletHost } from './wallet-host.ts'

export const shopNetwork: UpOptions = { vendors: 0, relay: false, denominations: true, currency: parseCurrency('EUR') }

export interface Shop {
  readonly site: string
  readonly wallet: string
  readonly till: Till
  close(): Promise<void>
}

const vendor = 'daily-cent'
const host = '127.0.0.1'

/** A missing article gets 404 from the site, which is not charged. */
const priceOf = ({ url }: IncomingMessage): number => articles.get(articlePathOf(url)[0] ?? '')?.price ?? 0

/** Opens the shop on a running network. The site gets `port` and the wallet the next one, or both get free ones. */
export async function openShop(network: NetworkFiles, port = 0): Promise<Shop> {
  const { folder } = await createVendor({ dir: network.dir, json: true, advise: text => text, progress() {} }, vendor)
  const page = await walletHost(network)
  const till = await openTill(folder)
  const server = createServer()
  const close = (): Promise<void> =>
    shutDown(
      () => server.close().closeAllConnections(),
      () => page.close(),
      () => till.close(),
    )
  try {
    const wallet = `${await listen(page, { host, port: port && port + 1 })}/`
    const wall = paywall(till, { 'GET /articles/:id/*': { price: priceOf, passSeconds: 86_400 } }, { wallet })
    const site = newsSite(wallet)
    server.on('request', (request, response) => wall(request, response, () => site(request, response)))
    await once(server.listen(port, host), 'listening').catch(error => Promise.reject(toMupibError(error)))
    // To a browser, this name and the wallet's address are two sites, as they are in real life.
    return { site: `http://localhost:${(server.address() as AddressInfo).port}/`, wallet, till, close }
  } catch (error) {
    return abandon(error, { close })
  }
}

/** Runs the shop on a network of its own until Ctrl-C, and then removes both. */
export const runShop = (
  output: Output,
  { basePort, ...options }: Pick<UpOptions, 'validators' | 'basePort'>,
): Promise<void> =>
  interruptible(signal =>
    onScratchNetwork(
      { ...shopNetwork, ...options, ...(basePort && { basePort: basePort + 2 }) },
      output.progress,
      signal,
      async ({ files }) => {
        const { site, till, close } = await openShop(files, basePort)
        till.on('sale', ({ item, price }) =>
          output.progress(`sold ${item.split(' ')[1]} for ${sellerOf(till).format(BigInt(price))}`),
        )
        output.result({ shop: site }, result => result.shop)
        output.progress('open this address in a browser on this machine, and buy an article; Ctrl-C ends it')
        await Promise.race([aborted(signal), once(till, 'error').then(([error]) => Promise.reject(error))]).finally(
          close,
        )
      },
    ),
  )
