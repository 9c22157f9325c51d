// How far a copy of a store has come, and whether one copy holds all that another holds. Batch numbers alone cannot
// tell: a database that was set back gives the same numbers to other batches.
//
// So the database and each cache remember the last 64 terms, each with a random id and the batch after which it began.
// A process uses its cache only if the database's history contains the cache's whole history.

/** The time during which one process owns a store. */
export interface Term {
  /** Counts the terms of a store. */
  readonly epoch: number
  /** Random, so that no two terms are ever confused. Writes are fenced by it. */
  readonly id: string
  /** The last batch before it. */
  readonly after: number
  /** Its owner was told to go on from this copy, whatever other copies hold. */
  readonly isRecovery?: boolean
}

export interface Position {
  /** The newest terms, oldest first; at least one. */
  readonly terms: readonly Term[]
  readonly batch: number
}

/** A cache that has missed more terms than this is loaded anew. */
const termsKept = 64

export const lastTerm = ({ terms }: Position): Term => terms.at(-1)!

/** Returns the position at which a new owner begins. `from` is undefined for a new store. */
export function beginTerm(from: Position | undefined, id: string, isRecovery = false): Position {
  const { terms = [], batch = 0 } = from ?? {}
  const term = { epoch: (terms.at(-1)?.epoch ?? 0) + 1, id, after: batch, ...(isRecovery && { isRecovery }) }
  return { terms: [...terms, term].slice(-termsKept), batch }
}

/** Returns whether `later` has come about from `earlier`. */
function descends(later: Position, earlier: Position): boolean {
  const at = later.terms.findIndex(({ id }) => id === lastTerm(earlier).id)
  return at >= 0 && earlier.batch <= (later.terms[at + 1]?.after ?? later.batch)
}

/**
 * - `follows`: the cache needs only the later batches.
 * - `obsolete`: it is too old for that, or a recovery has given up what it holds.
 * - `ahead`: the database was set back, and nobody has written to it since.
 * - `diverged`: each holds something that the other lacks.
 */
export type Standing = 'follows' | 'obsolete' | 'ahead' | 'diverged'

/** Compares a cache with the database, which has forgotten the deletions of all batches up to `purged`. */
export function standingOf(cache: Position, database: Position & { readonly purged: number }): Standing {
  if (descends(database, cache)) return cache.batch < database.purged ? 'obsolete' : 'follows'
  if (descends(cache, database)) return 'ahead'
  const known = new Set(cache.terms.map(({ id }) => id))
  const isNewRecovery = ({ id, epoch, isRecovery }: Term): boolean =>
    isRecovery === true && !known.has(id) && epoch >= cache.terms[0]!.epoch
  return lastTerm(cache).epoch < database.terms[0]!.epoch || database.terms.some(isNewRecovery)
    ? 'obsolete'
    : 'diverged'
}
