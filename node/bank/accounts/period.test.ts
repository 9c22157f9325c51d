import { expect, it, onTestFinished } from 'vitest'
import { createTestChannel } from '../../../proto/testing/channel.ts'
import { keyOf } from '../../../proto/testing/fixtures.ts'
import { openAccount } from '../../testing/parties/bank.ts'
import { channelsAt, foundBank } from '../../testing/parties/bank-world.ts'
import { journalPeriod } from './period.ts'

it("shows an open channel's escrow as a liability in the balances of a period", async () => {
  const { net, bank } = await foundBank()
  onTestFinished(() => bank.close().then(() => net.close()))
  const client = await openAccount(bank, net, 'user', 'alice', 100)
  const vendor = await openAccount(bank, net, 'vendor', 'shop')
  const terms = { network: net.ledger.network, bank: bank.home.fingerprint, openBy: Date.now() + 60_000 }
  const keys = { client: client.key, vendor: vendor.key, bank: keyOf('bank') }
  await channelsAt(bank).open(createTestChannel(keys, { ...terms, unit: 3n, paymentsMax: 10 }))

  const balances = { 'assets:cash': 100n, 'liabilities:users:alice': -70n, 'liabilities:escrow': -30n }
  const { closing } = await journalPeriod(bank.context, {})
  expect(Object.fromEntries(closing)).toEqual(balances)
  const { opening } = await journalPeriod(bank.context, { start: Date.now() + 60_000 })
  expect(Object.fromEntries(opening)).toEqual(balances)
})
