// Chooses the tokens for a payment (U2). Each value is a multiple of the smaller ones, so taking the largest first finds
// an exact sum whenever there is one, and with the fewest tokens.
import { MupibError } from '../../proto/errors.ts'
import { counted } from '../../proto/formatting.ts'
import { limits } from '../../proto/limits.ts'
import { isDenomination } from '../../proto/payment/denominations.ts'
import { countOf, oldestOf, type Run } from './inventory.ts'
import { worthOf } from './rules.ts'

/** How many tokens cannot pay, by the reason. */
type Unfit = Record<'unchecked' | 'pledged' | 'returning' | 'old', number>

/**
 * Returns runs of tokens that add up to a price. `base` is the bank's smallest value, and `shown` formats amounts for errors.
 * Throws `bad_input` for a price that is 0 or no multiple of the base, `too_many`, `insufficient_tokens`, `no_change`.
 */
export function chooseTokens(
  runs: readonly Run[],
  price: bigint,
  base: bigint,
  deadline: number,
  shown: (amount: bigint) => string = String,
): readonly Run[] {
  if (price <= 0n || price % base !== 0n)
    throw new MupibError('bad_input', `a price of ${shown(price)} cannot be paid with tokens worth ${shown(base)}`, {
      hint: `a multiple of ${shown(base)}, more than 0`,
      field: 'price',
    })
  const { byValue, unfit } = sortOut(runs, deadline)
  const values = [...byValue.keys()].filter(value => isDenomination(value, base)).sort((a, b) => Number(b - a))
  const isBaseOnly = values.every(value => value === base)
  if (isBaseOnly && price / base > limits.paymentTokens) throw tooMany(price / base)
  let left = price
  const counts = values.map(value => {
    const count = Math.min(Number(left / value), countOf(byValue.get(value)!))
    left -= BigInt(count) * value
    return count
  })
  if (left > 0n) {
    const free = worthOf(values.flatMap(value => byValue.get(value)!))
    if (free >= price) throw new MupibError('no_change', `the wallet's tokens do not add up to exactly ${shown(price)}`)
    if (isBaseOnly)
      throw shortOf(`${counted(price / base, 'token is', 'tokens are')} needed and ${free / base} are free`, unfit)
    throw shortOf(`the price is ${shown(price)}, and the free tokens are worth ${shown(free)}`, unfit)
  }
  const count = counts.reduce((sum, each) => sum + each)
  if (count > limits.paymentTokens) throw tooMany(count)
  const chosen = values.flatMap((value, at) => oldestOf(byValue.get(value)!, counts[at]!))
  if (new Set(chosen.map(({ group }) => group)).size <= limits.blockGroups) return chosen
  throw new MupibError('too_many', `the oldest ${count} tokens come from more than ${limits.blockGroups} withdrawals`, {
    hint: 'pay in parts, or give some back first: mupib user return',
  })
}

/** Returns the tokens that can pay until the deadline, and counts the others. */
function sortOut(runs: readonly Run[], deadline: number): { byValue: Map<bigint, Run[]>; unfit: Unfit } {
  const byValue = new Map<bigint, Run[]>()
  const unfit = { unchecked: 0, pledged: 0, returning: 0, old: 0 }
  for (const run of runs) {
    const { state, group, count } = run
    if (state.kind !== 'free') unfit[state.kind] += count
    else if (group.payBy <= deadline) unfit.old += count
    else if (byValue.has(group.value)) byValue.get(group.value)!.push(run)
    else byValue.set(group.value, [run])
  }
  return { byValue, unfit }
}

const tooMany = (count: bigint | number): MupibError =>
  new MupibError('too_many', `${count} tokens in one payment where at most ${limits.paymentTokens} are taken`, {
    hint: 'pay in parts',
  })

/** Returns `insufficient_tokens`, with a hint that names the tokens which cannot pay until the deadline. */
export const shortageOf = (message: string, runs: readonly Run[], deadline: number): MupibError =>
  shortOf(message, sortOut(runs, deadline).unfit)

function shortOf(message: string, { unchecked, pledged, returning, old }: Unfit): MupibError {
  const others = [
    [unchecked, 'of a restored or copied wallet are not checked yet: mupib user recover'],
    [pledged, 'are in open payments: mupib user recover'],
    [returning, 'are on their way back to the bank: mupib user recover'],
    [old, 'are too old to pay: mupib user return --all gets their money back until they expire'],
  ] as const
  const [held, why] = others.find(([tokens]) => tokens > 0) ?? []
  return new MupibError('insufficient_tokens', message, {
    hint: why ? `${held} tokens ${why}` : 'mupib user withdraw --amount N gets more',
    unchecked,
    pledged,
  })
}
