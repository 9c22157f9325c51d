// Measures purchases through bank, auditor and vendors: the highest rate, and the latency at a quarter of it.
import { rounded } from '../../cli/terminal/statistics.ts'
import { MupibError } from '../../proto/errors.ts'
import { type CustomerPlan, closeAll, openCustomers } from '../load/customers.ts'
import { type Market, openMarket } from '../load/market.ts'
import { type Customer, shop } from '../load/shop.ts'
import { type Outcome, sinceDueMs } from '../load/shopper.ts'
import type { Purchase } from '../load/trace/trace.ts'
import { numbered, onScratchNetwork, type Progress, type RunningNetwork } from '../network/network.ts'
import { sum } from '../shared/lists.ts'
import { pause } from '../shared/waiting.ts'
import { type Measured, measure } from './load/bench-network.ts'
import { type BenchOptions, type BenchRow, latencyRows } from './row.ts'

const users = 32
const vendors = numbered('vendor', 2)
const tokensPerPurchase = 5
/** Tokens that a user orders at a time. Few, and unlike the others', so that every measurement has its share of orders. */
const purseOf = (user: number): number => 200 + 10 * user
const deadlineMs = 60_000

/** Yields a user's purchases without end. Their times number the purchases of all users. */
function* purchases(user: number, tokenValue: bigint): Generator<Purchase> {
  const price = BigInt(tokensPerPurchase) * tokenValue
  for (let place = user; ; place += users) {
    const vendor = vendors[place % vendors.length]!
    yield { time: place, user: `user-${user + 1}`, vendor, item: 'product', price, behaviour: 'honest' }
  }
}

const plansOf = ({ tokenValue, files }: Market): CustomerPlan[] =>
  Array.from({ length: users }, (_, user) => ({
    name: `user-${user + 1}`,
    // each measurement brings its own
    purchases: [],
    isHonest: true,
    auditors: [files.auditors[user % files.auditors.length]!.name],
    tokens: purseOf(user),
    money: BigInt(10_000 * purseOf(user)) * tokenValue,
  }))

/** Runs purchases for some time after a warm-up, at a rate or as fast as they are answered. Throws `refused` if one fails. */
async function buyFor(
  opened: readonly Customer[],
  { network, tokenValue }: { readonly network: RunningNetwork; readonly tokenValue: bigint },
  { seconds, warmUp }: Omit<BenchOptions, 'validators'>,
  rate: number | undefined,
  signal: AbortSignal,
): Promise<{ readonly delivered: readonly Outcome[]; readonly measured: Measured }> {
  const ending = new AbortController()
  const outcomes: Outcome[] = []
  const customers = opened.map(({ shopper }, user) => ({ shopper, purchases: purchases(user, tokenValue) }))
  const start = performance.now()
  const shopping = shop(customers, {
    atOnce: rate === undefined ? 1 : 16,
    ...(rate === undefined ? {} : { dueAt: ({ time }) => start + (time * 1_000) / rate }),
    ending: ending.signal,
    see: outcome => void outcomes.push(outcome),
  })
  await pause(warmUp * 1_000, signal)
  const [first, end] = [outcomes.length, measure(network.processes)]
  await pause(seconds * 1_000, signal)
  ending.abort()
  const [last, measured] = [outcomes.length, end()]
  await shopping
  signal.throwIfAborted()
  const failed = outcomes.find(({ result }) => result !== 'delivered')
  if (failed) throw new MupibError('refused', `a purchase ended as ${failed.result}: ${failed.reason ?? 'no answer'}`)
  // a rate counts what ended in time, but latencies must include those that a stall has held up
  return { delivered: outcomes.slice(first, rate === undefined ? last : undefined), measured }
}

/** Returns purchases per second, the CPU time of each process for one, and the latency at a quarter of that rate. */
export function benchPurchases(
  { seconds, warmUp, validators, auditors = 1 }: BenchOptions,
  progress: Progress,
  signal: AbortSignal,
): Promise<BenchRow[]> {
  return onScratchNetwork({ validators, auditors, vendors }, progress, signal, async network => {
    let customers: readonly Customer[] = []
    try {
      const market = openMarket(network.files)
      const at = { network, tokenValue: market.tokenValue }
      progress(`${users} users get tokens`)
      customers = await openCustomers(market, plansOf(market), deadlineMs)
      progress(`buying for ${seconds} s as fast as purchases are answered`)
      const { delivered, measured } = await buyFor(customers, at, { seconds, warmUp }, undefined, signal)
      const rate = delivered.length / measured.seconds
      const about = `${validators} validators, ${users} users, ${tokensPerPurchase} tokens each, ${rounded(measured.seconds)} s`
      const cpuMs = (cpu: number): number => rounded((cpu * 1_000) / delivered.length, 2)
      const all = sum(measured.cpu.values())
      progress(`buying for ${seconds} s at a quarter of that rate`)
      const calm = await buyFor(customers, at, { seconds, warmUp: 2 }, rate / 4, signal)
      const times = calm.delivered.map(sinceDueMs)
      return [
        { operation: 'purchases delivered', value: rounded(rate), unit: 'purchases/s', detail: about },
        { operation: 'CPU for a purchase, all processes', value: cpuMs(all), unit: 'ms', detail: about },
        ...[...measured.cpu].map(([name, cpu]) => ({
          operation: `CPU for a purchase, ${name === 'client' ? 'the wallets' : name}`,
          value: cpuMs(cpu),
          unit: 'ms',
        })),
        ...latencyRows(
          'purchase, due to delivered',
          times,
          `${rounded(rate / 4)} purchases/s, ${times.length} of them`,
        ),
      ]
    } finally {
      await closeAll(customers)
    }
  })
}
