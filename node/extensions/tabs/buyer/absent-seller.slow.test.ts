// The dispute window under default settings: a till that is away loses nothing, and one that is there delays nobody.
import { expect, it, onTestFinished, vi } from 'vitest'
import { closeChannel } from '../../../../cli/channel/operations.ts'
import { openChannel, payChannel } from '../../../../cli/testing/channels.ts'
import { signClose } from '../../../../proto/channel/claims.ts'
import { MupibError } from '../../../../proto/errors.ts'
import { channelsAt } from '../../../testing/parties/bank-world.ts'
import { eventually } from '../../../testing/waiting.ts'
import { ChannelLedger } from '../../channels/relays.ts'
import { ChannelVendor } from '../../channels/seller/vendor.ts'
import { ChannelStore } from '../../channels/store.ts'
import { skipTime } from '../../paywall/buyer/testing/market.ts'
import { TillTabs } from '../seller/tabs.ts'
import { Bar, startWorld } from './testing/bar.ts'

const hourMs = 3_600_000
const nearlyAMonthMs = 30 * 24 * hourMs - 60_000

/** Each test has its own world, because a ledger keeps the time that it has seen. */
async function start(own = {}): Promise<Bar> {
  const world = await startWorld()
  onTestFinished(() => world.close().finally(() => vi.restoreAllMocks()))
  return Bar.start(world, { '/*': { upTo: 5 } }, {}, own).then(bar => {
    bar.handler = ({ url, payment }, response) => response.end(payment.charge(url === '/free' ? 0 : 3))
    return bar
  })
}

const expectPaid = (bar: Bar, paid: bigint) =>
  eventually(() => expect(bar.money()).toEqual({ vendor: paid, buyerLacks: paid }), 15_000)

/** Opens a channel that is no tab, and makes so many payments of 2. */
async function paidChannel(count: number) {
  const bar = await start({ channels: { unit: '2' } })
  await bar.wallet.close()
  await bar.served.stop()
  await bar.startSeller()
  const whose = { dir: bar.core.home.dir, user: undefined }
  const { channel } = await openChannel(whose, { vendor: bar.vendor, suite: 'schnorr', expiresInMs: hourMs })
  const pay = (more: object) => payChannel(whose, channel, { ahead: 1, ...more } as never, () => {})
  if (count > 0) await pay({ count })
  const closeAlone = (wait = false) => closeChannel(whose, channel, { alone: true, wait })
  return { bar, channel, pay, closeAlone }
}

/** The client makes one more payment, which the till never stores, and closes alone while the till is down. */
async function closedAbove() {
  const paid = await paidChannel(3)
  const { write } = ChannelStore.prototype
  const spy = vi.spyOn(ChannelStore.prototype, 'write').mockImplementation(function (channel, change) {
    const isTills = this.channel(channel).own.length === 64
    return isTills && change.payments?.length ? Promise.reject(new Error('crashed')) : write.call(this, channel, change)
  })
  await paid.pay({ count: 1, seconds: 0.5 })
  await paid.bar.served.stop()
  spy.mockRestore()
  expect(await paid.closeAlone()).toMatchObject({ state: 'closing', index: 4 })
  return paid
}

it('a till that is down for 30 days gets what its tab has earned', async () => {
  const bar = await start()
  await bar.fetch()('/a')
  await bar.wallet.close()
  await bar.served.stop()
  skipTime(nearlyAMonthMs)
  await bar.startSeller()
  await expectPaid(bar, 3n)
})

it('a till that is down for 30 days gets what its channel has earned', async () => {
  const { bar } = await paidChannel(3)
  await bar.served.stop()
  skipTime(nearlyAMonthMs)
  await bar.startSeller()
  await expectPaid(bar, 6n)
})

it('an unused tab comes back at its expiry, without its wallet and after a restart of the till', async () => {
  const bar = await start()
  await bar.fetch()('/free')
  await bar.wallet.close()
  await bar.killSeller()
  await bar.startSeller()
  expect(bar.money().buyerLacks).toBe(500n)
  skipTime(hourMs)
  await expectPaid(bar, 0n)
})

