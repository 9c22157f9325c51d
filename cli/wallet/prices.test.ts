// A command pays no price that its user has neither named nor agreed to.
import { PassThrough } from 'node:stream'
import { expect, it, onTestFinished, vi } from 'vitest'
import { openAccount } from '../../node/testing/parties/bank.ts'
import { PartyWorld } from '../../node/testing/parties/party-world.ts'
import { run } from '../testing/in-process.ts'

it.for([
  ['user pay --item tea', '--price 3', 'kiosk asks 3 for "tea"', 3],
  ['channel open --payments 2', '--unit 2', 'kiosk asks 2 for each of up to 2 payments', 4],
])('%s asks on a terminal, and elsewhere needs %s or --yes', async ([command, option, offer, cost]) => {
  const world = await PartyWorld.start()
  onTestFinished(() => world.close())
  await world.scriptedAuditor()
  await openAccount(world.bank, world.net, 'vendor', 'kiosk')
  await world.till('kiosk', { prices: { tea: '3' }, channels: { unit: '2', windowMs: 1_000 } })
  const wallet = await world.wallet('alice', 40)
  await wallet.withdraw(20)
  await wallet.close()
  const mupib = line => run(...line.split(' '), '--dir', wallet.home.dir, '--quiet')
  const buy = (...more) => mupib([command, '--vendor kiosk', ...more].join(' '))
  async function spent() {
    const { amount, account } = JSON.parse((await mupib('user balance')).output)
    return 40 - amount - account.balance
  }

  const { code, message, hint } = JSON.parse((await buy()).errors).error
  expect([code, message, hint]).toEqual(['usage', expect.stringContaining(offer), expect.stringContaining(option)])
  expect(await spent()).toBe(0)
  await buy(option)
  await buy('--yes')
  expect(await spent()).toBe(2 * cost)

  const shown = vi.spyOn(process.stderr, 'write').mockReturnValue(true)
  const stdin = vi.spyOn(process, 'stdin', 'get')
  onTestFinished(() => void vi.restoreAllMocks())
  for (const [answer, times] of [
    ['\n', 2],
    ['y\n', 3],
  ]) {
    stdin.mockReturnValue(Object.assign(new PassThrough().end(answer), { isTTY: true }))
    await buy()
    expect(await spent()).toBe(times * cost)
  }
  expect(shown.mock.calls.join()).toContain(`${offer}. Pay that? [y/N]`)
})
