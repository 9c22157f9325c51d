import { expect, it } from 'vitest'
import { limits } from '../../../proto/limits.ts'
import { userKey } from '../../testing/parties/homes.ts'
import { nextPublication, sealedOrderBytes, sharedBytesMax } from './rules.ts'

const order = (name: string, count: number, value = 1n) => ({
  name,
  holder: userKey(name).publicKey,
  order: '',
  count,
  value,
})
const names = (orders: readonly { name: string; count: number }[]) =>
  orders.map(({ name, count }) => `${name} ${count}`)

it('a publication holds orders of the holders by turns, whoever sent more', () => {
  const all = limits.publicationTokens
  const waiting = [order('alice', 5), order('alice', all), order('alice', 6), order('bob', 1), order('carol', 2)]
  const first = nextPublication(waiting)
  expect(names(first.taken)).toEqual(['alice 5', 'bob 1', 'carol 2'])
  expect(first.taken.map(({ start }) => start)).toEqual([0, 5, 6])
  expect(first.tokens).toBe(8)
  const second = nextPublication([...first.rest, order('bob', 3)])
  expect(names(second.taken)).toEqual([`alice ${all}`])
  expect(names(nextPublication(second.rest).taken)).toEqual(['bob 3', 'alice 6'])
})

it('a publication has one order of each holder', () => {
  const { taken, rest } = nextPublication([order('alice', 1), order('alice', 2), order('bob', 3)])
  expect([names(taken), names(rest)]).toEqual([['alice 1', 'bob 3'], ['alice 2']])
})

it('B1: a publication has the value of the oldest order, and orders of other values keep their turn', () => {
  const first = nextPublication([order('alice', 1, 4n), order('alice', 2), order('bob', 3, 8n), order('bob', 4, 4n)])
  expect([names(first.taken), names(first.rest)]).toEqual([
    ['alice 1', 'bob 4'],
    ['bob 3', 'alice 2'],
  ])
})

it('a publication has no more orders than it can seal', () => {
  const most = Math.floor(sharedBytesMax / (32 + sealedOrderBytes))
  expect(most * sealedOrderBytes).toBeLessThan(limits.sealedOrdersBytes)
  const waiting = Array.from({ length: most + 1 }, (_, i) => ({
    holder: Buffer.from(`${i}`),
    order: '',
    count: 1,
    value: 1n,
  }))
  expect(nextPublication(waiting)).toMatchObject({ tokens: most, rest: [waiting.at(-1)] })
})

it('a small order does not overtake one that has to wait for the next publication', () => {
  const waiting = [order('alice', 1), order('bob', limits.publicationTokens), order('carol', 1)]
  expect(names(nextPublication(waiting).taken)).toEqual(['alice 1'])
})

it('a large order shares its publication with nobody, who would have to download it', () => {
  const [large, small] = [order('alice', 2_048), order('bob', 1)]
  expect([nextPublication([large, small]).rest, nextPublication([small, large]).rest]).toEqual([[small], [large]])
})
