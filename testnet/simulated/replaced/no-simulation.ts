// Stubs for the modules that start simulations. A simulated process cannot start another simulation.
import { MupibError } from '../../../proto/errors.ts'

export function simulatedEngine(): never {
  throw new MupibError('bug', 'a simulated process runs no simulations')
}

export { simulatedEngine as runAlone, simulatedEngine as runSearch, simulatedEngine as runWanted }
