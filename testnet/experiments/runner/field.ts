// The processes of a run as faults treat them: each started, ended and stopped by one at a time, and every life and death of theirs written down.

import { setMaxListeners } from 'node:events'
import * as fs from 'node:fs'
import * as path from 'node:path'
import { getJson } from '../../../node/common/http/exchange.ts'
import { toMupibError } from '../../../node/common/runtime/errors.ts'
import { readJson } from '../../../node/common/runtime/files.ts'
import { KeyedMutex } from '../../../node/common/runtime/mutex.ts'
import { readRunFile } from '../../../node/common/runtime/run-file.ts'
import { type ErrorCode, MupibError } from '../../../proto/errors.ts'
import { tillName } from '../../load/channels/parties.ts'
import { introduceValidators } from '../../network/address-books.ts'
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
import type { Recorder } from './recorder.ts'

const statusLimitMs = 400
/** Validators turn a revoked member away, so it waits for them until another member tells it why, or it is killed. */
const revokedStartMs = 5_000

/** What a validator says of itself on /status, as far as a run looks at it. */
export interface NodeStatus {
  readonly name: string
  readonly state: string
  readonly height: number
  readonly view: number
  readonly leader: string
  readonly viewTimeoutMs: number
  readonly pendingRecords: number
  readonly notarized: readonly { readonly validator: string; readonly digest: string; readonly outcome: string }[]
  readonly nullified: readonly string[]
}

/** A process that has just ended by itself is as good as ended. */
function unlessAbsent(error: unknown): void {
  if (!(error instanceof MupibError) || error.code !== 'stopped') throw error
}

export class Field {
  readonly files: NetworkFiles
  readonly validators: readonly string[]
  readonly #recorder: Recorder
  readonly #http = new Map<string, string>()
  readonly #turns = new Map<string, Promise<unknown>>()
  readonly #starts = new Map<string, AbortController>()
  readonly #launches = new Map<string, Launch>()
  /** With what code a process refused to start, or ended, the last time. */
  readonly #problems = new Map<string, ErrorCode>()
  /** Whose store is no longer what the process left. */
  readonly replaced = new Set<string>()
  /** Those of them that were not started with `--recover` since. */
  readonly unrecovered = new Set<string>()
  /** Processes between `pause` and `resume`, which a slow processor must not continue. */
  readonly keptPaused = new Set<string>()
  /** Parties whose certificate is dead. Validators do not let such members in, so those never become ready again. */
  readonly revoked = new Set<string>()
  /** Members whose key a thief can still use. A recovery would take its records for their own. */
  readonly robbed = new Set<string>()
  /** What faults leave to do once all payments are answered. */
  readonly lastSteps: (() => Promise<void>)[] = []
  /** Banks and auditors that are no members any more, and whose books nobody can read. */
  readonly removed = new Set<string>()
  /** Vendors with a new key and auditors that have joined: their accounts were opened during the run. */
  readonly newAccounts = new Set<Actor>()
  /** Validators that a charter has removed. */
  readonly retired = new Set<string>()
  /** Auditors and validators that have yet to join. Until then nothing starts them. */
  readonly #newcomers: Set<string>
  /** A member gets one new certificate after the other: each must fit the key that it has then. */
  readonly certifying = new KeyedMutex<string>()
  /** Looks at a process that died, before it is started again. */
  inspect: ((name: string) => Promise<void>) | undefined
  /** Hears of a process that has ended because it found its store to be old. */
  onBehind: ((name: string) => void) | undefined
  readonly #over = new AbortController()

