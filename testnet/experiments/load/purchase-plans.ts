// Draws the purchases of an experiment from a seed, at the rate and with the cheats of its file.

import type { OwnCode } from '../../../cli/own-code/load.ts'
import type { CustomerPlan } from '../../load/customers.ts'
import type { Behaviour, Purchase } from '../../load/trace/trace.ts'
import { OwnCheat } from '../../paper/cheat.ts'
import { defaultSetting } from '../../paper/setting.ts'
import { SeededRandom } from '../../shared/random.ts'
import type { Manifest } from '../file/manifest.ts'

/** The part of an experiment's `load` that purchases follow. */
type PurchaseRates = Pick<
  Manifest['load'],
  'users' | 'rate' | 'tokens' | 'forgeries' | 'cheats' | 'cheaters' | 'q' | 'cheat' | 'blockSize'
>

/** What the plans need to know of the network. */
export interface PlanOptions {
  readonly vendors: readonly string[]
  readonly banks: readonly string[]
  readonly auditors: readonly string[]
  /** Auditors that are not members yet. Only cheating users name them, because a wallet would refuse to. */
  readonly newcomers: readonly string[]
  readonly tokenValue: bigint
  /** How long the users' first tokens should last. */
  readonly seconds: number
  readonly seed: number
  readonly ownCode?: OwnCode | undefined
}

/** Most tokens that a user withdraws at once. */
const orderMax = 4_096
/** Payments for which a user has tokens to spare, at most. */
const spareMax = 10
/** Users who are all honest, or all cheats. */
interface Group {
  readonly name: string
  readonly count: number
  /** Payments per second of the whole group. */
  readonly rate: number
  /** What they do, each with its share. */
  readonly behaviours: readonly (readonly [Behaviour | 'two-vendors', number])[]
  /** The probability that each of their tokens is one that they have spent before. */
  readonly q?: number
}

/** Sets the first paper's cheaters apart, and divides the other users and their purchases by `cheats`. */
function groupsOf(rates: PurchaseRates): Group[] {
  const { users, rate, cheaters = 0, q = defaultSetting.doubleSpendRate } = rates
  const count = Math.round(users * cheaters)
  const share = count / users
  const groups: Group[] = [
    ...groupsByCheats({ ...rates, users: users - count, rate: rate * (1 - share) }),
    { name: 'cheater', count, rate: rate * share, behaviours: [['honest', 1]], q },
  ]
  return groups.filter(group => group.count > 0 && group.rate > 0)
}

/** Users who cheat with tokens form a group of their own, because a wallet does not sign such payments. */
function groupsByCheats({ users, rate, cheats }: PurchaseRates): Group[] {
  const { doubleSpend, altered, forged, doubleSelling, twoVendors } = cheats
  // Halve the share, because each such cheat makes two payments.
  const cheating = [
    ['double-spend', doubleSpend],
    ['altered', altered],
    ['forged', forged],
    ['two-vendors', twoVendors / 2],
  ] as const
  const share = doubleSpend + altered + forged + twoVendors
  const count = share === 0 ? 0 : Math.max(1, Math.round(users * share))
  const honest = [
    ['replay', doubleSelling],
    ['honest', 1 - share - doubleSelling],
  ] as const
  return [
    { name: 'user', count: Math.max(1, users - count), rate: rate * (1 - share), behaviours: honest },
    { name: 'cheat', count, rate: rate * share, behaviours: cheating },
  ]
}

function draw<T>(shares: readonly (readonly [T, number])[], random: SeededRandom): T {
  let left = random.fraction() * shares.reduce((sum, [, share]) => sum + share, 0)
  for (const [one, share] of shares) {
    left -= share
    if (left < 0) return one
  }
  return shares.at(-1)![0]
}

/** Yields one user's purchases, evenly spaced and without end. Times are milliseconds since the load began. */
function* purchasesOf(
  user: string,
  { count, rate, behaviours, q }: Group,
  place: number,
  about: Pick<PurchaseRates & PlanOptions, 'tokens' | 'forgeries' | 'tokenValue' | 'vendors'>,
  random: SeededRandom,
): Generator<Purchase> {
  const { vendors, tokenValue } = about
  for (let number = place; ; number += count) {
    const tokens = random.between(1, about.tokens)
    const price = BigInt(tokens) * tokenValue
    const at = random.between(0, vendors.length - 1)
    const drawn = draw(behaviours, random)
    const purchase = { time: (number * 1_000) / rate, user, vendor: vendors[at]!, item: `item at ${price}`, price }
    const doubleSpends = q ? Array.from({ length: tokens }).filter(() => random.fraction() < q).length : 0
    if (doubleSpends > 0) yield { ...purchase, behaviour: 'double-spend', doubleSpends }
    else if (drawn === 'forged') yield { ...purchase, behaviour: drawn, forgeries: about.forgeries }
    else if (drawn !== 'two-vendors') yield { ...purchase, behaviour: drawn }
    else {
      yield { ...purchase, behaviour: 'honest' }
      yield { ...purchase, vendor: vendors[(at + 1) % vendors.length]!, behaviour: 'double-spend' }
      number += count
    }
  }
}

/** Returns an experiment's users, each with endless purchases. Times are milliseconds since the load began. */
export function plansOf(rates: PurchaseRates, options: PlanOptions, onlyName?: string): CustomerPlan[] {
  const { banks, newcomers, tokenValue, seconds, seed, ownCode = {} } = options
  const auditors = options.auditors.filter(auditor => !newcomers.includes(auditor))
  const random = new SeededRandom(seed)
  return groupsOf(rates).flatMap(group =>
    Array.from({ length: group.count }, (_, place): CustomerPlan => {
      const name = onlyName ?? `${group.name}-${place + 1}`
      const payments = (group.rate / group.count) * seconds
      const needed = Math.ceil((payments + Math.min(spareMax, payments + 1)) * rates.tokens)
      const about = { ...rates, ...options }
      const isHonest = group.name === 'user'
      const ownSeed = random.uint32()
      const cheat = group.name === 'cheater' ? rates.cheat : undefined
      return {
        name,
        purchases: purchasesOf(name, group, place, about, new SeededRandom(ownSeed)),
        cheat: cheat && new OwnCheat(cheat, ownCode, rates.blockSize, ownSeed),
        isHonest,
        tokens: Math.min(orderMax, needed),
        spendsLarge: !isHonest,
        money: BigInt(100 * needed) * tokenValue,
        // Auditors are assigned to the banks in order. The offset of 1 makes users pay through an auditor of another
        // bank.
        bank: banks[(place + 1) % banks.length]!,
        auditors: [
          ...auditors.map((_, at) => auditors[(place + at) % auditors.length]!),
          ...(isHonest ? [] : newcomers),
        ],
      }
    }),
  )
}

/** Returns an honest user who comes later, and pays as often as the others. */
export function planOfNewUser(name: string, auditor: string, rates: PurchaseRates, options: PlanOptions): CustomerPlan {
  const cheats = { doubleSpend: 0, altered: 0, forged: 0, doubleSelling: 0, twoVendors: 0 }
  const alone = { ...rates, users: 1, rate: rates.rate / rates.users, cheats, cheaters: 0 }
  const [plan] = plansOf(alone, { ...options, auditors: [auditor], newcomers: [] }, name)
  return { ...plan!, startsEmpty: true }
}
