// The rules that a search holds a run against: those of every experiment, and more that rely on how schedules are drawn.
//
// These mistakes break no rule, so a search does not find them:
// - needless waits, the age of a final block, blocks that a validator keeps for ever, and work that grows with a
//   backlog;
// - a process that the system kills, or that exits with another code than those for bugs and stores, since it is simply
//   restarted;
// - a wrong balance of a cheat, of a user with an open order, or of one who restored a wallet while tokens expire;
// - a ledger that refuses all records of the probes, and none of the auditors;
// - anything that stays open after a bank or an auditor is revoked for good. That auditor's books and that bank's
//   tokens are not counted;
// - a bank that confirms a transfer or a redemption before writing it, unless an auditor that has lost no store answers
//   within 100 ms when the bank starts again, and no key is stolen. Deposits are checked only beside `bookByHand`.
import { check } from '../../experiments/checkers/index.ts'
import type { Finding, Run } from '../../experiments/history.ts'
import { moneyCheckers } from './money.ts'
import { progressCheckers } from './progress.ts'
import { storeCheckers } from './stores.ts'

const checkers = [...moneyCheckers, ...storeCheckers, ...progressCheckers]

/** Holds a run against every rule. */
export const checkWhole = (run: Run): Finding[] => [...check(run), ...checkers.map(checker => checker(run))]
