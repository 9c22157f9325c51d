// Rule 8d: when a validator that has lost votes may sign again. It resembles the recovery of Viewstamped Replication.
//
// The votes that others hold of the lost key are no bound, because the newest may still be under way. But the validator
// had entered its last view by a certificate, so q − 1 others had voted in the view before. If q − 1 others now report how
// far they have voted themselves, the two groups share f validators. The rejoining one counts among the faulty, so one of
// those f is honest. Once a view beyond that report is final, no lost vote is of an undecided view.
//
// A report counts only once a later view is final here, so a liar that names a huge view is merely left out. Reports are
// not stored: each start asks anew, and so does the core of each epoch.
//
// Limit: The other validators must be a quorum without the rejoining one. If they are not, an operator can let it rejoin
// `anyway`. It may then contradict a lost vote, and counts as faulty for the rest of the epoch.
//
// Limit: A validator that replays earlier epochs counts as faulty in each, until it has that epoch's seal. Where f of the
// keys already lie, retired ones included, it should start from a snapshot.
import { type Core, finalView } from './state.ts'

/**
 * Answers a rejoining validator with a view beyond which this one has not voted. A validator that may not sign gives no
 * report, because it may have lost votes itself.
 */
export function viewToReport(core: Core): number | undefined {
  if (core.signing !== 'may') return undefined
  const own = core.rounds.get(core.view)?.own
  return own?.notarize || own?.nullify ? core.view : core.view - 1
}

/** Returns whether this node asks the others for their views. */
export const needsViews = (core: Core): boolean => core.signing === 'suspended' && core.rejoin && !core.anyway

/** Keeps the first report of each other validator. */
export function takeReportedView(core: Core, from: number, view: number): void {
  if (from < core.config.validators && from !== core.config.self) core.reportedViews.getOrInsert(from, view)
}

/**
 * Returns whether a suspended node may sign again. The caller has waited for the reports of held votes (8a). `lostView` is
 * the newest view in which those show a lost vote, or 0.
 */
export function mayRejoin(core: Core, lostView: number): boolean {
  if (!core.rejoin) return false
  // The others may be unable to leave `lostView` without another vote of this node.
  if (core.anyway) return core.view >= lostView
  const final = finalView(core)
  const passed = [...core.reportedViews.values()].filter(view => view < final)
  return passed.length >= core.quorum - 1 && (lostView === 0 || final > lostView)
}

/**
 * Returns whether a node that has rejoined may forget that it was suspended. An epoch's only validator has needed no
 * report, and may be replaying an epoch that has ended. So it stays marked for later ones until it has decided a block itself.
 */
export const hasRejoined = (core: Core): boolean =>
  core.signing === 'may' && (core.config.validators > 1 || finalView(core) >= core.firstSigned)
