import Fastify from 'fastify'
import { afterAll, beforeAll, expect, it, vi } from 'vitest'
import { refundSale } from '../../cli/till/operations.ts'
import { toHex } from '../../proto/bytes.ts'
import { MupibError } from '../../proto/errors.ts'
import { booksCalls } from '../bank/api/operations.ts'
import { publicTill } from '../extensions/paywall/seller/open-till.ts'
import { serviceNamed } from '../party/services.ts'
import { openAccount } from '../testing/parties/bank.ts'
import { returnWith } from '../testing/parties/homes.ts'
import { PartyWorld, type ServedTill } from '../testing/parties/party-world.ts'
import type { WalletCore } from '../wallet/wallet.ts'
import { evidenceToJson } from './json.ts'

let world: PartyWorld
let kiosk: ServedTill
let alice: WalletCore
beforeAll(async () => {
  world = await PartyWorld.start()
  await world.auditor(100)
  await openAccount(world.bank, world.net, 'vendor', 'kiosk', 10)
  kiosk = await world.till('kiosk')
  alice = await world.wallet('alice', 20)
  await alice.withdraw(20)
})
afterAll(() => world.close())

async function buy(price: bigint): Promise<string> {
  await alice.pay({ vendor: 'kiosk', item: 'tea', price })
  return (await kiosk.till.sales(1))[0].digest
}

it('refunds a sale on credit in parts, each once and never beyond its price, and keeps them in its history', async () => {
  const [payment, till] = [await buy(5n), await publicTill(kiosk)]
  const part = { amount: 2, reference: 'cold' }
  expect(await till.refund(payment, part)).toEqual({ state: 'refunded', payment, ...part, refunded: 2 })
  expect(await till.refund(payment, part)).toMatchObject({ state: 'repeated', refunded: 2 })
  await expect(till.refund(payment, { amount: 4 })).rejects.toMatchObject({ code: 'not_refundable' })
  await expect(till.refund(payment, { amount: 0 })).rejects.toMatchObject({ code: 'bad_input' })
  await expect(till.refund('0'.repeat(64))).rejects.toMatchObject({ code: 'not_found' })
  await expect(till.refund(payment.slice(0, 12))).rejects.toMatchObject({
    hint: expect.stringContaining('vendor sales'),
  })
  const states = (await Promise.all([till.refund(payment), till.refund(payment)])).map(({ state }) => state)
  expect([states, world.moneyOf(alice)]).toEqual([['refunded', 'repeated'], 5n])
  expect(evidenceToJson(kiosk.till.sale(payment))).toMatchObject({
    refunded: '5',
    refunds: [
      { amount: '2', reference: 'cold' },
      { amount: '3', reference: '' },
    ],
  })
})

it('a sale with a spent token is refused for good, also while only the auditor knows of that', async () => {
  const bob = await world.wallet('bob', 1)
  await bob.withdraw(1)
  const given = returnWith(bob.home.network, bob.home.key, bob.state.tokensIn('free'))
  await bob.pay({ vendor: 'kiosk', item: 'cake', price: 1n })
  await world.bank.returnTokens(given)
  const [{ digest }] = await kiosk.till.sales(1)
  const final = { code: 'not_refundable', fields: { reason: 'invalid_tokens' } }
  await expect(kiosk.till.refund(digest, {})).rejects.toMatchObject(final)
  const early = vi.spyOn(world.bank, 'refund').mockRejectedValue(new MupibError('too_early', 'not redeemed'))
  await expect(kiosk.till.refund(digest, {}).finally(() => early.mockRestore())).rejects.toMatchObject(final)
})

it("says that the vendor's account is frozen", async () => {
  const payment = await buy(1n)
  const account = toHex(kiosk.till.home.key.publicKey)
  const act = action => booksCalls(world.bank).act({ account, action, reason: 'case 17', time: Date.now() })
  await act('freeze')
  await expect(kiosk.till.refund(payment, {})).rejects.toMatchObject({ code: 'account_frozen' })
  await act('unfreeze')
  expect(await kiosk.till.refund(payment, {})).toMatchObject({ state: 'refunded' })
})

it('names the reference to repeat with if the bank is silent, and refunds while the till is stopped', async () => {
  const payment = await buy(3n)
  const { servicesFile, dir } = kiosk.till.home
  const { base } = serviceNamed(servicesFile, 'bank', 'bank')
  const gone = Fastify()
  await world.serve('bank', gone)
  await gone.close()
  const error = await kiosk.till.refund(payment, { amount: 1n }).catch(error => error)
  expect([error.code, error.hint]).toEqual(['unreachable', expect.stringContaining(error.fields.reference)])
  world.address('bank', base)
  await kiosk.stop()
  const request = { amount: 1n, reference: error.fields.reference }
  expect(await refundSale(dir, undefined, payment, request)).toMatchObject({ state: 'refunded', amount: '1' })
})
