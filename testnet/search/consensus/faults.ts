// Performs the faults of a scenario at their times, and ends all of them at once.
import { leaderOf, quorumOf } from '../../../proto/chain.ts'
import { hasLink } from '../../network/fault-proxy/topology.ts'
import type { End } from './links.ts'
import { type Fault, losersOf, type Scenario } from './scenario.ts'
import type { Validator, World } from './validator.ts'

const retryMs = 7

export class FaultInjector {
  readonly #world: World
  readonly #scenario: Scenario
  #isOver = false
  /** Validators that lost their store, and those of them that an operator lets rejoin. */
  readonly #lost = new Set<Validator>()
  readonly #toRejoin = new Set<Validator>()
  readonly #marked = new Set<Validator>()
  readonly #jumpedMs = new Map<Validator, number>()

  constructor(world: World, scenario: Scenario) {
    this.#world = world
    this.#scenario = scenario
  }

  schedule(): void {
    const { links, validators } = this.#world
    const { graph, linkFaults } = this.#scenario
    links.faults = linkFaults
    const nodeOf = ({ position }: End): number => validators[position]!.index
    if (graph) this.#later(graph.at, () => links.keepOnly((a, b) => hasLink(graph.links, nodeOf(a), nodeOf(b))))
    this.scheduleAt(undefined)
  }

