// kill -9 under load. While users shop, bank, auditor, vendors and wallets are killed and restarted at moments drawn
// from a seed. Afterwards, open payments are finished, and books, tokens and deliveries are checked.
import type { ChildProcess } from 'node:child_process'
import { once } from 'node:events'
import * as path from 'node:path'
import type { BooksJson } from '../../../node/bank/api/json.ts'
import { unlessAborted } from '../../../node/platform/runtime/interrupt.ts'
import { sum } from '../../../node/platform/runtime/lists.ts'
import { MupibError } from '../../../proto/errors.ts'
import { killActor, restartActor } from '../../network/control.ts'
import { type Actor, actorNamed, type NetworkFiles } from '../../network/folders.ts'
import { numbered, type Progress } from '../../network/network.ts'
import { SeededRandom } from '../../shared/random.ts'
import { askProgram } from '../../shared/run-program.ts'
import { forAll, pause } from '../../shared/waiting.ts'
import { forkTypeScript } from '../../shared/worker-pool.ts'
import { type AuditorAnswer, type NetworkClient, openNetworkClient, openUser, reconcile } from '../network-client.ts'
import type { ShopperReport } from './shopper.ts'

export interface CrashOptions {
  readonly seed: number
  readonly kills: number
  readonly users: number
}

export interface CrashResult {
  readonly kills: Readonly<Record<string, number>>
  readonly purchases: number
  /** The checks that failed; empty if all passed. */
  readonly faults: readonly string[]
}

/** Longest pause between two kills, in milliseconds. */
const pauseMsMax = 500
/** What every user has to spend, in tokens. */
const purseTokens = 100_000

/** One incarnation of a wallet's process. */
interface ShopperProcess {
  readonly child: ChildProcess
  /** The wallet's final report, which it sends when told to stop. Rejects if the process exits before that. */
  readonly report: Promise<ShopperReport>
}

function startShopper({ usersFolder, vendors }: NetworkFiles, name: string, seed: number): ShopperProcess {
  const args = [path.join(usersFolder, name), String(seed), ...vendors.map(vendor => vendor.name)]
  const file = new URL('./shopper.ts', import.meta.url)
  const child = forkTypeScript(file, args, { stdio: ['ignore', 'ignore', 'pipe', 'ipc'] })
  let said = ''
  child.stderr!.setEncoding('utf8').on('data', (text: string) => {
    said += text
  })
  const report = new Promise<ShopperReport>((resolve, reject) => {
    child.once('message', resolve)
    child.once('exit', (code, signal) => reject(new MupibError('bug', `${name} ended (${code ?? signal}): ${said}`)))
  })
  report.catch(() => {})
  return { child, report }
}

async function killShopper({ child, report }: ShopperProcess): Promise<void> {
  const gone = once(child, 'exit')
  // If the process has already exited, it has failed, and `report` rejects with the reason.
  if (!child.kill('SIGKILL')) await report
  await gone
}

/** Kills and restarts under load, then counts. The network runs bank, auditor and at least one vendor. */
export async function crashPayments(
  files: NetworkFiles,
  options: CrashOptions,
  progress: Progress,
  signal: AbortSignal,
): Promise<CrashResult> {
  const random = new SeededRandom(options.seed)
  const kills: Record<string, number> = {}
  const counted = await shopDuring(files, options, progress, signal, async ({ users, restart }) => {
    const victims = [files.bank, ...files.auditors, ...files.vendors].map(({ name }) => name).concat(users)
    for (let count = 1; count <= options.kills; count++) {
      signal.throwIfAborted()
      // The pause randomizes the moment of the kill. It does not wait for anything.
      await pause(random.between(0, pauseMsMax))
      const victim = random.pick(victims)
      kills[victim] = (kills[victim] ?? 0) + 1
      if (users.includes(victim)) await restart(victim)
      else {
        await killActor(actorNamed(files, victim))
        await restartActor(actorNamed(files, victim))
      }
      if (count % 10 === 0) progress(`${count} of ${options.kills} kills`)
    }
  })
  return { kills, ...counted }
}

