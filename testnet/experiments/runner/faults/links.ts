// Faults of the network between validators, by the fault proxy that every one of their links goes through.
import { counted } from '../../../../proto/formatting.ts'
import {
  type Direction,
  directionsBetween,
  directionsOf,
  directionsText,
  type LinkRule,
  type LinkRules,
  linksText,
  partitionRules,
  ruleAll,
} from '../../../network/fault-proxy/rules.ts'
import { cutsOutside, graphOf } from '../../../network/fault-proxy/topology.ts'
import { pause, repeating } from '../../../shared/waiting.ts'
import {
  type ActionOf,
  type Begin,
  type Begun,
  named,
  nothingToEnd,
  type SharedContext,
  withoutEffect,
} from './fault.ts'

type Links = ActionOf<'delay'>['links']

/** Returns both directions of every link that one of these validators has. */
function directionsAt(validators: readonly string[], nodes: readonly string[]): Direction[] {
  const others = validators.filter(name => !nodes.includes(name))
  return [...directionsBetween(nodes, others), ...directionsOf(nodes)]
}

async function directionsIn(
  { supervisor }: SharedContext,
  links: Links,
): Promise<{ of: Direction[]; nodes: string[] }> {
  const { validators } = supervisor
  if (links === 'all') return { of: directionsOf(validators), nodes: [...validators] }
  if ('of' in links) {
    const nodes = await supervisor.resolve(links.of)
    return { of: directionsAt(validators, nodes), nodes }
  }
  const nodes = await supervisor.resolve(links.between)
  return { of: directionsOf(nodes), nodes }
}

/** Rules that hold until the fault ends. */
async function ruled(context: SharedContext, links: readonly LinkRule[], nodes: readonly string[]): Promise<Begun> {
  // The file's check cannot see this if the fault names `leader`.
  if (links.length === 0) return withoutEffect('it names no link between two validators')
  return { nodes, text: linksText(links).join(), end: await context.supervisor.faults.add(context, { links }) }
}

async function onLinks(context: SharedContext, links: Links, rules: LinkRules): Promise<Begun> {
  const { of, nodes } = await directionsIn(context, links)
  return ruled(context, ruleAll(of, rules), nodes)
}

export const delay: Begin<'delay', SharedContext> = (context, { links, by, jitter }) =>
  onLinks(context, links, { delayMs: by, jitterMs: jitter })

export const throttle: Begin<'throttle', SharedContext> = (context, { links, kilobytesPerSecond }) =>
  onLinks(context, links, { bytesPerSecond: kilobytesPerSecond * 1_000 })

export const loss: Begin<'loss', SharedContext> = (context, { links, rate }) =>
  onLinks(context, links, { lossRate: rate })

export const halfOpen: Begin<'halfOpen', SharedContext> = (context, { links }) =>
  onLinks(context, links, { stalled: true })

export const flap: Begin<'flap', SharedContext> = (context, { links, down, up }) =>
  onLinks(context, links, { flap: { downMs: down, upMs: up } })

export const reset: Begin<'reset', SharedContext> = async (context, action) => {
  const { of, nodes } = await directionsIn(context, action.links)
  const connections = await context.proxy?.reset(of)
  if (!connections) return withoutEffect(`${named(nodes)} had no such connection`)
  return { nodes, text: `${directionsText(of)}: ${counted(connections, 'connection')} reset`, end: nothingToEnd }
}

export const cut: Begin<'cut', SharedContext> = async (context, action) => {
  const [from, to] = [await context.supervisor.resolve(action.from), await context.supervisor.resolve(action.to)]
  const directions = from.flatMap(one => to.filter(other => other !== one).map(other => ({ from: one, to: other })))
  return ruled(context, ruleAll(directions, { cut: true }), [...new Set([...from, ...to])])
}

export const partition: Begin<'partition', SharedContext> = async (context, action) => {
  const { validators } = context.supervisor
  const resolved = await Promise.all(action.groups.map(group => context.supervisor.resolve(group)))
  // If one group names `leader`, remove the current leader from the other groups.
  const leading = resolved[action.groups.findIndex(group => group.includes('leader'))]
  const groups = resolved
    .map(group => (group === leading ? group : group.filter(name => !leading?.includes(name))))
    .filter(group => group.length > 0)
  return ruled(context, partitionRules(validators, groups), validators)
}

const isolated = (validators: readonly string[], nodes: readonly string[]): LinkRule[] =>
  ruleAll(directionsAt(validators, nodes), { cut: true })

export const isolate: Begin<'isolate', SharedContext> = async (context, { nodes }) => {
  return ruled(context, isolated(context.supervisor.validators, nodes), nodes)
}

export const bridge: Begin<'bridge', SharedContext> = async (context, action) => {
  const { supervisor } = context
  const via = await supervisor.resolve(action.via)
  const [left, right] = await Promise.all(action.sides.map(side => supervisor.resolve(side)))
  const between = directionsBetween(
    left!.filter(name => !via.includes(name)),
    right!.filter(name => !via.includes(name)),
  )
  return ruled(context, ruleAll(between, { cut: true }), [...left!, ...via, ...right!])
}

export const topology: Begin<'topology', SharedContext> = async (context, action) => {
  const { validators } = context.supervisor
  const graph = graphOf(action.graph, validators)
  return { ...(await ruled(context, cutsOutside(graph, validators), validators)), graph }
}

export const followLeader: Begin<'followLeader', SharedContext> = async (context, { looksEvery }) => {
  const { supervisor, signal } = context
  let end = nothingToEnd
  const stop = repeating(signal, async ended => {
    const links = isolated(supervisor.validators, [await supervisor.leader()])
    // Both changes are made at once, so a leader that stays is not let back in between.
    if (!ended.aborted) [, end] = await Promise.all([end(), supervisor.faults.add(context, { links })])
    await pause(looksEvery, ended)
  })
  const text = `whoever leads is cut off, looked at every ${looksEvery} ms`
  return { nodes: supervisor.validators, text, end: () => stop().then(() => end()) }
}
