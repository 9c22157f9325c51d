import { expect, it, onTestFinished } from 'vitest'
import { toHex } from '../../../proto/bytes.ts'
import { createAmount } from '../../../proto/money.ts'
import { keyOf } from '../../../proto/testing/fixtures.ts'
import { bankExtensions } from '../../extensions/bank.ts'
import { createMemoryDatabase } from '../../platform/storage/memory-database.ts'
import { createTestNetwork } from '../../testing/client.ts'
import { decideBlock, openAccount } from '../../testing/parties/bank.ts'
import { payWith, writeHome } from '../../testing/parties/homes.ts'
import { kept } from '../../testing/parties/stores.ts'
import { Bank } from '../bank.ts'
import { openBankHome } from '../home.ts'

it('BN6: an account owes the sum of all debits that come back before its money', async () => {
  const net = await createTestNetwork({ timing: { idleMs: 20 } })
  const folder = writeHome(net, 'bank')
  const store = createMemoryDatabase()
  let bank = await Bank.open({ extensions: bankExtensions, home: openBankHome(folder), database: kept(store) })
  onTestFinished(() => bank.close().then(() => net.close()))
  const { key: alice } = await openAccount(bank, net, 'user', 'alice', 100)
  const auditor = toHex((await openAccount(bank, net, 'auditor', 'auditor', 0, keyOf('auditor'))).key.publicKey)
  const copy = store.snapshot()

  const { tokens } = await bank.issueFinal({ holder: alice.publicKey, count: 60 })
  const answer = decideBlock(net.ledger, alice, [payWith(net.ledger.network, alice, tokens, { vendor: 'shop' })])
  await bank.redeem([answer], 'operator')
  await bank.debit(auditor, createAmount(30n), 'first')
  await bank.debit(auditor, createAmount(20n), 'second')

  await bank.close()
  bank = await Bank.open({
    extensions: bankExtensions,
    home: openBankHome(folder),
    database: kept(copy),
    recover: true,
  })
  expect((await bank.books()).check.faults).toEqual([expect.stringContaining('owes 50')])
  expect((await bank.redeem([answer], 'operator')).balance).toBe(10n)
  expect((await bank.books()).check.faults).toEqual([])
})
