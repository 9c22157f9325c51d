// Schedules in which much happens during one write. In the others a write takes less time than most messages, so a
// second request hardly ever finds the first one decided and not yet stored. Also those in which wallets' writes fail.
import { Random } from '../../consensus/random.ts'
import type { Action, Fault, Manifest } from '../experiments/file/manifest.ts'
import { isSlowRun, once, withTwists } from './twists.ts'

/** From this seed on, one party's disk is seconds slow, in place of all drawn faults. */
export const slowDisksFrom = 7_500_000
/** From this seed on, all disks are a little slow, on top of the drawn faults and twists. */
export const allDisksFrom = 8_000_000
/** From this seed on, the writes of wallets fail, on top of the drawn faults. */
export const failingWalletsFrom = 8_250_000

const faultsMs = 8_000

/** Calls to the party time out or break, so they are repeated while it writes. It may die before the write is done. */
function withOneSlowDisk(random: Random, plain: Manifest): Manifest {
  const { load, phases } = plain
  const parties = load.channels ? ['bank', 'till', 'till', 'client-1'] : ['bank', 'auditor', 'auditor', 'vendor-1']
  const nodes = [random.pick([...parties, 'validators'])]
  const death = { at: random.between(500, 3_000), lasts: 60, every: 3_000 }
  const ending = random.pick<Action>([
    { action: 'powerLoss', nodes },
    { action: 'killAtBoundary', nodes },
  ])
  const faults: Fault[] = [{ ...once, at: 0, action: 'slowDisk', nodes, by: random.pick([400, 2_000, 7_000]) }]
  if (random.chance(0.5)) faults.push({ ...once, at: 0, action: 'lostCalls', nodes, rate: 0.05 })
  if (random.chance(0.7)) faults.push({ ...death, ...ending })
  // a till can contest a close only if the window outlasts the faults
  const channels = load.channels && { ...load.channels, window: 30_000, lasts: 60_000 }
  return {
    ...plain,
    // tokens that expire during an outage are lost, as documented
    network: { ...plain.network, tokenLife: undefined },
    load: { ...load, rate: 5, probes: 1, channels },
    phases: { ...phases, faults: faultsMs },
    faults,
  }
}

function withFailingWallets(plain: Manifest): Manifest {
  // `oldWallet` needs an open wallet to copy.
  const others = plain.faults.filter(({ action }) => action !== 'oldWallet')
  return { ...plain, faults: [...others, { ...once, at: 0, action: 'failWallets' }] }
}

export function withSlowDisks(seed: number, plain: Manifest): Manifest {
  if (isSlowRun(plain)) return plain
  if (seed >= failingWalletsFrom) return withFailingWallets(plain)
  const random = new Random(seed).fork(102)
  if (seed < allDisksFrom) return withOneSlowDisk(random, plain)
  const twisted = withTwists(seed, plain)
  const slow: Fault = { ...once, at: 0, action: 'slowDisk', nodes: ['all'], by: random.pick([40, 150]) }
  return { ...twisted, faults: [...twisted.faults, slow] }
}
