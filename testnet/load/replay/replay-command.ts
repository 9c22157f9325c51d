// Replays purchases on a running network, or on one of its own that is gone afterwards.
import * as path from 'node:path'
import { unlessAborted } from '../../../cli/shared/interrupt.ts'
import type { Output } from '../../../cli/shared/output.ts'
import { MupibError } from '../../../proto/errors.ts'
import { openNetworkConsole } from '../../console/open.ts'
import { trustingOf } from '../../network/create.ts'
import { type NetworkFiles, networkExists, openNetwork } from '../../network/folders.ts'
import { upNetwork } from '../../network/network.ts'
import { listProcesses, processesOf } from '../../network/process-table.ts'
import { addVendors } from '../../network/vendors.ts'
import { inScratch } from '../../shared/scratch.ts'
import { openMarket } from '../market.ts'
import type { Purchase } from '../trace/trace.ts'
import { type RunTraceOptions, runTrace } from './run-trace.ts'
import { type ReplaySummary, summaryText } from './summary.ts'

function runningNetwork(dir: string): NetworkFiles | undefined {
  if (!networkExists(dir)) return undefined
  const network = openNetwork(dir)
  const processes = listProcesses()
  const isUp = (actor: NetworkFiles['bank']): boolean => processesOf(actor, processes).length > 0
  if (!network.actors.some(isUp)) return undefined
  for (const actor of [network.bank, network.auditor])
    if (!isUp(actor))
      throw new MupibError('stopped', `the ${actor.name} of the network in ${dir} is not running`, {
        hint: `start it with "mupib testnet restart ${actor.name}"`,
      })
  return network
}

const vendorsOf = (purchases: readonly Purchase[]): string[] => [...new Set(purchases.map(({ vendor }) => vendor))]

/** Runs work on a network of its own that is gone afterwards, whatever happens. */
async function onFreshNetwork<T>(
  vendors: readonly string[],
  output: Output,
  signal: AbortSignal,
  work: (network: NetworkFiles) => Promise<T>,
): Promise<T> {
  return inScratch('run', async folder => {
    const options = { vendors, trustingVendors: trustingOf(vendors) }
    const network = await upNetwork(path.join(folder, 'net'), options, line => output.progress(line), signal)
    try {
      return await work(network.files)
    } finally {
      output.progress('stopping the network')
      await network.stop()
    }
  })
}

async function replayOn(
  network: NetworkFiles,
  purchases: readonly Purchase[],
  options: RunTraceOptions,
  output: Output,
  signal: AbortSignal,
): Promise<ReplaySummary> {
  const progress = (line: string): void => output.progress(line)
  const vendors = vendorsOf(purchases)
  const grown = await addVendors(network, vendors, trustingOf(vendors), progress)
  const { url, close } = await openNetworkConsole(grown)
  progress(`watch it in the browser: ${url}`)
  try {
    return await unlessAborted(signal, runTrace(purchases, openMarket(grown), options, progress, signal))
  } finally {
    await close()
  }
}

function finish(summary: ReplaySummary, output: Output): void {
  output.result(summary, summaryText)
  const failed = summary.proofs.find(proof => !proof.holds)
  if (failed)
    throw new MupibError('bad_proof', `the proof of ${failed.serial} (${failed.verdict}) does not hold offline`, {
      statement: failed.statement,
    })
  if (!summary.books.holds)
    throw new MupibError('refused', 'the books do not balance', { hint: 'mupib auditor books --reconcile' })
  if (summary.faults.length > 0) throw new MupibError('refused', summary.faults.join('; '))
}

/**
 * Replays purchases and prints the summary. With `dir`, uses the network that runs there, if any. Throws `bad_proof` and
 * `refused` if proofs or books do not hold, a cheat gets through, or an honest user is not served.
 */
export async function replayPurchases(
  purchases: readonly Purchase[],
  { dir, ...options }: RunTraceOptions & { readonly dir?: string },
  output: Output,
  signal: AbortSignal,
): Promise<void> {
  const network = dir === undefined ? undefined : runningNetwork(dir)
  const work = (on: NetworkFiles): Promise<ReplaySummary> => replayOn(on, purchases, options, output, signal)
  finish(network ? await work(network) : await onFreshNetwork(vendorsOf(purchases), output, signal, work), output)
}
