// What starts simulations, in the simulated build, which simulates nothing itself.
import { MupibError } from '../../../proto/errors.ts'

export function simulatedEngine(): never {
  throw new MupibError('bug', 'a simulated process runs no simulations')
}

export const runSearch = (): never => simulatedEngine()
