import { expect, it } from 'vitest'
import { toHex } from '../../../proto/bytes.ts'
import { keyOf } from '../../../proto/testing/fixtures.ts'
import { sealOrders, unsealOrders } from './sealed-orders.ts'

const bank = keyOf('bank')
const order = (holder: string, count: number) => ({ holder: keyOf(holder).publicKey, order: 'ab'.repeat(16), count })
const orders = [order('alice', 2), order('bob', 1)]
const hashes = new Uint8Array(3 * 32).fill(1)
const sealedOrders = sealOrders(orders, hashes, bank)

it('gives the bank the place of each order among the tokens', () => {
  const shares = unsealOrders({ sealedOrders, hashes }, bank)!
  expect(shares.map(({ holder, order, start, count }) => [toHex(holder), order, start, count])).toEqual([
    [toHex(orders[0]!.holder), orders[0]!.order, 0, 2],
    [toHex(orders[1]!.holder), orders[1]!.order, 2, 1],
  ])
})

it('is pinned, because a later version has to read it', () => {
  expect(toHex(sealOrders([orders[1]!], hashes.subarray(0, 32), bank))).toMatchInlineSnapshot(
    `"74bbf7ef41421b6bd3901eafaf9e3a10cb051ac1dde64321df8c39485e4069d9cb3ae527bdf13a6d8efc1354a67efd5a2311e766"`,
  )
})

it('tells others nothing, not even that two publications have the same holder', () => {
  expect(unsealOrders({ sealedOrders, hashes }, keyOf('auditor'))).toBeUndefined()
  const holderIn = (sealed: Uint8Array): string => toHex(sealed.subarray(0, 32))
  const other = sealOrders(orders, hashes.with(95, 2), bank)
  expect(new Set([sealedOrders, other, orders[0]!.holder].map(holderIn)).size).toBe(3)
})

it.each([
  ['too few tokens', sealOrders([order('alice', 2)], hashes, bank)],
  ['too many tokens', sealOrders([order('alice', 2 ** 32 - 1)], hashes, bank)],
  ['an empty order', sealOrders([order('alice', 3), order('bob', 0)], hashes, bank)],
  ['a holder twice', sealOrders([order('alice', 2), order('alice', 1)], hashes, bank)],
  ['half an order', sealedOrders.subarray(0, 70)],
])('does not read a list with %s', (_, sealed) => {
  expect(unsealOrders({ sealedOrders: sealed, hashes }, bank)).toBeUndefined()
})
