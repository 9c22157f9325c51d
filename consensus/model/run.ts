// The model with values: takes one step after the other, and names the rules that a step breaks.
import type { Num, NumSet } from './logic.ts'
import { type Deeds, initial, sizesFor, steps, type Validator, type World } from './model.ts'

export interface ModelBlock {
  readonly view: number
  readonly parent: number
  readonly isSeal?: boolean
  readonly hasRecords?: boolean
}

/** A validator, its step, and the step's arguments. */
export type Move = readonly [validator: number, step: keyof typeof steps, a?: number, b?: number]

export class ModelRun implements World {
  readonly validators: Validator[]
  readonly quorum: number
  readonly faults: number
  readonly #deeds: Record<keyof Deeds, Set<Num>>[]
  readonly #blocks: (ModelBlock & { readonly isClosing: boolean })[] = []
  readonly #blocksByView = new Map<Num, number[]>()

  constructor(count: number, quorum = sizesFor(count).quorum) {
    this.quorum = quorum
    this.faults = sizesFor(count).faults
    this.#deeds = Array.from({ length: count }, () => ({
      notarized: new Set(),
      finalized: new Set(),
      nullified: new Set(),
      committed: new Set([0]),
    }))
    this.validators = this.#deeds.map(deeds => {
      const sets = Object.entries(deeds).map(([name, set]) => [name, (member: Num) => set.has(member)])
      return { ...initial, ...Object.fromEntries(sets) }
    })
    this.add({ view: 0, parent: 0 })
  }

  /** Adds a block to the tree, after its parent. Returns its number. */
  add(block: ModelBlock): number {
    const parent = this.#blocks[block.parent]
    const number = this.#blocks.push({ ...block, isClosing: !!(parent?.isSeal || parent?.isClosing) }) - 1
    this.#blocksByView.getOrInsert(block.view, []).push(number)
    return number
  }

  /** Takes a step in any case. Returns the rules that forbid it, and whether its assumptions hold. */
  take([index, name, a = 0, b = 0]: Move): { broken: string[]; isAssumed: boolean } {
    const v = this.validators[index]!
    const { rules, assumed = true, adds = {}, sets } = steps[name](this, v, a, b)
    for (const [deed, member] of Object.entries(adds)) this.#deeds[index]![deed as keyof Deeds].add(member)
    this.validators[index] = { ...v, ...sets }
    return {
      broken: Object.keys(rules).filter(rule => rules[rule] !== true),
      isAssumed: assumed === true && !v.isByzantine,
    }
  }

  viewOf = (block: Num): number => this.#blocks[Number(block)]!.view
  parentOf = (block: Num): number => this.#blocks[Number(block)]!.parent
  isSeal = (block: Num): boolean => this.#blocks[Number(block)]!.isSeal === true
  isClosing = (block: Num): boolean => this.#blocks[Number(block)]!.isClosing
  hasRecords = (block: Num): boolean => this.#blocks[Number(block)]!.hasRecords === true
  allBlocks = (holds: NumSet): boolean => this.#blocks.keys().every(block => holds(block))
  someBlockIn = (view: Num, holds: NumSet): boolean => this.#blocksByView.get(view)?.some(holds) ?? false

  isAncestor(ancestor: Num, block: Num): boolean {
    let at = Number(block)
    while (at > Number(ancestor)) at = this.parentOf(at)
    return at === ancestor
  }

  allViewsBetween(above: Num, below: Num, holds: NumSet): boolean {
    for (let view = Number(above) + 1; view < Number(below); view++) if (!holds(view)) return false
    return true
  }
}
