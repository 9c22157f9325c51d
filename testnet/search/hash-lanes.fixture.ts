// Runs one schedule twice in a new process, and prints its trace and how often the kernel of the hash lanes ran.
import { runWholeSchedule } from './whole-system.ts'

const platform = Reflect.get(globalThis, 'WebAssembly')
const { Instance } = platform
let kernelRuns = 0

platform.Instance = function counted(...parts: unknown[]): object {
  const instance = new Instance(...parts)
  const { compress, memory } = instance.exports
  if (!compress) return instance
  const counting = (from: number, to: number): void => {
    kernelRuns++
    compress(from, to)
  }
  return { exports: { compress: counting, memory } }
}

async function run(): Promise<object> {
  kernelRuns = 0
  const { outcome, traceHash } = await runWholeSchedule(1)
  return { outcome, traceHash, kernelRuns }
}

console.log(JSON.stringify([await run(), await run()]))
