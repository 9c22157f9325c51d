// The rules of simplex.ts on which agreement rests, under their numbers, and what they guarantee. This file is all
// that the proof takes for granted, apart from the connectives of logic.ts and the axioms of a tree in prove.ts.
//
// The model is one epoch, which ends with a seal: the block that accepts a charter. Block 0, in view 0, is genesis or the
// seal of the epoch before. A block here is a real block with an outcome, the hash of what executing it gave, so agreement
// covers outcomes too.
//
// There is no time, no leader and no network. Any block may be proposed, and any validator may time out at any moment.
// Whatever was signed may reach anybody at any later time, or never. So a certificate exists as soon as a quorum has
// signed, and a Byzantine validator counts as having signed everything.
//
// The model assumes that a validator which has lost votes learns of that before it votes or reports again, from its
// operator or from the others (8c). One that does not, or that rejoins `--anyway`, is Byzantine for the rest of the epoch.
//
// invariant.ts says why the guarantees hold, and prove.ts has Z3 check that. counterexamples.ts shows that each rule is
// needed. conformance.ts checks that the validators of a simulation keep the rules.
import {
  and,
  atLeast,
  type Bool,
  either,
  eq,
  implies,
  le,
  lt,
  max,
  type Num,
  type NumSet,
  next,
  not,
  or,
  previous,
} from './logic.ts'

/** All that a validator has ever signed or committed. No crash and no lost store takes anything out. */
export interface Deeds {
  readonly notarized: NumSet
  readonly finalized: NumSet
  /** Views. The other sets hold blocks. */
  readonly nullified: NumSet
  readonly committed: NumSet
}

export interface Validator extends Deeds {
  readonly isByzantine: Bool
  /** The newest view in which it has ever voted. */
  readonly newest: Num
  /** The newest final block in its store. */
  readonly tip: Num
  /** Its store may lack its votes up to this view. It cannot know this number, which only describes its store. */
  readonly lostUpTo: Num
  readonly isSuspended: Bool
  /** It has lost a store that held the seal, and so perhaps votes of later epochs. */
  readonly hasLostSeal: Bool
  /** Since its loss, `from` has sent it a report of some view below `below`. */
  readonly hasReport: (from: number, below: Num) => Bool
}

/** The validators, and the tree of all blocks that anybody could propose. Views rise along each branch. */
export interface World {
  readonly validators: readonly Validator[]
  /** q and f. */
  readonly quorum: number
  readonly faults: number
  viewOf(block: Num): Num
  parentOf(block: Num): Num
  /** Also true for the block itself. */
  isAncestor(ancestor: Num, block: Num): Bool
  readonly isSeal: NumSet
  /** Descends from a seal. */
  readonly isClosing: NumSet
  readonly hasRecords: NumSet
  allBlocks(holds: NumSet): Bool
  someBlockIn(view: Num, holds: NumSet): Bool
  /** Both ends are left out. */
  allViewsBetween(above: Num, below: Num, holds: NumSet): Bool
}

export const sizesFor = (n: number): Pick<World, 'quorum' | 'faults'> => ({
  quorum: Math.floor((2 * n) / 3) + 1,
  faults: Math.floor((n - 1) / 3),
})

export const initial: Validator = {
  notarized: () => false,
  finalized: () => false,
  nullified: () => false,
  committed: block => eq(block, 0),
  isByzantine: false,
  newest: 0,
  tip: 0,
  lostUpTo: 0,
  isSuspended: false,
  hasLostSeal: false,
  hasReport: () => false,
}

/** At least so many validators are Byzantine, or have done this. */
export const atLeastWithLiars = (w: World, count: number, did: (v: Validator, index: number) => Bool): Bool =>
  atLeast(
    count,
    w.validators.map((v, index) => or(v.isByzantine, did(v, index))),
  )

export const isNotarized = (w: World, block: Num): Bool =>
  or(
    eq(block, 0),
    atLeastWithLiars(w, w.quorum, v => v.notarized(block)),
  )
