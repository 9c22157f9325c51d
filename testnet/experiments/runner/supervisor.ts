// Starts, stops, pauses and kills the processes of a run. Operations on one process run one at a time, and every start
// and exit is recorded in the history.

import { execFile } from 'node:child_process'
import { setMaxListeners } from 'node:events'
import * as fs from 'node:fs'
import * as path from 'node:path'
import { promisify } from 'node:util'
import { getJson } from '../../../node/platform/http/exchange.ts'
import { toMupibError } from '../../../node/platform/runtime/errors.ts'
import { readJson } from '../../../node/platform/runtime/files.ts'
import { KeyedMutex } from '../../../node/platform/runtime/mutex.ts'
import { readRunFile } from '../../../node/platform/runtime/run-file.ts'
import { type ErrorCode, MupibError } from '../../../proto/errors.ts'
import { introduceValidators } from '../../network/address-books.ts'
import { type ClockShift, setClock } from '../../network/clock/clock.ts'
import {
  type Ending,
  killActor,
  pauseActor,
  restartActor,
  resumeActor,
  stopActor,
  stopNetwork,
} from '../../network/control.ts'
import { type Actor, actorNamed, type NetworkFiles } from '../../network/folders.ts'
import { errorInLog, lastLogLines } from '../../network/logs.ts'
import { type RunningNetwork, startServices } from '../../network/network.ts'
import { keepPorts } from '../../network/ports.ts'
import { processesOf } from '../../network/process-table.ts'
import { endText, type Launch, type StartedProcess } from '../../network/start-process.ts'
import { runProgram } from '../../shared/run-program.ts'
import { holdsWithin } from '../../shared/waiting.ts'
import { tillName } from '../load/channels/parties.ts'
import { ActiveFaults } from './faults/active.ts'
import type { Recorder } from './recorder.ts'

const run = promisify(execFile)

const statusLimitMs = 400
/**
 * The time limit for starting a revoked member. Validators reject it, so it would wait until another member tells it of
 * its revocation.
 */
const revokedStartMs = 5_000

/** The fields of a validator's /status that a run uses. */
export interface NodeStatus {
  readonly name: string
  readonly state: string
  readonly height: number
  readonly view: number
  readonly leader: string
  readonly validators: readonly string[]
  /** Set while it is suspended. */
  readonly mayRejoin?: boolean
  readonly viewTimeoutMs: number
  readonly pendingRecords: number
  readonly notarized: readonly { readonly validator: string; readonly digest: string; readonly outcome: string }[]
  readonly nullified: readonly string[]
  readonly peers: readonly { readonly name: string; readonly connected: boolean }[]
}

/** Ignores the error that a process has already exited, and throws any other. */
function unlessAbsent(error: unknown): void {
  if (!(error instanceof MupibError) || error.code !== 'stopped') throw error
}

export class Supervisor {
  readonly files: NetworkFiles
  readonly validators: readonly string[]
  readonly #recorder: Recorder
  readonly #http = new Map<string, string>()
  readonly #turns = new Map<string, Promise<unknown>>()
  /** Each resolves when the history has the end of a process's latest run. */
  readonly #ends = new Map<string, Promise<void>>()
  readonly #starts = new Map<string, AbortController>()
  readonly #launches = new Map<string, Launch>()
  /** The error code with which each process last exited or refused to start. */
  readonly #problems = new Map<string, ErrorCode>()
  /** Processes whose store a fault has wiped or replaced. */
  readonly replaced = new Set<string>()
  /** The processes in `replaced` that have not been started with `--recover` since. */
  readonly unrecovered = new Set<string>()
  readonly faults = new ActiveFaults()
  /** Processes between `pause` and `resume`. `freeze` must not resume them. */
  readonly #keptPaused = new Set<string>()
  /** Parties whose certificate is dead. Validators do not let such members in, so those never become ready again. */
  readonly revoked = new Set<string>()
  /** Members whose key a thief can still use. They must not recover yet, or they would adopt the thief's records. */
  readonly robbed = new Set<string>()
  /** Steps that faults have deferred until all payments are answered. */
  readonly lastSteps: (() => Promise<void>)[] = []
  /** Banks and auditors that are no members any more, and whose books nobody can read. */
  readonly removed = new Set<string>()
  /** Validators that a charter has removed. */
  readonly retired = new Set<string>()
  /** Auditors and validators that have yet to join. Until then nothing starts them. */
  readonly #newcomers: Set<string>
  /** Serializes each member's changes of certificate, because a new certificate must match the member's current key. */
  readonly certifying = new KeyedMutex<string>()
  /** Called to inspect the store of a dead process before it restarts. */
  inspect: ((name: string) => Promise<void>) | undefined
  /** Called when a process has exited because it found that its store is old. */
  onBehind: ((name: string) => void) | undefined
  readonly #over = new AbortController()

