import { Registry } from '@prometheus-io/client'
import { expect, it, onTestFinished } from 'vitest'
import { toHex } from '../../../proto/bytes.ts'
import { createAmount } from '../../../proto/money.ts'
import { measureBank } from '../../bank/metrics.ts'
import { AuditorWorld } from '../../testing/parties/auditor.ts'
import { eventually } from '../../testing/waiting.ts'
import { measureAuditor } from './metrics.ts'

it('metrics follow the money from an empty float to the redemption', async () => {
  const world = await AuditorWorld.start(0n)
  const auditor = await world.auditor({ limits: { banks: { bank: '1000' } } })
  onTestFinished(() => auditor.close().then(() => world.close()))
  const registry = new Registry()
  measureAuditor(registry, auditor)
  measureBank(registry, world.bank)
  const shows = (wanted: Record<string, unknown>) =>
    eventually(async () => {
      const samples = (await registry.metrics()).matchAll(/^mupib_(?:auditor_)?(\S+) (\S+)$/gm)
      expect(Object.fromEntries([...samples].map(([, name, value]) => [name, Number(value)]))).toMatchObject(wanted)
    })

  const user = await world.user(30)
  await world.buy(auditor, user, user.tokens.slice(0, 10))
  await world.buy(auditor, user, user.tokens.slice(10), { details: { price: 1n } })
  await shows({
    'float{bank="bank"}': 0,
    'exposure{bank="bank"}': 10,
    'exposure_limit{bank="bank"}': 1_000,
    'open_transfers{state="unpaid"}': 1,
    'open_transfers{state="frozen"}': 0,
    'open_transfers_amount{state="unpaid"}': 8,
    oldest_unpaid_transfer_seconds: expect.toSatisfy(seconds => seconds > 0 && seconds < 600),
    'open_payments{state="queued"}': 1,
    'users{state="trusted"}': 1,
    approved_total: 1,
    'declined_total{reason="price"}': 1,
    'declined_total{reason="blocked"}': 0,
    'bank_liabilities{to="tokens"}': 30,
    'bank_liabilities{to="accounts"}': 0,
  })

  await world.bank.deposit(toHex(auditor.home.key.publicKey), createAmount(100n), 'float')
  await auditor.flush()
  await world.bank.deposit(user.key, createAmount(1n), 'one more')
  await world.bank.issue({ holder: user.identity.key.publicKey, count: 1 })
  await shows({
    'float{bank="bank"}': 102,
    'exposure{bank="bank"}': 0,
    'open_transfers{state="unpaid"}': 0,
    oldest_unpaid_transfer_seconds: 0,
    open_redemptions: 0,
    'open_payments{state="queued"}': 0,
    'bank_liabilities{to="tokens"}': 21,
    'bank_liabilities{to="accounts"}': 110,
    'bank_open_records{kind="publication"}': 0,
  })
})
