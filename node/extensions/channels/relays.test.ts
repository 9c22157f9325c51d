import { expect, it, onTestFinished, vi } from 'vitest'
import { toHex } from '../../../proto/bytes.ts'
import { digestOfName, keyOf } from '../../../proto/testing/fixtures.ts'
import { encodeRecordAnswer } from '../../../proto/wire/client-messages.ts'
import { openAuditorHome } from '../../auditor/home.ts'
import { identityOf } from '../../party/party-home.ts'
import { CertificateChecks } from '../../platform/http/identity.ts'
import { createServer } from '../../platform/http/server.ts'
import * as machine from '../../platform/runtime/connections-max.ts'
import { admit, identify, revoke } from '../../testing/parties/bank.ts'
import { testChannel } from '../../testing/parties/channel.ts'
import { writeHome } from '../../testing/parties/homes.ts'
import { PartyWorld, writePartyHome } from '../../testing/parties/party-world.ts'
import { until } from '../../testing/waiting.ts'
import { openWalletHome } from '../../wallet/home.ts'
import { openVendorHome } from '../till.ts'
import { WalletChannels } from './buyer/wallet-channels.ts'
import { channelLimits } from './limits.ts'
import { ChannelLedger } from './relays.ts'

const relay = { name: 'auditor', role: 'auditor' } as const

/** Returns a vendor's way to the ledger, through an auditor whose news are what `page` returns. */
async function hearing(
  page: (world: PartyWorld) => object | null,
  ending = new AbortController().signal,
  status: (world: PartyWorld) => unknown = page,
): Promise<ChannelLedger> {
  const world = await PartyWorld.start()
  onTestFinished(() => world.close())
  const auditor = openAuditorHome(writeHome(world.net, 'auditor'))
  const server = createServer({ identity: identityOf(auditor), checks: new CertificateChecks(auditor.roots) })
  server.get('/channels', { config: { access: ['vendor'] } }, () => page(world))
  server.get('/channels/:channel', { config: { access: ['vendor'] } }, () => status(world))
  await world.serve('auditor', server)
  const vendor = openVendorHome(await writePartyHome(world.net, 'vendor', 'kiosk', {}))
  return new ChannelLedger(vendor, 'bank', ['auditor'], ending)
}

it('lets no relay keep a vendor busy with news', async () => {
  let count = 10_000
  const ledger = await hearing(() => ({ height: 1, channels: Array(count).fill({}) }))
  const work: string[] = []
  vi.spyOn(ledger, 'read').mockImplementation(() => {
    work.push('proof')
    setImmediate(() => work.push('other'))
    return {} as never
  })

  await expect(ledger.news(relay, 0)).rejects.toMatchObject({ code: 'too_large' })
  count = channelLimits.turnProofs + 1
  await ledger.news(relay, 0)
  expect([work.indexOf('other'), work.lastIndexOf('proof')]).toEqual([count - 1, 2 * (count - 1)])
})

it('takes a relay for idle unless each of its proofs is new, and within the heights that it covers', async () => {
  let page = {}
  const ledger = await hearing(() => page)
  vi.spyOn(ledger, 'read').mockImplementation(
    height => ({ height, answer: { recordLeaf: Uint8Array.of(Number(height)) } }) as never,
  )
  const isIdle = async (height: number, proved: number[]): Promise<boolean> => {
    page = { height, channels: proved.map(answer => ({ answer })) }
    return (await ledger.news(relay, 5)).isIdle
  }

  expect(await isIdle(7, [6, 7])).toBe(false)
  for (const proved of [[], [5, 6], [6, 6], [6, 8]]) expect(await isIdle(7, proved), String(proved)).toBe(true)
  page = { height: 0, channels: [] }
  expect(await ledger.news(relay, 5)).toMatchObject({ height: 5 })
})

it('refuses news that are none, and waits for no relay with a claim once it was stopped', async () => {
  let page: object | null
  const ending = new AbortController()
  const ledger = await hearing(() => page, ending.signal)
  for (const [told, message] of [
    [null, 'is none of our services'],
    [{ height: '1', channels: [] }, 'does not tell of channels'],
    [{ height: 1 }, 'does not tell of channels'],
    [{ height: 1, channels: [null] }, 'without the ledger’s word'],
  ] as const) {
    page = told
    await expect(ledger.news(relay, 0)).rejects.toThrow(message)
  }
  ending.abort()
  const { channel, terms } = testChannel().client
  await expect(ledger.close(channel, terms, { form: 'settle' })).rejects.toMatchObject({ code: 'stopped' })
})

it('refuses a certified answer that is about no channel', async () => {
  const ledger = await hearing(({ net }) => {
    revoke(net, digestOfName('somebody'))
    const [answer] = net.ledger.answers.values()
    return { height: 1, channels: [{ answer: toHex(encodeRecordAnswer(answer!)) }] }
  })
  await expect(ledger.news(relay, 0)).rejects.toThrow('certified nothing of a channel')
})

it('has only so many calls open at a silent relay, and still asks it for news and others for anything', async () => {
  const callsMax = vi.spyOn(machine, 'callsMax').mockImplementation(services => 8 / services)
  onTestFinished(() => callsMax.mockRestore())
  const ending = new AbortController()
  let open = 0
  const silent = (): Promise<never> => new Promise(() => void open++)
  const ledger = await hearing(() => ({ height: 1, channels: [] }), ending.signal, silent)
  const { channel } = testChannel().client
  const calls = Promise.allSettled(Array.from({ length: 10 }, () => ledger.status(channel, relay)))
  await until(() => open >= 4, 10_000)
  expect(await ledger.news(relay, 0)).toMatchObject({ height: 1 })
  await expect(ledger.status(channel, { name: 'bank', role: 'bank' })).rejects.toMatchObject({ code: 'not_found' })
  expect(open).toBe(4)
  ending.abort()
  expect(await calls).toMatchObject(Array(10).fill({ reason: { code: 'stopped' } }))
})

it('a client whose bank and auditor are away hears another auditor under its admitted new key', async () => {
  const world = await PartyWorld.start({ moreAuditors: ['second'] })
  onTestFinished(() => world.close())
  const wallet = await world.wallet('alice', 10)
  await wallet.close()
  const identity = await identify(world.net, 'auditor', 'second', keyOf('next'))
  admit(world.net, identity.certificate)
  await until(() => world.bank.home.members.certificate(identity.certificate.facts.fingerprint), 1_000)
  const server = createServer({ identity, checks: new CertificateChecks(identity.roots) })
  server.get('/channels', { config: { access: ['user'] } }, () => ({ height: 1, channels: [] }))
  server.get<{ Querystring: { membership: string } }>('/members', { config: { access: ['user'] } }, ({ query }) => {
    const page = world.bank.members.after('membership', Number(query.membership))
    return page
      ? { membership: { records: page.records.map(toHex), answer: toHex(encodeRecordAnswer(page.answer)) } }
      : {}
  })
  await world.serve('second', server)
  for (const name of ['bank', 'auditor']) world.address(name, 'http://127.0.0.1:1')
  const channels = await WalletChannels.open(openWalletHome(wallet.home.dir), new AbortController().signal)
  onTestFinished(() => channels.close())
  expect(await channels.ledger.news({ name: 'second', role: 'auditor' }, 0)).toMatchObject({ height: 1 })
})
