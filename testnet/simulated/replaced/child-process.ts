// node:child_process of the simulated build: spawning `mupib …` starts a simulated process with the same command line.
import { EventEmitter } from 'node:events'
import * as path from 'node:path'
import { main } from '../../../cli/main.ts'
import { worldFiles } from '../files.ts'
import { processTable, type SimulatedProcess } from '../machine.ts'
import { currentIncarnation, epochMs, type Incarnation } from '../scheduler.ts'
import { openFile } from './fs.ts'
import { process } from './process.ts'

export * from 'node:child_process'

/** How long Node takes from its start to the program's first line, in milliseconds. */
const startMs = 40

class Output extends EventEmitter {
  setEncoding(): this {
    return this
  }
}

interface SpawnOptions {
  readonly cwd?: string
  readonly stdio?: readonly unknown[]
  readonly signal?: AbortSignal
}

class Child extends EventEmitter {
  readonly stdin = { unref: () => {}, on: () => {} }
  readonly stdout = new Output()
  readonly stderr = new Output()
  readonly #process: SimulatedProcess

  constructor(given: readonly string[], { cwd = process.cwd(), stdio = [], signal }: SpawnOptions) {
    super()
    const clockFile = clockFileOf(given, cwd)
    const parent = currentIncarnation()
    // Resolve the descriptors now, because the parent may close them right after the spawn.
    const files = stdio.slice(1).map(target => (typeof target === 'number' ? openFile(target) : undefined))
    this.#process = processTable().start({
      party: clockFile ? path.relative(cwd, path.dirname(clockFile)) : `command ${processTable().nextPid}`,
      commandLine: ['node', ...given],
      workingDir: cwd,
      write: (stream, text) => {
        const file = files[stream === 'stdout' ? 0 : 1]
        if (!file) return void this[stream].emit('data', text)
        file.append(Buffer.from(text))
        processTable().onLog?.(this.#process.options.party, text)
      },
    })
    if (clockFile) followClock(this.#process.incarnation, clockFile)
    this.#process.onEnd(end => {
      parent?.party.scheduler.after(0, parent, () => {
        this.emit('exit', ...end)
        this.emit('close', ...end)
      })
    })
    const abort = (): void => this.#process.signal('SIGTERM')
    signal?.addEventListener('abort', abort, { once: true })
    this.#process.onEnd(() => signal?.removeEventListener('abort', abort))
    this.#run()
  }

  get pid(): number {
    return this.#process.pid
  }

  #run(): void {
    const started = this.#process
    const { incarnation, events, options } = started
    const end = (): void => incarnation.whenIdle(() => started.end(started.exitCode ?? 0))
    incarnation.onError = error => {
      if (events.emit('uncaughtException', error)) return
      options.write('stderr', `${error instanceof Error ? error.stack : error}\n`)
      started.end(1)
    }
    incarnation.party.scheduler.after(
      startMs,
      incarnation,
      () => void main(process.argv).then(end, incarnation.onError),
    )
  }

  unref(): void {}
}

/** The file by which a process has its clock set (testnet/network/clock/preload.js). */
function clockFileOf(given: readonly string[], cwd: string): string | undefined {
  const preload = given.find(argument => argument.includes('clock/preload.js?'))
  const file = preload && new URL(preload).searchParams.get('file')
  return file ? path.join(cwd, file) : undefined
}

interface ClockFile {
  readonly offsetMs?: number
  readonly driftRate?: number
  readonly since?: number
}

function followClock(incarnation: Incarnation, file: string): void {
  const files = worldFiles()
  const read = (): void => {
    const told = files.file(file, 'open').bytes.toString()
    const { offsetMs = 0, driftRate = 0, since = 0 } = JSON.parse(told || '{}') as ClockFile
    // A clock has also drifted while no process ran.
    incarnation.party.setClock(offsetMs + driftRate * (epochMs + incarnation.party.scheduler.now - since), driftRate)
  }
  read()
  incarnation.onEnd(files.watch(path.dirname(file), name => name === path.basename(file) && read()))
}

export const spawn = (_file: string, given: readonly string[], options: SpawnOptions = {}): Child =>
  new Child(given, options)

type Callback = (error: Error) => void

/** Always fails with ENOENT: the simulated machine has no programs but mupib. */
export function execFile(file: string, ...rest: unknown[]): void {
  const callback = rest.at(-1) as Callback
  queueMicrotask(() => callback(Object.assign(new Error(`spawn ${file} ENOENT`), { code: 'ENOENT' })))
}