export const isFinalized = (w: World, block: Num): Bool => atLeastWithLiars(w, w.quorum, v => v.finalized(block))
export const isNullified = (w: World, view: Num): Bool => atLeastWithLiars(w, w.quorum, v => v.nullified(view))
export const hasFewerLiarsThan = (w: World, count: number): Bool =>
  not(
    atLeast(
      count,
      w.validators.map(v => v.isByzantine),
    ),
  )

/** The write-ahead log has a validator's votes only above its tip, and above what it has lost. */
const remembers = (w: World, v: Validator, view: Num): Bool => and(lt(w.viewOf(v.tip), view), lt(v.lostUpTo, view))

/** What one validator does. An honest one keeps the `rules`, and the world keeps to what is `assumed`. */
export interface ModelStep {
  readonly rules: Readonly<Record<string, Bool>>
  readonly assumed?: Bool
  /** The step adds these to the validator's deeds, and `sets` those fields. All else stays as it is. */
  readonly adds?: { readonly [Deed in keyof Deeds]?: Num }
  readonly sets?: Partial<Validator>
}

const vote = (
  w: World,
  v: Validator,
  view: Num,
  { rules, adds }: Required<Pick<ModelStep, 'rules' | 'adds'>>,
): ModelStep => ({
  rules: {
    '8c no vote while suspended': not(v.isSuspended),
    '8f no vote at or below the tip': lt(w.viewOf(v.tip), view),
    ...rules,
  },
  adds,
  sets: { newest: max(v.newest, view) },
})

/** At any moment, any honest validator `v` may take any step whose rules hold, with any arguments. */
export const steps = {
  notarize(w: World, v: Validator, block: Num): ModelStep {
    const [view, parent] = [w.viewOf(block), w.parentOf(block)]
    const hasVoted = w.someBlockIn(view, v.notarized)
    return vote(w, v, view, {
      rules: {
        '3 one block in each view': not(and(hasVoted, remembers(w, v, view))),
        '3a the parent is notarized': isNotarized(w, parent),
        '3a the views between are nullified': w.allViewsBetween(w.viewOf(parent), view, gap => isNullified(w, gap)),
        '11a closing blocks are empty': implies(w.isClosing(block), not(w.hasRecords(block))),
      },
      adds: { notarized: block },
    })
  },

  finalize(w: World, v: Validator, block: Num): ModelStep {
    const view = w.viewOf(block)
    return vote(w, v, view, {
      rules: {
        '4 Finalize only a notarized block': isNotarized(w, block),
        '4b no Finalize after Nullify': not(and(v.nullified(view), remembers(w, v, view))),
      },
      adds: { finalized: block },
    })
  },

  /** The other votes need no rule 6a, because their own rules name a certificate of this view or the one before. */
  nullify(w: World, v: Validator, view: Num): ModelStep {
    const before = previous(view)
    const followsBlock = w.someBlockIn(before, block => isNotarized(w, block))
    return vote(w, v, view, {
      rules: {
        '5 no Nullify after Finalize': not(and(w.someBlockIn(view, v.finalized), remembers(w, v, view))),
        '6a enter a view only by a certificate': or(followsBlock, isNullified(w, before)),
      },
      adds: { nullified: view },
    })
  },

  /** Commits a block with its ancestors, by the finalization of `final`. A catch-up or a snapshot does the same. */
  commit: (w: World, v: Validator, block: Num, final: Num): ModelStep => ({
    rules: {
      '7 commit only what a finalization covers': and(isFinalized(w, final), w.isAncestor(block, final)),
      '11b commit only up to the seal': not(w.isClosing(block)),
    },
    adds: { committed: block },
    sets: { tip: either(lt(w.viewOf(v.tip), w.viewOf(block)), block, v.tip) },
  }),

  /**
   * Starts on any store without being suspended. The arguments describe that store: its tip, and the newest view in which
   * it lacks a vote. The restart of a suspended validator changes nothing, and so is no step.
   */
  restart: (w: World, v: Validator, tip: Num, lost: Num): ModelStep => ({
    rules: { '8c suspended unless the store has every vote above its tip': le(lost, w.viewOf(tip)) },
    assumed: and(v.committed(tip), not(v.isSuspended)),
    sets: { tip, lostUpTo: lost },
  }),

  /** Any validator may lose its store, at any moment and again and again. An old copy is this step and a `commit`. */
  loseStore: (w: World, v: Validator): ModelStep => ({
    rules: {},
    sets: {
      tip: 0,
      // The view after the tip counts too, so that a validator which had the seal would need a tip beyond it.
      lostUpTo: max(v.lostUpTo, max(v.newest, next(w.viewOf(v.tip)))),
      isSuspended: true,
      hasLostSeal: or(v.hasLostSeal, w.isSeal(v.tip)),
      hasReport: () => false,
    },
  }),

  /** Another validator, `from`, signs a report for `v`, and these rules bind `from`. The nonce (12c) rules out earlier reports. */
  report(w: World, v: Validator, view: Num, from: Num): ModelStep {
    const { isSuspended, tip, newest, lostUpTo } = w.validators[Number(from)]!
    const coversRememberedVotes = or(le(newest, view), le(newest, lostUpTo))
    return {
      rules: {
        '8d no report while suspended': not(isSuspended),
        '8d report no view below own votes': and(le(w.viewOf(tip), view), coversRememberedVotes),
      },
      sets: { hasReport: (other, below) => or(v.hasReport(other, below), and(other === from, lt(view, below))) },
    }
  },

  /** At this moment `v` must be one of the f faulty validators, so fewer than f may be Byzantine. */
  rejoin: (w: World, v: Validator): ModelStep => ({
    rules: {
      '8d rejoin only above the views that q−1 others report': atLeastWithLiars(w, w.quorum - 1, (other, from) =>
        and(other !== v, v.hasReport(from, w.viewOf(v.tip))),
      ),
    },
    assumed: and(v.isSuspended, hasFewerLiarsThan(w, w.faults)),
    sets: { isSuspended: false },
  }),

  turnByzantine: (w: World): ModelStep => ({
    rules: {},
    assumed: hasFewerLiarsThan(w, w.faults),
    sets: { isByzantine: true },
  }),
}

