// The ledger's state: the final state on disk, with an overlay for each block that is executed but not final.
// Overlays form a tree, because two blocks may have the same parent. Committing one makes its path the final state
// and invalidates its rivals. state-pages.ts defines pages and hashes, state-base.ts reads the final state.
// Everything here is synchronous, like execution.
import { toHex } from '../../../proto/bytes.ts'
import type { Digest } from '../../../proto/crypto/hash.ts'
import { assert } from '../../../proto/errors.ts'
import type { Database, WriteOp } from '../../platform/storage/database.ts'
import { type ChangedRow, type Guess, StateBase, type StateCacheOptions } from './state-base.ts'
import { type BucketEntry, emptyHash, fromText, type HashText, hashRow, type StatePage } from './state-pages.ts'
import { PageUpdate } from './state-update.ts'

/** Root of an empty state. */
export const emptyStateRoot: Uint8Array = fromText(emptyHash)

/** Reads one state: the final one, or that after an unfinalized block. Callers must not change the returned rows. */
export interface TreeReader {
  /**
   * Returns the row under a key, which is latin1 text, or undefined if the root proves that there is none. Throws
   * CorruptionError if rows or pages are damaged or missing.
   */
  get(key: string, guess?: Guess): Uint8Array | undefined
  /** Returns the part of an attached record that has this hash, which the caller knows from a row. Throws CorruptionError. */
  excerpt(record: Digest, from: number, length: number, hash: HashText): Uint8Array
}

/** An immutable state with its root. Unusable (asserts) after a commit of anything that does not lead to it. */
export interface StateView extends TreeReader {
  readonly root: Uint8Array
  /** Creates a draft of the state after one more block. */
  fork(): TreeDraft
}

/** A state that is being changed. Rows are never deleted. */
export interface TreeDraft extends TreeReader {
  /** Sets a row. The caller must not change the row afterwards. */
  put(key: string, row: Uint8Array): void
  /** Keeps a record outside the tree, for `excerpt`. The commit stores it. */
  attach(record: Digest, bytes: Uint8Array): void
  /** Returns the root over all rows so far. */
  root(): Digest
  /** Ends the draft and returns an immutable view. */
  seal(): StateView
}

/** What a commit has to store. */
export interface StateCommit {
  /** Belongs in the batch that also stores the block's height. */
  readonly ops: WriteOp[]
  /** Call this after the batch is written; until then, the changes are kept in memory. */
  readonly written: () => void
}

export interface StateTree {
  /** The final state. */
  readonly final: StateView
  /**
   * Makes a descendant of the final state the final one, at once and for every reader. States that do not descend
   * from it (losing forks, and the former final state) become unusable.
   */
  commit(view: StateView): StateCommit
}

/**
 * Opens the state in a database.
 * @param root the root that the newest final block commits to; whatever does not hash up to it is never returned
 * @throws CorruptionError if the deferred pages cannot be computed again
 */
export function createStateTree(database: Database, root: Uint8Array, options: StateCacheOptions = {}): StateTree {
  return new Tree(new StateBase(database, root, options))
}

class Tree implements StateTree {
  readonly base: StateBase
  /** Counts commits. */
  epoch = 0
  #final: Overlay

  constructor(base: StateBase) {
    this.base = base
    this.#final = new Overlay(this, undefined, base.root, new Map(), new Map(), new Map())
  }

  get final(): Overlay {
    return this.#final
  }

  commit(view: StateView): StateCommit {
    assert(view instanceof Overlay && view.tree === this, 'a state view is committed to the tree it comes from')
    const path = view.pathFromFinal()
    // The overlays are retired below, so the oldest one's maps can take the changes of the others.
    const { rows, pages, attached } = path[0] ?? view
    for (const overlay of path.slice(1)) {
      for (const [text, row] of overlay.rows) rows.set(text, row)
      for (const [number, page] of overlay.pages) pages.set(number, page)
      for (const [digest, bytes] of overlay.attached) attached.set(digest, bytes)
    }
    const commit = this.base.commit({ root: view.rootText, rows, pages, attached })
    this.#final.retire()
    for (const overlay of path) overlay.retire()
    this.#final = view
    this.epoch++
    return commit
  }
}

/** An immutable state, as changes to its parent. The final state's overlay is empty and has no parent. */
class Overlay implements StateView {
  readonly tree: Tree
  readonly rootText: HashText
  parent: Overlay | undefined
  rows: Map<string, ChangedRow>
  pages: Map<number, StatePage>
  attached: Map<Digest, Uint8Array>
  #aliveAt = -1

