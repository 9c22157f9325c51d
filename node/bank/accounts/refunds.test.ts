import { afterAll, beforeAll, expect, it } from 'vitest'
import { toHex } from '../../../proto/bytes.ts'
import { createAmount } from '../../../proto/money.ts'
import { type PresentedPayment, paymentDigest } from '../../../proto/payment/payment.ts'
import {
  type RefundOrder,
  refundOrderToJson,
  refundResultFromJson,
  refundsFromJson,
} from '../../../proto/payment/refund.ts'
import type { LooseToken } from '../../../proto/token.ts'
import type { Identity } from '../../platform/http/identity.ts'
import { decideBlock, identify } from '../../testing/parties/bank.ts'
import { keyText, ServedBank } from '../../testing/parties/bank-service.ts'
import { payWith, returnWith, userKey } from '../../testing/parties/homes.ts'

let served: ServedBank

beforeAll(async () => {
  served = await ServedBank.start()
})

afterAll(async () => {
  expect((await served.bank.books()).check.faults).toEqual([])
  expect(await served.close()).toEqual([])
})

/** A user with ten tokens, and a vendor with money. */
async function market(money = 100n) {
  const [user, vendor] = [await served.party('user', 10n), await served.party('vendor', money)]
  const { tokens } = await served.withdraw(user, 10)
  const { ledger } = served.net
  const pay = (spent: readonly LooseToken[] = tokens, parts = {}): PresentedPayment =>
    payWith(ledger.network, user.key, spent, { vendor: vendor.certificate.name, ...parts })
  const redeem = (...payments: PresentedPayment[]) =>
    served.bank.redeem([decideBlock(ledger, user.key, payments)], 'operator')
  const balances = () => [vendor, user].map(party => served.bank.account(keyText(party)).balance)
  return { user, vendor, tokens, pay, redeem, balances }
}

const refund = async (by: Identity, order: RefundOrder) =>
  refundResultFromJson(await served.ask(by, 'POST', '/refunds', refundOrderToJson(order)))
const listed = async (by: Identity, after = 0) =>
  refundsFromJson(await served.ask(by, 'GET', `/refunds?after=${after}`))

it('BR4: a full refund moves the whole price once, however often and at the same time it is asked for', async () => {
  const { user, vendor, pay, redeem, balances } = await market()
  const payment = pay()
  await redeem(payment)
  const results = await Promise.all([1, 2, 3].map(() => refund(vendor, { payment })))
  expect(results.map(({ state }) => state).sort()).toEqual(['refunded', 'repeated', 'repeated'])
  const named = { payment: paymentDigest(served.net.ledger.network, payment), buyer: user.certificate.name }
  expect(results[0]).toMatchObject({ ...named, reference: '', amount: 10n, refunded: 10n, price: 10n, balance: 90n })
  expect(await refund(vendor, { payment, reference: 'again' })).toMatchObject({ state: 'repeated', reference: '' })
  expect(balances()).toEqual([90n, 10n])
})

it('BR3, BR4: parts are booked once for each reference, and never exceed the price', async () => {
  const { vendor, pay, redeem, balances } = await market()
  const payment = pay()
  await redeem(payment)
  const part = (amount: bigint | undefined, reference: string) => refund(vendor, { payment, amount, reference })
  expect(await part(4n, 'a/1')).toMatchObject({ state: 'refunded', reference: 'a/1', refunded: 4n })
  expect(await part(4n, 'a/1')).toMatchObject({ state: 'repeated', refunded: 4n })
  for (const amount of [5n, undefined]) await expect(part(amount, 'a/1')).rejects.toMatchObject({ code: 'conflict' })
  await expect(part(7n, 'b')).rejects.toMatchObject({ code: 'not_refundable', fields: { reason: 'exceeds_price' } })
  const racing = await Promise.allSettled([part(4n, 'b'), part(4n, 'c')])
  expect(racing.map(({ status }) => status).sort()).toEqual(['fulfilled', 'rejected'])
  expect(await refund(vendor, { payment })).toMatchObject({ amount: 2n, refunded: 10n })
  await expect(part(1n, 'd')).rejects.toMatchObject({ code: 'not_refundable' })
  expect(balances()).toEqual([90n, 10n])
})

