// The lines between validators when consensus runs alone. They treat whole messages as the fault proxy treats bytes
// (testnet/network/fault-proxy/flow.ts), and take the same rules from the faults of links.
import { networkLimits } from '../../../node/platform/p2p/limits.ts'
import { bytesPerSecondOf, type Geography, travelMs } from '../../network/fault-proxy/geography.ts'
import { lossDelayMs } from '../../network/fault-proxy/loss.ts'
import type { Direction, LinkRule, LinkRules } from '../../network/fault-proxy/rules.ts'
import { type Carrier, type End, Links } from '../../search/consensus/links.ts'
import { chargePacket } from '../costs.ts'
import type { ScheduledEvent, Scheduler } from '../scheduler.ts'

/** One direction of a link. Times are the scheduler's. */
interface Line {
  readonly from: End
  readonly to: End
  readonly travelMs: number
  rules: LinkRules
  /** Until when its bandwidth is taken, and when the last message arrives. */
  takenUntil: number
  lastAt: number
  /** Messages that the rules hold back. */
  waiting: (() => void)[]
  /** The next turn of a flapping line, and whether it is down until then. */
  flap: { readonly turn: ScheduledEvent; readonly isDown: boolean } | undefined
  /** True while both directions are cut, so that the link has no connection. */
  isSevered: boolean
}

const isCut = ({ rules, flap }: Line): boolean => rules.cut === true || flap?.isDown === true
const isBlocked = (line: Line): boolean => isCut(line) || line.rules.stalled === true

export class Lines implements Carrier {
  readonly links: Links
  readonly #scheduler: Scheduler
  readonly #names: readonly string[]
  /** By the positions of sender and receiver. */
  readonly #lines: readonly (readonly Line[])[]
  readonly #uplinkBytesPerSecond: number
  readonly #uplinkTakenUntil: number[]

  constructor(scheduler: Scheduler, ends: readonly End[], names: readonly string[], geography: Geography | undefined) {
    this.#scheduler = scheduler
    this.#names = names
    this.#uplinkBytesPerSecond = geography?.bandwidth ? bytesPerSecondOf(geography.bandwidth) : Infinity
    this.#uplinkTakenUntil = ends.map(() => 0)
    this.#lines = ends.map(from =>
      ends.map(to => ({
        from,
        to,
        travelMs: travelMs(geography, names[from.position]!, names[to.position]!),
        rules: {},
        takenUntil: 0,
        lastAt: 0,
        waiting: [],
        flap: undefined,
        isSevered: false,
      })),
    )
    this.links = new Links(scheduler, ends, { delayMs: 0, jitterMs: 0, redialMs: networkLimits.redialCapMs }, this)
  }

  #between = (from: End, to: End): Line => this.#lines[from.position]![to.position]!

  #named = ({ from, to }: Direction): Line => this.#lines[this.#names.indexOf(from)]![this.#names.indexOf(to)]!

  carry(from: End, to: End, bytes: number, deliver: () => void): void {
    chargePacket(bytes)
    const line = this.#between(from, to)
    const { now, random } = this.#scheduler
    const { delayMs = 0, jitterMs = 0, bytesPerSecond = Infinity, lossRate = 0 } = line.rules
    const uniform = (): number => random.uint32() / 2 ** 32
    const uplinks = this.#uplinkTakenUntil
    uplinks[from.position] = Math.max(now, uplinks[from.position]!) + (bytes * 1_000) / this.#uplinkBytesPerSecond
    line.takenUntil = Math.max(uplinks[from.position]!, line.takenUntil) + (bytes * 1_000) / bytesPerSecond
    const oneWayMs = line.travelMs + delayMs
    let at = line.takenUntil + oneWayMs
    if (jitterMs > 0) at += (2 * uniform() - 1) * jitterMs
    if (lossRate > 0) at += lossDelayMs(bytes, lossRate, 2 * oneWayMs, uniform)
    line.lastAt = Math.max(at, line.lastAt, now)
    const { incarnation } = to
    const arrive = (): void => {
      chargePacket(bytes)
      deliver()
    }
    this.#scheduler.at(line.lastAt, incarnation, () => {
      if (isBlocked(line) || line.waiting.length > 0) line.waiting.push(arrive)
      else arrive()
    })
  }

  drop(a: End, b: End): void {
    for (const line of [this.#between(a, b), this.#between(b, a)])
      Object.assign(line, { takenUntil: 0, lastAt: 0, waiting: [] })
  }

  /** Replaces the rules of these directions. */
  async set(changed: readonly LinkRule[]): Promise<void> {
    const lines = changed.map(({ rules, ...direction }) => {
      const line = this.#named(direction)
      const before = line.rules.flap
      line.rules = rules
      if (rules.flap !== before) this.#flap(line, true)
      return line
    })
    for (const line of lines) this.#follow(line)
  }

  /** Breaks the connections of these directions, and returns how many there were. */
  async reset(directions: readonly Direction[]): Promise<number> {
    let connections = 0
    for (const { from, to } of directions.map(this.#named)) {
      if (!this.links.isUp(from, to)) continue
      this.links.break(from, to)
      connections += 1
    }
    return connections
  }

  #flap(line: Line, isDown: boolean): void {
    if (line.flap) line.flap.turn.run = undefined
    line.flap = undefined
    if (!line.rules.flap) return
    const { downMs, upMs } = line.rules.flap
    const turn = this.#scheduler.after(isDown ? downMs : upMs, undefined, () => {
      this.#flap(line, !isDown)
      this.#follow(line)
    })
    line.flap = { turn, isDown }
  }

  /** Ends or allows the connection after a line has changed, and delivers what need wait no longer. */
  #follow(line: Line): void {
    const { from, to } = line
    const back = this.#between(to, from)
    const isSevered = isCut(line) && isCut(back)
    if (isSevered !== line.isSevered) {
      line.isSevered = back.isSevered = isSevered
      for (const one of [line, back]) this.links[isSevered ? 'cut' : 'heal'](one.from, one.to)
      this.links.break(from, to)
    }
    if (line.waiting.length === 0) return
    this.#scheduler.after(0, to.incarnation, () => {
      if (!isBlocked(line)) for (const arrive of line.waiting.splice(0)) arrive()
    })
  }
}
