// The part of `bench paywall` that measures tabs: processor time and rate beside free calls and tokens, and memory.
import { once } from 'node:events'
import { createServer, type ServerResponse } from 'node:http'
import type { AddressInfo } from 'node:net'
import { Readable } from 'node:stream'
import { percentile, rounded } from '../../../cli/terminal/statistics.ts'
import type { Wallet } from '../../../node/extensions/paywall/buyer/public-types.ts'
import { openTill } from '../../../node/extensions/paywall/seller/open-till.ts'
import { paywall } from '../../../node/extensions/paywall/seller/paywall.ts'
import { MupibError } from '../../../proto/errors.ts'
import type { Progress } from '../../network/network.ts'
import type { BenchOptions, BenchRow } from '../row.ts'
import { ownMemory } from './paywall-process.ts'

export const tabLimits = { maxPrice: 2_000, tab: { deposit: 4_000 } } as const
const inFlight = 32
const downloadMiB = 1_024
const MiB = 1024 * 1024
const memorySamples = 5
/** A turn lasts so many milliseconds. Short turns expose all kinds of calls to the same load of the machine. */
const turnMs = 500

type Call = () => Promise<void>

/** Reads a response to its end. Throws `refused` unless it is a success. */
export async function succeed(call: Promise<Response>): Promise<void> {
  const response = await call
  const body = await response.text()
  if (!response.ok) throw new MupibError('refused', `a call ended with ${response.status}: ${body}`)
}

/** Makes calls, so many at once, for as long as `goesOn` says. */
async function keepCalling(call: Call, lanes: number, goesOn: (begun: number) => boolean) {
  const [start, usage] = [performance.now(), process.cpuUsage()]
  let calls = 0
  const lane = async (): Promise<void> => {
    while (goesOn(calls)) {
      calls += 1
      await call()
    }
  }
  await Promise.all(Array.from({ length: lanes }, lane))
  const { user, system } = process.cpuUsage(usage)
  return { calls, cpuMs: (user + system) / 1_000 / calls, perSecond: (1_000 * calls) / (performance.now() - start) }
}

type Turn = Awaited<ReturnType<typeof keepCalling>>
type Kinds<T> = Record<'free' | 'tab' | 'token', T>

/** Lets the kinds of calls take turns. `prepare` runs before each round, and is not timed. */
async function inTurns(
  kinds: Kinds<Call>,
  lanes: number,
  { warmUp, seconds }: BenchOptions,
  prepare: () => Promise<unknown>,
) {
  const rounds: Kinds<Turn>[] = []
  const turn = (call: Call, end = performance.now() + turnMs): Promise<Turn> =>
    keepCalling(call, lanes, begun => begun === 0 || performance.now() < end)
  const from = performance.now() + warmUp * 1_000
  while (rounds.length === 0 || performance.now() < from + seconds * 1_000) {
    await prepare()
    const isWarm = performance.now() >= from
    const round = { free: await turn(kinds.free), tab: await turn(kinds.tab), token: await turn(kinds.token) }
    if (isWarm) rounds.push(round)
  }
  /** Returns a row with the median of the rounds. */
  return (operation: string, unit: string, of: (round: Kinds<Turn>) => number): BenchRow => {
    const values = rounds.map(of)
    const range = `${rounded(Math.min(...values), 2)} to ${rounded(Math.max(...values), 2)}`
    return { operation, value: rounded(percentile(values, 0.5)!, 2), unit, detail: `${values.length} rounds: ${range}` }
  }
}

