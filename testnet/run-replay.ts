// Replays purchases on a running network, local or deployed, or on one of its own that is removed afterwards.

import type { PassphraseOptions } from '../cli/key/ask-passphrase.ts'
import type { Output } from '../cli/terminal/output.ts'
import { currencyIn } from '../node/party/currency-note.ts'
import { unlessAborted } from '../node/platform/runtime/interrupt.ts'
import { MupibError } from '../proto/errors.ts'
import type { Currency } from '../proto/money.ts'
import { openNetworkConsole } from './console/open.ts'
import { attachTo, replayOnDeployment } from './load/deployment.ts'
import { openNetworkClient } from './load/network-client.ts'
import { checkQuorum } from './load/quorum.ts'
import { type RunTraceOptions, runTrace } from './load/replay/run-trace.ts'
import { type ReplaySummary, summaryText } from './load/replay/summary.ts'
import { basePriceMax } from './load/trace/prices.ts'
import { type Purchase, readTrace } from './load/trace/trace.ts'
import { localTokenValue, trustingOf } from './network/create.ts'
import { isDeployment, type NetworkFiles, networkExists, openNetwork } from './network/folders.ts'
import { onScratchNetwork } from './network/network.ts'
import { listProcesses, processesOf } from './network/process-table.ts'
import { inScratch } from './network/scratch.ts'
import { addVendors, makeChecking } from './network/vendors.ts'
import { forAll } from './shared/waiting.ts'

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

function finish(summary: ReplaySummary, output: Output, currency: Currency | undefined): void {
  output.result(summary, () => summaryText(summary, currency))
  const failed = summary.proofs.find(proof => !proof.holds)
  if (failed)
    throw new MupibError('bad_proof', `the proof of ${failed.serial} (${failed.verdict}) does not hold offline`, {
      statement: failed.statement,
    })
  if (!summary.books.holds)
    throw new MupibError('refused', 'the books do not balance', { hint: 'mupib auditor books --reconcile' })
  if (summary.faults.length > 0) throw new MupibError('refused', summary.faults.join('; '))
}

interface ReplayFileOptions extends RunTraceOptions, PassphraseOptions {
  readonly dir?: string
  readonly prices?: 'minor' | 'major'
}

/**
 * Replays a trace and prints the summary. With `dir`, uses the deployment or the local network that runs there, if any.
 * Throws `bad_input` for the trace before anything starts. Throws `bad_proof` and `refused` if proofs or books do not
 * hold, a cheat gets through, or an honest user is not served.
 */
export async function replayFile(
  file: string,
  { dir, prices = 'minor', ...options }: ReplayFileOptions,
  output: Output,
  signal: AbortSignal,
): Promise<void> {
  const progress = (line: string): void => output.progress(line)
  const readFor = (network: NetworkFiles | undefined): Purchase[] => {
    const { tokenValue, denominations } = network
      ? openNetworkClient(network)
      : { tokenValue: localTokenValue, denominations: true }
    const currency = network && currencyIn(network.dir)
    return readTrace(file, { tokenValue, denominations, prices, currency, note: text => progress(`${file}: ${text}`) })
  }
  if (dir !== undefined && isDeployment(dir))
    return inScratch('load', async folder => {
      const attached = attachTo(dir, folder)
      finish(await replayOnDeployment(readFor(attached), attached, options, output, signal), output, currencyIn(folder))
    })
  const running = dir === undefined ? undefined : runningNetwork(dir)
  const purchases = readFor(running)
  if (dir !== undefined && !running) progress(`no network runs in ${dir}, so this measures a temporary one`)
  const vendors = [...new Set(purchases.map(({ vendor }) => vendor))]
  const trustingVendors = trustingOf(vendors)
  const needsDenominations = prices === 'major' || purchases.some(({ price }) => price > basePriceMax(localTokenValue))
  const replayOn = async (network: NetworkFiles): Promise<ReplaySummary> => {
    const grown = await addVendors(network, vendors, trustingVendors, progress)
    const { url, close } = await openNetworkConsole(grown)
    progress(`watch it in the browser: ${url}`)
    try {
      return await unlessAborted(signal, runTrace(purchases, openNetworkClient(grown), options, progress, signal))
    } finally {
      await close()
    }
  }
  // The vendors that a trace adds stay in a running network, where they must not go on taking unchecked tokens.
  const visit = async (network: NetworkFiles): Promise<ReplaySummary> => {
    await checkQuorum(openNetworkClient(network), progress, signal)
    const added = trustingVendors.filter(name => !network.names.vendors.includes(name))
    if (added.length > 0)
      progress(`${added.join(', ')}: no check of tokens during this trace, so that bad ones reach the ledger`)
    try {
      return await replayOn(network)
    } finally {
      await forAll(
        openNetwork(network.dir).vendors.filter(({ name }) => added.includes(name)),
        makeChecking,
      )
    }
  }
  const summary = running
    ? await visit(running)
    : await onScratchNetwork(
        { vendors, trustingVendors, denominations: needsDenominations, declineSpent: false },
        progress,
        signal,
        ({ files }) => replayOn(files),
      )
  finish({ ...summary, isTemporary: !running }, output, running && currencyIn(running.dir))
}
