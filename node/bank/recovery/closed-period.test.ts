import { setTimeout as pause } from 'node:timers/promises'
import { expect, it, onTestFinished } from 'vitest'
import { toHex } from '../../../proto/bytes.ts'
import { createAmount } from '../../../proto/money.ts'
import { createTestChannel } from '../../../proto/testing/channel.ts'
import { keyOf } from '../../../proto/testing/fixtures.ts'
import { bankExtensions } from '../../extensions/bank.ts'
import { createMemoryDatabase } from '../../platform/storage/memory-database.ts'
import { createTestNetwork } from '../../testing/client.ts'
import { openAccount } from '../../testing/parties/bank.ts'
import { channelsAt } from '../../testing/parties/bank-world.ts'
import { writeHome } from '../../testing/parties/homes.ts'
import { kept } from '../../testing/parties/stores.ts'
import { journalPeriod } from '../accounts/period.ts'
import { Bank } from '../bank.ts'
import { openBankHome } from '../home.ts'

it('a restore keeps a later channel out of the period of the deposit that funds it', async () => {
  const net = await createTestNetwork({ timing: { idleMs: 20 } })
  const folder = writeHome(net, 'bank')
  const store = createMemoryDatabase()
  let bank = await Bank.open({ extensions: bankExtensions, home: openBankHome(folder), database: kept(store) })
  onTestFinished(() => bank.close().then(() => net.close()))
  const client = await openAccount(bank, net, 'user', 'alice', 0)
  const vendor = await openAccount(bank, net, 'vendor', 'shop')
  const copy = store.snapshot()
  await bank.deposit(toHex(client.key.publicKey), createAmount(100n), 'january')
  await pause(20)
  const end = Date.now()
  await pause(20)
  const { closing } = await journalPeriod(bank.context, { end })
  const terms = { network: net.ledger.network, bank: bank.home.fingerprint, openBy: Date.now() + 60_000 }
  const channel = createTestChannel(
    { client: client.key, vendor: vendor.key, bank: keyOf('bank') },
    { ...terms, unit: 3n, paymentsMax: 10 },
  )
  await channelsAt(bank).open(channel)
  await bank.confirm()
  await bank.close()
  bank = await Bank.open({
    extensions: bankExtensions,
    home: openBankHome(folder),
    database: kept(copy),
    recover: true,
  })
  expect(bank.context.accounts.balanceOf(toHex(client.key.publicKey))).toBe(70n)
  expect((await journalPeriod(bank.context, { end })).closing).toEqual(closing)
})
