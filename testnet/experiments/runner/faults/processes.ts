// Faults of processes: killed, stopped where they stand, restarted, slowed down, badly connected, short of memory or descriptors.
import * as path from 'node:path'
import { forAll, holdsWithin } from '../../../shared/waiting.ts'
import { votingLimitMs } from '../healing.ts'
import {
  type ActionOf,
  type Begin,
  type Begun,
  type FaultContext,
  held,
  named,
  nothingToEnd,
  type SharedContext,
  withoutEffect,
} from './fault.ts'
import { disturbPackets, needLimits, type PacketFault } from './machine.ts'

/**
 * `killAtBoundary` ends a process within this many writes and sends. A busy process makes them within the limit, in
 * milliseconds.
 */
const boundaries = { most: 50, limitMs: 2_000 }

export const kill: Begin<'kill', SharedContext> = (context, { nodes }) =>
  held(context, nodes, { isDown: true }, `kill -9 of ${named(nodes)}`)

export const killAtBoundary: Begin<'killAtBoundary', SharedContext> = async (context, { nodes }) => {
  const { supervisor, random } = context
  const ends: Begun['end'][] = []
  await forAll(nodes, async name => {
    context.endAfterSteps(name, random.between(0, boundaries.most))
    // A process that has not reached its boundary by then is killed anyway. Otherwise it would die long after the fault.
    await holdsWithin(boundaries.limitMs, 10, () => !supervisor.isRunning(name))
    ends.push(await supervisor.faults.add(context, { nodes: [name], state: { isDown: true } }))
  })
  return { nodes, text: `${named(nodes)} killed between two writes or sends`, end: () => forAll(ends, end => end()) }
}

export const pause: Begin<'pause', SharedContext> = (context, { nodes }) =>
  held(context, nodes, { isPaused: true }, `${named(nodes)} paused`)

/** The states in which a validator does all that it will do without an operator. */
const settledStates = ['voting', 'standby', 'leaving', 'retired', 'suspended', 'halted']

/** Leaves out a process that another fault keeps down or paused. */
export const restart: Begin<'restart', SharedContext> = async ({ supervisor }, { nodes, rolling }) => {
  const { faults, validators } = supervisor
  const left = new Map<string, string>()
  const restartOne = async (name: string): Promise<unknown> => {
    if (faults.holds(name))
      return left.set(name, `${name} was ${supervisor.isRunning(name) ? 'paused' : 'down'} anyway`)
    const refusal = await supervisor.restart(name)
    // A validator is ready before it votes. If the next one stopped then, two would be out at once.
    return rolling && !refusal && validators.includes(name) && supervisor.untilState(name, settledStates, votingLimitMs)
  }
  await forAll(nodes, restartOne, rolling ? 1 : nodes.length)
  const hit = nodes.filter(name => !left.has(name))
  if (hit.length === 0) return withoutEffect(named([...left.values()]))
  return { nodes: hit, text: `${named(hit)} restarted${rolling ? ', one after the other' : ''}`, end: nothingToEnd }
}

/** A state of 0 means no fault, so a share of 0 becomes the least that a process can get. */
export const slowCpu: Begin<'slowCpu', SharedContext> = (context, { nodes, share }) =>
  held(
    context,
    nodes,
    { cpuShare: share || Number.EPSILON },
    `${named(nodes)} run ${Math.round(share * 100)} % of the time`,
  )

async function disturbed(
  { supervisor }: FaultContext,
  action: ActionOf<'lostCalls' | 'slowCalls'>,
  fault: PacketFault,
  what: string,
): Promise<Begun> {
  const { nodes } = action
  const peers = action.peers && (await supervisor.resolve(action.peers))
  const folderOf = (name: string): string => path.relative(supervisor.files.dir, supervisor.actor(name).folder)
  const end = disturbPackets(nodes.map(folderOf), { ...fault, peers: peers?.map(folderOf) })
  const whose = peers ? `between ${named(nodes)} and ${named(peers)}` : `of ${named(nodes)}`
  return { nodes: [...nodes, ...(peers ?? [])], text: `packets ${whose} ${what}`, end: async () => end() }
}

export const lostCalls: Begin<'lostCalls'> = (context, action) =>
  disturbed(
    context,
    action,
    { lostShare: action.rate, lateMs: 0 },
    `break their connection, ${action.rate * 100} % of them`,
  )

export const slowCalls: Begin<'slowCalls'> = (context, action) =>
  disturbed(context, action, { lostShare: 0, lateMs: action.by }, `are up to ${action.by} ms late`)

export const littleHeap: Begin<'littleHeap'> = async (context, { nodes, megabytes }) => {
  needLimits()
  return held(context, nodes, { heapMegabytes: megabytes }, `${named(nodes)} with a heap of ${megabytes} MB`)
}

export const noDescriptors: Begin<'noDescriptors'> = async (context, { nodes, limit }) => {
  needLimits()
  return held(context, nodes, { descriptors: limit }, `${named(nodes)} with ${limit} descriptors`)
}
