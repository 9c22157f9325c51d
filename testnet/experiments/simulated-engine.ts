// The simulated engine: the one for real processes, and all that it starts, in a simulated world of its own.
import { loadSimulated } from '../simulated/build.ts'
import type { Engine } from './engine.ts'

/** Runs an experiment. The same manifest and seed give the same history and trace hash everywhere. Throws as the other engine. */
export const simulatedEngine: Engine = async (manifest, options) => {
  const { runSimulated } = await loadSimulated<typeof import('../simulated/experiment.ts')>(
    'testnet/simulated/experiment.ts',
  )
  return runSimulated(manifest, options)
}
