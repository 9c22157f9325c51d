import { afterEach, beforeEach, expect, it } from 'vitest'
import { toHex } from '../../../proto/bytes.ts'
import { createAmount } from '../../../proto/money.ts'
import { createTestChannel } from '../../../proto/testing/channel.ts'
import { keyOf } from '../../../proto/testing/fixtures.ts'
import { bankExtensions } from '../../extensions/bank.ts'
import { accountsEndingBefore } from '../../extensions/joining/round.ts'
import { createMemoryDatabase } from '../../platform/storage/memory-database.ts'
import { createTestNetwork } from '../../testing/client.ts'
import { decideBlock, identify, openAccount } from '../../testing/parties/bank.ts'
import { channelsAt } from '../../testing/parties/bank-world.ts'
import { payWith, returnWith, userKey, writeHome } from '../../testing/parties/homes.ts'
import { kept } from '../../testing/parties/stores.ts'
import { booksCalls } from '../api/operations.ts'
import { Bank } from '../bank.ts'
import { openBankHome } from '../home.ts'

const [aliceKey, shopKey] = [userKey('alice'), userKey('shop')]
const [alice, shop] = [aliceKey, shopKey].map(key => toHex(key.publicKey))
const [frozen, closed] = [{ code: 'account_frozen' }, { code: 'account_closed' }]
let net, folder, store, vendor, bank: Bank

async function start(database, recover = false) {
  await bank?.close()
  bank = await Bank.open({ extensions: bankExtensions, home: openBankHome(folder), database: kept(database), recover })
}

beforeEach(async () => {
  net = await createTestNetwork({ timing: { idleMs: 20 } })
  folder = writeHome(net, 'bank')
  store = createMemoryDatabase()
  await start(store)
  await openAccount(bank, net, 'user', 'alice', 100)
  vendor = (await openAccount(bank, net, 'vendor', 'shop', 10)).certificate
})

afterEach(async () => {
  expect((await bank.books()).check.faults).toEqual([])
  await bank.close()
  await net.close()
})

const act = (action, account = alice, reason = 'case 17', time = Date.now()) =>
  booksCalls(bank).act({ account, action, reason, time })
const buy = (count: number, key = aliceKey, order?: string) => bank.issueFinal({ holder: key.publicKey, count, order })
const debit = (amount: bigint, key = alice, reference = 'out') => bank.debit(key, createAmount(amount), reference)

function openChannel() {
  const facts = { network: net.ledger.network, bank: bank.home.fingerprint, openBy: Date.now() + 60_000 }
  const { terms, signatures } = createTestChannel({ client: aliceKey, vendor: shopKey, bank: keyOf('bank') }, facts)
  return channelsAt(bank).open({ terms, signatures })
}

/** Returns a payment of alice to the shop, which the bank has redeemed. */
async function redeemedPayment(count: number) {
  await openAccount(bank, net, 'auditor', 'auditor', 0, keyOf('auditor'))
  const payment = payWith(net.ledger.network, aliceKey, (await buy(count)).tokens, { vendor: 'shop' })
  await bank.redeem([decideBlock(net.ledger, aliceKey, [payment])], 'operator')
  return payment
}

it('BL1: nothing leaves a frozen account, money comes in, and what was booked before can be repeated', async () => {
  const [payment, order] = [await redeemedPayment(4), 'ab'.repeat(16)]
  const { tokens } = await buy(6, aliceKey, order)
  await debit(1n)
  await act('freeze', shop)
  await openChannel()
  expect(await act('freeze')).toMatchObject({ isNew: true, holdings: { balance: '59', tokens: '6', channels: '30' } })
  for (const spend of [
    () => buy(1),
    openChannel,
    () => debit(1n, alice, 'more'),
    () => bank.refund({ payment }, vendor),
  ]) {
    const error = await spend().catch(error => error)
    expect([error.code, JSON.stringify(error)]).toEqual(['account_frozen', expect.not.stringContaining('case 17')])
  }
  await debit(1n)
  expect((await buy(6, aliceKey, order)).tokens).toEqual(tokens)
  await bank.deposit(alice, createAmount(5n), 'in')
  await bank.returnTokens(returnWith(net.ledger.network, aliceKey, tokens))
  await act('unfreeze', shop)
  await bank.refund({ payment }, vendor)
  expect(await act('unfreeze')).toMatchObject({ holdings: { balance: '74', tokens: '0' } })
  await buy(1)
})