it('BR2: only the payment for which the bank has redeemed all tokens is refunded', async () => {
  const { user, vendor, tokens, pay, redeem, balances } = await market()
  const [first, again, partly] = [pay(tokens.slice(0, 3)), pay(tokens.slice(0, 3)), pay(tokens.slice(2, 5))]
  const returned = pay(tokens.slice(8))
  await expect(refund(vendor, { payment: first })).rejects.toMatchObject({ code: 'too_early' })
  await served.bank.returnTokens(returnWith(served.net.ledger.network, user.key, returned.tokens))
  await redeem(first, again, partly, returned)
  for (const payment of [again, partly, returned])
    await expect(refund(vendor, { payment })).rejects.toMatchObject({ code: 'not_refundable' })
  await refund(vendor, { payment: first })
  expect(balances()).toEqual([97n, 5n])
})

it("BR1: a refund needs the holder's signature, the named vendor, and tokens of this bank", async () => {
  const { user, vendor, tokens, pay, redeem, balances } = await market()
  const [payment, overpriced] = [pay(tokens.slice(0, 2)), pay(tokens.slice(2), { price: 50n })]
  await redeem(payment, overpriced)
  const other = await served.party('vendor', 100n)
  const foreign = pay(tokens.map(token => ({ ...token, group: { ...token.group, bank: 'ab'.repeat(32) } })))
  const refused: [Identity, RefundOrder, object][] = [
    [other, { payment }, { code: 'wrong_role' }],
    [user, { payment }, { code: 'wrong_role' }],
    [vendor, { payment: { ...payment, signature: overpriced.signature } }, { code: 'bad_signature' }],
    [vendor, { payment: { ...payment, holder: other.key.publicKey } }, { code: 'bad_signature' }],
    [vendor, { payment: overpriced }, { code: 'bad_input' }],
    [vendor, { payment: foreign }, { code: 'not_refundable', fields: { reason: 'other_bank' } }],
    [vendor, { payment, amount: 1n }, { code: 'bad_input' }],
    [vendor, { payment, amount: 0n, reference: 'a' }, { code: 'bad_input' }],
    ...['', 'a ', 'a\n', 'a\u200b', 'ä'.repeat(65)].map((reference): [Identity, RefundOrder, object] => [
      vendor,
      { payment, reference },
      { code: 'bad_input' },
    ]),
  ]
  for (const [by, order, error] of refused) await expect(refund(by, order)).rejects.toMatchObject(error)
  expect(balances()).toEqual([100n, 0n])
})

it('a vendor without the money refunds nothing, and can do so after a deposit', async () => {
  const { vendor, pay, redeem, balances } = await market(8n)
  const payment = pay()
  await redeem(payment)
  await expect(refund(vendor, { payment })).rejects.toMatchObject({ code: 'insufficient_funds' })
  expect(balances()).toEqual([8n, 0n])
  await served.bank.deposit(keyText(vendor), createAmount(2n), 'the withheld share')
  await refund(vendor, { payment })
  expect(balances()).toEqual([0n, 10n])
})

it("refunds show in both lists, both statements and the books, and follow the buyer's new key", async () => {
  const { user, vendor, pay, redeem } = await market()
  const before = (await served.bank.books()).refunds
  const payment = pay()
  await redeem(payment)
  const first = await refund(vendor, { payment, amount: 3n, reference: 'late' })
  const heir = await identify(served.net, 'user', user.certificate.name, userKey('heir'), [toHex(user.key.publicKey)])
  await served.open(heir)
  await refund(vendor, { payment })
  expect(served.bank.account(keyText(heir)).balance).toBe(10n)
  const rows = [
    { payment: first.payment, reference: 'late', amount: 3n, vendor: vendor.certificate.name },
    { payment: first.payment, reference: '', amount: 7n, buyer: user.certificate.name },
  ]
  for (const party of [vendor, heir]) expect(await listed(party)).toMatchObject(rows)
  expect(await listed(vendor, first.entry)).toMatchObject(rows.slice(1))
  expect(await listed(await served.party('user'))).toEqual([])
  const entry = { kind: 'vendor_refund', reference: `${first.payment}/late` }
  expect(await served.bank.statement(keyText(vendor))).toContainEqual(
    expect.objectContaining({ ...entry, amount: -3n }),
  )
  expect(await served.bank.statement(keyText(user))).toContainEqual(expect.objectContaining({ ...entry, amount: 3n }))
  const { refunds } = await served.ask(served.operator, 'GET', '/books')
  expect(refunds).toEqual({ count: before.count + 2, amount: String(before.amount + 10n) })
})
