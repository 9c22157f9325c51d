// Measures the processor time and the memory of commands and services, for benchmarks on Linux.
import * as fs from 'node:fs'
import { fileURLToPath } from 'node:url'

export const program = fileURLToPath(new URL('../../../mupib.js', import.meta.url))
/** For `--import`: has a process print its use of processor and memory on stderr when it ends. */
export const reportUsage =
  'data:text/javascript,process.on("exit",()=>console.error(JSON.stringify(process.resourceUsage())))'

/** Returns a process's time on the processor in seconds, and its peak memory in MiB. */
export function usageOf(pid: number): { seconds: number; peakMiB: number } {
  const [user, system] = fs.readFileSync(`/proc/${pid}/stat`, 'utf8').split(') ')[1]!.split(' ').slice(11, 13)
  const peak = /VmHWM:\s+(\d+)/.exec(fs.readFileSync(`/proc/${pid}/status`, 'utf8'))![1]
  return { seconds: (Number(user) + Number(system)) / 100, peakMiB: Math.round(Number(peak) / 1024) }
}
