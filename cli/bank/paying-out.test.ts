import { join } from 'node:path'
import { expect, it, onTestFinished, vi } from 'vitest'
import { endMember, openAccount, revoke } from '../../node/testing/parties/bank.ts'
import { PartyWorld } from '../../node/testing/parties/party-world.ts'
import { until } from '../../node/testing/waiting.ts'
import { run } from '../testing/in-process.ts'

async function stoppedBank() {
  const world = await PartyWorld.start()
  onTestFinished(() => world.close())
  const auditor = await world.auditor(1)
  await openAccount(world.bank, world.net, 'user', 'alice', 10)
  await world.bank.close()
  return { world, auditor, bank: (...args) => run('bank', ...args, '--dir', world.net.dir) }
}

it('no money leaves a bank that is a member without the validators, and no command advises that', async () => {
  const { world, bank } = await stoppedBank()
  const told = vi.spyOn(process.stderr, 'write').mockReturnValue(true)
  onTestFinished(() => told.mockRestore())
  for (const command of [
    ['debit', 'alice', '4'],
    ['payout', '--batch', 'a', '--out', join(world.net.dir, 'a.xml')],
  ]) {
    expect((await bank(...command, '--offline')).errors).toMatch(/"refused".*proved to be removed/)
    await bank(...command)
  }
  expect(told.mock.calls.join()).toContain('no bank runs')
  expect(told.mock.calls.join()).not.toContain('--offline')
  expect(JSON.parse((await bank('accounts', 'alice', '--offline')).output)).toMatchObject([{ balance: '6' }])
})

it.for([false, true])('a removed bank pays out on the proof that an auditor shows (revoked: %s)', async isRevoked => {
  const { world, auditor, bank } = await stoppedBank()
  const debit = () => bank('debit', 'alice', '4', '--offline', '--quiet')
  if (isRevoked) {
    revoke(world.net, world.bank.home.fingerprint)
    await until(() => auditor.home.members.isRevoked(world.bank.home.fingerprint))
    expect((await debit()).errors).toContain('"refused"')
  }
  endMember(world.net, 'bank')
  await until(() => auditor.home.members.hasEnded('bank', 'bank'))
  expect(JSON.parse((await debit()).output)).toMatchObject({ balance: '6' })
})
