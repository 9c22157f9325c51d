// Measures calls through `mupib vendor paywall`: paid against free ones, the size of a header, and memory under load.
// load/tab-calls.ts adds the figures of tabs.
import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import { percentile, rounded } from '../../cli/terminal/statistics.ts'
import { createVendor } from '../../cli/till/create.ts'
import { createWallet } from '../../cli/wallet/operations.ts'
import { clientScheme, publicWallet } from '../../node/extensions/paywall/buyer/open-wallet.ts'
import { patientFetch } from '../../node/extensions/paywall/buyer/patient-fetch.ts'
import type { PayingFetch, Wallet } from '../../node/extensions/paywall/buyer/public-types.ts'
import { FullWallet } from '../../node/extensions/wallet.ts'
import { shutDown } from '../../node/platform/runtime/shut-down.ts'
import { openWalletHome } from '../../node/wallet/home.ts'
import { toHex } from '../../proto/bytes.ts'
import { MupibError } from '../../proto/errors.ts'
import { certificateToText } from '../../proto/payment/certificate-text.ts'
import { encodeHeader, headerNames, readPaymentRequired, x402Version } from '../../proto/x402/headers.ts'
import { bankOperator } from '../network/accounts.ts'
import type { NetworkFiles } from '../network/folders.ts'
import { onScratchNetwork, type Progress } from '../network/network.ts'
import { ownMemory, startPaywall } from './load/paywall-process.ts'
import { benchDownload, benchTabCalls, serveDownload, succeed, tabLimits } from './load/tab-calls.ts'
import { type BenchOptions, type BenchRow, latencyRows } from './row.ts'

/** As in `bench purchases`. */
const tokensPerCall = 5
const tokensInHeader = 40
const topUp = 2_000
const buyers = 8
const memorySamples = 5

interface Buyer {
  readonly core: FullWallet
  readonly wallet: Wallet
  readonly pay: PayingFetch
}

async function openBuyer(files: NetworkFiles, name: string): Promise<Buyer> {
  await createWallet(files.dir, name)
  const home = openWalletHome(join(files.dir, 'users', name))
  const bank = bankOperator(files)
  await bank('POST', '/accounts', { certificate: certificateToText(home.certificate) })
  await bank('POST', '/deposits', { account: toHex(home.key.publicKey), amount: 10n ** 9n, reference: name })
  const core = await FullWallet.open({ home })
  const wallet = publicWallet(core)
  return { core, wallet, pay: wallet.fetch({ maxPrice: tokensPerCall, topUp }) }
}

/** Makes a free call, a paid call, a purchase at a till and a call on a tab in turns, one at a time. Withdrawals are not timed. */
async function compare({ core, wallet, pay }: Buyer, url: string, options: BenchOptions, signal: AbortSignal) {
  const price = BigInt(tokensPerCall)
  const payOnTab = wallet.fetch(tabLimits)
  const kinds = {
    'free call': () => succeed(pay(`${url}/free`)),
    'paid call': () => succeed(pay(`${url}/paid`)),
    async 'purchase at a till'() {
      const { entry } = await core.pay({ vendor: 'vendor-1', item: 'product', price })
      if (entry.state !== 'delivered') throw new MupibError('refused', `a purchase ended as ${entry.state}`)
    },
    'call on a tab': () => succeed(payOnTab(`${url}/tab`)),
  }
  const series = Object.entries(kinds).map(([name, run]) => ({ name, run, times: [] as number[] }))
  const from = performance.now() + options.warmUp * 1_000
  while (performance.now() < from + options.seconds * 1_000) {
    signal.throwIfAborted()
    if (wallet.balance().available < 2 * tokensPerCall) await wallet.withdraw(topUp)
    for (const { run, times } of series) {
      const start = performance.now()
      await run()
      if (start >= from) times.push(performance.now() - start)
    }
  }
  const [free, paid, purchase] = series.map(({ times }) => percentile(times, 0.5) ?? Number.NaN) as [
    number,
    number,
    number,
  ]
  const detail = `in turns, ${tokensPerCall} tokens for each payment`
  return [
    ...series.flatMap(({ name, times }) => latencyRows(name, times, `${times.length} ${detail}`)),
    { operation: 'what paying adds to a call, p50', value: rounded(paid - free, 2), unit: 'ms' },
    { operation: 'the same, against a purchase', value: rounded((paid - free) / purchase, 2), unit: 'times' },
  ]
}

