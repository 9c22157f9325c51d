// `startTestnet` of the library: a local network with funded users and vendors, for an application's own tests.
import * as path from 'node:path'
import { MupibError } from '../proto/errors.ts'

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
  /** The URLs of the validators, from `v1` on. Each keeps its URL across a restart. */
  readonly validators: readonly string[]
  /** The URL of each process by its name: `v1`, `v2`, …, `bank` and `auditor`. */
  readonly addresses: Readonly<Record<string, string>>
  /** Returns the folder to give to `openWallet`. */
  userDir(name: string): string
  /** Returns the folder to give to `openTill`. */
  vendorDir(name: string): string
  /** Ends a process as `kill -9` does. Rejects with `not_found`, or with `stopped` if it does not run. */
  kill(name: string): Promise<void>
  /** Stops a process if it runs, and starts it again. Resolves when it is ready. */
  restart(name: string): Promise<void>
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
  const [
    { upNetwork },
    { openNetworkClient, openUser },
    { openScratch },
    { createVendor },
    { abandon },
    { byHand },
    { actorNamed },
  ] = await Promise.all([
    import('./network/network.ts'),
    import('./load/network-client.ts'),
    import('./network/scratch.ts'),
    import('../cli/till/create.ts'),
    import('../node/platform/runtime/shut-down.ts'),
    import('./network/by-hand/faults.ts'),
    import('./network/folders.ts'),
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
    for (const name of users) await openUser(openNetworkClient(network.files), name, BigInt(balance))
    for (const name of vendors) await createVendor({ dir, json: true, advise: text => text, progress() {} }, name)
  } catch (error) {
    return abandon(error, { close: stop })
  }
  const actor = (name: string) => {
    if (stopped) throw new MupibError('stopped', 'the network was stopped')
    return actorNamed(network.files, name)
  }
  return {
    dir,
    genesisFile: network.files.genesisFile,
    validators: network.report.validators.map(({ http }) => http),
    addresses: Object.fromEntries([...network.processes].map(([name, { run }]) => [name, run.http])),
    kill: async name => byHand.kill(actor(name)),
    restart: async name => byHand.restart(actor(name)),
    userDir: name => path.join(dir, 'users', name),
    vendorDir: name => path.join(dir, 'vendors', name),
    stop,
  }
}
