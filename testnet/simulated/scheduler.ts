// Virtual time for simulations: one queue of events, run one at a time. Each event belongs to an incarnation, which is one
// process of a party from its start to its end. The party's real code runs inside its events, and so do the
// continuations of what it awaits, so the scheduler always knows which process is running.
import { setImmediate } from 'node:timers'
import TinyQueue from 'tinyqueue'
import { Random } from '../../consensus/random.ts'

/** When virtual time begins, in milliseconds since 1970: 1 June 2026. */
export const epochMs = 1_780_272_000_000

/** A task at a time. Its owner is an incarnation, or none for a task of the world itself. Clearing `run` cancels it. */
export interface ScheduledEvent {
  at: number
  readonly order: number
  readonly owner: Incarnation | undefined
  run: (() => void) | undefined
}

/** The pending events: a binary heap ordered by time, and then by the order of scheduling. */
class EventQueue {
  readonly #heap = new TinyQueue<ScheduledEvent>([], (a, b) => a.at - b.at || a.order - b.order)
  #order = 0

  get size(): number {
    return this.#heap.length
  }

  add(at: number, owner: Incarnation | undefined, run: () => void): ScheduledEvent {
    const event = { at, order: this.#order++, owner, run }
    this.put(event)
    return event
  }

  /** Inserts an event with its original `order`, so a postponed event still precedes newer events of the same time. */
  put(event: ScheduledEvent): void {
    this.#heap.push(event)
  }

  /** Takes the next event that was not cancelled; undefined if there is none up to a time. */
  next(until: number): ScheduledEvent | undefined {
    for (;;) {
      const first = this.#heap.peek()
      if (first === undefined || (first.run && first.at > until)) return undefined
      this.#heap.pop()
      if (first.run) return first
    }
  }
}

// The running scheduler and incarnation. They are global, because the code under test asks for time and randomness without
// identifying itself.
let running: Scheduler | undefined
let runningIncarnation: Incarnation | undefined

/** The incarnation whose event runs now; undefined in events of the world itself and outside of `run`. */
export const currentIncarnation = (): Incarnation | undefined => runningIncarnation

/** The scheduler whose events run now; undefined outside of `run`. */
export const currentScheduler = (): Scheduler | undefined => running

/** Returns the random source of the running incarnation, or else of the world. Undefined outside of `run`. */
export const currentRandom = (): Random | undefined => runningIncarnation?.random ?? running?.random

/** Returns a getter for a value of which each simulation has its own. The value is created on first use. */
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
  incarnation: Incarnation | undefined
  #incarnations = 0
  #wall = { offsetMs: 0, driftRate: 0, since: 0 }

  constructor(scheduler: Scheduler, name: string) {
    this.scheduler = scheduler
    this.name = name
  }

  /** Starts a process; the one before must have ended. */
  start(): Incarnation {
    if (this.incarnation?.isAlive) throw new Error(`${this.name} runs already`)
    this.#incarnations += 1
    this.incarnation = new Incarnation(this, this.#incarnations)
    return this.incarnation
  }

  /** The party's wall clock, in milliseconds since 1970. */
  get wallMs(): number {
    const { offsetMs, driftRate, since } = this.#wall
    const { now } = this.scheduler
    return epochMs + now + offsetMs + driftRate * (now - since)
  }

  /**
   * Offsets the wall clock by `offsetMs`, plus `driftRate` for each millisecond from now on. Timers are not affected.
   */
  setClock(offsetMs: number, driftRate = 0): void {
    this.#wall = { offsetMs, driftRate, since: this.scheduler.now }
  }
}

/** One process, from its start to its end. Nothing that it began happens after its end. */
export class Incarnation {
  readonly party: Party
  /** 1 for the party's first. */
  readonly number: number
  /** This process's own random source. */
  readonly random: Random
  /** Handles uncaught errors. Without a handler, they end the run. */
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

  /** Lets the process make `steps` more writes and sends, and kills it just before the next. */
  endAfter(steps: number): void {
    this.#stepsLeft = steps
  }

  /**
   * Lets `packets` more packets leave while a write is pending, and kills the process right after the next. What that
   * packet promised may then be lost.
   */
  endAfterOvertaking(packets: number): void {
    this.#overtakingLeft = packets
  }

