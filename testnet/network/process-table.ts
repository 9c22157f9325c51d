// Finds a network's processes by their command line and working directory. Unlike a pid file, this never signals a
// reused process id, and still finds a process whose files were deleted.
//
// Every process runs in its network's folder; one that was started by hand is found by its config file. Process ids are
// reused, folders are renamed, terminals close, and `kill -9` cleans up nothing. Each of these would otherwise leave
// validators running that no command knows about.
//
// Limit: Without `/proc`, as on macOS, a local network runs `ps` and `lsof` for each look at its processes. That path
// has been tested only on Linux.
import { execFileSync, spawnSync } from 'node:child_process'
import * as fs from 'node:fs'
import * as path from 'node:path'
import { defaultDir } from '../../cli/terminal/output.ts'
import { isAlive, procFields } from '../../node/platform/runtime/run-file.ts'
import { MupibError } from '../../proto/errors.ts'
import { holdsWithin } from '../shared/waiting.ts'
import type { Actor } from './folders.ts'

export interface ProcessEntry {
  readonly pid: number
  readonly paused: boolean
  /** What stands on its command line before `mupib`: Node with its options. */
  readonly node: readonly string[]
  /** What follows `mupib` there. */
  readonly mupib: readonly string[]
  /** Its working directory, which follows a folder that is renamed and stays known when the folder is deleted. */
  readonly workingDir: string
}

const isMupib = (argument: string): boolean => /^mupib(\.js)?$/.test(path.basename(argument))

function argumentsOf(commandLine: readonly string[]): Pick<ProcessEntry, 'node' | 'mupib'> | undefined {
  const at = commandLine.findIndex(isMupib)
  return at < 0 ? undefined : { node: commandLine.slice(0, at), mupib: commandLine.slice(at + 1) }
}

function procEntry(pid: number): ProcessEntry | undefined {
  try {
    const given = argumentsOf(fs.readFileSync(`/proc/${pid}/cmdline`, 'utf8').replace(/\0$/, '').split('\0'))
    if (!given) return undefined
    const state = procState(pid)
    if (state === undefined || state === 'Z') return undefined
    const workingDir = fs.readlinkSync(`/proc/${pid}/cwd`).replace(/ \(deleted\)$/, '')
    return { pid, paused: state === 'T', ...given, workingDir }
  } catch {
    return undefined
  }
}

const procState = (pid: number): string | undefined => procFields(pid)[0]

/**
 * Returns whether an exiting process may still hold files, sockets or disks. Its command line vanishes first, so it
 * drops out of `listProcesses` early, and its main thread may end before the others. Always false without /proc.
 */
export function isEnding(pid: number): boolean {
  try {
    if (fs.readFileSync(`/proc/${pid}/cmdline`).length > 0) return false
    return procState(pid) !== 'Z' || fs.readdirSync(`/proc/${pid}/task`).length > 1
  } catch {
    return false
  }
}

/** All processes that this user may see and that run `mupib`. */
export function listProcesses(): ProcessEntry[] {
  if (fs.existsSync('/proc/self/cmdline')) {
    return fs
      .readdirSync('/proc')
      .filter(name => /^\d+$/.test(name))
      .flatMap(name => procEntry(Number(name)) ?? [])
  }
  const output = execFileSync('ps', ['-axo', 'pid=,state=,args='], { encoding: 'utf8', maxBuffer: 64 * 1024 * 1024 })
  const entries = output.split('\n').flatMap(line => {
    const match = /^\s*(\d+)\s+(\S+)\s+(.*)$/.exec(line)
    const given = argumentsOf(match?.[3]?.split(' ') ?? [])
    if (!match || !given || match[2]!.startsWith('Z')) return []
    return [{ pid: Number(match[1]), paused: match[2]!.startsWith('T'), ...given }]
  })
  const dirs = workingDirsOf(entries.map(({ pid }) => pid))
  return entries.flatMap(entry => (dirs.has(entry.pid) ? { ...entry, workingDir: dirs.get(entry.pid)! } : []))
}

/** Asks `lsof`. Leaves out processes that have ended or are somebody else's. */
function workingDirsOf(pids: readonly number[]): Map<number, string> {
  if (pids.length === 0) return new Map()
  const { stdout, error } = spawnSync('lsof', ['-a', '-d', 'cwd', '-Fpfn', '-p', pids.join()], { encoding: 'utf8' })
  if (error) throw error
  return new Map([...stdout.matchAll(/^p(\d+)\nfcwd\nn(.+)$/gm)].map(([, pid, dir]) => [Number(pid), dir!]))
}

/** The value of an option, given as `--name value` or `--name=value`. */
function optionOf(args: readonly string[], name: string): string | undefined {
  const at = args.findIndex(arg => arg === name || arg.startsWith(`${name}=`))
  return at < 0 ? undefined : (args[at]!.split('=')[1] ?? args[at + 1])
}

