// The graph of an experiment's validators, and the checks of graphs that the schema cannot make.
import { type Graph, graphOf, hasLink, reachedFrom, type Topology } from '../../network/fault-proxy/topology.ts'
import type { Flaw } from './explain.ts'
import type { Manifest } from './manifest.ts'
import { longestTravelMs } from './regions.ts'
import { foundersOf, nodesOf } from './validators.ts'

/** Returns the links that exist for the whole run, or undefined for a full mesh. */
export function lastingGraphOf(manifest: Manifest): Graph | undefined {
  const { topology } = manifest.network
  return topology && graphOf(topology, nodesOf(manifest))
}

/** Returns the longest time that a message takes between two validators. On a path, it may pass all the others. */
export function longestLinkMs(manifest: Manifest): number {
  const { network, faults } = manifest
  const isSparse = network.topology !== undefined || faults.some(({ action }) => action === 'topology')
  return (network.delay + network.jitter + longestTravelMs(manifest)) * (isSparse ? nodesOf(manifest).length - 1 : 1)
}

function linkFlaws(topology: Topology, path: Flaw['path'], nodes: readonly string[]): Flaw[] {
  return graphOf(topology, []).flatMap(([one, other], at, graph) => {
    const flaw = (message: string, hint: string): Flaw => ({ path: [...path, at], message, hint })
    const unknown = [one, other].find(name => !nodes.includes(name))
    if (unknown) return flaw(`this network has no ${unknown}`, `its validators are v1 to ${nodes.at(-1)}`)
    if (one === other) return flaw(`links ${one} with itself`, 'name two validators')
    return hasLink(graph.slice(0, at), one, other) ? flaw('is named twice', 'a link carries both directions') : []
  })
}

/** Refuses bad links, and a lasting graph in pieces. Only a fault may split the validators, because they could not start. */
export function topologiesIn(manifest: Manifest): Flaw[] {
  const [nodes, founders, graph] = [nodesOf(manifest), foundersOf(manifest), lastingGraphOf(manifest)]
  const path = ['network', 'topology']
  const flaws = [
    ...linkFlaws(graph ?? [], path, nodes),
    ...manifest.faults.flatMap((fault, at) =>
      fault.action === 'topology' ? linkFlaws(fault.graph, ['faults', at, 'topology', 'graph'], nodes) : [],
    ),
  ]
  if (!graph || flaws.length > 0) return flaws
  const apartAmong = (some: readonly string[]): string[] => {
    const reached = reachedFrom('v1', some, (one, other) => hasLink(graph, one, other))
    return some.filter(name => !reached.includes(name))
  }
  const [apart] = [...apartAmong(founders), ...apartAmong(nodes)]
  return apart
    ? [{ path, message: `has no path from v1 to ${apart}`, hint: 'add a link, or cut it off by a fault' }]
    : []
}
