// The history tree: a Merkle tree over the final chain, one leaf for each block. A block's outcome commits to the
// root over all earlier blocks, so the certificate of any block proves them all. The tree only grows, and is stored
// as the subtrees that each new leaf completes.
//
// Any number of blocks can become final under one certificate, so a proof through their headers would have no maximum
// length. A Merkle path takes a few hundred bytes. It also lets a validator fetch a long chain in pieces, from any
// peer, and verify each piece as it arrives. The tree costs two hashes and about 64 bytes for each block.
import { bytesOfHex } from './bytes.ts'
import type { Digest } from './crypto/hash.ts'
import { leafHash, merkleRoot, nodeHash, siblingOf } from './crypto/merkle.ts'

/** Returns a block's leaf: its digest and certified outcome. */
export const historyLeaf = (digest: Digest, outcome: Digest): Uint8Array =>
  leafHash(bytesOfHex(digest), bytesOfHex(outcome))

/** The roots of the complete subtrees over the first `size` leaves, largest first. */
export interface History {
  readonly size: number
  readonly peaks: readonly Uint8Array[]
}

export const emptyHistory: History = { size: 0, peaks: [] }

/** Adds a leaf. `completed` holds the subtrees that end with it, smallest first; store them to compute later paths. */
export function appendToHistory({ size, peaks }: History, leaf: Uint8Array): History & { completed: Uint8Array[] } {
  const left = [...peaks]
  const completed = [leaf]
  for (let rest = size; rest % 2 === 1; rest = (rest - 1) / 2)
    completed.push(nodeHash(left.pop()!, completed[completed.length - 1]!))
  return { size: size + 1, peaks: [...left, completed[completed.length - 1]!], completed }
}

/** Returns the root over all leaves, as RFC 9162 defines it. */
export const historyRoot = ({ peaks }: Pick<History, 'peaks'>): Uint8Array =>
  peaks.length === 0 ? merkleRoot([]) : peaks.reduceRight((right, left) => nodeHash(left, right))

/** Returns what was stored with the leaf that made the tree this large. */
type Completed = (size: number) => readonly Uint8Array[]

/**
 * Returns the complete subtrees over the leaves from `start` (a multiple of the largest of them) up to `end`, largest
 * first.
 */
function subtrees(start: number, end: number, completed: Completed): Uint8Array[] {
  const found: Uint8Array[] = []
  for (let at = start; at < end;) {
    const level = Math.floor(Math.log2(end - at))
    at += 2 ** level
    found.push(completed(at)[level]!)
  }
  return found
}

/** Restores the history of `size` leaves from what was stored. */
export const restoreHistory = (size: number, completed: Completed): History => ({
  size,
  peaks: subtrees(0, size, completed),
})

/** Returns the siblings from a leaf to the root over `size` leaves, lowest first; `rootFromPath` checks them. */
export function historyPath(index: number, size: number, completed: Completed): Uint8Array[] {
  const path: Uint8Array[] = []
  for (let span = 1; span < size; span *= 2) {
    const start = siblingOf(Math.floor(index / span)) * span
    if (start >= size) continue
    path.push(historyRoot({ peaks: subtrees(start, Math.min(start + span, size), completed) }))
  }
  return path
}

/**
 * Returns the path of the leaf that follows a history, without the store. `later` holds what that leaf and each one after it
 * completed.
 */
export function pathOfNextLeaf({ size, peaks }: History, later: readonly (readonly Uint8Array[])[]): Uint8Array[] {
  // The siblings on the left are the history's peaks.
  const ending = new Map<number, Uint8Array[]>()
  let end = 0
  for (const peak of peaks) {
    const level = Math.floor(Math.log2(size - end))
    end += 2 ** level
    ending.set(end, Array(level + 1).fill(peak))
  }
  return historyPath(size, size + later.length, at => ending.get(at) ?? later[at - size - 1]!)
}

/**
 * Returns the path of a leaf in a tree of `size` leaves, of which only those before a later leaf are stored. The later
 * leaf's own path stands in for the rest.
 */
export function earlierPath(
  index: number,
  later: { readonly index: number; readonly leaf: Uint8Array; readonly path: readonly Uint8Array[] },
  size: number,
  completed: Completed,
): Uint8Array[] {
  const path: Uint8Array[] = []
  const siblings = [...later.path]
  // the subtree that holds the later leaf
  let node = later.leaf
  for (let level = 0, span = 1; span < size; level++, span *= 2) {
    const [own, other] = [Math.floor(index / span), Math.floor(later.index / span)]
    const sibling = siblingOf(other) * span < size ? siblings.shift() : undefined
    if (siblingOf(own) === other) path.push(node)
    else if (own !== other) path.push(completed((siblingOf(own) + 1) * span)[level]!)
    else if (sibling) path.push(sibling)
    if (sibling) node = other % 2 === 1 ? nodeHash(sibling, node) : nodeHash(node, sibling)
  }
  return path
}
