// Measures purchases through bank, auditor and vendors: the highest rate, and the latency at a quarter of it.
import { rounded } from '../../cli/terminal/statistics.ts'
import type { BlockBatcher } from '../../node/party/ledger-client/batcher.ts'
import { sum } from '../../node/platform/runtime/lists.ts'
import { MupibError } from '../../proto/errors.ts'
import { limits } from '../../proto/limits.ts'
import { type CustomerPlan, closeAll, openCustomers } from '../load/customers.ts'
import { type NetworkClient, openNetworkClient } from '../load/network-client.ts'
import { type Customer, shop } from '../load/shop.ts'
import { type Outcome, sinceDueMs } from '../load/shopper.ts'
import type { Purchase } from '../load/trace/trace.ts'
import { numbered, onScratchNetwork, type Progress, type RunningNetwork } from '../network/network.ts'
import { pause } from '../shared/waiting.ts'
import { type Measured, measure } from './load/bench-network.ts'
import { type BenchOptions, type BenchRow, latencyRows } from './row.ts'

const vendors = numbered('vendor', 2)
const deadlineMs = 60_000

/** What every purchase costs, in base values, and whether the bank issues larger tokens. */
interface Pricing {
  readonly price: number
  readonly denominations: boolean
}

/**
 * Returns how many base values a user orders at a time. Orders are small and differ between users, so that withdrawals
 * are spread over every measurement. Without denominations, a high price needs many tokens, so an order covers fewer
 * purchases.
 */
const purseOf = (user: number, { price, denominations }: Pricing): number =>
  denominations ? (40 + 2 * (user % 32)) * price : Math.max(200 + 10 * (user % 32), 3 * price)

/** Yields a user's purchases without end. `time` is the purchase's index among those of all users. */
function* purchases(user: number, users: number, price: bigint): Generator<Purchase> {
  for (let place = user; ; place += users) {
    const vendor = vendors[place % vendors.length]!
    yield { time: place, user: `user-${user + 1}`, vendor, item: 'product', price, behaviour: 'honest' }
  }
}

const plansOf = ({ tokenValue, files }: NetworkClient, users: number, pricing: Pricing): CustomerPlan[] =>
  Array.from({ length: users }, (_, user) => ({
    name: `user-${user + 1}`,
    // `buyFor` supplies the purchases for each measurement.
    purchases: [],
    isHonest: true,
    auditors: [files.auditors[user % files.auditors.length]!.name],
    tokens: purseOf(user, pricing),
    money: BigInt(10_000 * purseOf(user, pricing)) * tokenValue,
  }))

/** Runs purchases for some time after a warm-up, at a rate or as fast as they are answered. Throws `refused` if one fails. */
async function buyFor(
  opened: readonly Customer[],
  { network, price }: { readonly network: RunningNetwork; readonly price: bigint },
  { seconds, warmUp }: Omit<BenchOptions, 'validators'>,
  rate: number | undefined,
  signal: AbortSignal,
): Promise<{ readonly delivered: readonly Outcome[]; readonly measured: Measured }> {
  const ending = new AbortController()
  const outcomes: Outcome[] = []
  const customers = opened.map(({ shopper }, user) => ({ shopper, purchases: purchases(user, opened.length, price) }))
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
  // Throughput counts only purchases that ended in time. Latencies must also include those that a stall delayed past
  // the end.
  return { delivered: outcomes.slice(first, rate === undefined ? last : undefined), measured }
}

/** Returns how full the auditors' batches have been since their start. */
async function batchesRow({ auditors }: NetworkClient): Promise<BenchRow> {
  const statuses = await Promise.all(
    [...auditors.values()].map(ask => ask<{ batches: BlockBatcher['sent'] }>('GET', '/status')),
  )
  const total = (of: keyof BlockBatcher['sent']): number => sum(statuses.map(({ batches }) => batches[of]))
  const count = Math.max(1, total('batches'))
  const detail = `${total('batches')} batches, with ${rounded(total('tokens') / count)} tokens on average`
  return { operation: 'token blocks in a batch', value: rounded(total('blocks') / count, 2), unit: 'blocks', detail }
}

/** Returns purchases per second, the CPU time of each process for one, and the latency at a quarter of that rate. */
export function benchPurchases(
  options: BenchOptions & { readonly postgres?: string | undefined },
  progress: Progress,
  signal: AbortSignal,
): Promise<BenchRow[]> {
  const {
    seconds,
    warmUp,
    validators,
    auditors = 1,
    users = 32,
    price,
    denominations = true,
    postgres,
    groupCommit,
  } = options
  const pricing = { price: price ?? 5, denominations: price !== undefined && denominations }
  if (!pricing.denominations && pricing.price > limits.paymentTokens)
    throw new MupibError('usage', `without denominations, a price is at most ${limits.paymentTokens}`)
  const wanted = { validators, auditors, vendors, denominations: pricing.denominations, postgres, groupCommit }
  return onScratchNetwork(wanted, progress, signal, async network => {
    let customers: readonly Customer[] = []
    try {
      const networkClient = openNetworkClient(network.files)
      const at = { network, price: BigInt(pricing.price) * networkClient.tokenValue }
      progress(`${users} users get tokens`)
      customers = await openCustomers(networkClient, plansOf(networkClient, users, pricing), deadlineMs)
      progress(`buying for ${seconds} s as fast as purchases are answered`)
      const { delivered, measured } = await buyFor(customers, at, { seconds, warmUp }, undefined, signal)
      const rate = delivered.length / measured.seconds
      if (rate === 0)
        throw new MupibError('refused', 'no purchase ended in time', { hint: 'measure for more --seconds' })
      const tokens = rounded(sum(delivered.map(({ tokens }) => tokens)) / delivered.length)
      const each = pricing.denominations ? `a price of ${pricing.price} in ${tokens} tokens` : `${tokens} tokens each`
      const about = `${validators} validators, ${users} users, ${each}, ${rounded(measured.seconds)} s`
      const cpuMs = (cpu: number): number => rounded((cpu * 1_000) / delivered.length, 2)
      const all = sum(measured.cpu.values())
      const batches = await batchesRow(networkClient)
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
        batches,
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
