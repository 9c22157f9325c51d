// Other loads for a drawn schedule. The usual load is some ten small payments a second by users with plenty of money.
// It never fills a record or has an order refused, and each new payment wakes whatever has got stuck.
import { Random } from '../../consensus/random.ts'
import { limits } from '../../proto/limits.ts'
import type { Fault, Manifest } from '../experiments/file/manifest.ts'
import { clientLinksFrom } from './client-links.ts'
import { isLossOfBank, isSlowRun } from './twists.ts'

/** From this seed on, a schedule has one of the first four loads below. From `clientLinksFrom` on, some have the last. */
export const otherLoadsFrom = 3_000_000

/** Payments are so rare that each record has to get through without the help of a later one. */
function sparse(random: Random, manifest: Manifest): Manifest {
  const { load, phases } = manifest
  return {
    ...manifest,
    load: { ...load, rate: random.pick([0.02, 0.1]), probes: 0.1, blockSize: random.pick([1, load.blockSize]) },
    phases: { ...phases, settle: 120_000 },
  }
}

/** Payments up to the largest that parties take, in blocks up to the largest that the ledger takes. */
function large(random: Random, manifest: Manifest): Manifest {
  const { network, load } = manifest
  // such a block would take longer on these links than the rules allow for a verdict
  if (network.kilobytesPerSecond !== undefined) return manifest
  const tokens = random.pick([limits.paymentTokens / 4, limits.paymentTokens])
  return { ...manifest, load: { ...load, rate: 3, probes: 0.5, tokens, blockSize: tokens } }
}

/** Many users, whose orders and returns are at the bank together. */
function crowded(random: Random, manifest: Manifest): Manifest {
  const crowd = { users: random.between(5, 8), rate: 20, stock: 100, returns: 0.5 }
  return { ...manifest, load: { ...manifest.load, ...crowd } }
}

/** Users who order often, and have money only now and then. */
function poor(random: Random, manifest: Manifest): Manifest {
  const { load, faults } = manifest
  // A bank that lost its store would need its operator to book the debits and deposits again.
  if (faults.some(isLossOfBank)) return manifest
  const every = random.pick([300, 800])
  const emptying: Fault = { at: random.below(300), lasts: every / 2, every, action: 'emptyAccounts' }
  return { ...manifest, load: { ...load, stock: 100 }, faults: [...faults, emptying] }
}

/** Forged tokens, each of another publication: a queue has more groups than a record holds, long before it reaches W. */
function forged(random: Random, manifest: Manifest): Manifest {
  const { network, load } = manifest
  if (network.kilobytesPerSecond !== undefined) return manifest
  const tokens = limits.blockGroups - 1
  const sizes = { tokens, forgeries: tokens, blockSize: random.between(tokens, limits.paymentTokens) }
  return { ...manifest, load: { ...load, ...sizes, rate: 8, probes: 0.5, cheats: { ...load.cheats, forged: 0.4 } } }
}

export function withOtherLoad(seed: number, manifest: Manifest): Manifest {
  if (seed < otherLoadsFrom || isSlowRun(manifest)) return manifest
  const random = new Random(seed).fork(91)
  if (seed >= clientLinksFrom) return seed % 7 === 0 ? forged(random, manifest) : manifest
  return random.pick([sparse, large, crowded, poor])(random, manifest)
}
