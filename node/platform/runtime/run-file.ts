// run.json: information about a running process. It exists from readiness until the graceful stop.
import { readFileSync } from 'node:fs'
import { MupibError } from '../../../proto/errors.ts'
import { besideFile, readJson, removeFile, unlessMissing, writeAtomic } from './files.ts'
import { writablePlace } from './folders.ts'
import { version } from './version.ts'

export interface RunInfo {
  readonly pid: number
  readonly startedAt: string
  readonly peerId: string
  readonly multiaddrs: readonly string[]
  readonly http: string
  /** The release that the process runs, which `writeRunFile` adds. Releases before 0.5.0 do not tell. */
  readonly version?: string | undefined
}

/** Returns the run.json of a config's process, from its setting `runFile` and the path of its store. */
export function runFileOf(configFile: string, setting: string | undefined, store: string): string {
  const file = besideFile(configFile, setting ?? 'run.json')
  return (setting ?? 'run.json') === 'run.json' ? writablePlace(file, store) : file
}

/** Returns whether a process with this id exists. */
export function isAlive(pid: number): boolean {
  try {
    process.kill(pid, 0)
    return true
  } catch (error) {
    return error instanceof Error && 'code' in error && error.code === 'EPERM'
  }
}

/** Returns the fields of a process's `stat` from the third on (proc(5)); the second may hold blanks and brackets. Throws if there is none. */
export function procFields(pid: number): string[] {
  const stat = readFileSync(`/proc/${pid}/stat`, 'utf8')
  return stat.slice(stat.lastIndexOf(')') + 2).split(' ')
}

/**
 * Returns the boot and the clock tick at which a process began (proc(5)), which tell it from others with its id.
 * Undefined if the system does not say.
 */
export function birthOf(pid: number): string | undefined {
  try {
    const tick = procFields(pid)[19]
    return `${readFileSync('/proc/sys/kernel/random/boot_id', 'utf8').trim()} ${tick}`
  } catch {
    return undefined
  }
}

/** Returns whether a process still runs. One that has ended does not, even if its parent has yet to collect its exit code. */
export function isRunning(pid: number, birth: string | undefined): boolean {
  if (!isAlive(pid)) return false
  const present = birth && birthOf(pid)
  return !present || (present === birth && unlessMissing(() => procFields(pid)[0]) !== 'Z')
}

type Content = Partial<RunInfo & { readonly birth: string }> | null

/** Returns undefined if there is no file. Its process may write or remove it at any moment, so only the read itself can tell. */
const contentOf = (file: string): Content | undefined => unlessMissing(() => readJson(file, 'bad_config') as Content)

/** Reads a run.json; returns undefined if there is none or its process is dead. */
export function readRunFile(file: string): RunInfo | undefined {
  const value = contentOf(file)
  if (value === undefined) return undefined
  // a signal to 0 or below goes to a whole group of processes
  if (typeof value?.pid !== 'number' || value.pid < 1 || typeof value.http !== 'string')
    throw new MupibError('bad_config', `${file} is not what a running process writes`, { hint: 'remove it' })
  if (!isRunning(value.pid, value.birth)) return undefined
  return {
    pid: value.pid,
    startedAt: value.startedAt ?? '',
    peerId: value.peerId ?? '',
    multiaddrs: value.multiaddrs ?? [],
    http: value.http,
    version: value.version,
  }
}

export function writeRunFile(file: string, info: RunInfo): void {
  writeAtomic(file, `${JSON.stringify({ ...info, version, birth: birthOf(info.pid) })}\n`)
}

/** Removes the run.json of this process, but not another's. */
export function removeRunFile(file: string): void {
  if (contentOf(file)?.pid === process.pid) removeFile(file)
}

/**
 * Runs a service until it ends. Throws `already_running` if it cannot start because it is already running. The
 * store's lock and the port show that, never run.json alone: without /proc, nothing tells whether its process id
 * belongs to something else by now.
 */
export async function runOnce(runFile: string, run: () => Promise<void>): Promise<void> {
  try {
    await run()
  } catch (error) {
    const isTaken = error instanceof MupibError && ['store_locked', 'port_taken'].includes(error.code)
    const running = isTaken ? readRunFile(runFile) : undefined
    if (!running) throw error
    throw new MupibError('already_running', `it runs already (process ${running.pid})`, {
      hint: `it answers at ${running.http}`,
      cause: error,
    })
  }
}
