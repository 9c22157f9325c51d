import { expect, it } from 'vitest'
import { toHex } from './bytes.ts'
import { leafHash, merklePath, merkleRoot } from './crypto/merkle.ts'
import { appendToHistory, emptyHistory, type History, historyPath, historyRoot, restoreHistory } from './history.ts'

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
