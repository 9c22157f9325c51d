// Faults of processes: killed, stopped where they stand, restarted, slowed down, badly connected, short of memory or descriptors.
import { execFile } from 'node:child_process'
import * as path from 'node:path'
import { promisify } from 'node:util'
import { pauseActor, resumeActor } from '../../../network/control.ts'
import { processesUntil } from '../../../network/process-table.ts'
import type { Launch } from '../../../network/start-process.ts'
import { forAll, pause as pauseFor } from '../../../shared/waiting.ts'
import { votingLimitMs } from '../healing.ts'
import {
  type ActionOf,
  type Begin,
  type Begun,
  type FaultContext,
  named,
  nothingToEnd,
  repeating,
  type SharedContext,
} from './fault.ts'
import type { Stop } from './holds.ts'
import { disturbPackets, endBetweenSteps, needLimits, type PacketFault } from './machine.ts'

const run = promisify(execFile)

/**
 * `killAtBoundary` ends a process within this many writes and sends. A busy process makes them within the limit, in
 * milliseconds.
 */
export const boundaries = { most: 50, limitMs: 2_000 }

/**
 * The period in which `slowCpu` pauses and resumes a process, in milliseconds: long enough for signals to arrive, and
 * short compared with a timeout.
 */
export const slowTurnMs = 50

/** Keeps processes stopped. Returns the end of this fault, which brings back those that no other fault holds. */
export function hold({ field }: SharedContext, nodes: readonly string[], stop: Stop): Begun['end'] {
  for (const name of nodes) field.holds.take(name, stop)
  return () => {
    const stops = new Map(nodes.map(name => [name, field.holds.release(name)]))
    return forAll(nodes, async name => {
      if (stops.get(name)!.has('pause')) await field.resume(name)
      if (stops.get(name)!.has('kill')) await field.start(name)
    })
  }
}

export const kill: Begin<'kill', SharedContext> = async (context, { nodes }) => {
  const end = hold(context, nodes, 'kill')
  await forAll(nodes, name => context.field.kill(name))
  return { nodes, text: `kill -9 of ${named(nodes)}`, end }
}

export const killAtBoundary: Begin<'killAtBoundary'> = async (context, { nodes }) => {
  const { field, random } = context
  const end = hold(context, nodes, 'kill')
  for (const name of nodes) {
    const pid = field.pid(name)
    if (pid !== undefined) endBetweenSteps(pid, random.between(0, boundaries.most))
  }
  await processesUntil(() => !nodes.some(name => field.isRunning(name)), boundaries.limitMs)
  // Kill the processes that have not reached their boundary yet. Otherwise they would die long after the fault.
  await forAll(
    nodes.filter(name => field.isRunning(name)),
    name => field.kill(name),
  )
  return { nodes, text: `${named(nodes)} killed between two writes or sends`, end }
}

export const pause: Begin<'pause', SharedContext> = async (context, { nodes }) => {
  const end = hold(context, nodes, 'pause')
  await forAll(nodes, name => context.field.pause(name))
  return { nodes, text: `${named(nodes)} stopped where they stand`, end }
}

/** The states in which a validator does all that it will do without an operator. */
const settledStates = ['voting', 'standby', 'leaving', 'retired', 'suspended', 'halted']

/** A validator is ready before it votes. If the next one stopped then, two would be out at once. */
async function restartInTurn(field: SharedContext['field'], names: readonly string[]): Promise<void> {
  for (const name of names) {
    if (field.holds.has(name)) continue
    const refusal = await field.restart(name)
    if (!refusal && field.validators.includes(name)) await field.untilState(name, settledStates, votingLimitMs)
  }
}

/** Leaves out a process that another fault keeps killed or paused. */
export const restart: Begin<'restart', SharedContext> = async ({ field }, { nodes, rolling }) => {
  if (rolling) await restartInTurn(field, nodes)
  else
    await forAll(
      nodes.filter(name => !field.holds.has(name)),
      name => field.restart(name),
    )
  return { nodes, text: `${named(nodes)} restarted${rolling ? ', one after the other' : ''}`, end: nothingToEnd }
}

export const slowCpu: Begin<'slowCpu'> = async ({ field, signal }, { nodes, share }) => {
  const onMs = Math.max(1, Math.round(slowTurnMs * share))
  const turn = async (name: string, ended: AbortSignal): Promise<void> => {
    // a dead process is not slowed down; it may be back in the next turn
    if (field.isRunning(name)) {
      await pauseActor(field.actor(name)).catch(() => {})
      await pauseFor(slowTurnMs - onMs, ended)
      if (!field.keptPaused.has(name)) await resumeActor(field.actor(name)).catch(() => {})
    }
    await pauseFor(onMs, ended)
  }
  const stops = nodes.map(name => repeating(signal, ended => turn(name, ended)))
  const text = `${named(nodes)} run ${Math.round(share * 100)} % of the time`
  return { nodes, text, end: () => forAll(stops, stop => stop()) }
}

async function disturbed(
  { field }: FaultContext,
  action: ActionOf<'lostCalls' | 'slowCalls'>,
  fault: PacketFault,
  what: string,
): Promise<Begun> {
  const { nodes } = action
  const peers = action.peers && (await field.resolve(action.peers))
  const folderOf = (name: string): string => path.relative(field.files.dir, field.actor(name).folder)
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

/** Starts processes in another way until the fault ends. */
async function launched(
  { field }: FaultContext,
  nodes: readonly string[],
  launch: Launch,
  text: string,
): Promise<Begun> {
  await forAll(nodes, name => {
    field.launchAs(name, launch)
    return field.restart(name)
  })
  return {
    nodes,
    text,
    end: () =>
      forAll(nodes, name => {
        field.launchAs(name, undefined)
        return field.restart(name)
      }),
  }
}

export const littleHeap: Begin<'littleHeap'> = async (context, { nodes, megabytes }) => {
  needLimits()
  const launch = { nodeOptions: [`--max-old-space-size=${megabytes}`] }
  return launched(context, nodes, launch, `${named(nodes)} with a heap of ${megabytes} MB`)
}

/** Soft limit of a running process on descriptors (prlimit(1)); what it has open stays open. */
async function limitDescriptors(pid: number, limit: number): Promise<void> {
  await run('prlimit', ['--pid', String(pid), `--nofile=${limit}:`])
}

/** The soft limit that this system gives: that of every process which nobody limited. */
async function usualDescriptors(): Promise<number | undefined> {
  try {
    const { stdout } = await run('prlimit', ['--pid', String(process.pid), '--nofile', '-o', 'SOFT', '--noheadings'])
    return Number(stdout.trim())
  } catch {
    return undefined
  }
}

export const noDescriptors: Begin<'noDescriptors'> = async (context, { nodes, limit }) => {
  needLimits()
  const { field } = context
  const text = `${named(nodes)} with ${limit} descriptors`
  const usual = await usualDescriptors()
  // Without prlimit, restart the process under the limit. That is harsher, because startup needs more descriptors than
  // running.
  if (usual === undefined) return launched(context, nodes, { descriptors: limit }, text)
  const setAll = (soft: number): Promise<void> =>
    forAll(nodes, async name => {
      const pid = field.pid(name)
      if (pid !== undefined) await limitDescriptors(pid, soft).catch(() => {})
    })
  await setAll(limit)
  return {
    nodes,
    text,
    async end() {
      await setAll(usual)
      await forAll(nodes, name => field.start(name))
    },
  }
}
