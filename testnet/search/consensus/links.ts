// The network of a consensus simulation: one stream for each pair of validators, in order while it lives. What is in flight when it breaks is lost,
// and it is dialled again after a pause.
import { MupibError } from '../../../proto/errors.ts'
import type { Incarnation, Scheduler } from '../../simulated/scheduler.ts'
import type { LinkFaults, Scenario } from './scenario.ts'

/** What is at the ends of the links. */
export interface End {
  readonly position: number
  /** Undefined while it cannot be reached. */
  readonly incarnation: Incarnation | undefined
  linkUp(peer: End): void
}

/** Decides when messages arrive, in the place of the scenario's delays and faults. It keeps their order. */
export interface Carrier {
  carry(from: End, to: End, bytes: number, deliver: () => void): void
  /** The stream of a pair has broken, so nothing waits on it any more. */
  drop(a: End, b: End): void
}

interface Stream {
  isUp: boolean
  isDialling: boolean
  /** Counts the stream's breaks. */
  epoch: number
  /** When the last message arrives, for each direction. */
  readonly arrivals: [number, number]
  /** Open requests, which fail when the stream breaks. */
  readonly questions: Set<() => void>
}

const noFaults: LinkFaults = { breaks: 0, loses: 0, repeats: 0, reorders: 0 }

export class Links {
  readonly #scheduler: Scheduler
  readonly #ends: readonly End[]
  readonly #settings: Scenario['network']
  readonly #streams: Stream[]
  /** How many faults cut each direction, and by how much it is slowed down. */
  readonly #cuts: number[]
  readonly #extraMs: number[]
  readonly #carrier: Carrier | undefined
  /** Whether the graph has a link between two ends. */
  #hasLink: (a: End, b: End) => boolean = () => true
  faults = noFaults

