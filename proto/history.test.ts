import { expect, it } from 'vitest'
import { toHex } from './bytes.ts'
import { leafHash, merklePath, merkleRoot, nodeHash, rootFromPath } from './crypto/merkle.ts'
import {
  appendToHistory,
  earlierPath,
  emptyHistory,
  type History,
  historyPath,
  historyRoot,
  pathOfNextLeaf,
  restoreHistory,
} from './history.ts'

it('grows as a Merkle tree over all leaves, and gives each the same path, at every size up to 70', () => {
  const leaves = Array.from({ length: 70 }, (_, i) => leafHash(Uint8Array.of(i)))
  const stored: Uint8Array[][] = [[]]
  const completed = (size: number): Uint8Array[] => stored[size]!
  let history: History = emptyHistory
  expect(historyRoot(history)).toEqual(merkleRoot([]))
  leaves.forEach((leaf, i) => {
    const { completed: added, ...grown } = appendToHistory(history, leaf)
    history = grown
    stored.push(added)
    const size = i + 1
    const all = leaves.slice(0, size)
    expect(toHex(historyRoot(history)), `root of ${size}`).toBe(toHex(merkleRoot(all)))
    expect(restoreHistory(size, completed)).toEqual(history)
    for (let index = 0; index < size; index++)
      expect(historyPath(index, size, completed).map(toHex), `${index} of ${size}`).toEqual(
        merklePath(all, index).map(toHex),
      )
  })
})

it('gives the paths of a leaf and all before it although the leaves from it on are not stored', () => {
  const leaves = Array.from({ length: 20 }, (_, i) => leafHash(Uint8Array.of(i)))
  const histories = [{ ...emptyHistory, completed: [] as Uint8Array[] }]
  for (const leaf of leaves) histories.push(appendToHistory(histories.at(-1)!, leaf))
  const completed = histories.map(history => history.completed)
  for (let size = 1; size <= leaves.length; size++)
    for (let index = 0; index < size; index++) {
      const pathOf = (at: number) => merklePath(leaves.slice(0, size), at)
      const path = pathOfNextLeaf(histories[index]!, completed.slice(index + 1, size + 1))
      expect(path.map(toHex)).toEqual(pathOf(index).map(toHex))
      const stored = completed.slice(0, index + 1)
      for (let earlier = 0; earlier < index; earlier++) {
        const found = earlierPath(earlier, { index, leaf: leaves[index]!, path }, size, at => stored[at]!)
        expect(found.map(toHex)).toEqual(pathOf(earlier).map(toHex))
      }
    }
})

it.for([2 ** 31, 2 ** 32 + 5, 2 ** 48 - 1])('proves blocks in a chain of %i', size => {
  // All leaves are equal, so a complete subtree depends only on its level.
  const subtrees = [leafHash(Uint8Array.of(1))]
  while (subtrees.length < 49) subtrees.push(nodeHash(subtrees.at(-1)!, subtrees.at(-1)!))
  const [leaf, completed] = [subtrees[0]!, () => subtrees]
  const root = historyRoot(restoreHistory(size, completed))
  const last = { index: size - 1, leaf, path: historyPath(size - 1, size, completed) }
  expect(rootFromPath(leaf, last.index, size, last.path)).toEqual(root)
  for (const index of [0, size - 3, size - 2]) {
    const path = historyPath(index, size, completed)
    expect(rootFromPath(leaf, index, size, path)).toEqual(root)
    expect(earlierPath(index, last, size, completed)).toEqual(path)
  }
})
