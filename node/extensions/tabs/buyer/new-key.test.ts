// A till starts with a new key while a tab of its old key is open.
import { afterAll, afterEach, beforeAll, expect, it, vi } from 'vitest'
import { revoke } from '../../../testing/parties/bank.ts'
import { eventually } from '../../../testing/waiting.ts'
import { ChannelStore } from '../../channels/store.ts'
import { Bar, startWorld } from './testing/bar.ts'

let world
beforeAll(async () => {
  world = await startWorld()
})
afterEach(() => vi.restoreAllMocks())
afterAll(() => world.close())

/** Returns a seller that has served three calls of 50 on a tab. */
async function barWithEarnings() {
  const bar = await Bar.start(world, { '/a': 50 }, { tabs: true })
  const pay = bar.fetch()
  for (let call = 0; call < 3; call++) await (await pay('/a')).text()
  await eventually(async () => expect(await bar.served.tabs.list()).toMatchObject([{ spent: 150_000_000n }]))
  return bar
}

async function expectPaidWithNewKey(bar) {
  const renewed = await world.withNewKey(bar.served)
  await eventually(async () => expect(await renewed.tabs.list()).toMatchObject([{ state: 'settled', paid: 150n }]))
  expect(bar.money()).toEqual({ vendor: 150n, buyerLacks: 150n })
}

it('claims what the tab has earned after a planned change', async () => {
  await expectPaidWithNewKey(await barWithEarnings())
})

it('claims it after the old key was revoked while the till was stopped', async () => {
  const bar = await barWithEarnings()
  await bar.served.stop()
  revoke(world.net, bar.served.till.home.fingerprint)
  await expectPaidWithNewKey(bar)
})

it('claims it after a crash', async () => {
  const bar = await barWithEarnings()
  await bar.killSeller()
  await expectPaidWithNewKey(bar)
})

it('signs at its start for a store without spare claims, and keeps the tab open under the same key', async () => {
  const { putTab } = ChannelStore.prototype
  vi.spyOn(ChannelStore.prototype, 'putTab').mockImplementation(function (channel, row, progress) {
    return putTab.call(this, channel, row, progress)
  })
  const bar = await barWithEarnings()
  await bar.killSeller()
  await bar.startSeller()
  expect(await bar.served.tabs.list()).toMatchObject([{ state: 'open' }])
  await bar.killSeller()
  await expectPaidWithNewKey(bar)
})
