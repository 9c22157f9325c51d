// Draws the sparse graphs of both searches. Faulty validators may stand anywhere in a graph, but nobody depends on them,
// so a search can demand progress even if the graph lasts to the end of its run.
import type { Random } from '../../consensus/random.ts'
import { type Graph, graphOf, hasLink, reachedFrom, shapes } from '../network/fault-proxy/topology.ts'

/** Who takes part in one epoch. */
export interface Roster<Node> {
  readonly validators: readonly Node[]
  readonly standbys: readonly Node[]
}

/**
 * Draws a ring, a line, a star or a tree over all nodes. Then adds links until, in each epoch, the sound validators are
 * connected among themselves, and every other node has a link to one of them.
 */
export function drawGraph<Node>(random: Random, rosters: readonly Roster<Node>[], faulty: Set<Node>): Graph<Node> {
  const nodes = random.shuffle([...new Set(rosters.flatMap(one => [...one.validators, ...one.standbys]))])
  const tree = nodes.slice(1).map((node, at) => [nodes[random.below(at + 1)]!, node] as const)
  const graph = [...graphOf(random.pick([...shapes, tree]), nodes)]
  const isLinked = (one: Node, other: Node): boolean => hasLink(graph, one, other)
  for (const { validators, standbys } of rosters) {
    const sound = validators.filter(node => !faulty.has(node))
    if (sound.length === 0) continue
    for (const node of new Set([...sound, ...validators, ...standbys])) {
      const reached = reachedFrom(sound[0]!, sound, isLinked)
      if (!reached.some(one => one === node || isLinked(one, node))) graph.push([random.pick(reached), node])
    }
  }
  return graph
}
