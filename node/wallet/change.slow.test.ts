import * as fs from 'node:fs'
import * as path from 'node:path'
import { expect, it } from 'vitest'
import { run } from '../../cli/testing/in-process.ts'
import { backUp, restoreWallet } from '../../cli/wallet/operations.ts'
import { headerNames } from '../../proto/x402/headers.ts'
import { publicWallet } from '../extensions/paywall/buyer/open-wallet.ts'
import { Market, skipTime } from '../extensions/paywall/buyer/testing/market.ts'
import { createMemoryDatabase } from '../platform/storage/memory-database.ts'
import { dyingAt, kept } from '../testing/parties/stores.ts'
import { eventually } from '../testing/waiting.ts'
import { newOrder } from './orders.ts'
import type { WalletCore } from './wallet.ts'

const prices = { '/*': request => request.url.slice(1) }
const start = (money: number) => Market.start(prices, money, true)
const buy = async (wallet: WalletCore, price: bigint) =>
  (await wallet.pay({ vendor: 'shop', item: 'it', price })).entry.state
const holdings = ({ world }: Market, wallet: WalletCore) => [wallet.balance().amount, world.moneyOf(wallet)]

/** Gets one token of a value, which no mix would give. */
async function withdrawOne(wallet: WalletCore, value: bigint): Promise<void> {
  await wallet.state.record(newOrder(wallet, 'bank', { value, count: 1 }))
  await wallet.recover()
}

it('a wallet pays its whole balance in odd prices, and makes change on the way (U13)', async () => {
  const market = await start(3_000)
  const wallet = await market.world.openWallet(market.folder)
  await expect(buy(wallet, 1_999n)).rejects.toMatchObject({ code: 'insufficient_tokens' })
  await expect(wallet.withdrawAmount(3_001n)).rejects.toMatchObject({ code: 'insufficient_funds' })
  await withdrawOne(wallet, 2_048n)
  await wallet.withdrawAmount(2n)
  expect(await Promise.all([1_999n, 7n, 43n].map(price => buy(wallet, price)))).toEqual(Array(3).fill('delivered'))
  await expect(buy(wallet, 2n)).rejects.toMatchObject({ code: 'insufficient_tokens' })
  expect(await buy(wallet, 1n)).toBe('delivered')
  expect(holdings(market, wallet)).toEqual([0n, 950n])
})

it('a wallet that lacks a high price names the tokens that are not free, instead of asking for a withdrawal', async () => {
  const market = await start(3_000)
  const wallet = await market.world.openWallet(market.folder)
  await withdrawOne(wallet, 2_048n)
  await wallet.state.treatAsRestored(Date.now())
  const hint = expect.stringContaining('mupib user recover')
  const error = { code: 'insufficient_tokens', hint, fields: { unchecked: 1 } }
  await expect(buy(wallet, 1_999n)).rejects.toMatchObject(error)
})

// The writes: the return, its end with the orders, the tokens of two orders, the payment.
it.each([1, 2, 3, 4].flatMap(write => [[write, false] as const, [write, true] as const]))(
  'a wallet that dies at write %i of its change (on disk: %s) gets that change once',
  async (write, reaches) => {
    const market = await start(100)
    const database = createMemoryDatabase()
    const open = store => market.world.openWallet(market.folder, store)
    await withdrawOne(await open(kept(database)), 8n)
    const dying = await open(dyingAt(database, write, reaches))
    await expect(buy(dying, 3n)).rejects.toThrow(/killed/)
    await dying.close()
    const wallet = await open(kept(database))
    // Either recovery or the next payment finishes it.
    if (reaches) expect((await wallet.recover()).outcomes.filter(({ problem }) => problem)).toEqual([])
    if (reaches) expect(holdings(market, wallet)).toEqual([8n, 92n])
    expect(await buy(wallet, 3n)).toBe('delivered')
    await wallet.recover()
    expect(holdings(market, wallet)).toEqual([5n, 92n])
  },
)

