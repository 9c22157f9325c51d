// A client of channels as a process that may be killed at any moment: `testnet channel-client --dir WALLET-FOLDER`. One
// file in its folder holds its instructions; it appends its observations to another, one per line.
import * as fs from 'node:fs'
import * as path from 'node:path'
import { readJson } from '../../../../node/platform/runtime/files.ts'
import { aborted, interruptible } from '../../../../node/platform/runtime/interrupt.ts'
import { removeRunFile, writeRunFile } from '../../../../node/platform/runtime/run-file.ts'
import { openWalletHome } from '../../../../node/wallet/home.ts'
import { type ChannelOrder, type ChannelSeen, ChannelShopper } from './channel-shopper.ts'

/** An observation with its time, in milliseconds since 1970. */
export type SeenLine = { readonly time: number } & ChannelSeen

export const orderFileOf = (folder: string): string => path.join(folder, 'channels.json')
export const seenFileOf = (folder: string): string => path.join(folder, 'seen.jsonl')

/** Runs the channels of the wallet in this folder, then waits for SIGINT or SIGTERM. */
export function runChannelClient(folder: string): Promise<void> {
  return interruptible(async signal => {
    const runFile = path.join(folder, 'run.json')
    const order = readJson(orderFileOf(folder), 'bad_config') as ChannelOrder
    const see = (seen: ChannelSeen): void =>
      fs.appendFileSync(seenFileOf(folder), `${JSON.stringify({ time: Date.now(), ...seen })}\n`)
    const home = openWalletHome(folder)
    const run = { pid: process.pid, startedAt: new Date().toISOString(), peerId: '', multiaddrs: [], http: '' }
    writeRunFile(runFile, run)
    try {
      await new ChannelShopper(home, order, see, signal).run()
      await aborted(signal)
    } catch (error) {
      // An interrupt is no error: the next start resumes the channels.
      if (!signal.aborted) throw error
    } finally {
      removeRunFile(runFile)
    }
  })
}
