// Why the guarantees hold. The invariant is true at first, every step keeps it true, and it implies them by way of the
// lemmas. Nothing here has to be believed: a mistake would only make the proof fail.
import { and, type Bool, eq, implies, le, lt, type Num, type NumSet, next, not, or, previous } from './logic.ts'
import {
  allPairs,
  areRivals,
  atLeastWithLiars,
  hasFewerLiarsThan,
  isCommitted,
  isFinalized,
  isNotarized,
  isNullified,
  isOneChain,
  neverContradicts,
  type Validator,
  type World,
} from './model.ts'

/** The proof can also speak of all views. */
export interface SymbolicWorld extends World {
  allViews(holds: NumSet): Bool
}

const someBlock = (w: World, holds: NumSet): Bool => not(w.allBlocks(block => not(holds(block))))

export function invariant(w: SymbolicWorld, v: Validator): Record<string, Bool> {
  const isNear = (view: Num, other: Validator): Bool => le(view, next(other.newest))
  const isWitness = (other: Validator, from: number): Bool =>
    and(other !== v, isNear(v.lostUpTo, other), not(v.hasReport(from, previous(v.lostUpTo))))
  const staysTrue = (from: number): Bool =>
    w.allViews(a => w.allViews(b => implies(and(v.hasReport(from, a), le(a, b)), v.hasReport(from, b))))
  const hasRival = (block: Num): Bool => someBlock(w, rival => and(areRivals(w, block, rival), isNotarized(w, rival)))
  return {
    liars: hasFewerLiarsThan(w, w.faults + 1),
    // It has not voted beyond its newest view.
    newest: and(
      le(0, v.newest),
      w.allViews(view => implies(v.nullified(view), le(view, v.newest))),
      w.allBlocks(block => implies(or(v.notarized(block), v.finalized(block)), le(w.viewOf(block), v.newest))),
    ),
    finalizes: w.allBlocks(block => implies(v.finalized(block), isNotarized(w, block))),
    consistent: neverContradicts(w, v),
    // A block that it votes for passes over no block that can become final.
    passes: allPairs(w, (passed, block) =>
      implies(
        and(v.notarized(block), lt(w.viewOf(passed), w.viewOf(block)), not(w.isAncestor(passed, block))),
        or(isNullified(w, w.viewOf(passed)), hasRival(passed)),
      ),
    ),
    // Nor does it descend from a closing block with records.
    closing: allPairs(w, (closing, block) =>
      implies(and(v.notarized(block), w.isAncestor(closing, block), w.isClosing(closing)), not(w.hasRecords(closing))),
    ),
    commits: and(
      v.committed(0),
      v.committed(v.tip),
      w.allBlocks(block =>
        implies(
          and(v.committed(block), not(eq(block, 0))),
          not(w.isClosing(block)),
          someBlock(w, final => and(isFinalized(w, final), w.isAncestor(block, final))),
        ),
      ),
    ),
    // A quorum has voted in the view before its newest one, or later.
    near: atLeastWithLiars(w, w.quorum, other => isNear(v.newest, other)),
    // It is silent from a loss until all its lost votes are of decided views.
    lost: and(
      implies(not(v.isSuspended), le(v.lostUpTo, w.viewOf(v.tip))),
      implies(v.isSuspended, le(v.newest, v.lostUpTo)),
    ),
    reports: and(...w.validators.map((_, from) => staysTrue(from))),
    // q − 1 others had come near its lost votes, so their reports cannot let it rejoin too early.
    witnesses: implies(v.isSuspended, atLeastWithLiars(w, w.quorum - 1, isWitness)),
    // To rejoin after the loss of a seal, it would need a tip beyond that seal.
    seal: implies(
      v.hasLostSeal,
      v.isSuspended,
      someBlock(w, seal => and(v.committed(seal), w.isSeal(seal), lt(w.viewOf(seal), v.lostUpTo))),
    ),
  }
}

/** Each follows from the invariant and the ones before it. */
export const lemmas = (w: World): Record<string, Bool> => ({
  // A finalized block is notarized, and its view is not nullified.
  final: w.allBlocks(block =>
    implies(isFinalized(w, block), isNotarized(w, block), not(isNullified(w, w.viewOf(block)))),
  ),
  unique: allPairs(w, (a, b) => not(and(isNotarized(w, a), isNotarized(w, b), areRivals(w, a, b)))),
  // Every later notarized block extends a finalized one.
  extended: allPairs(w, (a, b) =>
    implies(and(isFinalized(w, a), isNotarized(w, b), le(w.viewOf(a), w.viewOf(b))), w.isAncestor(a, b)),
  ),
  chain: allPairs(w, (a, b) => implies(and(isFinalized(w, a), isFinalized(w, b)), isOneChain(w, a, b))),
  onChain: allPairs(w, (a, b) => implies(and(isCommitted(w, a), isFinalized(w, b)), isOneChain(w, a, b))),
  // A quorum has voted in the view of a finalized block, or later.
  reached: w.allBlocks(block =>
    implies(
      isFinalized(w, block),
      atLeastWithLiars(w, w.quorum, v => le(w.viewOf(block), v.newest)),
    ),
  ),
})

/**
 * What else the solver is told for each claim. With all facts at once, it gets lost among seven validators. A part of the
 * invariant always rests on itself before the step.
 */
export const premises: Readonly<Record<string, readonly string[]>> = {
  consistent: ['lost', 'finalizes', 'unique'],
  passes: ['liars'],
  closing: ['liars'],
  near: ['newest'],
  lost: ['witnesses', 'reports'],
  witnesses: ['near', 'newest', 'lost', 'commits', 'reached'],
  seal: ['witnesses', 'reports', 'commits', 'a committed seal is the last block'],
  final: ['liars', 'finalizes', 'consistent'],
  unique: ['liars', 'consistent'],
  extended: ['liars', 'passes', 'final', 'unique'],
  chain: ['final', 'extended'],
  onChain: ['commits', 'chain'],
  reached: ['newest'],
  'all committed blocks form one chain': ['commits', 'onChain'],
  'a committed seal is the last block': ['commits', 'all committed blocks form one chain'],
  'no final record is discarded': ['liars', 'closing', 'final'],
  'no honest validator contradicts its votes, lost or not': ['consistent'],
  'nobody rejoins an epoch that it has left': ['seal'],
}