it('change that fails says why, and leaves the money in the wallet or in the account', async () => {
  const market = await start(8)
  const { world } = market
  const database = createMemoryDatabase()
  const before = await world.openWallet(market.folder, kept(database))
  await withdrawOne(before, 8n)
  await world.restartBank(() =>
    expect(buy(before, 3n)).rejects.toMatchObject({ code: 'no_change', fields: { reason: 'unreachable' } }),
  )
  expect(holdings(market, before)).toEqual([8n, 0n])

  // The bank stops issuing large tokens while a return for change is open.
  await expect(buy(await world.openWallet(market.folder, dyingAt(database, 1, true)), 3n)).rejects.toThrow(/killed/)
  const file = path.join(world.bank.home.dir, 'config.json')
  const config = { ...JSON.parse(fs.readFileSync(file, 'utf8')), denominations: false }
  await world.restartBank(() => fs.writeFileSync(file, JSON.stringify(config)))
  const wallet = await world.openWallet(market.folder, kept(database))
  const hint = expect.stringContaining('in the account')
  await expect(buy(wallet, 3n)).rejects.toMatchObject({ code: 'no_change', hint, fields: { reason: 'token_value' } })
  expect([holdings(market, wallet), wallet.state.openEntries]).toEqual([[2n, 6n], []])
})

it.each([false, true])(
  'a wallet in use returns the stock that no price has needed before it expires (bank away at first: %s) (U14)',
  async isAway => {
    const dayMs = 86_400_000
    const market = await start(200)
    const wallet = await market.world.openWallet(market.folder)
    await wallet.withdraw(10)
    skipTime(20 * dayMs)
    for (const _ of [1, 2, 3]) await withdrawOne(wallet, 16n)
    const pay = async () => expect(await buy(wallet, 16n)).toBe('delivered')
    await pay()
    expect(holdings(market, wallet)).toEqual([42n, 142n])
    skipTime(11 * dayMs)
    await (isAway ? market.world.restartBank(pay) : pay())
    skipTime(dayMs)
    await pay()
    await eventually(() => expect([holdings(market, wallet), wallet.state.openEntries]).toEqual([[0n, 152n], []]))
  },
)

it('a restored wallet finds the large tokens that were withdrawn after its backup', async () => {
  const market = await start(1_000)
  const { dir } = market.world.net
  const wallet = await market.world.openWallet(market.folder)
  await wallet.withdrawAmount(100n)
  const file = path.join(dir, 'backup.json')
  await backUp(wallet, file, undefined)
  expect(JSON.parse(fs.readFileSync(file, 'utf8')).format).toBe('mupib-wallet/2')
  await wallet.withdrawAmount(200n)
  await restoreWallet(file, path.join(dir, 'restored'), dir, undefined)
  const restored = await market.world.openWallet(path.join(dir, 'restored'))
  skipTime(700_000)
  await restored.recover()
  expect(holdings(market, restored)).toEqual([300n, 700n])
})

it('the header of a paid call stays short, also from a wallet of old tokens', async ({ annotate }) => {
  const market = await start(2_000_000)
  const inner = await market.world.openWallet(market.folder)
  market.handler = ({ headers }, response) => void response.end(String(headers[headerNames.signature]!.length))
  const pay = publicWallet(inner).fetch({ maxPrice: 1_000_000, topUp: 1_000 })
  const bytesFor = async (price: number): Promise<number> => {
    const bytes = Number(await (await pay(`${market.url}/${price}`)).text())
    await annotate(`a price of ${price} takes a header of ${bytes} bytes`)
    return bytes
  }
  await inner.withdraw(736)
  expect(await bytesFor(40)).toBeLessThan(8_000)
  for (const price of [96, 511, 89, 1_000, 983_039]) expect(await bytesFor(price)).toBeLessThan(8_000)
  expect(market.charged).toEqual([40, 96, 511, 89, 1_000, 983_039])
})

it('the commands withdraw an amount, and list a refund above the payment that it is for', async () => {
  const market = await start(3_000)
  const user = async (...args: string[]) => run('user', ...args, '--dir', market.folder, '--quiet')
  expect((await user('withdraw')).exitCode).toBe(2)
  expect(JSON.parse((await user('withdraw', '--amount', '2500')).output)).toMatchObject({ balance: { amount: '2500' } })
  const { payment } = JSON.parse((await user('pay', '--vendor', 'shop', '--item', 'shirt', '--price', '1999')).output)
  await market.till.refund(payment, { amount: 500, reference: 'torn' })
  expect(JSON.parse((await user('history', '--limit', '2')).output)).toMatchObject([
    { kind: 'refund', amount: '500', vendor: 'shop', payment, reference: 'torn' },
    { kind: 'payment', price: '1999', payment },
  ])
  expect((await user('history', '--no-json')).output).toMatch(/refund +credited +500 +shop .* torn/)
})
