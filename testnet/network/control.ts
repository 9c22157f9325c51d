// Stops, kills, pauses, resumes and restarts the processes of a network. A process is identified by its command line
// and working directory.
import { removeFile } from '../../node/platform/runtime/files.ts'
import { MupibError } from '../../proto/errors.ts'
import { note, noteEnd } from './by-hand/journal.ts'
import { clockShiftOf, setClock } from './clock/clock.ts'
import { type Actor, type NetworkFiles, networkExists } from './folders.ts'
import {
  isEnding,
  listProcesses,
  type ProcessEntry,
  processesOf,
  processesUnder,
  processesUntil,
  signalProcess,
} from './process-table.ts'
import { type Launch, type StartedProcess, startProcess } from './start-process.ts'

/** Milliseconds that a process gets to end in good order before it is killed. */
const stopLimitMs = 8_000

/** Milliseconds within which a signal has had its effect; more means that the system itself hangs. */
const signalLimitMs = 5_000

/** Milliseconds that a process gets to become ready in a network of `count` processes, which may share few cores. */
export const startLimitMs = (count: number): number => 30_000 + 2_000 * count

/** How a process ended: it was not running, it exited on SIGTERM, or it had to be killed. */
export type Ending = 'absent' | 'stopped' | 'killed'

function pidsOf(actor: Actor, processes?: readonly ProcessEntry[]): number[] {
  return processesOf(actor, processes).map(entry => entry.pid)
}

function runningPids(actor: Actor): number[] {
  const pids = pidsOf(actor)
  if (pids.length === 0)
    throw new MupibError('stopped', `${actor.name} is not running`, {
      hint: `start it with "mupib testnet restart ${actor.name}"`,
    })
  return pids
}

const gone = (actor: Actor, pids: readonly number[], limitMs: number): Promise<boolean> =>
  processesUntil(() => !processesOf(actor).some(({ pid }) => pids.includes(pid)) && !pids.some(isEnding), limitMs)

/** Stops a process gracefully, and kills it after `limitMs`. A process that is not running is no error. */
export async function stopActor(
  actor: Actor,
  processes?: readonly ProcessEntry[],
  limitMs: number = stopLimitMs,
): Promise<Ending> {
  const pids = pidsOf(actor, processes)
  for (const pid of pids) {
    signalProcess(pid, 'SIGTERM')
    // A paused process handles SIGTERM only after SIGCONT.
    signalProcess(pid, 'SIGCONT')
  }
  const stopped = await gone(actor, pids, limitMs)
  if (!stopped) await killPids(actor, pids)
  removeFile(actor.runFile)
  if (pids.length === 0) return 'absent'
  return stopped ? 'stopped' : 'killed'
}

/** kill -9. Throws `stopped` if it does not run. */
export async function killActor(actor: Actor): Promise<void> {
  await killPids(actor, runningPids(actor))
  removeFile(actor.runFile)
}

async function killPids(actor: Actor, pids: readonly number[]): Promise<void> {
  for (const pid of pids) signalProcess(pid, 'SIGKILL')
  if (!(await gone(actor, pids, signalLimitMs)))
    throw new MupibError('timeout', `${actor.name} (process ${pids.join(', ')}) does not go away`)
}

/** Stops a process where it stands; its sockets stay open. */
export async function pauseActor(actor: Actor): Promise<void> {
  for (const pid of runningPids(actor)) signalProcess(pid, 'SIGSTOP')
  await processesUntil(() => processesOf(actor).every(({ paused }) => paused), signalLimitMs)
}

/** Lets a paused process go on. */
export async function resumeActor(actor: Actor): Promise<void> {
  for (const pid of runningPids(actor)) signalProcess(pid, 'SIGCONT')
  await processesUntil(() => !processesOf(actor).some(({ paused }) => paused), signalLimitMs)
}

/** Stops the process if it runs, and starts it (again). */
export async function restartActor(
  actor: Actor,
  launch?: Launch,
  signal?: AbortSignal,
  limitMs = startLimitMs(1),
): Promise<StartedProcess> {
  await stopActor(actor)
  return startProcess(actor, limitMs, signal, launch)
}

/**
 * Kills the network processes under a folder, even a deleted one, for which `isMeant` holds. Returns their process ids.
 * Throws `timeout`.
 */
export async function killUnder(folder: string, isMeant = (_: ProcessEntry): boolean => true): Promise<number[]> {
  const meant = (): ProcessEntry[] => processesUnder(folder).filter(isMeant)
  const pids = meant().map(({ pid }) => pid)
  for (const pid of pids) signalProcess(pid, 'SIGKILL')
  if (!(await processesUntil(() => meant().length === 0 && !pids.some(isEnding), signalLimitMs)))
    throw new MupibError('timeout', `processes ${pids.join(', ')} do not go away`)
  return pids
}

/**
 * Stops all processes of the network: vendors, then auditors, then banks, then validators and the fault proxy. That
 * ends all faults. Safe to repeat.
 */
export async function stopNetwork(network: NetworkFiles): Promise<ReadonlyMap<string, Ending>> {
  const endings = new Map<string, Ending>()
  const relay = network.relay ? [network.relay] : []
  for (const group of [network.vendors, network.auditors, network.banks, [...network.validators, ...relay]]) {
    const processes = listProcesses()
    await Promise.all(group.map(async actor => endings.set(actor.name, await stopActor(actor, processes))))
  }
  endFaults(network)
  const text = 'the network is down, from testnet down to testnet up'
  if (networkExists(network.dir) && [...endings.values()].some(ending => ending !== 'absent'))
    note(network.dir, 'network', [{ action: 'restart', nodes: [], text, sinceMs: Date.now() }])
  return endings
}

/** Sets the clocks of a stopped network right, and ends all faults in its journal. Returns whose clock was wrong. */
export function endFaults({ dir, actors }: NetworkFiles): Actor[] {
  const shifted = actors.filter(clockShiftOf)
  for (const actor of shifted) setClock(actor, {})
  noteEnd(dir)
  return shifted
}