  constructor(network: RunningNetwork, recorder: Recorder) {
    // Every starting process adds a listener to the signal.
    setMaxListeners(0, this.#over.signal)
    this.files = network.files
    this.validators = network.files.names.validators
    this.#recorder = recorder
    this.#newcomers = new Set(
      [...this.validators, ...this.files.names.auditors].filter(name => !network.processes.has(name)),
    )
    for (const [name, started] of network.processes) {
      recorder.see({ type: 'life', node: name, state: 'ready', code: undefined }, 0)
      this.#watch(started)
    }
  }

  actor(name: string): Actor {
    return actorNamed(this.files, name)
  }

  /** Where the process answers, or answered last. */
  http(name: string): string {
    return this.#http.get(name) ?? ''
  }

  /** Returns the addresses on which the validators listen, bypassing the fault proxy. */
  addresses(): string[] {
    const known = readJson(this.files.peersFile, 'bad_config') as Record<string, readonly string[]>
    return Object.values(known).flatMap(own => own.slice(0, 1))
  }

  pid(name: string): number | undefined {
    try {
      return readRunFile(this.actor(name).runFile)?.pid
    } catch {
      return undefined
    }
  }

  isRunning(name: string): boolean {
    return processesOf(this.actor(name)).length > 0
  }

  isPaused(name: string): boolean {
    return processesOf(this.actor(name)).some(({ paused }) => paused)
  }

