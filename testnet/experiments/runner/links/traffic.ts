// Counts what validators send to each other. This is the version for real processes, which reads their metrics;
// testnet/simulated/replaced/ has the simulated one.
import { getText } from '../../../../node/platform/http/exchange.ts'
import { pause } from '../../../shared/waiting.ts'
import type { Traffic } from '../../history.ts'
import type { Supervisor } from '../supervisor.ts'

/** A validator that is killed takes with it what it has counted since the last reading. */
const readEveryMs = 1_000
const counterLine = /^mupib_sent_(messages|bytes)_total\{kind="(\w+)"\} (\S+)$/gm

/** Counts from now until `ending` aborts, and then gives the totals of all validators to `onEnd`. */
export function countTraffic(supervisor: Supervisor, ending: AbortSignal, onEnd: (traffic: Traffic) => void): void {
  const totals: Record<string, { messages: number; bytes: number }> = {}
  /** The last value of each counter, by process. A restarted validator is a new process, and counts from zero. */
  const last = new Map<string, number>()
  const read = async (name: string, isFirst: boolean): Promise<void> => {
    const pid = supervisor.pid(name)
    if (pid === undefined) return
    const page = await getText('/metrics', supervisor.http(name), readEveryMs).catch(() => '')
    for (const [, unit, kind, text] of page.matchAll(counterLine)) {
      const [key, value] = [`${pid} ${unit} ${kind}`, Number(text)]
      totals[kind!] ??= { messages: 0, bytes: 0 }
      if (!isFirst) totals[kind!]![unit as 'messages' | 'bytes'] += Math.max(0, value - (last.get(key) ?? 0))
      last.set(key, value)
    }
  }
  const readAll = (isFirst: boolean) => Promise.all(supervisor.validators.map(name => read(name, isFirst)))
  const count = async (): Promise<void> => {
    await readAll(true)
    do {
      await pause(readEveryMs, ending)
      await readAll(false)
    } while (!ending.aborted)
    onEnd(totals)
  }
  void count()
}