/** The wallets' processes, as the faults see them. */
interface Shoppers {
  readonly users: readonly string[]
  /** Kills a user's process, and starts another. */
  restart(user: string): Promise<void>
}

/** Lets users shop while `faults` runs. Then has everything that is open finished, and counts. */
export async function shopDuring(
  files: NetworkFiles,
  options: Omit<CrashOptions, 'kills'>,
  progress: Progress,
  signal: AbortSignal,
  faults: (shoppers: Shoppers) => Promise<void>,
): Promise<Omit<CrashResult, 'kills'>> {
  const network = openNetworkClient(files)
  const users = numbered('shopper', options.users)
  await forAll(users, name => openUser(network, name, BigInt(purseTokens) * network.tokenValue))
  const start = (name: string): ShopperProcess => startShopper(files, name, options.seed + users.indexOf(name))
  const shoppers = new Map(users.map(name => [name, start(name)]))
  const restart = async (user: string): Promise<void> => {
    await killShopper(shoppers.get(user)!)
    shoppers.set(user, start(user))
  }
  try {
    await faults({ users, restart })
    progress('no more kills: wallets finish what is open')
    for (const { child } of shoppers.values()) child.send('stop', () => {})
    const reports = await unlessAborted(signal, Promise.all([...shoppers.values()].map(({ report }) => report)))
    progress('the auditor sends what is queued, and the books are held against each other')
    const { outbox } = await network.auditor<AuditorAnswer<'flush'>>('POST', '/flush', {})
    const counted = await count(network, reports, signal)
    if (outbox.transfers.open === 0 && outbox.redemptions.open === 0) return counted
    return { ...counted, faults: [`the outbox holds ${JSON.stringify(outbox)}`, ...counted.faults] }
  } finally {
    for (const { child } of shoppers.values()) child.kill('SIGKILL')
  }
}

type TokenState = 'issued' | 'redeemed' | 'outstanding'

interface SoldItem {
  readonly payment: string
  readonly state: string
}

async function count(
  network: NetworkClient,
  reports: readonly ShopperReport[],
  signal: AbortSignal,
): Promise<Omit<CrashResult, 'kills'>> {
  const { files } = network
  const faults: string[] = []
  const expect = (holds: boolean, what: string): void => {
    if (!holds) faults.push(what)
  }
  const books = await network.bank<BooksJson>('GET', '/books')
  const booked = (state: TokenState): number => sum(books.outstandingTokens.map(row => row[state]))
  const free = reports.flatMap(report => report.free)
  const spent = sum(reports.map(report => report.spent))
  expect(new Set(free).size === free.length, 'a token is free in two wallets')
  expect(
    booked('issued') === free.length + spent,
    `issued ${booked('issued')}, but free ${free.length} and spent ${spent}`,
  )
  expect(booked('redeemed') === spent, `spent ${spent}, but redeemed ${booked('redeemed')}`)
  expect(booked('outstanding') === free.length, `free ${free.length}, but outstanding ${booked('outstanding')}`)
  const delivered = reports.flatMap(report => report.delivered)
  const sales = await Promise.all(files.vendors.map(vendor => salesOf(vendor, signal)))
  const sold = sales
    .flat()
    .filter(({ state }) => state === 'delivered')
    .map(({ payment }) => payment)
  expect(sold.length > 0, 'nothing was delivered')
  expect(new Set(sold).size === sold.length, 'a payment was delivered for twice')
  const bought = new Set(delivered)
  expect(
    sold.every(payment => bought.has(payment)),
    'a vendor delivered what no wallet counts as spent',
  )
  expect(sold.length === bought.size, `wallets count ${bought.size} deliveries, vendors ${sold.length}`)
  const reconciled = await reconcile(network, signal)
  expect(reconciled.holds, `the books do not balance: ${JSON.stringify(reconciled)}`)
  return { purchases: sold.length, faults }
}

const salesOf = ({ name, folder }: Actor, signal: AbortSignal): Promise<SoldItem[]> =>
  askProgram(['vendor', 'sales', '--dir', folder], `${name} cannot list its sales`, signal)