  /**
   * Ends the run: no process starts after this, and exits are no longer recorded. Resolves when pending operations have
   * finished.
   */
  async end(): Promise<void> {
    this.#over.abort(new MupibError('stopped', 'the run ends'))
    await Promise.allSettled(this.#turns.values())
  }

  /** If a fault has limited the process's heap, it `isStarved`, and a crash is no bug. */
  #watch({ actor, run: { http }, ended }: StartedProcess, isStarved = false): void {
    this.#http.set(actor.name, http)
    const recorded = ended.then(({ exitCode, signal }) => {
      if (this.#over.signal.aborted) return
      const code = exitCode === 0 || exitCode === null ? undefined : errorInLog(lastLogLines(actor, 5))?.code
      if (code !== undefined) this.#problems.set(actor.name, code)
      this.#recorder.see({ type: 'life', node: actor.name, state: 'ends', code })
      // SIGTERM counts as ours too: a process that is already exiting has no handler for it any more.
      const isOurs = signal === 'SIGKILL' || signal === 'SIGTERM'
      if (exitCode !== 0 && !isOurs && code === undefined && !isStarved)
        this.#recorder.see({
          type: 'bug',
          node: actor.name,
          text: `${endText({ exitCode, signal })}, and gave no reason`,
        })
      if (code === 'store_behind') this.onBehind?.(actor.name)
    })
    this.#ends.set(actor.name, recorded)
  }

  /** Does work on a process when all earlier work on it is done. */
  exclusive<T>(name: string, work: () => Promise<T>): Promise<T> {
    const turn = (this.#turns.get(name) ?? Promise.resolve()).then(work)
    this.#turns.set(
      name,
      turn.catch(() => {}),
    )
    return turn
  }

  /** Resolves at a moment when no work on any of these processes is under way. */
  async whenIdle(names: readonly string[]): Promise<void> {
    const turns = names.map(name => this.#turns.get(name))
    await Promise.all(turns)
    if (names.some((name, at) => this.#turns.get(name) !== turns[at])) await this.whenIdle(names)
  }

  /** Resolves when all queued changes of certificates have taken effect, and all charters are final. */
  async whenCertified(): Promise<void> {
    await Promise.all([...this.parties, 'validators'].map(name => this.certifying.run(name, async () => {})))
  }

  /** Sets the options for the process's future starts. Undefined restores the default. */
  launchAs(name: string, launch: Launch | undefined): void {
    if (launch) this.#launches.set(name, launch)
    else this.#launches.delete(name)
  }

  /** Nothing starts the process before `meanwhile` is done. */
  kill(name: string, meanwhile?: () => Promise<void>): Promise<void> {
    return this.exclusive(name, async () => {
      await killActor(this.actor(name)).catch(unlessAbsent)
      await meanwhile?.()
    })
  }

  /** Keeps a process from computing during `meanwhile`. The history does not record it. */
  async freeze(name: string, meanwhile: () => Promise<void>): Promise<void> {
    await pauseActor(this.actor(name)).catch(unlessAbsent)
    await meanwhile()
    if (!this.#keptPaused.has(name)) await resumeActor(this.actor(name)).catch(unlessAbsent)
  }

  /**
   * Gives a running process its intended limit of descriptors, or else this process's own. What it has open stays open.
   * Returns false if prlimit(1) is missing or fails, so that only a restart can set the limit.
   */
  limitDescriptors(name: string): Promise<boolean> {
    const limit = async (): Promise<boolean> => {
      const own = await run('prlimit', ['--nofile', '-o', 'SOFT', '--noheadings'])
      const soft = this.faults.stateOf(name).descriptors ?? own.stdout.trim()
      if (this.isRunning(name)) await run('prlimit', ['--pid', String(this.pid(name)), `--nofile=${soft}:`])
      return true
    }
    return this.exclusive(name, limit).catch(() => false)
  }

  stop(name: string): Promise<void> {
    return this.exclusive(name, () => this.#stop(name))
  }

  async #stop(name: string): Promise<void> {
    this.#noteEnding(name, await stopActor(this.actor(name)))
  }

  /** Stops bank, auditors, vendors and validators. */
  async stopAll(): Promise<void> {
    for (const [name, ending] of await stopNetwork(this.files)) this.#noteEnding(name, ending)
  }

  #noteEnding(name: string, ending: Ending): void {
    if (ending === 'killed')
      this.#recorder.see({ type: 'unfinished', what: `${name} does not end when it is told to`, isShutdown: true })
  }

  pause(name: string): Promise<void> {
    return this.exclusive(name, async () => {
      const wasPaused = this.#keptPaused.has(name) && this.isPaused(name)
      this.#keptPaused.add(name)
      await pauseActor(this.actor(name)).catch(unlessAbsent)
      if (wasPaused || !this.isPaused(name)) return
      this.#recorder.see({ type: 'life', node: name, state: 'paused', code: undefined })
    })
  }

  /** Does nothing while a fault holds the process. */
  resume(name: string): Promise<void> {
    return this.exclusive(name, async () => {
      if (this.faults.holds(name)) return
      this.#keptPaused.delete(name)
      if (!this.isPaused(name)) return
      await resumeActor(this.actor(name)).catch(unlessAbsent)
      this.#recorder.see({ type: 'life', node: name, state: 'resumed', code: undefined })
    })
  }

  setClock(name: string, shift: ClockShift): void {
    setClock(this.actor(name), shift)
  }

  /** Does work that starts a process, once no fault holds it and all earlier work on it is done. */
  #whenFree<T>(name: string, work: () => Promise<T>): Promise<T> {
    return this.faults.whenFree(name, () => this.exclusive(name, work))
  }

  /** Starts a process unless it is running. Returns the error if it refuses to start. */
  start(name: string): Promise<MupibError | undefined> {
    return this.#whenFree(name, () => (this.isRunning(name) ? Promise.resolve(undefined) : this.#start(name)))
  }

  /** Starts a newcomer for the first time, and tells everybody its address. Throws if it refuses to start. */
  join(name: string): Promise<void> {
    return this.exclusive(name, async () => {
      await startServices(
        this.files,
        [this.actor(name)],
        () => {},
        this.#over.signal,
        started => this.#watch(started),
      )
      this.#newcomers.delete(name)
      this.#recorder.see({ type: 'life', node: name, state: 'ready', code: undefined })
    })
  }

  /**
   * Starts a node for the first time, once a charter has made it a standby, and tells everybody its address. Throws if
   * it refuses to start.
   */
  async standBy(name: string): Promise<void> {
    this.#newcomers.delete(name)
    const refusal = await this.start(name)
    if (refusal) throw refusal
    keepPorts(this.actor(name), readRunFile(this.actor(name).runFile)!)
    introduceValidators(this.files)
  }

  /** Stops a process and starts it again. No other fault starts it during `meanwhile`, which may change its files. */
  restart(name: string, meanwhile?: () => unknown): Promise<MupibError | undefined> {
    return this.#whenFree(name, async () => {
      if (meanwhile) await this.#stop(name).then(meanwhile)
      return this.#start(name)
    })
  }

  /** Kills a process if it is still starting. With a key that was revoked meanwhile, it may take half a minute to fail. */
  giveUpStart(name: string): void {
    this.#starts.get(name)?.abort(new MupibError('timeout', `${name} was revoked before it was ready`))
  }

  async #start(name: string): Promise<MupibError | undefined> {
    this.#over.signal.throwIfAborted()
    if (this.#newcomers.has(name)) return new MupibError('not_found', `${name} has not joined yet`)
    // Do not start a revoked member that has failed before: each attempt would block the run until it times out.
    if (this.revoked.has(name) && ['timeout', 'bad_certificate'].includes(this.#problems.get(name) ?? ''))
      return new MupibError('certificate_dead', `${name} is revoked`)
    if (!this.isRunning(name) && !this.replaced.has(name)) await this.inspect?.(name)
    try {
      this.#problems.delete(name)
      await this.#stop(name)
      // On a busy machine the exit is reported late, and the history would show a starting process as down.
      await this.#ends.get(name)
      this.#recorder.see({ type: 'life', node: name, state: 'starts', code: undefined })
      const limitMs = this.revoked.has(name) ? revokedStartMs : undefined
      const starting = new AbortController()
      this.#starts.set(name, starting)
      const signal = AbortSignal.any([this.#over.signal, starting.signal])
      const { heapMegabytes, descriptors } = this.faults.stateOf(name)
      const nodeOptions = heapMegabytes ? [`--max-old-space-size=${heapMegabytes}`] : []
      const launch = { ...this.#launches.get(name), nodeOptions, ...(descriptors && { descriptors }) }
      this.#watch(await restartActor(this.actor(name), launch, signal, limitMs), heapMegabytes !== undefined)
      this.#recorder.see({ type: 'life', node: name, state: 'ready', code: undefined })
      return undefined
    } catch (thrown) {
      const error = toMupibError(thrown)
      this.#problems.set(name, error.code)
      this.#recorder.see({ type: 'life', node: name, state: 'refuses', code: error.code })
      return error
    }
  }

  /**
   * Returns the error code with which a process exited or refused to start. Undefined if it runs, or if the run stopped
   * it.
   */
  problem(name: string): ErrorCode | undefined {
    return this.isRunning(name) ? undefined : this.#problems.get(name)
  }

  /** Empties the store of a stopped process; the folder, which may be a mounted disk, stays. */
  wipe(name: string): void {
    this.replaced.add(name)
    this.unrecovered.add(name)
    const store = this.storeOf(name)
    for (const entry of fs.readdirSync(store)) {
      if (entry !== 'lost+found') fs.rmSync(path.join(store, entry), { recursive: true, force: true })
    }
  }

  /** Where the process keeps its store, links resolved. */
  storeOf(name: string): string {
    return fs.realpathSync(path.join(this.actor(name).folder, 'store'))
  }

  /** Returns the store that faults of disks hit: the one that the process writes during a run. */
  writtenStoreOf(name: string): string {
    const hasChannels = name === tillName || this.actor(name).kind === 'client'
    return path.join(this.actor(name).folder, hasChannels ? 'channels' : 'store')
  }

  /**
   * Runs `node rejoin` for a stopped validator, so that it may vote again in later views. Returns the error text if
   * that fails.
   */
  async allowRejoin(name: string): Promise<string | undefined> {
    const { exitCode, errors } = await runProgram(['node', 'rejoin', '--config', this.actor(name).configFile, '--yes'])
    return exitCode === 0 ? undefined : errors
  }

  /** Fetches JSON from a process's HTTP API. Returns undefined on an error or a timeout. */
  async get<T>(name: string, page: string, limitMs: number = statusLimitMs): Promise<T | undefined> {
    try {
      return await getJson<T>(page, this.http(name), limitMs)
    } catch {
      return undefined
    }
  }

  status(name: string): Promise<NodeStatus | undefined> {
    return this.get<NodeStatus>(name, '/status')
  }

  /** Returns the status of the validator with the highest view, or undefined if none answers. */
  async farthest(): Promise<NodeStatus | undefined> {
    const answers = await Promise.all(this.validators.map(name => this.status(name)))
    return answers.filter(status => status !== undefined).sort((a, b) => b.view - a.view)[0]
  }

  /** Returns the leader according to the validator with the highest view, or the first validator if none answers. */
  async leader(): Promise<string> {
    return (await this.farthest())?.leader ?? this.validators[0]!
  }

  /** Resolves an experiment file's targets, such as `leader` or `all`, to process names. */
  async resolve(targets: readonly string[]): Promise<string[]> {
    const names: string[] = []
    for (const target of targets) {
      if (target === 'leader') names.push(await this.leader())
      else if (target === 'validators') names.push(...this.validators)
      else if (target === 'all') names.push(...this.parties)
      else names.push(this.actor(target).name)
    }
    return [...new Set(names)]
  }

  /** Validators, banks, auditors, vendors and clients of channels. */
  get parties(): readonly string[] {
    return this.files.actors.filter(({ kind }) => kind !== 'relay').map(({ name }) => name)
  }

  /** Waits, no longer than the limit, until the validator's state is one of these. */
  async untilState(name: string, states: readonly string[], limitMs: number): Promise<string | undefined> {
    let reached: string | undefined
    await holdsWithin(limitMs, 100, async () => {
      const status = await this.status(name)
      reached = states.find(state => state === status?.state)
      return reached !== undefined
    })
    return reached
  }
}
