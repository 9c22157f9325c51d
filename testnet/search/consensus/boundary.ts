// What happens to messages around the end of an epoch: a message filter holds some back, or the processes are partitioned
// as in twins.ts. Both begin with the view in which a seal is first proposed, whenever that is.
import type { Random } from '../../../consensus/random.ts'
import type { Message } from '../../../consensus/types.ts'
import { epochOfView, firstViewOf } from '../../../proto/views.ts'
import { MessageFilter } from './message-filter.ts'
import type { Changes } from './scenario.ts'
import { drawSides } from './twins.ts'
import type { Validator, World } from './validator.ts'

/** How many views get these faults, both from the seal's view on and at the beginning of the next epoch. */
const troubledViews = { closing: 3, opening: 2 }

export class Boundary {
  readonly #world: World
  readonly #changes: Changes
  readonly #random: Random
  readonly #filter: MessageFilter | undefined
  /** By epoch. */
  readonly #sealViews = new Map<number, number>()
  /** The side of each process, by view; empty once the sides have come together. */
  readonly #sides = new Map<number, readonly number[]>()

  constructor(world: World, changes: Changes) {
    this.#world = world
    this.#changes = changes
    this.#random = world.scheduler.fork('boundary')
    this.#filter = changes.sieve && new MessageFilter(changes.sieve, world.genesis.timing.timeoutMs, this.#random)
  }

  /** Notes that a block with a charter was proposed. Returns whether it is its epoch's first. */
  sealProposed(view: number): boolean {
    const isFirst = !this.#sealViews.has(epochOfView(view))
    if (isFirst) this.#sealViews.set(epochOfView(view), view)
    return isFirst
  }

  get wasReached(): boolean {
    return this.#sealViews.size > 0
  }

  /** Returns whether a message of a view passes between two processes; without one, whether the first can fetch. */
  passes(from: Validator, to: Validator, message: Message | undefined, view: number): boolean {
    if (!this.#isTroubled(view)) return true
    if (this.#filter)
      return this.#filter.passes(message, view, (message ? to : from).position, this.#world.scheduler.now)
    if (!this.#changes.isParted || from.signing === 'asking') return true
    const sides = this.#sides.get(view) ?? this.#part(view)
    return sides[from.position] === sides[to.position]
  }

  #isTroubled(view: number): boolean {
    const epoch = epochOfView(view)
    const afterSeal = view - (this.#sealViews.get(epoch) ?? Number.POSITIVE_INFINITY)
    if (afterSeal >= 0 && afterSeal < troubledViews.closing) return true
    return epoch > 0 && view - firstViewOf(epoch) < troubledViews.opening
  }

  #part(view: number): readonly number[] {
    const { validators, scheduler, links, genesis } = this.#world
    const sides = drawSides(this.#random, validators.length)
    this.#sides.set(view, sides)
    scheduler.after(this.#random.pick([0.5, 1.5]) * genesis.timing.timeoutMs, undefined, () => {
      this.#sides.set(view, [])
      links.breakBetween(sides)
    })
    return sides
  }
}