it('BL1: a freeze follows the person to a new key, and outlasts closing and reopening', async () => {
  await buy(6)
  await act('freeze')
  const next = userKey('next')
  const { key } = await bank.openAccount((await identify(net, 'user', 'alice', next, [alice])).certificate)
  await expect(buy(1, next)).rejects.toMatchObject(frozen)
  expect(await act('freeze', key)).toMatchObject({ isNew: false, holdings: { balance: '94', tokens: '6' } })
  await debit(10n, shop)
  for (const action of ['freeze', 'close', 'reopen']) await act(action, shop)
  expect([bank.account(shop).frozen, bank.account(shop).closed]).toEqual([true, undefined])
})

it('BL2: closing says what is left', async () => {
  await buy(6)
  await openChannel()
  const refusal = (account: string) => act('close', account).catch(({ code, fields }) => [code, fields.left])
  expect(await refusal(alice)).toEqual(['not_empty', { balance: '64', tokens: '6', channels: '30' }])
  await debit(10n, shop)
  await bank.context.write([bank.context.tokens.putDebt(shop, 3n)])
  expect(await refusal(shop)).toEqual(['not_empty', { channels: '30', debts: '3' }])
  await bank.context.write([bank.context.tokens.putDebt(shop, 0n)])
})

it('BL3: a closed account pays for nothing; a late refund is booked, shown, and can be paid out', async () => {
  const payment = await redeemedPayment(4)
  await debit(96n)
  await act('close')
  await bank.refund({ payment }, vendor)
  expect((await bank.books()).closedWithMoney).toEqual([{ name: 'alice', role: 'user', balance: 4n }])
  for (const refused of [() => buy(1), openChannel, () => bank.deposit(alice, createAmount(5n), 'in')])
    await expect(refused()).rejects.toMatchObject(closed)
  const renewed = []
  for await (const { name } of accountsEndingBefore(bank.context, Infinity)) renewed.push(name)
  expect(renewed).toEqual(['shop'])
  await debit(4n, alice, 'the refund')
  await act('reopen')
  await bank.deposit(alice, createAmount(50n), 'in')
  await debit(6n, shop, 'the rest')
  await act('close', shop)
  await expect(openChannel()).rejects.toMatchObject(closed)
})

it("BL4, BL5: refuses an auditor's account, a bad reason, and the replay of an earlier order", async () => {
  await openAccount(bank, net, 'auditor', 'auditor', 0, keyOf('auditor'))
  for (const action of ['freeze', 'close'])
    await expect(act(action, toHex(keyOf('auditor').publicKey))).rejects.toMatchObject({ code: 'wrong_role' })
  for (const reason of [' ', 'ä'.repeat(129)])
    await expect(act('freeze', alice, reason)).rejects.toMatchObject({ code: 'bad_input' })
  await act('freeze')
  await expect(act('unfreeze', alice, 'old', Date.now() - 60_000)).rejects.toMatchObject({ code: 'conflict' })
})

it('BL5: every act survives a restore, with its reason', async () => {
  await act('freeze', alice, 'first')
  await debit(10n, shop)
  const copy = store.snapshot()
  for (const [action, account] of [
    ['unfreeze', alice],
    ['freeze', alice],
    ['freeze', alice],
    ['close', shop],
    ['reopen', shop],
    ['close', shop],
  ])
    await act(action, account)
  const before = await booksCalls(bank).accounts()
  expect(before.accounts.map(({ acts }) => acts.length)).toEqual([3, 3])
  await expect(start(copy)).rejects.toMatchObject({ code: 'store_behind' })
  for (const old of [copy, createMemoryDatabase()]) {
    await start(old, true)
    expect(await booksCalls(bank).accounts()).toEqual(before)
    await expect(buy(1)).rejects.toMatchObject(frozen)
  }
})
