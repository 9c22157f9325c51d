// Two copies of one wallet's folder, both in use.
import { cpSync } from 'node:fs'
import { expect, it, onTestFinished } from 'vitest'
import { openWallet } from '../extensions/paywall/buyer/open-wallet.ts'
import { Market } from '../extensions/paywall/buyer/testing/market.ts'

it('one call of a copy fails and names the remedy; with topUp the copy then withdraws its own tokens (U6)', async () => {
  const market = await Market.start()
  const open = async folder => {
    const wallet = await openWallet(folder)
    onTestFinished(() => wallet.close())
    return wallet
  }
  const first = await open(market.folder)
  await first.withdraw(20)
  await first.close()
  cpSync(market.folder, `${market.folder}-copy`, { recursive: true })
  const [original, copy] = [await open(market.folder), await open(`${market.folder}-copy`)]
  const call = (wallet, topUp?) =>
    wallet
      .fetch({ maxPrice: 2, topUp })(market.url)
      .then(response => response.text())

  // The copy has checked its store by the time that the original pays.
  const { handler } = market
  market.handler = async (request, response) => {
    market.handler = handler
    await call(original)
    handler(request, response)
  }
  const error = await call(copy).catch(thrown => thrown)
  expect(error).toMatchObject({ code: 'payment_declined', fields: { reason: 'token_spent' } })
  expect(error.hint).toMatch(/another copy.*user recover/)
  await expect(call(copy)).rejects.toMatchObject({
    code: 'insufficient_tokens',
    hint: expect.stringMatching(/copied.*user recover/),
  })
  for (const wallet of [copy, original, copy, original]) await call(wallet, 10)
  expect(market.charged).toEqual([2, 2, 2, 2, 2])
  // Both copies use their tokens up, and withdraw again and again.
  for (let round = 0; round < 12; round++) await Promise.all([call(copy, 10), call(original, 10)])
  expect(market.charged).toHaveLength(29)
})
