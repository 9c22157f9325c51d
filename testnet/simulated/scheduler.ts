// Virtual time for simulated worlds: one queue of events, run one after the other, each on behalf of one life of one party. The real code of
// a party runs inside these events, and what it awaits goes on inside them, so that it is always known who is running.
import { setImmediate } from 'node:timers'
import { Random } from '../../consensus/random.ts'
import { EventQueue, type QueuedEvent } from './event-queue.ts'

/** When virtual time begins, in milliseconds since 1970: 1 June 2026. */
export const epochMs = 1_780_272_000_000

/** An event of a party's life, or of the world itself. Clearing `run` cancels it. */
export type ScheduledEvent = QueuedEvent<Life | undefined>

// What runs now, and for whom: the code under test asks for the time, or for chance, without saying who it is.
let running: Scheduler | undefined
let runningLife: Life | undefined

/** The life whose event runs now; undefined in events of the world itself and outside of `run`. */
export const currentLife = (): Life | undefined => runningLife

/** The scheduler whose events run now; undefined outside of `run`. */
export const currentScheduler = (): Scheduler | undefined => running

/** Chance for whoever's event runs now; undefined outside of `run`. */
export const currentRandom = (): Random | undefined => runningLife?.random ?? running?.random

/** Something of which each simulated world has its own, made when the world that runs first asks for it. */
export function perWorld<T>(create: (scheduler: Scheduler) => T): () => T {
  return () => {
    if (!running) throw new Error('no simulated world is running')
    if (!running.parts.has(create)) running.parts.set(create, create(running))
    return running.parts.get(create) as T
  }
}

/** A machine with a clock of its own. It outlives the processes that run on it one after the other. */
export class Party {
  readonly name: string
  readonly scheduler: Scheduler
  /** The newest process; it may have ended. */
  life: Life | undefined
  #lives = 0
  #wall = { offsetMs: 0, driftRate: 0, since: 0 }

  constructor(scheduler: Scheduler, name: string) {
    this.scheduler = scheduler
    this.name = name
  }

  /** Starts a process; the one before must have ended. */
  start(): Life {
    if (this.life?.isAlive) throw new Error(`${this.name} runs already`)
    this.#lives += 1
    this.life = new Life(this, this.#lives)
    return this.life
  }

  /** What this machine takes for the time, in milliseconds since 1970. */
  get wallMs(): number {
    const { offsetMs, driftRate, since } = this.#wall
    const { now } = this.scheduler
    return epochMs + now + offsetMs + driftRate * (now - since)
  }

  /** Sets the clock wrong by so many milliseconds, and by `driftRate` more for each one that passes. Timers do not notice. */
  setClock(offsetMs: number, driftRate = 0): void {
    this.#wall = { offsetMs, driftRate, since: this.scheduler.now }
  }
}

/** One process, from its start to its end. Nothing that it began happens after its end. */
export class Life {
  readonly party: Party
  /** 1 for the party's first. */
  readonly number: number
  /** Chance of this process alone. */
  readonly random: Random
  /** Hears of errors that nobody caught; without it they end the run. */
  onError: ((error: unknown) => void) | undefined
  /** Writes that it has begun and that are not on the disk. */
  writing = 0
  #isAlive = true
  #stepsLeft = Infinity
  #overtakingLeft = Infinity
  #busyUntil = 0
  /** Events that fell due while the process was suspended. */
  #held: ScheduledEvent[] | undefined
  readonly #atEnd: (() => void)[] = []
  readonly #handles = new Set<object>()
  #onIdle: (() => void) | undefined

  constructor(party: Party, number: number) {
    this.party = party
    this.number = number
    this.random = party.scheduler.fork(`${party.name} ${number}`)
  }

  get isAlive(): boolean {
    return this.#isAlive
  }

  /** Its processor is busy until then, and its next event waits. */
  get busyUntil(): number {
    return this.#busyUntil
  }

