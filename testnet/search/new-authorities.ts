// Schedules in which governors replace the authority, once or twice, with or without a cut-off. The usual faults go on
// meanwhile, and on odd seeds the bank also goes back to an earlier copy of its store.
import { Random } from '../../consensus/random.ts'
import type { Fault, Manifest } from '../experiments/file/manifest.ts'
import { withRestoredBank } from './restored-banks.ts'
import { isSlowRun, once, withTimeToRecover } from './twists.ts'

/** From this seed on, schedules have `withNewAuthority` in place of the twists. */
export const newAuthoritiesFrom = 8_900_000

export function withNewAuthority(seed: number, plain: Manifest): Manifest {
  if (isSlowRun(plain)) return plain
  const random = new Random(seed).fork(112)
  // A round needs its bank, and a charter needs a member to submit it.
  const faults = plain.faults.filter(fault => fault.action !== 'revoke' || !/^(bank|auditor)/.test(fault.member))
  const manifest =
    seed % 2 === 1 ? withRestoredBank(seed, { ...plain, faults }) : withTimeToRecover({ ...plain, faults })
  const replacements = Array.from({ length: random.pick([1, 1, 2]) }, (): Fault => {
    // A lost register and a lost store would be two disasters.
    const [cutOff, lost] = [random.chance(0.5), seed % 2 === 0 && random.chance(0.3)]
    return { ...once, at: random.below(manifest.phases.faults), action: 'replaceAuthority', cutOff, lost }
  })
  return { ...manifest, faults: [...manifest.faults, ...replacements] }
}
