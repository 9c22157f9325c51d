// The simulated engine: runs the engine for real processes, and every process that it starts, on a simulated machine.
import { MupibError } from '../../proto/errors.ts'
import { keepCompiledCode, loadSimulated } from '../simulated/build.ts'
import type { Engine, SimulatedBuild } from './engine.ts'

/** Runs an experiment. The same manifest and seed give the same history and trace hash everywhere. Throws as the other engine. */
export const simulatedEngine: Engine = async (manifest, options) => {
  const { runSimulated } = await loadSimulated<SimulatedBuild>('testnet/simulated/experiment.ts')
  const run = await runSimulated(manifest, options).catch((error: MupibError) => {
    // The simulation's bundle has its own copy of `MupibError`, so convert the error for `instanceof` to work.
    if (error.name !== 'MupibError') throw error
    throw new MupibError(error.code, error.message, { ...error.toJSON(), cause: error })
  })
  keepCompiledCode()
  return run
}