  /** Ends the process at once, in the middle of whatever it does. */
  end(): void {
    if (!this.#isAlive) return
    this.#isAlive = false
    this.#held = undefined
    for (const run of this.#atEnd.splice(0)) run()
  }

  /** Ends the process after so many more steps: before the next one, or in between later ones. */
  endAfter(steps: number): void {
    this.#stepsLeft = steps
  }

  /** Ends the process right after so many more packets that overtake a write: what they promise may be lost with it. */
  endAfterOvertaking(packets: number): void {
    this.#overtakingLeft = packets
  }

  /** Told of every packet that has left. */
  sent(): void {
    if (this.writing === 0) return
    this.#overtakingLeft -= 1
    if (this.#overtakingLeft < 0) this.end()
  }

  /** Told before everything that leaves a trace outside of the process: a write, a packet. */
  step(): void {
    this.#stepsLeft -= 1
    if (this.#stepsLeft < 0) this.end()
  }

  /** Calls back once the process has ended: what belongs to it goes with it. */
  onEnd(run: () => void): void {
    if (this.#isAlive) this.#atEnd.push(run)
    else run()
  }

  /** Notes whether a timer, socket or server keeps the process running, as Node's handles do. */
  keepRunning(handle: object, isKept: boolean): void {
    if (isKept) this.#handles.add(handle)
    else if (this.#handles.delete(handle) && this.#onIdle) this.whenIdle(this.#onIdle)
  }

  /** Calls back between two events, once nothing keeps the process running. */
  whenIdle(run: () => void): void {
    this.#onIdle = run
    if (this.#handles.size === 0) this.party.scheduler.after(0, this, () => this.#handles.size === 0 && run())
  }

  /** Suspends the process: what falls due waits for `resume`. */
  suspend(): void {
    if (this.#isAlive) this.#held ??= []
  }

  resume(): void {
    const held = this.#held ?? []
    this.#held = undefined
    for (const event of held) this.party.scheduler.postpone(event, this.party.scheduler.now)
  }

  /**
   * Charges the process for work of so many milliseconds, once a processor is free: what it sends from now on leaves later, and its next
   * events wait.
   */
  work(ms: number): void {
    const { scheduler } = this.party
    const done = scheduler.compute(Math.max(this.#busyUntil, scheduler.now), ms)
    if (done !== undefined) this.#busyUntil = done
  }

  /** True if an event must wait: the process is suspended, and keeps it, or busy. */
  defers(event: ScheduledEvent): boolean {
    if (this.#held) this.#held.push(event)
    else if (this.#busyUntil > event.at) this.party.scheduler.postpone(event, this.#busyUntil)
    else return false
    return true
  }
}

export interface RunOptions {
  /** Virtual milliseconds since the beginning. */
  readonly until?: number
  /** Asked after every event. */
  readonly isDone?: () => boolean
  readonly eventsMax?: number
}

/** Why a run ended: the predicate held, the time was over, nothing was left to happen, or too much had happened. */
export type RunEnd = 'done' | 'time' | 'idle' | 'events'

/** What an event may cause before the next one begins: promises alone, or also streams and other parts of Node that need a turn of its loop. */
export type Settlements = 'promises' | 'streams'

// Three times as fast, but other code of the process gets no turn.
const settle = {
  promises: (resolve: () => void): void => process.nextTick(resolve),
  streams: (resolve: () => void): void => void setImmediate(resolve),
}
/** After so many events the process gets a turn in any case: messages and signals wait for it. */
const eventsPerTurn = 1_000

/** Time, chance and processors of one simulated world: everything in it follows from the seed. */
export class Scheduler {
  /** Chance of the world itself. */
  readonly random: Random
  /** What `perWorld` has made. In a WeakMap, every world would outlive V8's quick collections, and be copied twice. */
  readonly parts = new Map<unknown, unknown>()
  /** The longest read of a store's scan. Most take far less, but some let a synced write or a request overtake them. */
  readMsMax = 4
  readonly #seed: number
  readonly #settling: Settlements
  readonly #queue = new EventQueue<Life | undefined>()
  readonly #parties = new Map<string, Party>()
  /** When each processor is free; undefined if computing takes no time. */
  readonly #processors: number[] | undefined
  #now = 0
  #hash = 0x811c9dc5 | 0
  #events = 0

  /** @param processors that all processes share; left out, computing takes no time */
  constructor(seed: number, settling: Settlements = 'streams', processors?: number) {
    this.#seed = seed
    this.#settling = settling
    this.#processors = processors === undefined ? undefined : new Array<number>(processors).fill(0)
    this.random = this.fork('world')
  }

  /** True milliseconds since the beginning. For the process that runs: also the time that its work in this event has taken. */
  get now(): number {
    return runningLife?.party.scheduler === this ? Math.max(this.#now, runningLife.busyUntil) : this.#now
  }

  /** Every 97th seed has real signatures: a prime, because the last digits choose the kind of schedule. */
  get signsWithHashes(): boolean {
    return this.#seed % 97 !== 0
  }

  /** Returns when work of so many milliseconds is done that can begin at this time; undefined if computing takes no time. */
  compute(from: number, ms: number): number | undefined {
    const processors = this.#processors
    if (!processors) return undefined
    const free = processors.indexOf(Math.min(...processors))
    processors[free] = Math.max(from, processors[free]!) + ms
    return processors[free]!
  }

  /** How many events ran. */
  get events(): number {
    return this.#events
  }

  /** Two runs of the same seed in which anything differs have different ones. */
  get hash(): string {
    return (this.#hash >>> 0).toString(16).padStart(8, '0')
  }

  /** Chance for one purpose; what others draw does not change it. */
  fork(purpose: string): Random {
    let seed = (this.#seed ^ Math.floor(this.#seed / 2 ** 32)) | 0
    for (let i = 0; i < purpose.length; i++) seed = Math.imul(seed ^ purpose.charCodeAt(i), 0x01000193)
    return new Random(seed >>> 0)
  }

  /** The party of this name. */
  party(name: string): Party {
    const party = this.#parties.get(name) ?? new Party(this, name)
    this.#parties.set(name, party)
    return party
  }

  /** Runs a task after so many true milliseconds, unless its process has ended by then. Those of the world itself belong to none. */
  after(ms: number, life: Life | undefined, run: () => void): ScheduledEvent {
    return this.#queue.add(this.now + ms, life, run)
  }

  /** Has an event that could not run when it was due run later, before those that are scheduled after it for the same time. */
  postpone(event: ScheduledEvent, at: number): void {
    event.at = at
    this.#queue.put(event)
  }

  /** Mixes something that happened into the hash. */
  note(what: number | string): void {
    if (typeof what === 'number') this.#mix(what)
    else for (let i = 0; i < what.length; i++) this.#mix(what.charCodeAt(i))
  }

  #mix(x: number): void {
    this.#hash = (Math.imul(this.#hash ^ x, 0x01000193) + 0x9e3779b9) | 0
  }

  /** Runs events in their order. A task that throws ends the run with its error. */
  async run({ until = Infinity, isDone = () => false, eventsMax = Infinity }: RunOptions = {}): Promise<RunEnd> {
    if (running) throw new Error('another simulated world is running')
    running = this
    try {
      for (let ran = 0; !isDone(); ) {
        if (ran >= eventsMax) return 'events'
        const event = this.#queue.next(until)
        if (!event) {
          if (until < Infinity) this.#now = Math.max(this.#now, until)
          return this.#queue.size > 0 ? 'time' : 'idle'
        }
        this.#now = event.at
        if (event.owner && (!event.owner.isAlive || event.owner.defers(event))) continue
        ran += 1
        await this.#perform(event)
      }
      return 'done'
    } finally {
      runningLife = undefined
      running = undefined
    }
  }

  /** Runs an event, and everything that was waiting for it, to where nothing more happens without another event. */
  #perform({ at, owner, run }: ScheduledEvent): Promise<void> {
    this.#events += 1
    this.#mix(Math.floor(at * 1000))
    runningLife = owner
    try {
      run!()
    } catch (error) {
      if (!owner?.onError) throw error
      owner.onError(error)
    }
    return new Promise(settle[this.#events % eventsPerTurn === 0 ? 'streams' : this.#settling])
  }
}
