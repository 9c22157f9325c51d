// `mupib vendor paywall` as a process of its own, which ends with this one.
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, readFileSync } from 'node:fs'
import { createInterface } from 'node:readline'
import { MupibError } from '../../../proto/errors.ts'
import { programFile } from '../../shared/run-program.ts'

export interface PaywallProcess {
  readonly url: string
  readonly process: ChildProcess
  /** Sends the signal, and returns the exit code. */
  stop(signal?: NodeJS.Signals): Promise<number | null>
}

const lifeline = new URL('../../network/lifeline.js', import.meta.url).href

/**
 * Starts a paywall with these options, and resolves once it listens. If it exits first, throws `refused` with its
 * stderr.
 */
export async function startPaywall(options: readonly string[]): Promise<PaywallProcess> {
  const child = spawn(process.execPath, ['--import', lifeline, programFile, 'vendor', 'paywall', ...options], {
    stdio: ['pipe', 'ignore', 'pipe'],
  })
  const ended = once(child, 'close').then(([exitCode]) => exitCode as number | null)
  const said: string[] = []
  const url = await new Promise<string>((resolve, reject) => {
    createInterface({ input: child.stderr }).on('line', line => {
      said.push(line)
      const found = /answers at (\S+)/.exec(line)
      if (found) resolve(found[1]!)
    })
    ended.then(() => reject(new MupibError('refused', `the paywall has ended: ${said.join('\n')}`)), reject)
  })
  const stop = (signal: NodeJS.Signals = 'SIGTERM'): Promise<number | null> => {
    child.kill(signal)
    return ended
  }
  return { url, process: child, stop }
}

/** Returns a process's resident memory in MiB, without the files of its store that the system has mapped; NaN without /proc. */
export function ownMemory(pid: number): number {
  const file = `/proc/${pid}/status`
  return existsSync(file) ? Number(/^RssAnon:\s*(\d+)/m.exec(readFileSync(file, 'utf8'))?.[1]) / 1024 : Number.NaN
}
