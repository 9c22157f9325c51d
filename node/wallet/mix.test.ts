import * as fc from 'fast-check'
import { expect, it } from 'vitest'
import { denominationsOf } from '../../proto/payment/denominations.ts'
import { chooseTokens } from './choice.ts'
import { countOf, Inventory, type Run } from './inventory.ts'
import { exchangeFor, type Lot, mixFor } from './mix.ts'
import { worthOf } from './rules.ts'

const values = denominationsOf(1n)
let publications = 0

const tokensOf = (lots: readonly Lot[]): Run[] =>
  lots.map(({ value, count }) => {
    const group = { publication: ++publications, value, payBy: 1 }
    return { group, index: 0, count, state: { kind: 'free' } } as Run
  })

const without = (held: readonly Run[], spent: readonly Run[]) =>
  new Inventory([...held, ...spent.map(run => ({ ...run, state: undefined }))]).runs

function exchanged(held: readonly Run[], price: bigint, offered = values): readonly Run[] {
  const exchange = exchangeFor(held, { values: offered, price })
  if (!exchange) return held
  const fresh = tokensOf(exchange.lots)
  expect(worthOf(fresh)).toBe(worthOf(exchange.returned))
  const next = [...without(held, exchange.returned), ...fresh]
  return exchange.isPartial ? exchanged(next, price, offered) : next
}

it('a withdrawn mix adds up to its amount, and pays every price up to that (U2)', async () => {
  const amounts = fc.bigInt(1n, 3_000_000n)
  await fc.assert(
    fc.property(amounts, amounts, fc.constantFrom(1n, 5n), (amount, drawn, base) => {
      const held = tokensOf(mixFor(amount * base, [], { values: denominationsOf(base), price: 0n }))
      const price = ((drawn % amount) + 1n) * base
      expect([worthOf(held), worthOf(chooseTokens(held, price, base, 0))]).toEqual([amount * base, price])
      expect(countOf(held)).toBeLessThan(300)
    }),
  )
})

it('after an exchange, any tokens pay any price up to their worth with the fewest possible (U13)', async () => {
  const lot = fc.record({ value: fc.constantFrom(...values), count: fc.integer({ min: 1, max: 20 }) })
  await fc.assert(
    fc.property(fc.array(lot, { minLength: 1, maxLength: 5 }), fc.bigInt(0n, 2n ** 20n - 1n), (lots, drawn) => {
      const held = tokensOf(lots)
      const price = (drawn % worthOf(held)) + 1n
      const chosen = chooseTokens(exchanged(held, price), price, 1n, 0)
      expect([worthOf(chosen), countOf(chosen)]).toEqual([price, price.toString(2).replaceAll('0', '').length])
    }),
  )
})

it('more small tokens than one return holds are exchanged in parts', () => {
  const held = exchanged(tokensOf([{ value: 1n, count: 9_000 }]), 8_193n)
  expect(countOf(chooseTokens(held, 8_193n, 1n, 0))).toBe(2)
})

it('a large token is changed into the smaller values that its bank still issues', () => {
  const held = exchanged(tokensOf([{ value: 64n, count: 1 }]), 3n, [1n])
  expect([countOf(held), worthOf(held)]).toEqual([64, 64n])
})

it.for([1_000n, 4_000n, 5_000n, 10_000n, 20_000n, 1_000_000n])(
  'with withdrawals of %i, at most one random price in ten needs change',
  async (amount, { annotate }) => {
    const prices = await fc.sample(fc.noBias(fc.bigInt(1n, 1_000n)), { numRuns: 1_000, seed: 1 })
    let held: readonly Run[] = []
    let waits = 0
    for (const price of prices) {
      if (worthOf(held) < price) held = [...held, ...tokensOf(mixFor(amount, held, { values, price: 0n }))]
      try {
        chooseTokens(held, price, 1n, 0)
      } catch {
        waits += 1
        held = exchanged(held, price)
      }
      held = without(held, chooseTokens(held, price, 1n, 0))
    }
    await annotate(`${waits} of ${prices.length} payments wait for change`)
    expect(waits / prices.length).toBeLessThanOrEqual(0.1)
  },
)
