// Seeded pseudo-random numbers for traces, loads and faults. Not for keys.
import { Random } from '../../consensus/random.ts'

/** Seeds the generator in the way of stored traces and reports, so that their seeds give the same numbers again. */
export class SeededRandom extends Random {
  constructor(seed: number) {
    super(seed >>> 0, 0)
  }
}
