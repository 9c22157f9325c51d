// An operator changes a config and restarts the party, while it has work or a history from the old settings.
import * as fs from 'node:fs'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, it, onTestFinished, vi } from 'vitest'
import { serviceNamed } from '../node/party/services.ts'
import * as backoff from '../node/platform/runtime/backoff.ts'
import { openAccount } from '../node/testing/parties/bank.ts'
import { userKey, wipe, writeHome } from '../node/testing/parties/homes.ts'
import { PartyWorld, writePartyHome } from '../node/testing/parties/party-world.ts'
import { eventually } from '../node/testing/waiting.ts'
import { toHex } from '../proto/bytes.ts'
import { openChannel, payChannel } from './testing/channels.ts'

let world: PartyWorld
beforeEach(async () => {
  world = await PartyWorld.start({ timing: { driftMs: 50, idleMs: 100 } })
  await openAccount(world.bank, world.net, 'vendor', 'kiosk')
})
afterEach(async () => {
  vi.restoreAllMocks()
  await world.close()
})

const earned = (): bigint => world.bank.account(toHex(userKey('kiosk').publicKey)).balance
const configure = (own: Record<string, unknown>) =>
  writeHome(world.net, 'auditor', { services: '../services.json', ...own })

const channels = { unit: '2', windowMs: 2_000 }

/** Has units paid in a channel, and stops its till. */
async function leaveChannel(settings: object = channels, count = 4): Promise<void> {
  await openAccount(world.bank, world.net, 'user', 'alice', 100)
  const whose = { dir: await writePartyHome(world.net, 'user', 'alice', { auditor: 'auditor' }), user: undefined }
  const till = await world.till('kiosk', { channels: settings })
  await openChannel(whose, { vendor: 'kiosk', payments: 20, suite: 'schnorr', expiresInMs: 3_600_000 })
  await payChannel(whose, undefined, { count, rate: undefined, seconds: undefined, ahead: 1, out: undefined }, () => {})
  await till.stop()
}

it('a till gives up channels only when all are settled', async () => {
  await leaveChannel()
  await expect(world.till('kiosk')).rejects.toMatchObject({ code: 'bad_config', fields: { field: 'channels' } })
  const till = await world.till('kiosk', { channels })
  const [open] = await till.channels!.list()
  await till.channels!.end(open!.channel)
  await eventually(async () => expect(await till.channels!.list()).toMatchObject([{ state: 'settled' }]), 30_000)
  await till.stop()
  expect([(await world.till('kiosk')).channels, earned()]).toEqual([undefined, 8n])
})

it('a channel without payments does not keep a till from giving them up', async () => {
  await leaveChannel(channels, 0)
  expect((await world.till('kiosk')).channels).toBeUndefined()
})

it.each([
  [{}, 'open'],
  [{ chunkBytes: 64 }, 'closed'],
  [{ file: 'short' }, 'closed'],
])('a till that sells %o now has its earlier channel %s', async (change, phase) => {
  const folder = join(world.net.dir, 'vendors', 'kiosk')
  fs.mkdirSync(folder, { recursive: true })
  fs.writeFileSync(join(folder, 'long'), Buffer.alloc(320, 1))
  fs.writeFileSync(join(folder, 'short'), Buffer.alloc(100, 1))
  const selling = { ...channels, file: 'long', chunkBytes: 16 }
  await leaveChannel(selling)
  const till = await world.till('kiosk', { channels: { ...selling, ...change } })
  await eventually(async () => expect(await till.channels!.list()).toMatchObject([{ here: { phase } }]), 30_000)
  await eventually(async () => expect(await earned()).toBe(phase === 'open' ? 0n : 8n), 30_000)
})

it('a till with a longer window asks for news as often as its earlier channels need', async () => {
  await leaveChannel()
  const pauses = vi.spyOn(backoff, 'createBackoff')
  await world.till('kiosk', { channels: { ...channels, windowMs: 600_000 } })
  expect(pauses).toHaveBeenCalledWith({ firstMs: 200, capMs: channels.windowMs / 10 })
})

it('an auditor does not start with a bank that does not exist', async () => {
  await world.auditor(5)
  await expect(world.restartAuditor(() => configure({ bank: 'bnak' }))).rejects.toMatchObject({ code: 'not_admitted' })
})

it('an auditor that recovers keeps the terms that it has signed for a user', async () => {
  const auditor = await world.auditor(5)
  await world.till('kiosk')
  const wallet = await world.wallet('alice', 3)
  await wallet.withdraw(3)
  await wallet.pay({ vendor: 'kiosk', item: 'tea', price: 3n })
  await auditor.flush()
  const idle = setInterval(() => world.net.ledger.passTo(Date.now()), 50)
  onTestFinished(() => clearInterval(idle))
  const recovered = await world.restartAuditor(store => {
    configure({ trust: { w0: 500 } })
    wipe(store)
  }, true)
  expect(recovered.trustTracker.trustState(toHex(wallet.home.key.publicKey)).blockSize).toBe(5)
})

it.each(['http://127.0.0.1:410000', 'https://example.org/bank'])(
  '%s is refused as an address, with its file',
  address => {
    world.address('bank', address)
    const file = join(world.net.dir, 'services.json')
    expect(() => serviceNamed(file, 'bank', 'bank')).toThrow(
      expect.objectContaining({ hint: expect.stringContaining(file) }),
    )
  },
)