  /** Called after each packet that the process sends. */
  sent(): void {
    if (this.writing === 0) return
    this.#overtakingLeft -= 1
    if (this.#overtakingLeft < 0) this.end()
  }

  /** Called before each externally visible action: a write or a send. */
  step(): void {
    this.#stepsLeft -= 1
    if (this.#stepsLeft < 0) this.end()
  }

  /** Calls `run` when the process has ended, to release its resources. */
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

  /** Returns true if the event must wait. A suspended process holds it until `resume`, and a busy one postpones it. */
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

/** Why a run ended: `isDone` held, `until` was reached, the queue was empty, or `eventsMax` was reached. */
export type RunEnd = 'done' | 'time' | 'idle' | 'events'

/**
 * What the scheduler lets finish between two events: only promises, or also streams and other parts of Node that need a
 * turn of the event loop.
 */
export type Settlements = 'promises' | 'streams'

// `promises` is three times as fast, but gives the real event loop no turn.
const settle = {
  promises: (resolve: () => void): void => process.nextTick(resolve),
  streams: (resolve: () => void): void => void setImmediate(resolve),
}
/** The real event loop gets a turn at least once in this many events, so that messages and signals are handled. */
const eventsPerTurn = 1_000

/** Time, chance and processors of one simulated world: everything in it follows from the seed. */
export class Scheduler {
  /** The random source for events that belong to no process. */
  readonly random: Random
  /**
   * The values that `perWorld` has created. In a WeakMap, each world would survive V8's minor collections, and be
   * copied twice.
   */
  readonly parts = new Map<unknown, unknown>()
  /**
   * The longest time that one read of a scan takes. Most reads are far quicker, but a slow one lets a synced write or a
   * request overtake it.
   */
  readMsMax = 4
  /** How long a synced write takes. */
  syncMs = 1.5
  readonly #seed: number
  readonly #settling: Settlements
  readonly #queue = new EventQueue()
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

  /**
   * Virtual milliseconds since the start, without clock faults. For the running process, this includes the work charged
   * in the current event.
   */
  get now(): number {
    return runningIncarnation?.party.scheduler === this ? Math.max(this.#now, runningIncarnation.busyUntil) : this.#now
  }

  /**
   * Every 97th seed uses real signatures. The period is prime, because a seed's last digits choose the kind of
   * schedule.
   */
  get signsWithHashes(): boolean {
    return this.#seed % 97 !== 0
  }

  /** Whether computing takes time. */
  get hasProcessors(): boolean {
    return this.#processors !== undefined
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

  /** The trace hash, by which two runs of one seed are compared. */
  get hash(): string {
    return (this.#hash >>> 0).toString(16).padStart(8, '0')
  }

  /** Returns an independent random source for one purpose. Draws from other sources do not affect it. */
  fork(purpose: string): Random {
    let seed = (this.#seed ^ Math.floor(this.#seed / 2 ** 32)) | 0
    for (let i = 0; i < purpose.length; i++) seed = Math.imul(seed ^ purpose.charCodeAt(i), 0x01000193)
    return new Random(seed >>> 0)
  }

  /** The party of this name. */
  party(name: string): Party {
    return this.#parties.getOrInsertComputed(name, () => new Party(this, name))
  }

  /**
   * Runs a task after `ms` virtual milliseconds, unless `incarnation` has ended by then. Tasks of the world itself have no
   * incarnation.
   */
  after(ms: number, incarnation: Incarnation | undefined, run: () => void): ScheduledEvent {
    return this.#queue.add(this.now + ms, incarnation, run)
  }

  /** Does the same at a virtual time. Tasks for the same time keep their order, which rounding in `after` may change. */
  at(time: number, incarnation: Incarnation | undefined, run: () => void): ScheduledEvent {
    return this.#queue.add(time, incarnation, run)
  }

  /** Reschedules an event that could not run when due. It keeps its place before newer events of the same time. */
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
      for (let ran = 0; !isDone();) {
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
      runningIncarnation = undefined
      running = undefined
    }
  }

  /** Runs an event, and resolves once all the continuations that it triggered have run. */
  #perform({ at, owner, run }: ScheduledEvent): Promise<void> {
    this.#events += 1
    this.#mix(Math.floor(at * 1000))
    runningIncarnation = owner
    try {
      run!()
    } catch (error) {
      if (!owner?.onError) throw error
      owner.onError(error)
    }
    return new Promise(settle[this.#events % eventsPerTurn === 0 ? 'streams' : this.#settling])
  }
}
