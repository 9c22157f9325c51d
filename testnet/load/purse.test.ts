// Payments of a replay: each behaviour yields what the validators are to find.
import { describe, expect, test } from 'vitest'
import { randomSeed, signingKeyFromSeed } from '../../proto/crypto/keys.ts'
import type { LooseToken } from '../../proto/token.ts'
import { groupDigest, signToken, type TokenGroup, verifyPayload, verifyToken } from '../../proto/token.ts'
import { asMade, Purse } from './purse.ts'

const network = '11'.repeat(32)
const bank = signingKeyFromSeed(randomSeed())
const information = '22'.repeat(32)

function filledWallet(count: number): { wallet: Purse; tokens: LooseToken[] } {
  const wallet = new Purse(network, signingKeyFromSeed(randomSeed()))
  const group: TokenGroup = {
    bank: '33'.repeat(32),
    publication: 1,
    value: 1n,
    issuedAt: 1,
    payBy: 2,
    expiry: 3,
    holder: wallet.key.publicKey,
  }
  const digest = groupDigest(Buffer.from(network, 'hex'), group)
  const tokens = Array.from({ length: count }, (_, index) => ({
    group,
    index,
    signature: signToken(digest, index, bank),
  }))
  wallet.add(tokens)
  return { wallet, tokens }
}

const isGenuine = (token: LooseToken): boolean =>
  verifyToken(
    groupDigest(Buffer.from(network, 'hex'), token.group),
    { group: 0, index: token.index, signature: token.signature },
    bank.publicKey,
  )

const at = (time: number) => ({ auditor: 'auditor', time, information })

describe('a cheating purse', () => {
  test('an honest payment spends genuine tokens once, signed by the holder', () => {
    const { wallet, tokens } = filledWallet(5)
    const { payment, taken } = wallet.pay('honest', 3, at(10))
    expect(payment.tokens).toEqual(tokens.slice(0, 3))
    expect(taken).toEqual(payment.tokens)
    expect(verifyPayload(payment.digest, wallet.key.publicKey, payment.signature)).toBe(true)
    expect(wallet.balance).toBe(2)
  })

  test('a double spender presents spent tokens, and fresh ones only where too few were spent', () => {
    const { wallet } = filledWallet(5)
    const first = wallet.pay('honest', 2, at(10))
    const { payment, taken } = wallet.pay('double-spend', 3, at(11))
    expect(payment.tokens.slice(0, 2)).toEqual(first.taken)
    expect(taken).toEqual(payment.tokens.slice(2))
    expect(payment.digest).not.toBe(first.payment.digest)
  })

  test('spends the newest again where a trace says of how many', () => {
    const { wallet } = filledWallet(8)
    const first = wallet.pay('honest', 3, at(10))
    const { payment, taken } = wallet.pay('double-spend', 4, at(11), 2)
    expect(payment.tokens.slice(0, 2)).toEqual(first.taken.slice(1))
    expect(taken).toEqual(payment.tokens.slice(2))
  })

  test('tokens of a declined payment can be spent as before, unless another payment has spent them meanwhile', () => {
    const { wallet, tokens } = filledWallet(5)
    const first = wallet.pay('honest', 3, at(10))
    const second = wallet.pay('double-spend', 2, at(11))
    expect(second.payment.tokens).toEqual(tokens.slice(1, 3))
    wallet.returnTokens(first)
    expect(wallet.balance).toBe(3)
    expect(wallet.pay('honest', 3, at(12)).taken).toEqual([...tokens.slice(3), tokens[0]])
  })

  test('an altered token fails under the bank’s key, a forged one names no publication and costs nothing', () => {
    const { wallet } = filledWallet(5)
    const altered = wallet.pay('altered', 2, at(10)).payment
    expect(altered.tokens.map(isGenuine)).toEqual([true, false])
    expect(altered.tokens[1]!.group.publication).toBe(1)
    const before = wallet.balance
    const forged = wallet.pay('forged', 2, at(11)).payment
    expect(forged.tokens.map(isGenuine)).toEqual([false, true])
    expect(forged.tokens[0]!.group.publication).toBeGreaterThan(1)
    expect(wallet.balance).toBe(before - 1)
  })

  test('several forged tokens each name another publication', () => {
    const { tokens } = filledWallet(5).wallet.pay('forged', 4, at(10), 3).payment
    expect(tokens.map(isGenuine)).toEqual([false, false, false, true])
    expect(new Set(tokens.map(({ group }) => group.publication)).size).toBe(4)
  })
})

test('a purchase is recorded with what its payment did, and not with what was planned', () => {
  const { wallet } = filledWallet(20)
  const plain = { time: 0, user: 'cheat', vendor: 'shop', item: 'tea', price: 2n }
  const made = (behaviour, count) => asMade({ ...plain, behaviour }, wallet.pay(behaviour, count, at(1)))
  expect(made('double-spend', 2)).toEqual({ ...plain, behaviour: 'honest' })
  expect(made('double-spend', 5)).toEqual({ ...plain, behaviour: 'double-spend', doubleSpends: 2 })
  for (const behaviour of ['double-spend', 'altered', 'forged', 'honest'])
    expect(made(behaviour, 2)).toEqual({ ...plain, behaviour })
  expect(made('replay', 2).behaviour).toBe('honest')
})