  /** Schedules the faults that count from an epoch's seal, or from no seal. */
  scheduleAt(seal: number | undefined): void {
    for (const fault of this.#scenario.faults) if (fault.seal === seal) this.#later(fault.at, () => this.#begin(fault))
  }

  hasLostStore = (validator: Validator): boolean => this.#lost.has(validator)

  /** Whether a validator may rightly refuse to sign for good. */
  mayStaySuspended = (validator: Validator): boolean => this.#lost.has(validator) && !this.#toRejoin.has(validator)

  /** Schedules an action, which is skipped if all faults have ended by then. */
  #later(ms: number, run: () => void): void {
    this.#world.scheduler.after(ms, undefined, () => {
      if (!this.#isOver) run()
    })
  }

  #when(isDue: () => boolean, run: () => void): void {
    if (isDue()) run()
    else this.#later(retryMs, () => this.#when(isDue, run))
  }

  #begin(fault: Fault): void {
    const { links, validators, scheduler } = this.#world
    scheduler.note(fault.type)
    switch (fault.type) {
      case 'crash':
        for (const node of fault.nodes) this.#crash(validators[node]!, fault)
        break
      case 'crashAtStep': {
        const validator = validators[fault.node]!
        validator.incarnation?.onEnd(() => this.#later(0, () => this.#crash(validator, fault)))
        validator.incarnation?.endAfter(fault.steps)
        break
      }
      case 'cut': {
        const pairs = fault.from.flatMap(a => fault.to.map(b => [validators[a]!, validators[b]!] as const))
        const cuts = fault.isOneWay ? pairs : pairs.flatMap(([a, b]) => [[a, b] as const, [b, a] as const])
        this.#cut(cuts, fault.lastsMs)
        break
      }
      case 'followLeader':
        this.#followLeader(Math.ceil((2 * fault.lastsMs) / this.#scenario.timing.timeoutMs))
        break
      case 'breakLink':
        links.break(validators[fault.nodes[0]]!, validators[fault.nodes[1]]!)
        break
      case 'slow': {
        const [from, to] = [validators[fault.from]!, validators[fault.to]!]
        links.slow(from, to, fault.extraMs)
        this.#later(fault.lastsMs, () => links.slow(from, to, 0))
        break
      }
      case 'jumpClock': {
        const validator = validators[fault.node]!
        this.#jumpedMs.set(validator, (this.#jumpedMs.get(validator) ?? 0) + fault.ms)
        validator.jumpClock(fault.ms)
        break
      }
      case 'vanish':
        this.#vanish(fault)
        break
      case 'loseStore': {
        const validator = validators[fault.node]!
        const backup = fault.isEmpty ? undefined : validator.backup()
        const lose = (): void => this.#loseStore(fault, validator, backup)
        this.#later(fault.lastsMs / 2, () => this.#when(() => this.#isRemembered(validator), lose))
      }
    }
  }

  #crash(validator: Validator, { lastsMs, losesPower }: { lastsMs: number; losesPower: boolean }): void {
    validator.crash(losesPower)
    this.#later(lastsMs, () => validator.start())
  }

  #cut(cuts: readonly (readonly [Validator, Validator])[], lastsMs: number): void {
    const { links } = this.#world
    for (const [a, b] of cuts) links.cut(a, b)
    this.#later(lastsMs, () => {
      for (const [a, b] of cuts) links.heal(a, b)
    })
  }

  #linksOf(validator: Validator): (readonly [Validator, Validator])[] {
    const others = this.#world.validators.filter(other => other !== validator)
    return others.flatMap(other => [[validator, other] as const, [other, validator] as const])
  }

  #followLeader(times: number): void {
    const { validators } = this.#world
    if (times === 0) return
    const farthest = validators.reduce((one, other) => (other.view > one.view ? other : one))
    const list = farthest.listAt(farthest.view)
    const leader = validators[list[leaderOf(farthest.view, list.length)]!]!
    const halfMs = this.#scenario.timing.timeoutMs / 2
    this.#cut(this.#linksOf(leader), halfMs)
    this.#later(halfMs, () => this.#followLeader(times - 1))
  }

  #loseStore(
    fault: Extract<Fault, { type: 'loseStore' }>,
    validator: Validator,
    backup: ReturnType<Validator['backup']>,
  ): void {
    this.#replaceStore(validator, backup)
    if (fault.rejoins) this.#toRejoin.add(validator)
    const { random } = this.#world.scheduler
    this.#later(random.pick([5, 50, 500]), () => validator.start())
    // Sometimes its network comes up later. It must not sign before the others have answered.
    if (random.chance(0.5)) this.#cut(this.#linksOf(validator), random.pick([500, 1000, 2000]))
    if (fault.rejoins) this.#later(fault.lastsMs / 2, () => void this.#rejoin(validator))
  }

  #replaceStore(validator: Validator, backup?: ReturnType<Validator['backup']>): void {
    validator.crash(true)
    validator.replaceStore(backup)
    this.#lost.add(validator)
  }

  /** Takes the store whatever others know of its votes, and repairs the loss as docs/operating/recovery.md says. */
  #vanish({ node, next, isOld, ...fault }: Extract<Fault, { type: 'vanish' }>): void {
    const { validators, links } = this.#world
    const validator = validators[node]!
    const backup = isOld ? validator.backup() : undefined
    const outgoing = this.#linksOf(validator).filter(([from]) => from === validator)
    const isDue = (): boolean =>
      !fault.asLeader || (validator.lastSigned.hasProposed && validator.lastSigned.view === validator.view)
    const lose = (): void => {
      const { view } = validator.lastSigned
      this.#replaceStore(validator, backup)
      for (const [from, to] of outgoing) links.heal(from, to)
      this.#toRejoin.add(validator)
      void this.#rejoin(validator)
      const votesAgain = (): boolean => validator.lastSigned.view > view
      if (next !== undefined) this.#when(votesAgain, () => this.#vanish({ ...fault, node: next }))
    }
    for (const [from, to] of outgoing) links.cut(from, to)
    this.#later(fault.lastsMs, () => this.#when(isDue, lose))
  }

  /**
   * Returns whether a validator runs, and others remember what it signed last. Only then is a loss sure to be detected
   * that no operator has marked.
   */
  #isRemembered(validator: Validator): boolean {
    if (!validator.incarnation) return false
    const { validators } = this.#world
    const losers = losersOf(this.#scenario)
    const last = validator.lastSigned
    if (last.view === 0) return true
    const list = validator.listAt(last.view)
    let count = 0
    for (const other of list.map(node => validators[node]!)) {
      if (this.#scenario.byzantine[other.index] || losers.includes(other.index)) continue
      if (other.remembers(validator, last)) count++
    }
    return count > list.length - quorumOf(list.length)
  }

  async #rejoin(validator: Validator): Promise<void> {
    this.#marked.add(validator)
    validator.crash(false)
    await validator.allowRejoin()
    this.#world.scheduler.after(10, undefined, () => validator.start())
  }

  /** Ends every fault: links and clocks are as they should be, and whoever is down starts, except for those that stay dead. */
  async endAll(): Promise<void> {
    const { validators, links, scheduler } = this.#world
    this.#isOver = true
    scheduler.note('faults end')
    for (const validator of this.#toRejoin.difference(this.#marked)) await this.#rejoin(validator)
    for (const validator of validators) {
      validator.jumpClock(-(this.#jumpedMs.get(validator) ?? 0))
      validator.incarnation?.endAfter(Number.POSITIVE_INFINITY)
      if (this.#scenario.deadAtEnd.includes(validator.index)) validator.crash(true)
      else if (!validator.incarnation?.isAlive) {
        validator.crash(true)
        validator.start()
      }
    }
    if (this.#scenario.graph?.lasts === false) links.keepOnly(() => true)
    links.healAll()
  }
}