/** Returns the size of a header as the x402 packages send it, which is a little more than our wallet's. */
async function headerRow({ core, wallet }: Buyer, url: string): Promise<BenchRow> {
  const unpaid = await patientFetch(url, {})
  await unpaid.text()
  const accepted = readPaymentRequired(unpaid.headers.get(headerNames.required)!, core.home.network)!
  const scheme = clientScheme(wallet, { maxPrice: tokensInHeader, topUp })
  const signature = { ...(await scheme.createPaymentPayload(x402Version, accepted)), accepted, resource: { url } }
  return {
    operation: `header of a payment of ${tokensInHeader} tokens`,
    value: encodeHeader(signature).length,
    unit: 'bytes',
  }
}

/** Has all buyers make paid calls as fast as they are answered, and looks at the paywall's memory now and then. */
async function load(
  all: readonly Buyer[],
  url: string,
  pid: number,
  options: BenchOptions,
  progress: Progress,
  signal: AbortSignal,
) {
  const rows: BenchRow[] = []
  const start = performance.now()
  let calls = 0
  const share = (): number =>
    options.calls ? calls / options.calls : (performance.now() - start) / (options.seconds * 1_000)
  for (let sample = 1; sample <= memorySamples; sample++) {
    await Promise.all(
      all.map(async ({ pay }) => {
        while (share() < sample / memorySamples) {
          signal.throwIfAborted()
          calls += 1
          await succeed(pay(`${url}/cheap/${calls}`))
        }
      }),
    )
    progress(`${calls} paid calls`)
    const operation = `memory of the paywall, ${(100 * sample) / memorySamples} % of the load`
    rows.push({
      operation,
      value: rounded(ownMemory(pid)),
      unit: 'MiB',
      detail: `${calls} calls; without mapped files`,
    })
  }
  const rate = rounded(calls / ((performance.now() - start) / 1_000))
  return [{ operation: 'paid calls', value: rate, unit: 'calls/s', detail: `${buyers} buyers, 1 token each` }, ...rows]
}

export function benchPaywall(options: BenchOptions, progress: Progress, signal: AbortSignal): Promise<BenchRow[]> {
  return onScratchNetwork({ validators: options.validators, vendors: 1 }, progress, signal, async ({ files }) => {
    const body = JSON.stringify({ text: 'x'.repeat(1_000) })
    const upstream = createServer(({ url }, response) =>
      url === '/file' ? serveDownload(response) : response.end(body),
    ).listen(0, '127.0.0.1')
    const closers: (() => unknown)[] = [() => upstream.close().closeAllConnections()]
    try {
      await once(upstream, 'listening')
      const { folder } = await createVendor({ dir: files.dir, json: false, advise: String, progress }, 'shop')
      const prices = [
        `/paid=${tokensPerCall}`,
        '/cheap/*=1',
        `/dear=${tokensInHeader}`,
        '/tab=10000micro',
        '/file=1/MiB',
      ].flatMap(price => ['--price', price])
      const behind = `http://127.0.0.1:${(upstream.address() as AddressInfo).port}`
      const { url, process, stop } = await startPaywall([
        '--dir',
        folder,
        '--upstream',
        behind,
        '--port',
        '0',
        ...prices,
      ])
      closers.push(stop)
      const all: Buyer[] = []
      closers.push(() => Promise.all(all.map(({ wallet }) => wallet.close())))
      while (all.length < buyers) all.push(await openBuyer(files, `buyer-${all.length + 1}`))
      const header = await headerRow(all[0]!, `${url}/dear`)
      progress(`free calls, paid calls and purchases in turns for ${options.seconds} s`)
      const compared = await compare(all[0]!, url, options, signal)
      const loaded = await load(all, url, process.pid!, options, progress, signal)
      const download = await benchDownload(all[0]!.wallet, `${url}/file`, process.pid!, progress, signal)
      const seller = await createVendor({ dir: files.dir, json: false, advise: String, progress }, 'library')
      const onTabs = await benchTabCalls(seller.folder, all[1]!.wallet, options, progress, signal)
      return [...compared, header, ...loaded, ...download, ...onTabs]
    } finally {
      await shutDown(...closers.reverse())
    }
  })
}
