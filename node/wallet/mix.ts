// Which denominations a wallet should hold, and what it returns and withdraws to get there. Pure functions (U13).
//
// A good mix has, in this order:
// 1. tokens that pay the price at hand exactly, several times if the money allows, because prices tend to recur;
// 2. a stock of each value from the smallest up, so that other prices can be paid exactly too;
// 3. the rest in as few tokens as possible.
import { limits } from '../../proto/limits.ts'
import { countOf, endOf, type Run } from './inventory.ts'
import { byAge, worthOf } from './rules.ts'

/** Tokens of one value, in minor units. The bank takes one order for each. */
export interface Lot {
  readonly value: bigint
  readonly count: number
}

/** What a mix is chosen for. */
export interface MixPurpose {
  /** The values that the bank issues, smallest first. Each is twice the one before. */
  readonly values: readonly bigint[]
  /** The price that the wallet is about to pay; 0 if there is none. */
  readonly price: bigint
}

/** The most tokens of a value that are kept in stock. A payment of a random price takes one in every two. */
const stockMax = 16n
/** The stock of a value holds at most one part in so many of the money. Otherwise a large price would take many tokens. */
const stockShare = 4n
/** How often a mix can pay the price at hand, at most. Half of the money is left for other prices. */
const repeatsMax = 64n

/** Numbers of tokens, in the order of `MixPurpose.values`. */
type Counts = bigint[]

export const min = (a: bigint, b: bigint): bigint => (a < b ? a : b)
const between = (least: bigint, value: bigint, most: bigint): bigint => (value < least ? least : min(value, most))

/** Returns the fewest tokens that add up to an amount. */
function fewest(amount: bigint, values: readonly bigint[]): Counts {
  return values.map((value, at) => (at === values.length - 1 ? amount / value : (amount / value) % 2n))
}

/** Returns how many tokens a price takes at least. */
export const fewestTokens = ({ price, values }: MixPurpose): number =>
  Number(fewest(price, values).reduce((sum, count) => sum + count))

const countsOf = (runs: readonly Run[], values: readonly bigint[]): Counts =>
  values.map(value => BigInt(countOf(runs.filter(({ group }) => group.value === value))))

const sumOf = (counts: Counts, values: readonly bigint[]): bigint =>
  counts.reduce((sum, count, at) => sum + count * values[at]!, 0n)

/** Returns parts 1 and 2 of a good mix for this much money. They are never worth more than that. */
function wantedOf(total: bigint, { values, price }: MixPurpose): Counts {
  const repeats = price === 0n || price > total ? 0n : between(1n, total / (2n * price), repeatsMax)
  let left = total - repeats * price
  return fewest(price, values).map((count, at) => {
    const value = values[at]!
    const stock = between(1n, total / (stockShare * value), stockMax)
    const more = between(0n, stock - count * repeats, left / value)
    left -= more * value
    return count * repeats + more
  })
}

/** Returns the orders for an amount that bring the tokens in `held` closest to a good mix. They add up to the amount. */
export function mixFor(amount: bigint, held: readonly Run[], purpose: MixPurpose): Lot[] {
  const { values, price } = purpose
  const have = countsOf(held, values)
  const ordered = values.map(() => 0n)
  let left = amount
  for (const wanted of [fewest(price, values), wantedOf(amount + worthOf(held), purpose)])
    for (const [at, value] of values.entries()) {
      const more = between(0n, wanted[at]! - have[at]! - ordered[at]!, left / value)
      ordered[at]! += more
      left -= more * value
    }
  return fewest(left, values)
    .map((count, at) => ({ value: values[at]!, count: Number(count + ordered[at]!) }))
    .filter(({ count }) => count > 0)
}

/** Tokens to return to the bank, and orders of the same worth. */
export interface Exchange {
  readonly returned: readonly Run[]
  readonly lots: readonly Lot[]
  /** One return could not hold all that has to go back, so another exchange has to follow. */
  readonly isPartial: boolean
}

/**
 * Returns an exchange after which these tokens pay the price with as few as possible, and have their stock again. They
 * must be worth at least the price. Returns undefined if they lack nothing.
 */
export function exchangeFor(held: readonly Run[], purpose: MixPurpose): Exchange | undefined {
  const { values } = purpose
  const wanted = wantedOf(worthOf(held), purpose)
  const have = countsOf(held, values)
  let lacking = sumOf(
    wanted.map((count, at) => count - min(count, have[at]!)),
    values,
  )
  if (lacking === 0n) return undefined
  const { kept, spare } = splitSpare(held, new Map(values.map((value, at) => [value, wanted[at]!])))
  const returned: Run[] = []
  const groups = new Set<unknown>()
  while (lacking > 0n && returned.length < limits.blockTokens && groups.size < limits.blockGroups) {
    // The smallest token that is enough, or else the largest: little money is away while the exchange lasts.
    const enough = spare.findIndex(({ group }) => group.value >= lacking)
    const run = spare.at(enough)!
    // Runs are sorted newest first, so the first token of the list ends its run, and the last token begins its run.
    const [index, rest] = enough < 0 ? [run.index, run.index + 1] : [endOf(run) - 1, run.index]
    spare.splice(enough, 1, ...(run.count > 1 ? [{ ...run, index: rest, count: run.count - 1 }] : []))
    returned.push({ ...run, index, count: 1 })
    groups.add(run.group)
    lacking -= run.group.value
  }
  return { returned, lots: mixFor(worthOf(returned), [...kept, ...spare], purpose), isPartial: lacking > 0n }
}

/** Splits off the tokens beyond the wanted number of their value, smallest first. Of each value, the oldest are spare. */
function splitSpare(held: readonly Run[], wanted: Map<bigint, bigint>): Record<'kept' | 'spare', Run[]> {
  const [kept, spare]: [Run[], Run[]] = [[], []]
  for (const run of held.toSorted((a, b) => byAge(b, a))) {
    const left = wanted.get(run.group.value) ?? 0n
    const count = Math.min(Number(left), run.count)
    wanted.set(run.group.value, left - BigInt(count))
    if (count > 0) kept.push({ ...run, index: endOf(run) - count, count })
    if (count < run.count) spare.push({ ...run, count: run.count - count })
  }
  return { kept, spare: spare.sort((a, b) => Number(a.group.value - b.group.value)) }
}
