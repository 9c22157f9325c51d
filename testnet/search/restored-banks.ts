// Schedules in which the bank goes back to an earlier copy of its store, or to none, while its operator books by hand and
// vendors refund. The run starts it plainly, and with `--recover` only after `store_behind`. Nobody repeats a confirmed booking.
import { Random } from '../../consensus/random.ts'
import { type Fault, isLossOf, type Manifest } from '../experiments/file/manifest.ts'
import { isSlowRun, once, onceEach, withTimeToRecover } from './twists.ts'

/** From this seed on, schedules have `withRestoredBank` in place of the twists. */
export const banksRestoredFrom = 8_750_000

/** The time from one loss to the next, in milliseconds. The second copy may be made while the bank recovers. */
const roundMs = 3_500

export function withRestoredBank(seed: number, plain: Manifest): Manifest {
  if (isSlowRun(plain)) return plain
  const random = new Random(seed).fork(101)
  const others = plain.faults.filter(
    fault =>
      fault.action !== 'oldWallet' &&
      !['bank', 'auditor', 'auditor-2', 'vendor-1', 'till'].some(party => isLossOf(party, fault)),
  )
  const rounds = random.pick([1, 1, 2])
  const losses = Array.from({ length: rounds }, (_, round): Fault[] => {
    const at = round * roundMs + random.between(300, roundMs - 1_000)
    const action = random.chance(0.15) ? 'wipe' : 'oldSnapshot'
    const loss: Fault = { at, lasts: random.pick([60, 800]), every: undefined, action, nodes: ['bank'], rejoin: true }
    // Without a newer copy, the bank gets that of the round before, or of the warm-up.
    const copy: Fault = { ...once, at: random.between(round * roundMs, at - 1), action: 'copyStore', nodes: ['bank'] }
    return random.chance(0.75) ? [copy, loss] : [loss]
  })
  const faultsMs = Math.max(plain.phases.faults, rounds * roundMs)
  const booking: Fault = { at: 0, lasts: faultsMs, every: undefined, action: 'bookByHand' }
  const rekeying: Fault[] = random.chance(0.15)
    ? [{ ...once, at: random.below(faultsMs), action: 'admit', member: 'bank' }]
    : []
  return withTimeToRecover({
    ...plain,
    load: { ...plain.load, refunds: random.pick([0, 0.3, 0.3]) },
    phases: { ...plain.phases, faults: faultsMs },
    faults: [...onceEach(others, plain.phases.faults), booking, booking, ...rekeying, ...losses.flat()],
  })
}