/** Runs the library's paywall in the buyer's process, whose processor time and memory are then those of both. */
export async function benchTabCalls(
  vendorFolder: string,
  wallet: Wallet,
  options: BenchOptions,
  progress: Progress,
  signal: AbortSignal,
): Promise<BenchRow[]> {
  const till = await openTill(vendorFolder)
  const wall = paywall(till, { '/tab': '10000micro', '/token': 1 })
  const body = 'x'.repeat(1_000)
  const server = createServer((request, response) => wall(request, response, () => response.end(body)))
  try {
    await once(server.listen(0, '127.0.0.1'), 'listening')
    const pay = wallet.fetch({ ...tabLimits, topUp: 2_000 })
    const callTo =
      (path: string, url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/${path}`): Call =>
      () => {
        signal.throwIfAborted()
        return succeed(pay(url))
      }
    const kinds = { free: callTo('free'), tab: callTo('tab'), token: callTo('token') }
    const prepare = async (): Promise<unknown> => wallet.balance().available < 500 && wallet.withdraw(2_000)
    progress(`free calls, calls on a tab and calls for a token in turns: one at a time, then ${inFlight} at once`)
    const single = await inTurns(kinds, 1, options, prepare)
    const many = await inTurns(kinds, inFlight, { ...options, warmUp: 0 }, prepare)
    const names = [
      ['free', 'a free call'],
      ['tab', 'a call on a tab'],
      ['token', 'a call for a token'],
    ] as const
    const rows = [
      ...names.map(([kind, name]) => single(`CPU of buyer and seller for ${name}`, 'ms', round => round[kind].cpuMs)),
      single('CPU on a tab, against a free call', 'times', ({ tab, free }) => tab.cpuMs / free.cpuMs),
      ...names.map(([kind]) => many(`${inFlight} in flight, ${kind}`, 'calls/s', round => round[kind].perSecond)),
      many(`${inFlight} in flight, tab against token`, 'times', ({ tab, token }) => tab.perSecond / token.perSecond),
    ]
    return [...rows, ...(await memoryOverCalls(kinds.tab, options, progress))]
  } finally {
    server.close().closeAllConnections()
    await till.close()
  }
}

async function memoryOverCalls(call: Call, { tabCalls, seconds }: BenchOptions, progress: Progress) {
  const rows: BenchRow[] = []
  let calls = 0
  for (let sample = 1; sample <= memorySamples; sample++) {
    const end = performance.now() + (1_000 * seconds) / memorySamples
    const goesOn = (begun: number): boolean => (tabCalls ? begun < tabCalls / memorySamples : performance.now() < end)
    calls += (await keepCalling(call, inFlight, goesOn)).calls
    progress(`${calls} calls on a tab`)
    const operation = `memory of buyer and seller, ${(100 * sample) / memorySamples} % of the calls on a tab`
    rows.push({ operation, value: rounded(ownMemory(process.pid)), unit: 'MiB', detail: `${calls} calls` })
  }
  return rows
}

/** Answers with the file of `benchDownload`, as fast as it is read. */
export function serveDownload(response: ServerResponse): void {
  const chunk = Buffer.alloc(64 * 1024)
  Readable.from(Array.from({ length: (downloadMiB * MiB) / chunk.length }, () => chunk)).pipe(response)
}

/** Downloads a file whose price is per MiB, and looks now and then at the memory of the paywall and of this process. */
export async function benchDownload(wallet: Wallet, url: string, pid: number, progress: Progress, signal: AbortSignal) {
  progress(`a download of ${downloadMiB} MiB on a tab`)
  const rows: BenchRow[] = []
  const start = performance.now()
  let bytes = 0
  for await (const chunk of (await wallet.fetch(tabLimits)(url, { signal })).body!) {
    bytes += chunk.length
    if (bytes < ((rows.length + 1) * downloadMiB * MiB) / memorySamples) continue
    const operation = `memory of the paywall, ${Math.round(bytes / MiB)} MiB of a download`
    const detail = `buyer and upstream: ${rounded(ownMemory(process.pid))} MiB`
    rows.push({ operation, value: rounded(ownMemory(pid)), unit: 'MiB', detail })
  }
  if (bytes !== downloadMiB * MiB) throw new MupibError('refused', `the download has ended after ${bytes} bytes`)
  const value = rounded((1_000 * downloadMiB) / (performance.now() - start))
  return [{ operation: 'download on a tab', value, unit: 'MiB/s', detail: 'a window of 1 MiB' }, ...rows]
}