it('a tab that opened while the till was away comes back, although an offer arrives before the news', async () => {
  const bar = await start()
  const away = new MupibError('refused', 'away')
  const news = vi.spyOn(ChannelLedger.prototype, 'news').mockRejectedValue(away)
  vi.spyOn(TillTabs.prototype, 'opened').mockRejectedValue(away)
  const offers = vi.spyOn(TillTabs.prototype, 'accept')
  await expect(bar.fetch()('/a')).rejects.toThrow()
  await bar.wallet.close()
  await bar.served.stop()
  expect(bar.money().buyerLacks).toBe(500n)
  skipTime(2 * hourMs)
  await bar.startSeller()
  const [certificate, terms, signature] = offers.mock.calls[0]!
  const another = { ...terms, openBy: Date.now() + 1_000, expiry: Date.now() + hourMs }
  await expect(bar.served.tabs.accept(certificate, another, signature)).rejects.toMatchObject({ code: 'bad_signature' })
  news.mockRestore()
  await expectPaid(bar, 0n)
})

it('an unused channel comes back at its expiry, without its client', async () => {
  const { bar } = await paidChannel(0)
  skipTime(hourMs)
  await expectPaid(bar, 0n)
})

it.for([0, 3])('a channel that its client closes alone after %i payments is settled at once', async count => {
  const { bar, closeAlone } = await paidChannel(count)
  await closeAlone()
  await expectPaid(bar, 2n * BigInt(count))
})

it('a close above what the till holds is settled when the till is back, if the client waits', async () => {
  const { bar, closeAlone } = await closedAbove()
  const settled = closeAlone(true)
  await bar.startSeller()
  expect(await settled).toMatchObject({ by: 'joint', index: 4 })
  await expectPaid(bar, 8n)
})

it('a close above what the till holds is settled when the client repeats it, also after the expiry', async () => {
  const { bar, closeAlone } = await closedAbove()
  skipTime(2 * hourMs)
  await bar.startSeller()
  await closeAlone()
  await expectPaid(bar, 8n)
})

it("a client's consent never replaces a claim of the till", async () => {
  const { bar, channel } = await paidChannel(3)
  const { key } = bar.core.home
  const streams = bar.served.channels!
  const consent = (index: number, signed = index) =>
    streams.takeConsent(channel, key.publicKey, { index, signature: signClose(channel, 'joint', signed, key) })
  await expect(consent(1, 2)).rejects.toMatchObject({ code: 'bad_signature' })
  await consent(1)
  // The till hears of the close before it has ended the channel.
  const ledger = vi.spyOn(ChannelVendor.prototype, 'ledger').mockResolvedValue()
  await channelsAt(bar.world.bank).book.close(channel, {
    form: 'client',
    index: 1,
    client: signClose(channel, 'client', 1, key),
  })
  await eventually(() => expect(ledger).toHaveBeenCalledWith(channel, expect.objectContaining({ index: 1 })))
  await streams.end(channel)
  await expectPaid(bar, 6n)
})

it('tabs of a seller who stays away leave tab.total, and two of them end its credit under any origin', async () => {
  const bar = await start()
  const pay = bar.wallet.fetch({ maxPrice: 50, tab: { deposit: 500, total: 500 } })
  /** Calls the seller under a new origin, which is gone afterwards. */
  async function call(): Promise<Response> {
    let isGone = false
    const origin = await bar.listen((request, response) =>
      isGone ? request.socket.destroy() : bar.wall(request, response, () => response.end()),
    )
    return pay(origin).finally(() => (isGone = true))
  }
  const settlesNothing = vi.spyOn(ChannelStore.prototype, 'consent').mockReturnValue(undefined)
  await call()
  await expect(call()).rejects.toMatchObject({ code: 'over_budget' })
  skipTime(2 * hourMs + 60_000)
  await call()
  skipTime(2 * hourMs + 60_000)
  await expect(call()).rejects.toMatchObject({ code: 'too_many' })
  settlesNothing.mockRestore()
  await bar.served.stop()
  await bar.startSeller()
  await expectPaid(bar, 0n)
  expect((await call()).ok).toBe(true)
})
