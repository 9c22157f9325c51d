import { setTimeout as pause } from 'node:timers/promises'
import { expect, it, onTestFinished } from 'vitest'
import { toHex } from '../../../proto/bytes.ts'
import { keyOf } from '../../../proto/testing/fixtures.ts'
import { journalPage, journalPeriod } from '../../bank/accounts/period.ts'
import { openAccount } from '../../testing/parties/bank.ts'
import { keepCopy, restoreCopy, wipe } from '../../testing/parties/homes.ts'
import { PartyWorld } from '../../testing/parties/party-world.ts'
import { eventually } from '../../testing/waiting.ts'
import { profitOf, totalsIn } from '../reports/period.ts'

/** The kiosk sells for 10 after the bank's copy was made, and then a period ends. */
async function afterClosedSale() {
  const world = await PartyWorld.start({ timing: { driftMs: 1, idleMs: 100, paymentMs: 10_000 } })
  onTestFinished(() => world.close())
  const auditor = await world.auditor(20)
  const { till } = await world.till('kiosk')
  const wallet = await world.wallet('alice')
  await openAccount(world.bank, world.net, 'vendor', 'kiosk')
  await openAccount(world.bank, world.net, 'user', 'alice', 30)
  await openAccount(world.bank, world.net, 'auditor', 'auditor', 10_000, keyOf('auditor'))
  await wallet.withdraw(10)
  await world.restartBank(keepCopy)
  await wallet.pay({ vendor: 'kiosk', item: 'newspaper', price: 10n })
  await auditor.flush()
  await pause(5)
  return { world, auditor, kiosk: toHex(till.home.key.publicKey), end: Date.now() }
}

it('a restored bank gives transfers and redemptions the dates of their signatures and blocks', async () => {
  const { world, auditor, kiosk, end } = await afterClosedSale()
  const { closing } = await journalPeriod(world.bank.context, { end })
  await world.restartBank(restoreCopy, true)
  await auditor.flush()
  const { context } = world.bank
  expect(await world.bank.statement(kiosk, { end })).toMatchObject([{ kind: 'transfer', amount: 8n }])
  expect((await journalPeriod(context, { end })).closing.toSorted()).toEqual(closing.toSorted())
  expect(await journalPage(context, { after: 0, last: context.accounts.lastEntry(), start: end })).toEqual([])
})

it('a restored auditor has its sales and verdicts in their first period', async () => {
  const { world, auditor, end } = await afterClosedSale()
  const kept = await totalsIn(auditor, { end })
  expect(profitOf(kept).vendors).toMatchObject([{ name: 'kiosk', sales: 10n }])
  const restored = await world.restartAuditor(wipe, true)
  await eventually(async () => expect(profitOf(await totalsIn(restored, {}))).toEqual(profitOf(kept)), 15_000, 200)
  const [closed, next] = [await totalsIn(restored, { end }), await totalsIn(restored, { start: end })]
  for (const kind of ['sale', 'verdict']) expect([closed.of(kind), next.of(kind)]).toEqual([kept.of(kind), []])
})
