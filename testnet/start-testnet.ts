// `startTestnet` of the library: a local network with funded users and vendors, for an application's own tests.
import * as path from 'node:path'

/**
 * Options of `startTestnet`.
 * @example
 * await startTestnet({ users: ['alice'], balance: 5000, currency: { code: 'EUR', decimals: 2 } })
 */
export interface TestnetOptions {
  /** Where the network's files stay. Default: a temporary folder, which `stop` removes. */
  readonly dir?: string
  /** Default 4. With 1, the network starts sooner. */
  readonly validators?: number
  /** Names of users. Each gets a wallet, and `balance` in its account. */
  readonly users?: readonly string[]
  /** Names of vendors. Each gets a certificate and an account; the application opens its till. */
  readonly vendors?: readonly string[]
  /** In minor units. Default 100,000. */
  readonly balance?: number | bigint
  /** Whether the bank issues tokens of several values, so that any price can be paid. Default true. */
  readonly denominations?: boolean
  /** What the bank's amounts are in, such as `{ code: 'EUR', decimals: 2 }`. */
  readonly currency?: { readonly code: string; readonly decimals: number }
}

/**
 * A local network that is running.
 * @example
 * const wallet = await openWallet(net.userDir('alice'))
 * const till = await openTill(net.vendorDir('shop'))
 */
export interface Testnet {
  /** What commands take as `--dir`. */
  readonly dir: string
  readonly genesisFile: string
  /** Returns the folder to give to `openWallet`. */
  userDir(name: string): string
  /** Returns the folder to give to `openTill`. */
  vendorDir(name: string): string
  /** Ends all processes of the network. They also end with this process, whatever ends it. */
  stop(): Promise<void>
}

/**
 * Starts validators, a bank and an auditor as processes on loopback. Resolves when all are ready.
 * @example
 * const net = await startTestnet({ validators: 1, users: ['alice'], vendors: ['shop'] })
 * console.log(net.dir)
 * await net.stop()
 */
export async function startTestnet(options: TestnetOptions = {}): Promise<Testnet> {
  const [{ upNetwork }, { openMarket, openUser }, { openScratch }, { createVendor }, { abandon }] = await Promise.all([
    import('./network/network.ts'),
    import('./load/market.ts'),
    import('./network/scratch.ts'),
    import('../cli/till/create.ts'),
    import('../node/common/runtime/shut-down.ts'),
  ])
  const { users = [], vendors = [], balance = 100_000, dir: given, ...chosen } = options
  const scratch = given === undefined ? await openScratch('testnet') : undefined
  const dir = path.resolve(given ?? path.join(scratch!.folder, 'net'))
  const network = await upNetwork(dir, { denominations: true, ...chosen, vendors: 0, relay: false }, () => {}).catch(
    error => abandon(error, scratch && { close: scratch.remove }),
  )
  let stopped: Promise<void> | undefined
  const stop = (): Promise<void> => {
    stopped ??= network.stop().then(scratch?.remove)
    return stopped
  }
  try {
    for (const name of users) await openUser(openMarket(network.files), name, BigInt(balance))
    for (const name of vendors) await createVendor({ dir, json: true, advise: text => text, progress() {} }, name)
  } catch (error) {
    return abandon(error, { close: stop })
  }
  return {
    dir,
    genesisFile: network.files.genesisFile,
    userDir: name => path.join(dir, 'users', name),
    vendorDir: name => path.join(dir, 'vendors', name),
    stop,
  }
}