  constructor(scheduler: Scheduler, ends: readonly End[], settings: Scenario['network'], carrier?: Carrier) {
    this.#carrier = carrier
    this.#scheduler = scheduler
    this.#ends = ends
    this.#settings = settings
    const pairs = ends.length ** 2
    this.#cuts = Array(pairs).fill(0)
    this.#extraMs = Array(pairs).fill(0)
    this.#streams = Array.from({ length: pairs }, () => ({
      isUp: false,
      isDialling: false,
      epoch: 0,
      arrivals: [0, 0],
      questions: new Set(),
    }))
  }

  #index = (from: End, to: End): number => from.position * this.#ends.length + to.position

  #stream(a: End, b: End): Stream {
    return this.#streams[a.position < b.position ? this.#index(a, b) : this.#index(b, a)]!
  }

  isUp(a: End, b: End): boolean {
    return this.#stream(a, b).isUp
  }

  #isCut(from: End, to: End): boolean {
    return this.#cuts[this.#index(from, to)]! > 0 || !this.#hasLink(from, to)
  }

  /** Delivers a message to whoever is at the other end, unless the stream breaks before. */
  send(from: End, to: End, deliver: () => void, bytes = 0): void {
    const stream = this.#stream(from, to)
    if (!stream.isUp) return
    if (this.#carrier) {
      const { epoch } = stream
      this.#carrier.carry(from, to, bytes, () => stream.epoch === epoch && deliver())
      return
    }
    const { random } = this.#scheduler
    const { breaks, loses, repeats, reorders } = this.faults
    if (breaks > 0 && random.chance(breaks)) this.break(from, to)
    if (!stream.isUp || this.#isCut(from, to) || (loses > 0 && random.chance(loses))) return
    const { delayMs, jitterMs } = this.#settings
    const takesMs = delayMs + random.below(jitterMs + 1) + this.#extraMs[this.#index(from, to)]!
    const isLate = reorders > 0 && random.chance(reorders)
    const direction = from.position < to.position ? 0 : 1
    const at = this.#scheduler.now + takesMs
    if (isLate) this.#deliver(stream, to, at + random.below(20 * delayMs + 100), deliver)
    else {
      stream.arrivals[direction] = Math.max(at, stream.arrivals[direction])
      this.#deliver(stream, to, stream.arrivals[direction], deliver)
    }
    if (repeats > 0 && random.chance(repeats)) this.#deliver(stream, to, at + random.below(10 * delayMs + 50), deliver)
  }

  #deliver(stream: Stream, to: End, at: number, deliver: () => void): void {
    const { epoch } = stream
    this.#scheduler.after(at - this.#scheduler.now, to.incarnation, () => {
      if (stream.epoch === epoch) deliver()
    })
  }

  /** Asks the other end. Rejects with `timeout` if it is silent for too long, and with `stopped` if the stream breaks. */
  ask<T>(from: End, to: End, silenceMs: number, answer: () => Promise<T>, bytes = 0): Promise<T> {
    const stream = this.#stream(from, to)
    if (!stream.isUp) return Promise.reject(new MupibError('stopped', 'no link'))
    // The asking process may have been replaced by the time the answer arrives.
    const { incarnation } = from
    const { epoch } = stream
    return new Promise((resolve, reject) => {
      const settle = (run: () => void): void => {
        timer.run = undefined
        stream.questions.delete(breakOff)
        run()
      }
      const end = (code: 'timeout' | 'stopped') => (): void => settle(() => reject(new MupibError(code, 'no answer')))
      const timer = this.#scheduler.after(silenceMs, incarnation, end('timeout'))
      const breakOff = (): void => void this.#scheduler.after(0, incarnation, end('stopped'))
      stream.questions.add(breakOff)
      const reply = (run: () => void, length = 0): void => {
        if (stream.epoch === epoch) this.send(to, from, () => settle(run), length)
      }
      const respond = (): void => {
        answer().then(
          response => reply(() => resolve(response), response instanceof Uint8Array ? response.length : 0),
          error => reply(() => reject(error)),
        )
      }
      this.send(from, to, respond, bytes)
    })
  }

  /** Breaks the stream of a pair. It is dialled again. */
  break(a: End, b: End): void {
    const stream = this.#stream(a, b)
    stream.isUp = false
    stream.epoch++
    this.#carrier?.drop(a, b)
    const questions = [...stream.questions]
    stream.questions.clear()
    for (const end of questions) end()
    this.#dial(a, b)
  }

  /** Breaks every stream between ends on different sides. `sides` are by position. */
  breakBetween(sides: readonly number[]): void {
    for (const a of this.#ends)
      for (const b of this.#ends)
        if (a.position < b.position && sides[a.position] !== sides[b.position]) this.break(a, b)
  }

  #dial(a: End, b: End): void {
    const stream = this.#stream(a, b)
    if (stream.isDialling || stream.isUp || a === b || !this.#hasLink(a, b)) return
    stream.isDialling = true
    const { random } = this.#scheduler
    this.#scheduler.after(1 + random.below(this.#settings.redialMs), undefined, () => {
      stream.isDialling = false
      if (stream.isUp || this.#isCut(a, b) || this.#isCut(b, a) || !a.incarnation || !b.incarnation) return
      stream.isUp = true
      stream.arrivals.fill(0)
      this.#scheduler.after(0, a.incarnation, () => a.linkUp(b))
      this.#scheduler.after(0, b.incarnation, () => b.linkUp(a))
    })
  }

  /** A process came up or ended: its streams are dialled, or break. */
  changed(end: End): void {
    for (const peer of this.#ends) if (peer !== end) this.break(end, peer)
  }

  /** Keeps only the links of a graph from now on. The other streams break, and `healAll` does not bring them back. */
  keepOnly(hasLink: (a: End, b: End) => boolean): void {
    this.#hasLink = hasLink
    for (const a of this.#ends) for (const b of this.#ends) if (this.isUp(a, b) && !hasLink(a, b)) this.break(a, b)
  }

  /** Cuts one direction. Neither end notices. */
  cut(from: End, to: End): void {
    this.#cuts[this.#index(from, to)]!++
  }

  /** Takes back one cut. The stream is dialled anew. */
  heal(from: End, to: End): void {
    const index = this.#index(from, to)
    this.#cuts[index] = Math.max(0, this.#cuts[index]! - 1)
    if (this.#cuts[index] === 0) this.break(from, to)
  }

  slow(from: End, to: End, extraMs: number): void {
    this.#extraMs[this.#index(from, to)] = extraMs
  }

  /** Ends every fault. */
  healAll(): void {
    this.faults = noFaults
    this.#extraMs.fill(0)
    for (const a of this.#ends)
      for (const b of this.#ends) {
        if (a.position >= b.position) continue
        const isCut = this.#isCut(a, b) || this.#isCut(b, a)
        this.#cuts[this.#index(a, b)] = 0
        this.#cuts[this.#index(b, a)] = 0
        if (isCut) this.break(a, b)
        else this.#dial(a, b)
      }
  }
}
