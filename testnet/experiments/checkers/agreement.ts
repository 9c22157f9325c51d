// I1: no two honest nodes make different blocks final at a height, no node goes back on one, and each block continues the one below it.

import { counted } from '../../../proto/formatting.ts'
import type { Checker } from '../history.ts'
import { brief, type EventOf, honestFinals, Inquiry } from './inquiry.ts'

/** Compares each block across the nodes that made it final. A block seen at one node only does not count as checked. */
export const agreement: Checker = run => {
  const inquiry = new Inquiry('I1')
  const first = new Map<number, EventOf<'final'>>()
  const chains = new Map<string, Map<number, string>>()
  for (const final of honestFinals(run)) {
    const { node, height, digest, parent, view } = final
    const other = first.get(height)
    const place = { nodes: [other?.node ?? node, node], views: [other?.view ?? view, view] }
    const chain = chains.getOrInsertComputed(node, () => new Map<number, string>())
    const own = chain.get(height)
    if (own !== undefined && own !== digest)
      inquiry.broken(`height ${height}: ${node} made ${brief(own)} final, and ${brief(digest)} later`, place)
    const below = chain.get(height - 1)
    if (below !== undefined && below !== parent)
      inquiry.broken(`height ${height}: the block of ${node} does not continue its own block below`, place)
    chain.set(height, digest)
    if (!other) {
      first.set(height, final)
      continue
    }
    if (other.node === node) continue
    inquiry.checked += 1
    if (other.digest !== digest)
      inquiry.broken(
        `height ${height}: ${other.node} made ${brief(other.digest)} final, ${node} ${brief(digest)}`,
        place,
      )
    else if (other.parent !== parent) inquiry.broken(`height ${height}: one block with two parents`, place)
  }
  const highest = [...first.keys()].reduce((top, height) => Math.max(top, height), 0)
  inquiry.restsOn(`${counted(first.size, 'block')} up to height ${highest}, ${counted(chains.size, 'honest node')}`)
  return inquiry.finding()
}
