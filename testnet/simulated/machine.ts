// The processes of a simulated machine: the process table, and how processes start, receive signals and exit.
import { EventEmitter } from 'node:events'
import { worldFiles } from './files.ts'
import { currentIncarnation, type Incarnation, perWorld, type Scheduler } from './scheduler.ts'

/** How a process ended, as `exit` events tell it. */
export type ProcessEnd = readonly [exitCode: number | null, signal: NodeJS.Signals | null]

export interface ProcessOptions {
  /** The party whose clock the process uses. */
  readonly party: string
  /** Node with its options, and after the program's file the program's own arguments. */
  readonly commandLine: readonly string[]
  readonly workingDir: string
  /** Takes what it writes on stdout and stderr. */
  write(stream: 'stdout' | 'stderr', text: string): void
}

export class SimulatedProcess {
  readonly pid: number
  readonly options: ProcessOptions
  readonly incarnation: Incarnation
  /** Signals, and errors that nobody caught. */
  readonly events = new EventEmitter()
  exitCode: number | undefined
  readonly #onEnd = new Set<(end: ProcessEnd) => void>()
  #end: ProcessEnd | undefined

  constructor(pid: number, incarnation: Incarnation, options: ProcessOptions) {
    this.pid = pid
    this.incarnation = incarnation
    this.options = options
    this.events.setMaxListeners(0)
    const { commandLine, workingDir } = options
    const files = worldFiles()
    files.makeFolder(`/proc/${pid}`)
    files.write(`/proc/${pid}/cmdline`, Buffer.from(`${commandLine.join('\0')}\0`))
    files.write(`/proc/${pid}/cwd`, Buffer.from(workingDir))
    this.#show('S')
    this.onEnd(() => files.remove(`/proc/${pid}`))
  }

  /** Tells its state under /proc, as proc(5) has it. */
  #show(state: 'S' | 'T'): void {
    worldFiles().write(`/proc/${this.pid}/stat`, Buffer.from(`${this.pid} (node) ${state} 1${' 0'.repeat(40)}`))
  }

  onEnd(listener: (end: ProcessEnd) => void): void {
    if (this.#end) listener(this.#end)
    else this.#onEnd.add(listener)
  }

  /** Ends it at once. */
  end(exitCode: number | null, signal: NodeJS.Signals | null = null): void {
    if (this.#end) return
    this.#end = [exitCode, signal]
    this.incarnation.end()
    for (const listener of this.#onEnd) listener(this.#end)
  }

  signal(name: NodeJS.Signals): void {
    if (name === 'SIGKILL') this.end(null, name)
    else if (name === 'SIGSTOP') {
      this.incarnation.suspend()
      this.#show('T')
    } else if (name === 'SIGCONT') {
      this.incarnation.resume()
      this.#show('S')
    } else
      this.incarnation.party.scheduler.after(0, this.incarnation, () => {
        if (!this.events.emit(name, name)) this.end(null, name)
      })
  }
}

class ProcessTable {
  readonly #scheduler: Scheduler
  readonly #running = new Map<number, SimulatedProcess>()
  readonly #byIncarnation = new WeakMap<Incarnation, SimulatedProcess>()
  #lastPid = 0
  /** Called with everything that any process writes to its log file. */
  onLog: ((party: string, text: string) => void) | undefined

  constructor(scheduler: Scheduler) {
    this.#scheduler = scheduler
  }

  get nextPid(): number {
    return this.#lastPid + 1
  }

  start(options: ProcessOptions): SimulatedProcess {
    this.#lastPid += 1
    const process = new SimulatedProcess(this.#lastPid, this.#scheduler.party(options.party).start(), options)
    this.#running.set(process.pid, process)
    this.#byIncarnation.set(process.incarnation, process)
    process.onEnd(() => this.#running.delete(process.pid))
    return process
  }

  get(pid: number): SimulatedProcess | undefined {
    return this.#running.get(pid)
  }

  of(incarnation: Incarnation): SimulatedProcess | undefined {
    return this.#byIncarnation.get(incarnation)
  }
}

/** Returns the process table of the current simulation. */
export const processTable = perWorld(scheduler => new ProcessTable(scheduler))

/** The process whose event runs; undefined outside of one. */
export function currentProcess(): SimulatedProcess | undefined {
  const incarnation = currentIncarnation()
  return incarnation && processTable().of(incarnation)
}
