// RESTORE_SEEDS=1-100 tries more histories.
import { expect, it } from 'vitest'
import { restoreAtRandom } from './testing/restores.ts'
import { bankWithRealAccount } from './testing/world.ts'

const [firstSeed, lastSeed = firstSeed] = (process.env.RESTORE_SEEDS ?? '1-3').split('-').map(Number)
const seeds = Array.from({ length: lastSeed - firstSeed + 1 }, (_, at) => firstSeed + at)

it.for(seeds)(
  'old copies get their imports, payouts, IBANs and decisions back, with seed %i',
  { timeout: 120_000 },
  async seed => {
    const world = await bankWithRealAccount()
    const noticed = await restoreAtRandom(world, seed, world.backUp)
    // A copy may be as new as the store, but not in the seeds that always run.
    if (!process.env.RESTORE_SEEDS) expect(noticed).toBeGreaterThan(0)
  },
)
