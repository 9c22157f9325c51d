// Measures payments per second in one channel, from a wallet in this process to a vendor of a local network.
import { payIn } from '../../cli/channel/paying.ts'
import { rounded } from '../../cli/terminal/statistics.ts'
import { WalletChannels } from '../../node/extensions/channels/buyer/wallet-channels.ts'
import { MupibError } from '../../proto/errors.ts'
import { limits } from '../../proto/limits.ts'
import { openNetworkClient, openUser } from '../load/network-client.ts'
import { restartActor } from '../network/control.ts'
import { type Actor, actorNamed, editConfig } from '../network/folders.ts'
import { onScratchNetwork, type Progress } from '../network/network.ts'
import { cpuCounter } from '../network/process-table.ts'
import type { BenchOptions, BenchRow } from './row.ts'

/** One vendor per measurement. `ahead`: units paid before they are served. */
const tills = [
  { name: 'careful', ahead: 1, lockBatch: 1, way: 'locks checked before serving, 1 unit ahead' },
  { name: 'modest', ahead: 4, lockBatch: 1, way: 'locks checked before serving, up to 4 units ahead' },
  { name: 'pipelined', ahead: 64, lockBatch: 1, way: 'locks checked before serving, up to 64 units ahead' },
  { name: 'quick', ahead: 64, lockBatch: 64, way: 'locks checked by 64, up to 64 units ahead' },
] as const
const expiresInMs = 86_400_000
const payments = limits.channelPayments
/** Leaves most of the channel to the measurement. */
const warmUpPaymentsMax = payments / 8

/** Restarts a vendor with a new `lockBatch`, the number of locks that it checks together. Returns the process id. */
async function restartWith(till: Actor, lockBatch: number): Promise<number> {
  editConfig<{ channels: object }>(till.configFile, ({ channels }) => ({ channels: { ...channels, lockBatch } }))
  return (await restartActor(till)).run.pid
}

/** Returns payments per second and the CPU time of both sides, measuring each way to pay for an equal part of the time. */
export function benchChannel(
  { seconds, warmUp }: BenchOptions,
  progress: Progress,
  signal: AbortSignal,
): Promise<BenchRow[]> {
  const vendors = tills.map(({ name }) => name)
  return onScratchNetwork({ validators: 1, vendors }, progress, signal, async network => {
    const ending = new AbortController()
    try {
      const home = await openUser(openNetworkClient(network.files), 'client', BigInt(tills.length * payments))
      const rows: BenchRow[] = []
      for (const { name, ahead, lockBatch, way } of tills) {
        const pid = await restartWith(actorNamed(network.files, name), lockBatch)
        const channels = await WalletChannels.open(home, ending.signal)
        const { channel } = await channels.open({ vendor: name, payments, suite: 'schnorr', expiresInMs })
        progress(`paying for ${rounded(seconds / tills.length)} s after the warm-up: ${way}`)
        const options = { count: undefined, rate: undefined, seconds: seconds / tills.length, ahead, out: undefined }
        if (warmUp > 0)
          await payIn(channels, channel, { ...options, count: warmUpPaymentsMax, seconds: warmUp }, signal, () => {})
        signal.throwIfAborted()
        const [tillCpu, clientBefore] = [cpuCounter(name, pid), process.cpuUsage()]
        const paid = await payIn(channels, channel, options, signal, () => {})
        const { user, system } = process.cpuUsage(clientBefore)
        const vendorMs = (tillCpu() * 1_000) / paid.served
        await channels.close()
        signal.throwIfAborted()
        if (paid.ended !== null) throw new MupibError('refused', `the payments ended early: ${paid.ended}`)
        const cpu = `client ${rounded((user + system) / 1_000 / paid.served, 2)}, vendor ${rounded(vendorMs, 2)}`
        rows.push({
          operation: `payments of one channel, ${way}`,
          value: Math.round(paid.perSecond),
          unit: 'payments/s',
          detail: `${paid.served} payments in ${paid.seconds} s, p50 ${paid.p50Ms} ms; processor ms for each: ${cpu}`,
        })
      }
      return rows
    } finally {
      ending.abort()
    }
  })
}
