// The active faults of a run. Whenever that set changes, this file applies the difference between the intended states
// before and after to processes, clocks, disks and links. No fault that holds a state touches them itself.
import { Mutex } from '../../../../node/platform/runtime/mutex.ts'
import type { ClockShift } from '../../../network/clock/clock.ts'
import type { Direction, LinkRule } from '../../../network/fault-proxy/rules.ts'
import { type ActiveFault, changedLinks, intendedAt, type NodeState } from '../../../network/intended.ts'
import type { SeededRandom } from '../../../shared/random.ts'
import { forAll, pause, repeating } from '../../../shared/waiting.ts'

/** What the active faults act on. */
export interface Machine {
  readonly supervisor: Record<'start' | 'restart' | 'pause' | 'resume', (name: string) => Promise<unknown>> & {
    kill(name: string, meanwhile?: () => Promise<void>): Promise<void>
    freeze(name: string, meanwhile: () => Promise<void>): Promise<void>
    setClock(name: string, shift: ClockShift): void
    limitDescriptors?(name: string): Promise<boolean>
  }
  readonly disks: Record<'fill' | 'makeRoom', (name: string) => void> & {
    shutDown(names: readonly string[]): Promise<void>
    remount(name: string): Promise<void>
    stall(name: string, ms: number): Promise<void>
  }
  /** Undefined if there is one validator, or too many for a fault proxy. */
  readonly proxy:
    | { set(rules: readonly LinkRule[]): Promise<unknown>; reset(of: readonly Direction[]): Promise<number> }
    | undefined
  readonly random: SeededRandom
  readonly signal: AbortSignal
}

/** The period in which a slow process is stopped and continued: long enough for signals, and short beside a timeout. */
const slowTurnMs = 50

/** The longest pause between two stalls of a slow disk. Waiting writes complete in it, and perhaps the next ones. */
const betweenStallsMsMax = 8

/** The states that no single step reaches, each with the step that repeats while it lasts. */
const turns = {
  async cpuShare({ supervisor }: Machine, name: string, share: number, ended: AbortSignal): Promise<void> {
    const onMs = Math.max(1, Math.round(slowTurnMs * share))
    await supervisor.freeze(name, () => pause(slowTurnMs - onMs, ended))
    await pause(onMs, ended)
  },
  async diskWaitMs({ disks, random }: Machine, name: string, ms: number, ended: AbortSignal): Promise<void> {
    await disks.stall(name, random.between(0, ms))
    await pause(random.between(1, betweenStallsMsMax), ended)
  },
}

const isHeld = ({ isDown, isPaused }: NodeState): boolean => isDown === true || isPaused === true

export class ActiveFaults {
  #faults: readonly ActiveFault[] = []
  #intended = intendedAt(0, [])
  #changed = Promise.withResolvers<void>()
  /** The rules that the links have now. */
  #links: readonly LinkRule[] = []
  readonly #linksTurn = new Mutex()
  /** What a process needs as soon as no fault holds it. */
  readonly #due = new Map<string, 'start' | 'restart'>()
  /** The functions that stop the running `turns`, by state and process. */
  readonly #stops = new Map<string, (() => Promise<void>) | undefined>()

  stateOf(name: string): NodeState {
    return this.#intended.nodes.get(name) ?? {}
  }

  /** Returns whether a fault keeps the process down or paused. Nothing starts or resumes it meanwhile. */
  holds(name: string): boolean {
    return isHeld(this.stateOf(name))
  }

  /** Calls `work` at the first moment at which no fault holds the process. */
  async whenFree<T>(name: string, work: () => Promise<T>): Promise<T> {
    while (this.holds(name)) await this.#changed.promise
    return work()
  }

  /** Adds a fault, and resolves once it acts. The function that it returns removes the fault in the same way. */
  async add(machine: Machine, asked: Omit<ActiveFault, 'sinceMs'>): Promise<() => Promise<void>> {
    const fault = { ...asked, sinceMs: performance.now() }
    await this.#change(machine, [...this.#faults, fault])
    return () =>
      this.#change(
        machine,
        this.#faults.filter(other => other !== fault),
      )
  }

  async #change(machine: Machine, faults: readonly ActiveFault[]): Promise<void> {
    const now = performance.now()
    const before = intendedAt(now, this.#faults).nodes
    this.#faults = faults
    this.#intended = intendedAt(now, faults)
    this.#changed.resolve()
    this.#changed = Promise.withResolvers()
    const names = [...new Set([...before.keys(), ...this.#intended.nodes.keys()])]
    // Disks fail together, and before their processes die, as in a power loss.
    const failing = names.filter(name => this.stateOf(name).isDiskFailing && !before.get(name)?.isDiskFailing)
    const after = this.#intended.nodes
    if (failing.length > 0) await machine.disks.shutDown(failing)
    await Promise.all([
      forAll(names, name => this.#applyTo(machine, name, before.get(name) ?? {}, after.get(name) ?? {})),
      this.#linksTurn.run(async () => {
        const { links } = this.#intended
        const changed = changedLinks(this.#links, links)
        if (changed.length > 0) await machine.proxy?.set(changed)
        this.#links = links
      }),
    ])
  }

  /** Queues its steps with the supervisor before it awaits any, so they precede those of a fault that begins next. */
  async #applyTo(machine: Machine, name: string, was: NodeState, is: NodeState): Promise<void> {
    const { supervisor, disks, signal } = machine
    const differs = (key: keyof NodeState): boolean => was[key] !== is[key]
    const ends = (key: keyof NodeState): boolean => differs(key) && is[key] === undefined
    const steps: unknown[] = []
    if (differs('offsetMs') || differs('driftRate')) supervisor.setClock(name, is)
    if (differs('isDiskFull')) disks[is.isDiskFull ? 'fill' : 'makeRoom'](name)
    if (ends('isDiskFailing')) steps.push(supervisor.kill(name, () => this.#mendDisk(machine, name)))
    if (is.isDown && !was.isDown) steps.push(supervisor.kill(name))
    if (is.isPaused && !isHeld(was)) steps.push(supervisor.pause(name))
    if (isHeld(was) && !isHeld(is)) steps.push(supervisor.resume(name))
    for (const key of (['cpuShare', 'diskWaitMs'] as const).filter(differs)) {
      const value = is[key]
      steps.push(this.#stops.get(`${key} ${name}`)?.())
      const stop = value ? repeating(signal, ended => turns[key](machine, name, value, ended)) : undefined
      this.#stops.set(`${key} ${name}`, stop)
    }
    const keepsOldLimit = differs('descriptors') && !(await supervisor.limitDescriptors?.(name))
    // After a failed write a process never writes to its store again, and it may still be exiting.
    if (ends('isDiskFull') || differs('heapMegabytes') || keepsOldLimit) this.#due.set(name, 'restart')
    else if (ends('isDown') || ends('isDiskFailing') || ends('descriptors')) this.#due.getOrInsert(name, 'start')
    const due = this.#due.get(name)
    if (due && !this.holds(name) && this.#due.delete(name)) steps.push(supervisor[due](name))
    await Promise.all(steps)
  }

  /** Runs once the process is dead. By then other faults of its disk may have begun or ended. */
  async #mendDisk({ disks }: Machine, name: string): Promise<void> {
    if (this.stateOf(name).isDiskFailing) return
    await disks.remount(name)
    disks.makeRoom(name)
    if (this.stateOf(name).isDiskFull) disks.fill(name)
  }
}
