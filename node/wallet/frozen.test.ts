import { expect, it, onTestFinished } from 'vitest'
import { toHex } from '../../proto/bytes.ts'
import { createAmount } from '../../proto/money.ts'
import { booksCalls } from '../bank/api/operations.ts'
import { PartyWorld } from '../testing/parties/party-world.ts'

it('a wallet says that its account is frozen or closed, learns no reason, and keeps no order for later', async () => {
  const world = await PartyWorld.start()
  onTestFinished(() => world.close())
  const alice = await world.wallet('alice', 20)
  const account = toHex(alice.home.key.publicKey)
  const act = action => booksCalls(world.bank).act({ account, action, reason: 'case 17', time: Date.now() })
  await act('freeze')
  await expect(alice.withdraw(5)).rejects.toMatchObject({ code: 'account_frozen' })
  expect(alice.state.openEntries).toEqual([])
  const shown = await alice.account()
  expect([shown.frozen, JSON.stringify(shown)]).toEqual([true, expect.not.stringContaining('case 17')])
  await act('unfreeze')
  await world.bank.debit(account, createAmount(20n), 'out')
  await act('close')
  await expect(alice.withdrawAmount(5n)).rejects.toMatchObject({ code: 'account_closed' })
})
