// The simulated engine: the one for real processes, and all that it starts, in a simulated world of its own.
import { MupibError } from '../../proto/errors.ts'
import { loadSimulated } from '../simulated/build.ts'
import type { Engine } from './engine.ts'

/** Runs an experiment. The same manifest and seed give the same history and trace hash everywhere. Throws as the other engine. */
export const simulatedEngine: Engine = async (manifest, options) => {
  const { runSimulated } = await loadSimulated<typeof import('../simulated/experiment.ts')>(
    'testnet/simulated/experiment.ts',
  )
  return runSimulated(manifest, options).catch((error: MupibError) => {
    // the simulated world has its own copy of every class
    if (error.name !== 'MupibError') throw error
    throw new MupibError(error.code, error.message, { ...error.toJSON(), cause: error })
  })
}
