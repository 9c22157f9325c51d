// Starts one process of a network, detached and with its output in its log. The process is ready when it has written
// its run.json.
import { type ChildProcess, spawn } from 'node:child_process'
import * as fs from 'node:fs'
import type * as net from 'node:net'
import { following } from '../../node/platform/runtime/deadline.ts'
import { toMupibError } from '../../node/platform/runtime/errors.ts'
import { type RunInfo, readRunFile } from '../../node/platform/runtime/run-file.ts'
import { type ErrorCode, MupibError } from '../../proto/errors.ts'
import { programFile } from '../shared/run-program.ts'
import { noteEnd } from './by-hand/journal.ts'
import { clockArguments } from './clock/clock.ts'
import type { Actor } from './folders.ts'
import { heapFlags } from './heap-flags.ts'
import { errorInLog, lastLogLines, waitingInLog } from './logs.ts'
import { signalProcess } from './process-table.ts'

export interface StartedProcess {
  readonly actor: Actor
  readonly run: RunInfo
  /** Settles when the process ends, however it ends. */
  readonly ended: Promise<ProcessEnd>
}

export interface ProcessEnd {
  readonly exitCode: number | null
  readonly signal: NodeJS.Signals | null
}

/** What differs from the usual way of starting a process. */
export interface Launch {
  /** Arguments of Node, before the program's own. */
  readonly nodeOptions?: readonly string[]
  /** Options of the program, after its own. */
  readonly options?: readonly string[]
  /** How many descriptors it may have open. */
  readonly descriptors?: number
  /** Is told what the process waits for, whenever that changes. */
  readonly progress?: (line: string) => void
}

const lifeline = new URL('lifeline.js', import.meta.url).href
/**
 * Matches an option of Node that preloads a relative path or a package. That belongs to the caller's project, and a process
 * in the network's folder would not find it. Absolute paths and URLs do not match.
 */
const projectPreload =
  /(?<=^|\s)(-r|--require|--import|--(experimental-)?loader)(=|\s+)(?!"?(\/|[a-z]+:))("(\\.|[^"\\])*"|\S+)/g
/** How often run.json is looked for, in milliseconds. */
const lookEveryMs = 20
/** How often the log is read for what the process waits for, in milliseconds. */
const explainEveryMs = 500
const ownedNetworks = new Set<string>()

/** Makes the network's processes that this process starts from now on exit when it exits, however it exits. */
export const ownNetwork = (dir: string): void => void ownedNetworks.add(dir)

function startFailure(actor: Actor, reason: string, fallback: ErrorCode, lines: readonly string[]): MupibError {
  const told = errorInLog(lines)
  const log = lines.slice(-8)
  if (told)
    return new MupibError(told.code, `${actor.name} did not start: ${told.message}`, {
      ...(told.hint === undefined ? {} : { hint: told.hint }),
      log,
    })
  const lastLines = log.length === 0 ? 'it wrote nothing' : `its last lines:\n  ${log.join('\n  ')}`
  const shown = (fallback === 'timeout' && waitingInLog(lines)) || lastLines
  return new MupibError(fallback, `${actor.name} did not start: ${reason}; ${shown}`, {
    hint: `its whole log is ${actor.logFile}`,
    log,
  })
}

function whenEnded(child: ChildProcess): Promise<ProcessEnd> {
  return new Promise(resolve => {
    child.once('exit', (exitCode, signal) => resolve({ exitCode, signal }))
    child.once('error', () => resolve({ exitCode: null, signal: null }))
  })
}

function commandOf(actor: Actor, { nodeOptions = [], options = [], descriptors }: Launch): [string, readonly string[]] {
  const preloads = [...(ownedNetworks.has(actor.dir) ? ['--import', lifeline] : []), ...clockArguments(actor)]
  const args = [...heapFlags, ...nodeOptions, ...preloads, programFile, ...actor.command, ...options]
  if (descriptors === undefined) return [process.execPath, args]
  return ['sh', ['-c', `ulimit -n ${descriptors}; exec "$0" "$@"`, process.execPath, ...args]]
}

/**
 * Starts the actor's process and resolves when it is ready. The process outlives this one, unless this one owns its network.
 * Rejects with the process's own error if it gave one, else with `refused` (it ended) or `timeout` (after `limitMs`; it is killed then).
 */
export async function startProcess(
  actor: Actor,
  limitMs: number,
  signal?: AbortSignal,
  launch: Launch = {},
): Promise<StartedProcess> {
  signal?.throwIfAborted()
  let log: number
  try {
    fs.rmSync(actor.runFile, { force: true })
    log = fs.openSync(actor.logFile, 'a')
  } catch (error) {
    throw toMupibError(error)
  }
  const logStart = fs.fstatSync(log).size
  const child = spawn(...commandOf(actor, launch), {
    cwd: actor.dir,
    env: { ...process.env, NODE_OPTIONS: process.env.NODE_OPTIONS?.replaceAll(projectPreload, '') },
    detached: true,
    stdio: [ownedNetworks.has(actor.dir) ? 'pipe' : 'ignore', log, log],
  })
  fs.closeSync(log)
  const ended = whenEnded(child)
  const lines = (): string[] => lastLogLines(actor, 40, logStart)
  const failure = (reason: string, code: ErrorCode): MupibError => startFailure(actor, reason, code, lines())
  let told: string | undefined
  const explain = (): void => {
    const waiting = waitingInLog(lines())
    if (waiting && waiting !== told) launch.progress?.(`${actor.name}: ${waiting}`)
    told = waiting
  }
  const explaining = launch.progress && setInterval(explain, explainEveryMs)
  let timer: NodeJS.Timeout | undefined
  let looking: NodeJS.Timeout | undefined
  const stop = signal && following(signal)
  try {
    const run = await new Promise<RunInfo>((resolve, reject) => {
      const look = (): void => {
        try {
          const found = readRunFile(actor.runFile)
          if (found && found.pid === child.pid) resolve(found)
        } catch (error) {
          reject(toMupibError(error))
        }
      }
      looking = setInterval(look, lookEveryMs)
      timer = setTimeout(() => reject(failure(`not ready after ${limitMs / 1000} s`, 'timeout')), limitMs)
      stop?.signal.addEventListener('abort', () => reject(stop.signal.reason))
      void ended.then(({ exitCode, signal: cause }) =>
        reject(failure(cause === null ? `it ended with exit code ${exitCode}` : `it was ended by ${cause}`, 'refused')),
      )
    })
    for (const subject of [`process ${actor.name}`, 'network'] as const) noteEnd(actor.dir, subject)
    child.unref()
    // typed as a stream; a pipe to a child is a socket, which can stay open without keeping this process alive
    ;(child.stdin as net.Socket | null)?.unref()
    return { actor, run, ended }
  } catch (error) {
    if (child.pid !== undefined) signalProcess(child.pid, 'SIGKILL')
    throw error
  } finally {
    clearTimeout(timer)
    stop?.abort()
    clearInterval(looking)
    clearInterval(explaining)
  }
}

/** How a process ended, for people. */
export function endText({ exitCode, signal }: ProcessEnd): string {
  return signal === null ? `ended with exit code ${exitCode}` : `ended by ${signal}`
}
