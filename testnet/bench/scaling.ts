// What more validators cost: tokens per second and processor time by the number of validators.
import type { Progress } from '../network/network.ts'
import type { BenchOptions, BenchRow } from './row.ts'
import { benchThroughput } from './throughput.ts'

const sizes = [4, 7, 13]

/** Rows: tokens finalized per second by networks of several sizes that share the machine. */
export async function benchScaling(
  options: BenchOptions,
  progress: Progress,
  signal: AbortSignal,
): Promise<BenchRow[]> {
  const rows: BenchRow[] = []
  for (const validators of sizes) {
    progress(`${validators} validators`)
    const [rate] = await benchThroughput({ ...options, validators }, progress, signal)
    const place = { quantity: 'Throughput', system: 'mupib', varied: 'validators', x: validators }
    rows.push({ ...rate!, place, operation: `${rate!.operation}, ${validators} validators` })
  }
  return rows
}
