// The rules that a search holds a run against: those of every experiment, and more that rely on how schedules are drawn.
import { check } from '../../experiments/checkers/index.ts'
import type { Finding, Run } from '../../experiments/history.ts'
import { moneyCheckers } from './money.ts'
import { progressCheckers } from './progress.ts'
import { storeCheckers } from './stores.ts'

const checkers = [...moneyCheckers, ...storeCheckers, ...progressCheckers]

/** Holds a run against every rule. */
export const checkWhole = (run: Run): Finding[] => [...check(run), ...checkers.map(checker => checker(run))]
