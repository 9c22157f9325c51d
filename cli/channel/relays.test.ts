import { expect, it, onTestFinished, vi } from 'vitest'
import { toHex } from '../../proto/bytes.ts'
import { keyOf } from '../../proto/testing/fixtures.ts'
import { encodeRecordAnswer } from '../../proto/wire/codec.ts'
import { openAuditorHome } from '../auditor/home.ts'
import { identityOf } from '../shared/actor-home.ts'
import { CertificateChecks } from '../shared/identity.ts'
import { createServer } from '../shared/server.ts'
import { admit, identify } from '../testing/bank.ts'
import { writeHome } from '../testing/homes.ts'
import { PartyWorld, writePartyHome } from '../testing/party-world.ts'
import { openVendorHome } from '../vendor/home.ts'
import { openWalletHome } from '../wallet/home.ts'
import { channelLimits } from './limits.ts'
import { ChannelLedger } from './relays.ts'
import type { CertifiedStatus } from './store.ts'
import { WalletChannels } from './wallet-channels.ts'

it('lets no relay keep a vendor busy with news', async () => {
  const world = await PartyWorld.start()
  onTestFinished(() => world.close())
  const auditor = openAuditorHome(writeHome(world.net, 'auditor'))
  const server = createServer({ identity: identityOf(auditor), checks: new CertificateChecks(auditor.roots) })
  let count = 10_000
  server.get('/channels', { config: { access: ['vendor'] } }, () => ({ height: 1, channels: Array(count).fill({}) }))
  await world.serve('auditor', server)
  const vendor = openVendorHome(await writePartyHome(world.net, 'vendor', 'kiosk', {}))
  const ledger = new ChannelLedger(vendor, 'bank', ['auditor'], new AbortController().signal)
  const work: string[] = []
  vi.spyOn(ledger, 'read').mockImplementation(() => {
    work.push('proof')
    setImmediate(() => work.push('other'))
    return {} as CertifiedStatus
  })

  await expect(ledger.news({ name: 'auditor', role: 'auditor' }, 0)).rejects.toMatchObject({ code: 'too_large' })
  count = channelLimits.turnProofs + 1
  await ledger.news({ name: 'auditor', role: 'auditor' }, 0)
  expect([work.indexOf('other'), work.lastIndexOf('proof')]).toEqual([count - 1, 2 * (count - 1)])
})

it('a client whose bank and auditor are away hears another auditor under its admitted new key', async () => {
  const world = await PartyWorld.start(['second'])
  onTestFinished(() => world.close())
  const wallet = await world.wallet('alice', 10)
  await wallet.close()
  const identity = await identify(world.net, 'auditor', 'second', keyOf('next'))
  admit(world.net, identity.certificate)
  await vi.waitUntil(() => world.bank.home.members.certificate(identity.certificate.facts.fingerprint))
  const server = createServer({ identity, checks: new CertificateChecks(identity.roots) })
  server.get('/channels', { config: { access: ['user'] } }, () => ({ height: 1, channels: [] }))
  server.get<{ Querystring: { membership: string } }>('/members', { config: { access: ['user'] } }, ({ query }) => {
    const page = world.bank.book.after('membership', Number(query.membership))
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
