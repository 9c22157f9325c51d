// What the processes of a network say of themselves, the dead and the paused ones included.
import { readStatus } from '../../cli/node/status.ts'
import { getJson } from '../../node/platform/http/exchange.ts'
import { type RunInfo, readRunFile } from '../../node/platform/runtime/run-file.ts'
import { faultsTolerated, leaderOf } from '../../proto/chain.ts'
import { MupibError } from '../../proto/errors.ts'
import { type ClockShift, clockShiftOf } from './clock/clock.ts'
import type { Geography } from './fault-proxy/geography.ts'
import type { LinkRule, LinkState } from './fault-proxy/rules.ts'
import type { Actor, NetworkFiles } from './folders.ts'
import { errorInLog, lastLogLines, waitingInLog } from './logs.ts'
import { listProcesses, type ProcessEntry, processesOf } from './process-table.ts'

/** Milliseconds that a process gets to answer for its status. */
const answerLimitMs = 2_000

/**
 * The status of one process. Fields that are not declared here come from the process itself, and are present only if it
 * answers.
 */
export interface ActorStatus {
  readonly name: string
  /** `dead`: no such process; `reason` has its last error. `starting`: not ready yet; `reason` may say what it waits for. `paused`: stopped by a signal. `silent`: it runs but does not answer. */
  readonly state: string
  readonly pid?: number
  readonly http?: string
  /** Where its clock was set wrong. */
  readonly clock?: ClockShift
  readonly [field: string]: unknown
}

export interface NetworkStatus {
  readonly dir: string
  /** The epoch, its rules and its standbys as most nodes tell them; absent if none answers. */
  readonly epoch?: number
  readonly rules?: number
  readonly standbys?: readonly string[]
  /** All nodes, standbys included. */
  readonly validators: readonly ActorStatus[]
  readonly bank: ActorStatus
  readonly auditor: ActorStatus
  /** The others, if there are more. */
  readonly auditors: readonly ActorStatus[]
  readonly vendors: readonly ActorStatus[]
  readonly relay?: ActorStatus
  /** The leader of the highest view that more than f validators report, so that liars alone cannot raise it. */
  readonly leader?: string
  /** The validators' regions and bandwidth, if the network was made with any. */
  readonly geography?: Geography
  /** Links that are broken or slow, in each direction; absent if no fault proxy tells of them. */
  readonly links?: readonly LinkRule[]
}

function runOf(actor: Actor): RunInfo | undefined {
  try {
    return readRunFile(actor.runFile)
  } catch {
    return undefined
  }
}

async function actorStatus(actor: Actor, processes: readonly ProcessEntry[]): Promise<ActorStatus> {
  const entries = processesOf(actor, processes)
  const clock = clockShiftOf(actor)
  if (entries.length === 0) {
    const error = errorInLog(lastLogLines(actor, 1))
    return { name: actor.name, state: 'dead', ...(error && { reason: error.message }), ...(clock && { clock }) }
  }
  const run = runOf(actor)
  // a wrapper such as `timeout` has the same command line
  const entry = entries.find(({ pid }) => pid === run?.pid) ?? entries[0]!
  const known = {
    name: actor.name,
    pid: entry.pid,
    ...(run ? { http: run.http } : {}),
    ...(clock ? { clock } : {}),
  }
  if (entry.paused) return { ...known, state: 'paused' }
  if (run?.pid !== entry.pid) return { ...known, state: 'starting', reason: waitingInLog(lastLogLines(actor, 40)) }
  try {
    const { clock: _, ...told } = await readStatus(run.http, { limitMs: answerLimitMs })
    return { state: 'running', ...told, ...known }
  } catch {
    return { ...known, state: 'silent' }
  }
}

/**
 * Returns the status of a node that agrees with the most others about the epoch. Nodes that lag or lie may disagree.
 */
function mostTold(nodes: readonly ActorStatus[]): ActorStatus | undefined {
  const telling = nodes.filter(
    ({ epoch, validators, standbys }) => Number.isSafeInteger(epoch) && [validators, standbys].every(Array.isArray),
  )
  const told = telling.map(({ epoch, rules, validators, standbys }) =>
    JSON.stringify([epoch, rules, validators, standbys]),
  )
  const counts = told.map(text => told.filter(other => other === text).length)
  return telling[counts.indexOf(Math.max(...counts))]
}

/** @param nodes all nodes, in the order of genesis; that order is used if no node reports the current validators */
export function leaderIn(nodes: readonly ActorStatus[]): string | undefined {
  const names = (mostTold(nodes)?.validators as string[] | undefined) ?? nodes.map(({ name }) => name)
  const validators = nodes.filter(({ name }) => names.includes(name))
  const views = validators.flatMap(({ view }) => (Number.isSafeInteger(view) ? [Number(view)] : []))
  const view = views
    .sort((a, b) => b - a)
    .slice(0, faultsTolerated(names.length) + 1)
    .at(-1)
  return view === undefined ? undefined : names[leaderOf(view, names.length)]
}

/** Whoever leads now. Throws `unreachable` if no validator answers. */
export async function currentLeader(network: NetworkFiles): Promise<string> {
  const leader = leaderIn((await networkStatus(network)).validators)
  if (leader === undefined)
    throw new MupibError('unreachable', 'no validator tells who leads', { hint: 'mupib testnet status shows why' })
  return leader
}

async function brokenLinks({ relay }: NetworkFiles): Promise<LinkRule[] | undefined> {
  const run = relay && runOf(relay)
  if (!run) return undefined
  try {
    const links = await getJson<readonly LinkState[]>('/links', run.http, answerLimitMs)
    return links
      .filter(({ rules }) => Object.keys(rules).length > 0)
      .map(({ from, to, rules }) => ({ from, to, rules }))
  } catch {
    return undefined
  }
}

/** Asks every process of the network at once. */
export async function networkStatus(network: NetworkFiles): Promise<NetworkStatus> {
  const processes = listProcesses()
  const of = (actors: readonly Actor[]): Promise<ActorStatus[]> =>
    Promise.all(actors.map(actor => actorStatus(actor, processes)))
  const [validators, [bank], [auditor, ...auditors], vendors, [relay], links] = await Promise.all([
    of(network.validators),
    of([network.bank]),
    of(network.auditors),
    of(network.vendors),
    of(network.relay ? [network.relay] : []),
    brokenLinks(network),
  ])
  const services = { bank: bank!, auditor: auditor!, auditors, vendors }
  const leader = leaderIn(validators)
  const told = mostTold(validators)
  return {
    dir: network.dir,
    ...(told && {
      epoch: Number(told.epoch),
      rules: Number(told.rules),
      standbys: (told.standbys as unknown[]).map(String),
    }),
    validators,
    ...services,
    ...(relay && { relay }),
    ...(leader !== undefined && { leader }),
    ...(network.names.geography && { geography: network.names.geography }),
    ...(links && { links }),
  }
}
