// Graphs of links between validators: the usual shapes, the cuts that leave only a graph, and who reaches whom in it.
import { directionsOf, type LinkRule, ruleAll } from './rules.ts'

export const shapes = ['ring', 'line', 'star'] as const

/** The links that exist. Each carries both directions. */
export type Graph<Node = string> = readonly (readonly [Node, Node])[]
export type Topology<Node = string> = (typeof shapes)[number] | Graph<Node>

/** A line and a ring follow the order of `nodes`, and the first node is the hub of a star. */
export function graphOf<Node>(topology: Topology<Node>, nodes: readonly Node[]): Graph<Node> {
  if (typeof topology !== 'string') return topology
  const tree = nodes.slice(1).map((node, at) => [nodes[topology === 'star' ? 0 : at]!, node] as const)
  return topology === 'ring' && nodes.length > 2 ? [...tree, [nodes.at(-1)!, nodes[0]!]] : tree
}

export const hasLink = <Node>(graph: Graph<Node>, one: Node, other: Node): boolean =>
  graph.some(([a, b]) => (a === one && b === other) || (a === other && b === one))

/** Returns the cuts of all links that the graph lacks. */
export const cutsOutside = (graph: Graph, nodes: readonly string[]): LinkRule[] =>
  ruleAll(
    directionsOf(nodes).filter(({ from, to }) => !hasLink(graph, from, to)),
    { cut: true },
  )

/** Returns `start` and all nodes that it reaches on paths through `nodes` alone. */
export function reachedFrom<Node>(
  start: Node,
  nodes: readonly Node[],
  isLinked: (one: Node, other: Node) => boolean,
): Node[] {
  const reached = new Set([start])
  for (const one of reached)
    for (const other of nodes) if (!reached.has(other) && isLinked(one, other)) reached.add(other)
  return [...reached]
}

export const topologyText = (topology: Topology): string =>
  typeof topology === 'string' ? `a ${topology}` : topology.map(link => link.join('–')).join(', ')
