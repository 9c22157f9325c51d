// Bugs in pruning and in the restore of snapshots.
import { bug, change, type PlantedBug } from './change.ts'

export const pruningBugs: readonly PlantedBug[] = [
  bug(
    'pruned-too-early',
    'pruning forgets that outages extend the life of tokens',
    change(
      'node/ledger/pruning.ts',
      'horizon.runningTime + outageMs > expiry',
      '(horizon.runningTime + outageMs > expiry || (horizon.time > expiry && BUG))',
    ),
  ),
  bug(
    'omission-unchecked',
    'a restore takes a missing row of a live decision for a pruned one',
    change(
      'node/validator/snapshots/kept.ts',
      'if (this.#isLive(decision)) continue',
      'if (this.#isLive(decision) && !BUG) continue',
    ),
  ),
  bug(
    'pruned-as-unknown',
    'a validator treats a pruned record as one that was never decided',
    change(
      'node/validator/replica/chain-store.ts',
      'return this.#database.has(answerKey(record))',
      'return this.#database.has(answerKey(record)) && !(this.isPruned(record) && BUG)',
    ),
  ),
]
