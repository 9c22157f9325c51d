import { expect, it, onTestFinished } from 'vitest'
import { until } from '../../node/testing/waiting.ts'
import { revoke } from '../testing/bank.ts'
import { run } from '../testing/in-process.ts'
import { PartyWorld } from '../testing/party-world.ts'

it('returns no tokens to whoever answers with a revoked key of the bank', async () => {
  const world = await PartyWorld.start()
  onTestFinished(() => world.close())
  const auditor = await world.auditor(20)
  const wallet = await world.wallet('alice', 10)
  await wallet.withdraw(10)
  await wallet.close()
  const { fingerprint } = world.bank.home
  revoke(world.net, fingerprint)
  await until(() => auditor.home.members.isRevoked(fingerprint))
  expect((await run('user', 'return', '--all', '--dir', wallet.home.dir)).errors).toContain('nothing was begun')
  expect((await world.openWallet(wallet.home.dir)).balance()).toMatchObject({ tokens: 10, open: 0 })
})