export const isCommitted = (w: World, block: Num): Bool => or(...w.validators.map(v => v.committed(block)))
export const isOneChain = (w: World, a: Num, b: Num): Bool => or(w.isAncestor(a, b), w.isAncestor(b, a))
export const areRivals = (w: World, a: Num, b: Num): Bool => and(eq(w.viewOf(a), w.viewOf(b)), not(eq(a, b)))
export const allPairs = (w: World, holds: (a: Num, b: Num) => Bool): Bool =>
  w.allBlocks(a => w.allBlocks(b => holds(a, b)))

export const neverContradicts = (w: World, { notarized, finalized, nullified }: Validator): Bool =>
  and(
    allPairs(w, (a, b) => implies(areRivals(w, a, b), not(and(notarized(a), notarized(b))))),
    allPairs(w, (a, b) => implies(areRivals(w, a, b), not(and(finalized(a), finalized(b))))),
    w.allBlocks(block => not(and(finalized(block), nullified(w.viewOf(block))))),
  )

/**
 * These hold after any number of steps. By the second, all validators begin the next epoch on one block. By the last, one
 * that has lost votes of a later epoch is still suspended when it gets there, if the assumptions hold in each epoch that it
 * replays. That the model so applies to each epoch in turn is an argument, and no part of the proof.
 */
export const guarantees = (w: World): Record<string, Bool> => ({
  'all committed blocks form one chain': allPairs(w, (a, b) =>
    implies(and(isCommitted(w, a), isCommitted(w, b)), isOneChain(w, a, b)),
  ),
  'a committed seal is the last block': allPairs(w, (block, seal) =>
    implies(and(isCommitted(w, block), isCommitted(w, seal), w.isSeal(seal)), w.isAncestor(block, seal)),
  ),
  // Closing blocks are the only final blocks that are not committed.
  'no final record is discarded': allPairs(w, (block, final) =>
    implies(and(isFinalized(w, final), w.isAncestor(block, final), w.isClosing(block)), not(w.hasRecords(block))),
  ),
  'no honest validator contradicts its votes, lost or not': and(...w.validators.map(v => neverContradicts(w, v))),
  'nobody rejoins an epoch that it has left': and(...w.validators.map(v => implies(v.hasLostSeal, v.isSuspended))),
})
