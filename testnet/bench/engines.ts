// Checks how realistic the simulator's timing is, by running one fault-free experiment on both engines with growing
// numbers of validators.
import { availableParallelism } from 'node:os'
import { percentile, rounded } from '../../cli/terminal/statistics.ts'
import { eventsOf } from '../experiments/checkers/inquiry.ts'
import { manifestSchema } from '../experiments/file/manifest.ts'
import { realEngine } from '../experiments/runner/engine.ts'
import { simulatedEngine } from '../experiments/simulated-engine.ts'
import type { Progress } from '../network/network.ts'
import { inScratch } from '../network/scratch.ts'
import type { BenchRow } from './row.ts'

const sizes = [4, 7, 10, 13]

/** Rows: the median time to a verdict, simulated and real, by the number of validators that share the machine. */
export async function benchEngines(seconds: number, progress: Progress, signal: AbortSignal): Promise<BenchRow[]> {
  const rows: BenchRow[] = []
  for (const validators of sizes) {
    const manifest = manifestSchema.parse({
      name: 'engines',
      title: 'Both engines',
      network: { validators, processors: availableParallelism() },
      load: { rate: 10, blockSize: 8 },
      phases: { faults: `${seconds}s` },
    })
    for (const [system, engine] of Object.entries({ simulated: simulatedEngine, real: realEngine })) {
      progress(`${validators} validators, ${system}`)
      const run = await inScratch('bench', folder => engine(manifest, { seed: 1, folder, progress: () => {}, signal }))
      const latenciesMs = [...eventsOf(run, 'verdict')].map(({ latencyMs }) => latencyMs)
      rows.push({
        operation: `verdict, p50, ${validators} validators, ${system}`,
        value: rounded(percentile(latenciesMs, 0.5) ?? Number.NaN),
        unit: 'ms',
        detail: `${latenciesMs.length} verdicts`,
        place: { quantity: 'Median time to a verdict', system, varied: 'validators', x: validators },
      })
    }
  }
  return rows
}