  constructor(
    tree: Tree,
    parent: Overlay | undefined,
    root: HashText,
    rows: Map<string, ChangedRow>,
    pages: Map<number, StatePage>,
    attached: Map<Digest, Uint8Array>,
  ) {
    this.tree = tree
    this.parent = parent
    this.rootText = root
    this.rows = rows
    this.pages = pages
    this.attached = attached
  }

  get root(): Uint8Array {
    return fromText(this.rootText)
  }

  get(key: string, guess?: Guess): Uint8Array | undefined {
    this.#assertAlive()
    const { final } = this.tree
    for (let overlay: Overlay = this; overlay !== final; overlay = overlay.#before()) {
      const found = overlay.rows.get(key)
      if (found !== undefined) return found.row
    }
    return this.tree.base.get(key, guess)
  }

  excerpt(record: Digest, from: number, length: number, hash: HashText): Uint8Array {
    this.#assertAlive()
    for (let overlay: Overlay = this; overlay !== this.tree.final; overlay = overlay.#before())
      if (overlay.attached.has(record)) return overlay.attached.get(record)!.subarray(from, from + length)
    return this.tree.base.excerpt(record, from, length, hash)
  }

  page(number: number, keyHash: HashText, parent: StatePage | undefined): StatePage {
    this.#assertAlive()
    const { final } = this.tree
    for (let overlay: Overlay = this; overlay !== final; overlay = overlay.#before()) {
      const found = overlay.pages.get(number)
      if (found !== undefined) return found
    }
    return this.tree.base.page(number, keyHash, parent)
  }

  fork(): TreeDraft {
    this.#assertAlive()
    return new Draft(this)
  }

  /** Returns this overlay and its ancestors down to the final state, oldest first. */
  pathFromFinal(): Overlay[] {
    const path: Overlay[] = []
    for (let overlay: Overlay = this; overlay !== this.tree.final; overlay = overlay.#before()) path.push(overlay)
    return path.reverse()
  }

  #assertAlive(): void {
    if (this.#aliveAt === this.tree.epoch) return
    this.pathFromFinal()
    this.#aliveAt = this.tree.epoch
  }

  #before(): Overlay {
    assert(this.parent !== undefined, 'a state is read that is neither final nor a descendant of the final one')
    return this.parent
  }

  /** Its changes are now part of the final state, or lost. */
  retire(): void {
    this.parent = undefined
    this.rows = new Map()
    this.pages = new Map()
    this.attached = new Map()
  }
}

class Draft implements TreeDraft {
  readonly #parent: Overlay
  readonly #rows = new Map<string, ChangedRow>()
  readonly #attached = new Map<Digest, Uint8Array>()
  readonly #update: PageUpdate
  /** Rows set since the root was last computed. */
  #changed = new Map<string, Uint8Array>()
  #sealed = false

  constructor(parent: Overlay) {
    this.#parent = parent
    this.#update = new PageUpdate(parent, parent.rootText)
  }

  get(key: string, guess?: Guess): Uint8Array | undefined {
    return this.#changed.get(key) ?? this.#rows.get(key)?.row ?? this.#parent.get(key, guess)
  }

  put(key: string, row: Uint8Array): void {
    assert(!this.#sealed, 'a sealed draft is not changed')
    this.#changed.set(key, row)
  }

  excerpt(record: Digest, from: number, length: number, hash: HashText): Uint8Array {
    return this.#attached.get(record)?.subarray(from, from + length) ?? this.#parent.excerpt(record, from, length, hash)
  }

  attach(record: Digest, bytes: Uint8Array): void {
    this.#attached.set(record, bytes)
  }

  root(): Digest {
    return toHex(fromText(this.#apply()))
  }

  seal(): StateView {
    const root = this.#apply()
    this.#sealed = true
    return new Overlay(this.#parent.tree, this.#parent, root, this.#rows, this.#update.pages, this.#attached)
  }

  #apply(): HashText {
    const entries: BucketEntry[] = []
    for (const [key, row] of this.#changed) {
      const keyHash = this.#rows.get(key)?.keyHash ?? this.#parent.tree.base.keyHash(key)
      const changed = { row, keyHash, rowHash: hashRow(key, row) }
      this.#rows.set(key, changed)
      entries.push(changed)
    }
    this.#changed = new Map()
    return this.#update.put(entries)
  }
}
