// All checkers, in the order of their rules. I13 needs two runs of one seed, so `check` leaves it to `sameTrace`.
import type { Checker, Finding, Run } from '../history.ts'
import { acknowledgedSurvive } from './acknowledged.ts'
import { agreement } from './agreement.ts'
import { boundedUnderFlood } from './bounds.ts'
import { channelsFair } from './channels.ts'
import { damageNeverServed } from './damage.ts'
import { signersEntitled } from './entitled.ts'
import { epochsFollow, prunedEqualArchives } from './epochs.ts'
import { recoversAfterHealing } from './healing.ts'
import { brief, Inquiry } from './inquiry.ts'
import { spendsLinearizable } from './linearizability.ts'
import { moneyBalances } from './money.ts'
import { repeatedOnce } from './repeats.ts'
import { crashedEqualOthers, equalStateRoots } from './stores.ts'
import { tokensOnce } from './tokens-once.ts'
import { votesOnce } from './votes.ts'

const checkers: readonly Checker[] = [
  agreement,
  tokensOnce,
  acknowledgedSurvive,
  crashedEqualOthers,
  equalStateRoots,
  moneyBalances,
  votesOnce,
  signersEntitled,
  recoversAfterHealing,
  damageNeverServed,
  repeatedOnce,
  boundedUnderFlood,
  epochsFollow,
  prunedEqualArchives,
  spendsLinearizable,
  channelsFair,
]

/** Checks a run against every rule. */
export const check = (run: Run): Finding[] => checkers.map(checker => checker(run))

// I13: the same seed gives the same trace hash. This takes two runs, so the caller passes in their hashes.

/** Idle with fewer than two hashes. */
export function sameTrace(hashes: readonly (string | undefined)[]): Finding {
  const inquiry = new Inquiry('I13')
  const known = hashes.filter(hash => hash !== undefined)
  const [first] = known
  for (const hash of known.slice(1)) {
    inquiry.checked += 1
    if (hash !== first) inquiry.broken(`${brief(first!)} the first time, ${brief(hash)} when it was repeated`)
  }
  if (first !== undefined) inquiry.restsOn(`${known.length} runs, all ${brief(first)}`)
  return inquiry.finding()
}
