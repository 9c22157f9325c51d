import { expect, it, onTestFinished, vi } from 'vitest'
import { openAuditorHome } from '../auditor/home.ts'
import { identityOf } from '../shared/actor-home.ts'
import { CertificateChecks } from '../shared/identity.ts'
import { createServer } from '../shared/server.ts'
import { writeHome } from '../testing/homes.ts'
import { PartyWorld, writePartyHome } from '../testing/party-world.ts'
import { openVendorHome } from '../vendor/home.ts'
import { channelLimits } from './limits.ts'
import { ChannelLedger } from './relays.ts'
import type { CertifiedStatus } from './store.ts'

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
