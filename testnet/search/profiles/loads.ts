// Fault profiles that change the load. The usual load is some ten small payments a second by users with plenty of money.
// It never fills a record or has an order refused, and each new payment wakes whatever has got stuck.
import type { Random } from '../../../consensus/random.ts'
import { limits } from '../../../proto/limits.ts'
import type { Fault, Manifest } from '../../experiments/file/manifest.ts'
import { isLossOfBank } from './usual.ts'

export const withOtherLoad = (random: Random, manifest: Manifest): Manifest =>
  random.pick([rare, large, crowded, poor])(random, manifest)

/** Payments are so rare that each record has to get through without the help of a later one. */
function rare(random: Random, manifest: Manifest): Manifest {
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
export function withForgedGroups(random: Random, manifest: Manifest): Manifest {
  const { network, load } = manifest
  if (network.kilobytesPerSecond !== undefined) return manifest
  const tokens = limits.blockGroups - 1
  const sizes = { tokens, forgeries: tokens, blockSize: random.between(tokens, limits.paymentTokens) }
  return { ...manifest, load: { ...load, ...sizes, rate: 8, probes: 0.5, cheats: { ...load.cheats, forged: 0.4 } } }
}

/** Vendors sign refusals, and present the payments all the same. */
export function withSwindlers(_random: Random, manifest: Manifest): Manifest {
  // An auditor that has lost its store needs vendors to show what it had approved, and a swindler does not.
  const isLoss = (fault: Fault): boolean =>
    fault.action === 'oldSnapshot' || (fault.action === 'wipe' && fault.nodes.includes('auditor'))
  return manifest.faults.some(isLoss) ? manifest : { ...manifest, load: { ...manifest.load, swindles: 0.3 } }
}

/** Most banks issue larger tokens, and most vendors refund some purchases. */
export function withDenominations(random: Random, manifest: Manifest): Manifest {
  const money = { denominations: random.chance(0.8), refunds: random.pick([0, 0.1, 0.3, 0.3]) }
  return { ...manifest, load: { ...manifest.load, ...money } }
}

/** Several clients have channels at once, and one may die repeatedly. The till loses calls from time to time. */
export function withManyChannels(random: Random, manifest: Manifest): Manifest {
  const { load, faults } = manifest
  if (!load.channels) return manifest
  const channels = { ...load.channels, count: random.between(3, 6) }
  const flaky = { at: random.below(400), lasts: random.pick([200, 300]), every: 500, rate: random.pick([0.3, 0.5]) }
  const added: Fault[] = [{ ...flaky, action: 'lostCalls', nodes: ['till'] }]
  if (random.chance(0.5))
    added.push({ at: random.below(400), lasts: 60, every: 700, action: 'killAtBoundary', nodes: ['client-2'] })
  return { ...manifest, load: { ...load, channels }, faults: [...faults, ...added] }
}

/**
 * A client closes its channel at an old payment. Meanwhile many other clients give the till more locks to check than it can
 * within the dispute window.
 */
export function withBusyTill(random: Random, manifest: Manifest): Manifest {
  const { network, load } = manifest
  if (!load.channels) return manifest
  const cheat = random.pick([
    { client: 'closes-old', suite: 'bls', ahead: 12, payments: 12 },
    { client: 'stretches-turns', suite: 'xor', ahead: 64, payments: 64 },
  ] as const)
  const crowded = { ...cheat, vendor: 'honest', crowd: random.between(40, 48), each: 1, rate: 100 } as const
  return {
    ...manifest,
    // Computing takes time here, and each process has a processor of its own.
    network: { ...network, processors: 64 },
    load: { ...load, channels: { ...load.channels, ...crowded, window: 15_000, lasts: 70_000 } },
  }
}
