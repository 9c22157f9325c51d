// A bank, or a thief of its key, publishes tokens with false signatures (U15).
import { afterEach, expect, it, onTestFinished, vi } from 'vitest'
import { bytesEqual } from '../../proto/bytes.ts'
import { domainPrefix } from '../../proto/crypto/hash.ts'
import { sodium } from '../../proto/crypto/sodium.ts'
import { MupibError } from '../../proto/errors.ts'
import { Returns } from '../bank/tokens/returns.ts'
import { clientScheme, openWallet } from '../extensions/paywall/buyer/open-wallet.ts'
import { Market } from '../extensions/paywall/buyer/testing/market.ts'
import { PartyWorld } from '../testing/parties/party-world.ts'
import { eventually } from '../testing/waiting.ts'

afterEach(() => vi.restoreAllMocks())

const tag = domainPrefix('tokenSignature')
const isOfToken = message => bytesEqual(message.subarray(0, tag.length), tag)

/** Spoils the signature of each token that the bank issues meanwhile. */
async function falsely(work) {
  const sign = sodium.crypto_sign_detached
  const spy = vi.spyOn(sodium, 'crypto_sign_detached').mockImplementation((signature, message, key) => {
    sign(signature, message, key)
    if (isOfToken(message)) signature[0] ^= 1
  })
  return work().finally(() => spy.mockRestore())
}

async function setUp(till = {}) {
  const world = await PartyWorld.start({})
  onTestFinished(() => world.close())
  await world.auditor(100)
  await world.till('kiosk', till)
  return { world, wallet: await world.wallet('alice', 20) }
}

const buy = async (wallet, more = {}) =>
  (await wallet.pay({ vendor: 'kiosk', item: 'newspaper', price: 2n, ...more })).entry.state

it('checks no signature of a token as it arrives, nor in a payment after the first', async () => {
  const { wallet } = await setUp({ checkTokens: false })
  const verify = sodium.crypto_sign_verify_detached
  let checks = 0
  vi.spyOn(sodium, 'crypto_sign_verify_detached').mockImplementation((signature, message, key) => {
    if (isOfToken(message)) checks += 1
    return verify(signature, message, key)
  })
  await wallet.withdraw(10)
  expect(checks).toBe(0)
  await buy(wallet)
  expect(checks).toBeGreaterThanOrEqual(2)
  checks = 0
  expect([await buy(wallet), await buy(wallet), checks]).toEqual(['delivered', 'delivered', 0])
})

it('returns them all before its first payment, and gets their money back', async () => {
  const { wallet } = await setUp()
  await falsely(() => wallet.withdraw(6))
  await wallet.withdraw(4)
  expect(await buy(wallet)).toBe('delivered')
  await eventually(() => expect(wallet.balance()).toMatchObject({ tokens: 2, totals: { returned: 6, lost: 0 } }))
  expect(await wallet.account()).toMatchObject({ balance: '16' })
})

it('loses one payment to them if it has paid before, and no money', async () => {
  const { wallet } = await setUp()
  await wallet.withdraw(2)
  await falsely(() => wallet.withdraw(6))
  await wallet.withdraw(6)
  expect([await buy(wallet), await buy(wallet, { deadlineMs: 2_000 }), await buy(wallet)]).toEqual([
    'delivered',
    'open',
    'delivered',
  ])
  // The tokens of the refused payment come back after its deadline, and are the oldest again.
  await eventually(async () => expect((await wallet.recover()).outcomes[0].entry.state).toBe('declined'), 10_000)
  expect(await buy(wallet)).toBe('delivered')
  await eventually(() => expect(wallet.balance()).toMatchObject({ tokens: 2, totals: { returned: 6, lost: 0 } }))
  expect(await wallet.account()).toMatchObject({ balance: '12' })
})

it('notices them as they come back from a payment that failed before the wallet was opened', async () => {
  const { world, wallet: before } = await setUp()
  await before.withdraw(2)
  await falsely(() => before.withdraw(2))
  await before.withdraw(4)
  expect([await buy(before), await buy(before, { deadlineMs: 2_000 })]).toEqual(['delivered', 'open'])
  await before.close()
  const wallet = await world.openWallet(before.home.dir)
  expect(await buy(wallet)).toBe('delivered')
  await eventually(async () => expect((await wallet.recover()).outcomes[0].entry.state).toBe('declined'), 10_000)
  expect(await buy(wallet)).toBe('delivered')
})

/** Returns a market, a wallet there, and a function that makes a call and returns its status or the code of its error. */
async function atMarket(topUp) {
  const market = await Market.start()
  const wallet = await openWallet(market.folder)
  onTestFinished(() => wallet.close())
  const call = () =>
    wallet
      .fetch({ maxPrice: 2, topUp })(market.url)
      .then(response => response.text().then(() => response.status))
      .catch(error => error.code)
  return { market, wallet, call }
}

it('loses one paid call to them, and signs no other', async () => {
  const { market, call } = await atMarket(2)
  expect(await call()).toBe(200)
  expect(await falsely(async () => [await call(), await call()])).toEqual(['refused', 'insufficient_tokens'])
  expect(await call()).toBe(200)
  expect(market.charged).toEqual([2, 2])
})

it('loses one call of an x402 client to them', async () => {
  const { market, wallet, call } = await atMarket(2)
  const scheme = clientScheme(wallet, { maxPrice: 2, topUp: 2 })
  const [accepted] = JSON.parse(atob((await fetch(market.url)).headers.get('payment-required'))).accepts
  await call()
  await falsely(async () => {
    const paymentPayload = { ...(await scheme.createPaymentPayload(2, accepted)), accepted }
    const { status } = await fetch(market.url, {
      headers: { 'payment-signature': btoa(JSON.stringify(paymentPayload)) },
    })
    expect(status).toBe(402)
    await scheme.schemeHooks.onPaymentResponse({ paymentPayload })
    await expect(scheme.createPaymentPayload(2, accepted)).rejects.toMatchObject({ code: 'insufficient_tokens' })
  })
})

it('tops up no more until the bank has taken them back', async () => {
  const { call } = await atMarket(10)
  const returns = vi.spyOn(Returns.prototype, 'returnTokens').mockRejectedValue(new MupibError('refused', 'not now'))
  expect(await falsely(async () => [await call(), await call(), await call()])).toEqual(Array(3).fill('refused'))
  expect(new Set(returns.mock.calls.map(([{ time }]) => time)).size).toBe(1)
  returns.mockRestore()
  expect(await call()).toBe(200)
})

it('tops up although the bank does not know one of them, as after a restore from a damaged backup', async () => {
  const { wallet, call } = await atMarket(10)
  await falsely(() => wallet.withdraw(1))
  vi.spyOn(Returns.prototype, 'returnTokens').mockRejectedValue(new MupibError('not_found', 'no such token'))
  await wallet.withdraw(1)
  expect(await call()).toBe(200)
})