const valued = ['--dir', '--config', '--vendor']

/** The words that name the command: `bank serve`. */
const commandOf = ({ mupib }: ProcessEntry): string[] =>
  mupib.filter((word, at) => !word.startsWith('-') && !valued.includes(mupib[at - 1] ?? '')).slice(0, 2)

/** Resolves symbolic links, if the file exists. */
export const canonical = (file: string): string => {
  try {
    return fs.realpathSync(file)
  } catch {
    return file
  }
}

/**
 * Returns the folders from which a process may have read its config. There are several, because a service's `--dir` may
 * also be the network's folder.
 */
function foldersOf({ mupib, workingDir }: ProcessEntry, kind: string): string[] {
  const config = optionOf(mupib, '--config')
  if (config !== undefined) return [path.resolve(workingDir, path.dirname(config))]
  const dir = path.resolve(workingDir, optionOf(mupib, '--dir') ?? defaultDir)
  return ['', kind, path.join('vendors', optionOf(mupib, '--vendor') ?? '')].map(own => path.join(dir, own))
}

/** Returns the folder that a process has its config from; undefined if that was deleted. */
export function homeOf(entry: ProcessEntry): string | undefined {
  const config = optionOf(entry.mupib, '--config')
  const files = config === undefined ? ['config.json', 'network.json'] : [path.basename(config)]
  const folders = foldersOf(entry, commandOf(entry)[0] ?? '')
  return folders.find(folder => files.some(file => fs.existsSync(path.join(folder, file))))
}

function isOf(entry: ProcessEntry, actor: Actor): boolean {
  if (commandOf(entry).join(' ') !== actor.command.slice(0, 2).join(' ')) return false
  const own = canonical(actor.folder)
  return foldersOf(entry, actor.kind).some(folder => canonical(folder) === own)
}

/** The processes that run this actor, whoever started them: none, one, or more. */
export function processesOf(actor: Actor, processes: readonly ProcessEntry[] = listProcesses()): ProcessEntry[] {
  return processes.filter(entry => isOf(entry, actor))
}

/** The subcommands of long-running network processes, as opposed to commands that exit by themselves. */
const lasting = ['serve', 'start', 'relay', 'byzantine', 'dishonest-vendor', 'channel-client']

/** The processes of networks that were started in a folder or below it, also if it has been deleted since. */
export function processesUnder(folder: string): ProcessEntry[] {
  const { dir, base } = path.parse(path.resolve(folder))
  // Resolve only the parent, because a deleted folder has no real path.
  const root = path.join(canonical(dir), base)
  return listProcesses().filter(
    entry =>
      lasting.includes(commandOf(entry)[1] ?? '') && `${entry.workingDir}${path.sep}`.startsWith(root + path.sep),
  )
}

/** Signals a process and the helpers it started (it leads a process group of its own). False if it has exited. */
export function signalProcess(pid: number, signal: NodeJS.Signals): boolean {
  for (const target of [-pid, pid]) {
    try {
      process.kill(target, signal)
      return true
    } catch (error) {
      const code = error instanceof Error && 'code' in error ? error.code : undefined
      if (code === 'EPERM')
        throw new MupibError('permission', `no permission to signal process ${pid}`, {
          hint: 'the network was started by another user',
        })
    }
  }
  return false
}

// The polling interval. Polling is needed because the system reports a process's exit or pause only to its parent,
// which may have exited.
const checkMs = 15

/** Resolves true when a condition on processes holds, false when the limit (milliseconds) passes first. */
export const processesUntil = (condition: () => boolean, limitMs: number): Promise<boolean> =>
  holdsWithin(limitMs, checkMs, condition)

/** CPU time that a process used so far, in seconds; undefined if the system does not tell. */
function cpuSeconds(pid: number): number | undefined {
  try {
    const fields = procFields(pid)
    // utime and stime, fields 14 and 15 of proc(5), in ticks of 1/100 s on every Linux that Node runs on
    return (Number(fields[11]) + Number(fields[12])) / 100
  } catch {
    return undefined
  }
}

/**
 * Starts counting the CPU time of a process. The function that it returns gives the seconds since, or NaN if the system
 * does not tell, and throws `stopped` if the process has ended.
 */
export function cpuCounter(name: string, pid: number): () => number {
  const before = cpuSeconds(pid) ?? Number.NaN
  return () => {
    if (!isAlive(pid)) throw new MupibError('stopped', `${name} has ended while it was measured`)
    return (cpuSeconds(pid) ?? Number.NaN) - before
  }
}

/** Returns the most resident memory that a process has had, in bytes; NaN if the system does not tell. */
export function peakMemoryBytes(pid: number): number {
  const file = `/proc/${pid}/status`
  return fs.existsSync(file) ? 1024 * Number(/^VmHWM:\s*(\d+)/m.exec(fs.readFileSync(file, 'utf8'))?.[1]) : Number.NaN
}