  constructor(network: RunningNetwork, recorder: Recorder) {
    // one for each process that is starting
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

  /** Where validators listen themselves, whatever stands between them. */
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

  /** From here on nothing is started, and no death is news: the run ends. Resolves when what is under way is through. */
  async end(): Promise<void> {
    this.#over.abort(new MupibError('stopped', 'the run ends'))
    await Promise.allSettled(this.#turns.values())
  }

  #watch({ actor, run, ended }: StartedProcess): void {
    this.#http.set(actor.name, run.http)
    // a fault may have given it too little memory
    const isStarved = this.#launches.get(actor.name)?.nodeOptions !== undefined
    void ended.then(({ exitCode, signal }) => {
      if (this.#over.signal.aborted) return
      const code = exitCode === 0 || exitCode === null ? undefined : errorInLog(lastLogLines(actor, 5))?.code
      if (code !== undefined) this.#problems.set(actor.name, code)
      this.#recorder.see({ type: 'life', node: actor.name, state: 'ends', code })
      // one that is ending already no longer handles SIGTERM
      const isOurs = signal === 'SIGKILL' || signal === 'SIGTERM'
      if (exitCode !== 0 && !isOurs && code === undefined && !isStarved)
        this.#recorder.see({
          type: 'bug',
          node: actor.name,
          text: `${endText({ exitCode, signal })}, and gave no reason`,
        })
      if (code === 'store_behind') this.onBehind?.(actor.name)
    })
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

  /** Resolves when everybody for whom the authority was asked goes on with its new certificate, and all charters are final. */
  async whenCertified(): Promise<void> {
    await Promise.all([...this.parties, 'validators'].map(name => this.certifying.run(name, async () => {})))
  }

  /** How the process is started from now on; undefined as usual. */
  launchAs(name: string, launch: Launch | undefined): void {
    if (launch) this.#launches.set(name, launch)
    else this.#launches.delete(name)
  }

  kill(name: string): Promise<void> {
    return this.exclusive(name, async () => {
      await killActor(this.actor(name)).catch(unlessAbsent)
    })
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
      this.keptPaused.add(name)
      await pauseActor(this.actor(name)).catch(unlessAbsent)
      if (!this.isPaused(name)) return
      this.#recorder.see({ type: 'life', node: name, state: 'paused', code: undefined })
    })
  }

  resume(name: string): Promise<void> {
    return this.exclusive(name, async () => {
      this.keptPaused.delete(name)
      if (!this.isPaused(name)) return
      await resumeActor(this.actor(name)).catch(unlessAbsent)
      this.#recorder.see({ type: 'life', node: name, state: 'resumed', code: undefined })
    })
  }

  /** Starts a process that does not run; what it refuses with is returned. */
  start(name: string): Promise<MupibError | undefined> {
    return this.exclusive(name, () => (this.isRunning(name) ? Promise.resolve(undefined) : this.#start(name)))
  }

  /** Starts a newcomer for the first time, and tells everybody its address. Throws what it refuses with. */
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

  /** Starts a node for the first time, once a charter has made it a standby, and tells everybody its address. Throws what it refuses with. */
  async standBy(name: string): Promise<void> {
    this.#newcomers.delete(name)
    const refusal = await this.start(name)
    if (refusal) throw refusal
    keepPorts(this.actor(name), readRunFile(this.actor(name).runFile)!)
    introduceValidators(this.files)
  }

  /** Stops a process and starts it again. No other fault starts it during `meanwhile`, which may change its files. */
  restart(name: string, meanwhile?: () => unknown): Promise<MupibError | undefined> {
    return this.exclusive(name, async () => {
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
    // each further attempt would hold up the run for as long as a start may take
    if (this.revoked.has(name) && ['timeout', 'bad_certificate'].includes(this.#problems.get(name) ?? ''))
      return new MupibError('certificate_dead', `${name} is revoked`)
    this.#recorder.see({ type: 'life', node: name, state: 'starts', code: undefined })
    if (!this.isRunning(name) && !this.replaced.has(name)) await this.inspect?.(name)
    try {
      this.#problems.delete(name)
      await this.#stop(name)
      const limitMs = this.revoked.has(name) ? revokedStartMs : undefined
      const starting = new AbortController()
      this.#starts.set(name, starting)
      const signal = AbortSignal.any([this.#over.signal, starting.signal])
      const started = await restartActor(this.actor(name), this.#launches.get(name), signal, limitMs)
      this.#watch(started)
      this.#recorder.see({ type: 'life', node: name, state: 'ready', code: undefined })
      return undefined
    } catch (thrown) {
      const error = toMupibError(thrown)
      this.#problems.set(name, error.code)
      this.#recorder.see({ type: 'life', node: name, state: 'refuses', code: error.code })
      return error
    }
  }

  /** Why it does not run by its own word; undefined if it runs, or was ended. */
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

  /** Lets a stopped validator vote again beyond what others hold of it. Its refusal is returned. */
  async allowRejoin(name: string): Promise<string | undefined> {
    const { exitCode, errors } = await runProgram(['node', 'rejoin', '--config', this.actor(name).configFile, '--yes'])
    return exitCode === 0 ? undefined : errors
  }

  /** A page of a process as it answers now; undefined if it does not, in time. */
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

  /** The status of the validator that is farthest; undefined if nobody answers. */
  async farthest(): Promise<NodeStatus | undefined> {
    const answers = await Promise.all(this.validators.map(name => this.status(name)))
    return answers.filter(status => status !== undefined).sort((a, b) => b.view - a.view)[0]
  }

  /** Whoever leads, by the word of those that are farthest; the first validator if nobody answers. */
  async leader(): Promise<string> {
    return (await this.farthest())?.leader ?? this.validators[0]!
  }

  /** Names for what an experiment file calls its targets. */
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
