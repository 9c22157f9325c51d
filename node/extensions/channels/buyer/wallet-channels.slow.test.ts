// Channels end to end: a wallet, a till and a bank over real HTTP and real streams, with a ledger. The money is read
// from the bank.

import { randomBytes } from 'node:crypto'
import * as fs from 'node:fs'
import * as net from 'node:net'
import * as os from 'node:os'
import * as path from 'node:path'
import { setTimeout as pause } from 'node:timers/promises'
import { afterEach, describe, expect, it, onTestFinished, vi } from 'vitest'
import { closeChannel, showChannel, showChannels, withChannels } from '../../../../cli/channel/operations.ts'
import { type PayOptions, payIn } from '../../../../cli/channel/paying.ts'
import { createProgram } from '../../../../cli/main.ts'
import { openChannel, payChannel } from '../../../../cli/testing/channels.ts'
import { run, silentFor } from '../../../../cli/testing/in-process.ts'
import { toHex } from '../../../../proto/bytes.ts'
import { certificateToPem } from '../../../../proto/certificates.ts'
import { signClose } from '../../../../proto/channel/claims.ts'
import { signPayment } from '../../../../proto/channel/payment.ts'
import { type ChannelTerms, channelDigest, signChannel } from '../../../../proto/channel/terms.ts'
import type { Digest } from '../../../../proto/crypto/hash.ts'
import { randomSeed, signingKeyFromSeed } from '../../../../proto/crypto/keys.ts'
import { MupibError } from '../../../../proto/errors.ts'
import { toJson } from '../../../../proto/formatting.ts'
import { lockSuite } from '../../../../proto/locks/suites.ts'
import { keyOf } from '../../../../proto/testing/fixtures.ts'
import { encodeRecordAnswer } from '../../../../proto/wire/client-messages.ts'
import { MemberNews } from '../../../party/members/member-news.ts'
import { identityOf } from '../../../party/party-home.ts'
import { signedCall } from '../../../platform/http/client.ts'
import { CertificateChecks } from '../../../platform/http/identity.ts'
import { createServer } from '../../../platform/http/server.ts'
import { RateLimiter } from '../../../platform/http/shares.ts'
import * as p2p from '../../../platform/p2p/host.ts'
import { writeKeyFile } from '../../../platform/runtime/files.ts'
import { writeRunFile } from '../../../platform/runtime/run-file.ts'
import * as timers from '../../../platform/runtime/timers.ts'
import { createMemoryDatabase } from '../../../platform/storage/memory-database.ts'
import { endMember, identify, openAccount, revoke } from '../../../testing/parties/bank.ts'
import { channelsAt, reputationsAt } from '../../../testing/parties/bank-world.ts'
import { PartyWorld, type ServedTill, writePartyHome } from '../../../testing/parties/party-world.ts'
import { Stall } from '../../../testing/stall.ts'
import { atOneMoment, eventually, until } from '../../../testing/waiting.ts'
import { VendorStore } from '../../../till/store.ts'
import { openWalletHome } from '../../../wallet/home.ts'
import { openVendorHome } from '../../till.ts'
import { channelCost, channelLimits } from '../limits.ts'
import { ChannelLedger } from '../relays.ts'
import * as room from '../seller/channel-offers.ts'
import { VendorChannels } from '../seller/channels.ts'
import { Goods } from '../seller/goods.ts'
import { ChannelVendor } from '../seller/vendor.ts'
import { ChannelStore, openChannelStore, tables } from '../store.ts'
import { ChannelClient } from './client.ts'
import { noItem } from './client-rules.ts'
import { ChannelConnection } from './connection.ts'
import { draftChannel } from './draft.ts'
import { type ClientChannelShown, WalletChannels } from './wallet-channels.ts'

const worlds: PartyWorld[] = []
afterEach(async () => {
  vi.restoreAllMocks()
  vi.useRealTimers()
  for (const world of worlds.splice(0)) await world.close()
})

const money = 10_000n
const channelTerms = { unit: '2', windowMs: 1_000 }

/** Alice, who has money, and the kiosk, which accepts channels. */
class Pair {
  readonly world: PartyWorld
  readonly dir: string
  till: ServedTill
  readonly #till: Record<string, unknown>

  private constructor(world: PartyWorld, dir: string, till: ServedTill, own: Record<string, unknown>) {
    this.world = world
    this.dir = dir
    this.till = till
    this.#till = own
  }

  static async start(own: Record<string, unknown> = { channels: channelTerms }): Promise<Pair> {
    const world = await PartyWorld.start()
    worlds.push(world)
    await openAccount(world.bank, world.net, 'user', 'alice', Number(money))
    await openAccount(world.bank, world.net, 'vendor', 'kiosk', 0)
    const dir = await writePartyHome(world.net, 'user', 'alice', { auditor: 'auditor' })
    return new Pair(world, dir, await world.till('kiosk', own), own)
  }

  get whose() {
    return { dir: this.dir, user: undefined }
  }

  async restartTill(): Promise<void> {
    await this.till.stop()
    this.till = await this.world.till('kiosk', this.#till)
  }

  async open(payments = 100, more: object = {}): Promise<Digest> {
    const options = { vendor: 'kiosk', payments, suite: 'schnorr', expiresInMs: 3_600_000, ...more } as const
    return (await openChannel(this.whose, options)).channel
  }

  pay(count: number, options: Partial<PayOptions> = {}) {
    const all = { count, rate: undefined, seconds: undefined, ahead: 1, out: undefined, ...options }
    return payChannel(this.whose, undefined, all, () => {})
  }

  /** Returns the bank's balances of the client, the vendor and the escrow. */
  async balances(): Promise<{ client: bigint; vendor: bigint; escrow: bigint }> {
    const { bank, net } = this.world
    const key = openWalletHome(this.dir).key.publicKey
    const vendor = (await identify(net, 'vendor', 'kiosk')).key.publicKey
    const books = await bank.books()
    return {
      client: bank.account(toHex(key)).balance,
      vendor: bank.account(toHex(vendor)).balance,
      escrow: books.own.escrow,
    }
  }
}

/** Makes evidence from what the till shows of its only channel, by the genesis file that the wallet's config names. */
async function evidenceOf({ till, dir }: Pair, kind: string): Promise<unknown> {
  const file = path.join(dir, 'shown.json')
  fs.writeFileSync(file, toJson(await till.channels!.list()))
  const made = await run('evidence', 'make', kind, '--misconduct', file, '--out', `${file}.evidence`, '--dir', dir)
  return JSON.parse(made.output || made.errors)
}

/** Drafts channels of alice that the kiosk may accept. Each is offered when its function is called. */
async function offering(
  pair: Pair,
): Promise<(openWithinMs?: number) => Promise<(signature?: Uint8Array) => Promise<Uint8Array>>> {
  const { key, certificate, network, members } = openWalletHome(pair.dir)
  const vendor = (await identify(pair.world.net, 'vendor', 'kiosk')).key.publicKey
  const store = new ChannelStore(createMemoryDatabase())
  const now = Date.now()
  return async (openWithinMs = 300_000) => {
    const bank = members.current('bank', 'bank', now).fingerprint
    const times = { openBy: now + openWithinMs, expiry: now + 3_600_000, windowMs: pair.till.channels!.offer.windowMs }
    const options = { network, bank, vendor, suite: 'schnorr', unit: 2n, paymentsMax: 10, ...times } as const
    const place = { name: 'kiosk', url: '' }
    const { channel, terms } = await draftChannel(store, options, key.publicKey, place)
    return (signature = signChannel(channel, 'client', key)) =>
      pair.till.channels!.accept(certificate, terms, signature)
  }
}

/** Takes a service's place at its address. It accepts connections, and says nothing or hangs up. */
class SilentService {
  calls = 0

  static async start(world: PartyWorld, name: string, does: 'waits' | 'refuses' = 'waits'): Promise<SilentService> {
    const silent = new SilentService()
    const sockets = new Set<net.Socket>()
    const server = net.createServer(socket => {
      silent.calls += 1
      sockets.add(socket)
      if (does === 'refuses') socket.destroy()
    })
    await new Promise<void>(resolve => server.listen(0, '127.0.0.1', resolve))
    world.onClose(async () => {
      for (const socket of sockets) socket.destroy()
      server.close()
    })
    world.address(name, `http://127.0.0.1:${(server.address() as net.AddressInfo).port}`)
    return silent
  }
}

describe('a channel of a wallet', () => {
  it('is not shown to another user', async () => {
    const pair = await Pair.start()
    const channel = await pair.open()
    const { key } = await identify(pair.world.net, 'user', 'bob')
    await expect(async () => pair.till.channels!.show(channel, key.publicKey)).rejects.toMatchObject({
      code: 'not_found',
    })
  })

  it('is refused by a till that would have too little time to contest a close', async () => {
    const pair = await Pair.start({ channels: { ...channelTerms, windowMs: 2_000 } })
    await expect(pair.open(100, { windowMs: 1_999 })).rejects.toMatchObject({
      code: 'channel_terms',
      fields: { field: 'windowMs' },
    })
  })

  it("does not fill the till's log by connecting", async () => {
    const pair = await Pair.start()
    await pair.open(100)
    await pair.pay(1)
    await pair.pay(1)
    expect(pair.till.logged.filter(kind => kind === 'session_opened')).toHaveLength(1)
  })

  it('is opened, paid and closed: what was paid goes to the vendor, the rest comes back', async () => {
    const pair = await Pair.start()
    const channel = await pair.open(100)
    expect(await pair.balances()).toEqual({ client: money - 200n, vendor: 0n, escrow: 200n })
    expect(await pair.pay(30)).toMatchObject({ channel, paid: 30, served: 30, spent: 60n, left: 70, ended: null })
    expect(await pair.pay(5, { ahead: 4, rate: 500 })).toMatchObject({ paid: 5, spent: 70n })
    expect(await closeChannel(pair.whose, channel, { alone: false, wait: true })).toMatchObject({
      state: 'settled',
      by: 'joint',
      index: 35,
      paid: 70n,
      returned: 130n,
    })
    expect(await pair.balances()).toEqual({ client: money - 70n, vendor: 70n, escrow: 0n })
    // doing it again changes nothing
    expect(await closeChannel(pair.whose, channel, { alone: true, wait: false })).toMatchObject({ state: 'settled' })
    const shown = await showChannel(pair.whose, channel.slice(0, 8))
    expect(shown).toMatchObject({ state: 'settled', reputations: { client: { reputation: 100 } } })
    // nor does a bank that tells what was true before
    const { open } = channelsAt(pair.world.bank).book.show(channel).proofs
    vi.spyOn(ChannelLedger.prototype, 'status').mockImplementation(async function (this: ChannelLedger) {
      return this.read(toHex(encodeRecordAnswer(open!)))
    })
    expect(await showChannel(pair.whose, channel)).toMatchObject({ state: 'settled' })
  })

  it('is opened, paid, shown and closed by commands, and so is a till asked about it', async () => {
    const pair = await Pair.start()
    const { dir } = pair.world.net
    const written = vi.spyOn(process.stdout, 'write').mockReturnValue(true)
    const run = async (line: string, format = '--no-json'): Promise<string> => {
      const args = line.split(' ')
      await (await createProgram(args[0]!)).parseAsync([...args, '--dir', dir, format, '--quiet'], {
        from: 'user',
      })
      return String(written.mock.lastCall![0])
    }
    await expect(run('channel open --user alice')).rejects.toThrow('with whom?')
    expect(await run('channel open --vendor kiosk --payments 9 --unit 2 --user alice')).toMatch(
      /spent +0 of 18 in escrow/,
    )
    expect(await run('channel pay --count 2 --user alice')).toMatch(/^2 paid, 2 came, .* 4 spent, 7 payments left/)
    const listed = await run('channel show --user alice')
    expect(listed).toMatch(/kiosk +open +2 of 9/)
    const channel = listed.split('\n')[1]!.slice(0, 8)
    expect(await run(`channel show ${channel} --user alice`)).toMatch(/window {6}1 s\nreputation {2}client 100/)

    await writePartyHome(pair.world.net, 'vendor', 'stall')
    await expect(run('channel show --vendor stall')).rejects.toThrow('stall takes no channels')
    await expect(run('channel show --vendor kiosk')).rejects.toThrow('does not run')
    const running = { pid: process.pid, startedAt: '', peerId: '', multiaddrs: [], http: pair.till.url }
    writeRunFile(`${pair.till.till.home.dir}/run.json`, running)
    expect(await run(`vendor sales --vendor kiosk --limit ${Number.MAX_SAFE_INTEGER}`)).toBe('no sales\n')
    await expect(run('channel close --vendor kiosk')).rejects.toThrow('which channel?')
    for (const command of ['show', 'close'])
      await expect(run(`channel ${command} x --vendor kiosk`)).rejects.toThrow('kiosk has no channel x')
    expect(await run(`channel close ${channel} --vendor kiosk`)).toMatch(/(ending|settled) +2 of 9/)
    await eventually(async () => expect((await pair.till.channels!.list())[0]!.state).toBe('settled'))
    // as if an offer were forgotten while the list is read
    const listing = vi.spyOn(ChannelStore.prototype, 'channels').mockResolvedValue(['ab'.repeat(32)])
    expect(await pair.till.channels!.list().finally(() => listing.mockRestore())).toEqual([])
    expect(await run('channel close --user alice')).toBe(
      'settled after 2 payments (vendor): 4 to the vendor, 14 back\n',
    )
  })

  it('is charged to its client for the work that offer, opening and claim cause', async () => {
    const pair = await Pair.start()
    const spent = vi.spyOn(RateLimiter.prototype, 'spend')
    const channel = await pair.open()
    // a wallet shows the opening only if the vendor's news are late
    const home = openWalletHome(pair.dir)
    const client = { identity: identityOf(home), checks: new CertificateChecks(home.roots) }
    const kiosk = { base: pair.till.url, name: 'kiosk', role: 'vendor' } as const
    // the body has to pass the schema, or the route's work is not charged
    const shown = signedCall(client, kiosk, 'POST', `/channels/${channel}/opening`, { answer: '00' })
    await expect(shown).rejects.toMatchObject({ code: 'malformed' })
    await closeChannel(pair.whose, channel, { alone: true, wait: false })
    const charges = spent.mock.calls.flatMap(([caller, units]) => (caller === home.fingerprint ? [units] : []))
    expect(charges).toEqual(expect.arrayContaining(Object.values(channelCost)))
  })

  it('goes on with a vendor that was started anew, at another address', async () => {
    const pair = await Pair.start()
    await pair.open(100)
    await pair.pay(3)
    const paying = pair.pay(40, { rate: 40 })
    await eventually(async () => expect((await pair.till.channels!.list())[0]!.here.held).toBeGreaterThan(4))
    await pair.restartTill()
    expect(await paying).toMatchObject({ paid: 40, served: 40, ended: null })
    expect(await closeChannel(pair.whose, undefined, { alone: false, wait: false })).toMatchObject({ paid: 86n })
    expect((await pair.balances()).vendor).toBe(86n)
  })

  it('finds a vendor that was started anew at another address before it was ever reached', async () => {
    const pair = await Pair.start()
    const channel = await pair.open(100)
    const ending = new AbortController()
    const channels = await WalletChannels.open(openWalletHome(pair.dir), ending.signal)
    await expect(pair.pay(1)).rejects.toThrow('another command uses the channels')
    const { multiaddrs } = await channels.listening(channel)
    await pair.restartTill()
    const connection = await ChannelConnection.open(channels, channel, multiaddrs, {})
    try {
      expect(await connection.client.pay(noItem)).toMatchObject({ index: 1 })
    } finally {
      ending.abort()
      await connection.stop()
      await channels.close()
    }
  })

  it('is waited for no longer than it lasts if the vendor is gone', async () => {
    const pair = await Pair.start()
    const channel = await pair.open(100)
    const { expiry } = await showChannel(pair.whose, channel)
    const paying = pair.pay(100, { rate: 10 })
    await eventually(async () => expect((await pair.till.channels!.list())[0]!.here.held).toBeGreaterThan(0))
    await pair.till.stop()
    const [now, ahead] = [Date.now, expiry - 10_500 - Date.now()]
    vi.spyOn(Date, 'now').mockImplementation(() => now() + ahead)
    expect(await paying).toMatchObject({ ended: 'not paid: expired' })
  })

  it.each([
    [0, 1],
    [5_000, 0],
  ])('is interrupted after %d ms of silence, and waits for %d more units', async (silentMs, served) => {
    const pair = await Pair.start()
    const channel = await pair.open(100)
    const [{ pay }, now, interrupt] = [
      ChannelClient.prototype,
      performance.now.bind(performance),
      new AbortController(),
    ]
    vi.spyOn(ChannelClient.prototype, 'pay').mockImplementation(async function (this: ChannelClient, item) {
      const unit = await pay.call(this, item)
      vi.spyOn(performance, 'now').mockImplementation(() => now() + silentMs)
      interrupt.abort()
      return new Promise(resolve => setImmediate(resolve, unit))
    })
    const once = { count: 1, rate: undefined, seconds: undefined, ahead: 1, out: undefined }
    const paid = await withChannels(pair.whose, channels => payIn(channels, channel, once, interrupt.signal, () => {}))
    expect(paid).toMatchObject({ paid: 1, served })
  })

  it('does not pass a bug off as the end of a run', async () => {
    const pair = await Pair.start()
    await pair.open(100)
    vi.spyOn(ChannelClient.prototype, 'pay').mockRejectedValue(new TypeError())
    await expect(pair.pay(1)).rejects.toThrow(TypeError)
  })

  it('reports a vendor that never answers, also if the run has no number of payments to reach', async () => {
    const pair = await Pair.start()
    await pair.open(100)
    vi.spyOn(ChannelClient.prototype, 'connect').mockReturnValue()
    expect(await pair.pay(100, { seconds: 0.05 })).toMatchObject({ paid: 0, ended: 'the vendor has not answered' })
  })

  it('is offered again to a vendor that knows it no more', async () => {
    const pair = await Pair.start()
    const channel = await pair.open(100)
    await pair.pay(3)
    await pair.till.stop()
    fs.rmSync(`${openVendorHome(pair.world.net.dir, 'kiosk').dir}/channels`, { recursive: true })
    await pair.restartTill()
    const hint = expect.stringContaining(`mupib channel open --channel ${channel}`)
    await expect(pair.pay(1)).rejects.toMatchObject({ code: 'not_found', hint })
    expect(await openChannel(pair.whose, { channel })).toMatchObject({ state: 'open' })
    expect(await pair.pay(2)).toMatchObject({ served: 2, spent: 10n })
    expect((await pair.till.channels!.show(channel)).here).toMatchObject({ held: 5 })
  })

  it('is not taken again by a vendor that has forgotten it, once its client has closed it', async () => {
    const pair = await Pair.start()
    const channel = await pair.open(100)
    await pair.till.stop()
    await closeChannel(pair.whose, channel, { alone: true, wait: true })
    fs.rmSync(`${openVendorHome(pair.world.net.dir, 'kiosk').dir}/channels`, { recursive: true })
    await pair.restartTill()
    const other = await pair.open(1)
    await closeChannel(pair.whose, other, { alone: true, wait: true })
    await eventually(async () => expect((await pair.till.channels!.show(other)).state).toBe('settled'))
    await expect(openChannel(pair.whose, { channel })).rejects.toMatchObject({ code: 'already_settled' })
    expect(await pair.till.channels!.list()).toHaveLength(1)
  })

  it('is not served by a vendor that has forgotten it, and has not heard of its end yet', async () => {
    const pair = await Pair.start()
    const channel = await pair.open(100)
    await pair.till.stop()
    const client = signClose(channel, 'client', 0, openWalletHome(pair.dir).key)
    const channels = channelsAt(pair.world.bank).book
    await channels.close(channel, { form: 'client', index: 0, client })
    await eventually(() => expect(channels.show(channel).status!.state).toBe('settled'), 10_000)
    fs.rmSync(`${openVendorHome(pair.world.net.dir, 'kiosk').dir}/channels`, { recursive: true })
    vi.spyOn(ChannelLedger.prototype, 'news').mockRejectedValue(new MupibError('timeout', 'later'))
    await pair.restartTill()
    await expect(openChannel(pair.whose, { channel })).rejects.toMatchObject({ code: 'already_settled' })
  })

  /** Restarts the till without a channel that its client has closed. It gets no news before `tell`, and does not listen yet. */
  async function withForgottenClose() {
    const pair = await Pair.start({ channels: { ...channelTerms, windowMs: 60_000 } })
    const channel = await pair.open(100)
    // an offer makes the till follow the news
    const offerAnother = await (await offering(pair))()
    await offerAnother()
    await pair.till.stop()
    const { key, certificate } = openWalletHome(pair.dir)
    const channels = channelsAt(pair.world.bank).book
    await channels.close(channel, { form: 'client', index: 0, client: signClose(channel, 'client', 0, key) })
    const store = await openChannelStore(openVendorHome(pair.world.net.dir, 'kiosk'))
    await store.drop(channel)
    await store.database.write([tables.certified.delete([channel])])
    await store.close()
    const { promise: told, resolve: tell } = Promise.withResolvers()
    const { news } = ChannelLedger.prototype
    vi.spyOn(ChannelLedger.prototype, 'news').mockImplementation(function (this: ChannelLedger, ...asked) {
      return told.then(() => news.apply(this, asked))
    })
    const resumed = vi.spyOn(ChannelStore.prototype, 'unsettled').mock.contexts as ChannelStore[]
    await pair.restartTill()
    const till = pair.till.channels!
    const { terms, signatures } = channels.show(channel)
    const offer = () => till.accept(certificate, terms, signatures.client)
    return { channel, till, store: resumed[0]!, tell, offer }
  }

  it('nor by one that hears of its close while it starts to listen for the offer', async () => {
    const { channel, store, tell, offer } = await withForgottenClose()
    vi.spyOn(ChannelVendor.prototype, 'start').mockImplementationOnce(() => {
      tell()
      return until(() => store.certified(channel))
    })
    await expect(offer()).rejects.toMatchObject({ code: 'already_settled' })
  })

  it('nor by one that takes the offer while it is writing the close', async () => {
    const { channel, till, store, tell, offer } = await withForgottenClose()
    const stall = Stall.after(store.database, vi.spyOn(store, 'putCertified'))
    tell()
    await stall.reached()
    const created = vi.spyOn(store, 'create')
    const signed = offer()
    await until(() => created.mock.calls.length)
    await stall.step()
    await stall.holdsUp(signed)
    await until(async () => (await till.show(channel)).here.phase !== 'open', 5_000)
  })

  it('stays known to a vendor that takes its offer again while it is forgetting it', async () => {
    const pair = await Pair.start()
    // the vendor does not hear of the opening
    await pair.till.stop()
    vi.spyOn(ChannelLedger.prototype, 'news').mockRejectedValue(new MupibError('timeout', 'later'))
    await pair.restartTill()
    const vendor = pair.till.channels!
    const accepting = vi.spyOn(vendor, 'accept')
    vi.spyOn(vendor, 'opened').mockRejectedValue(new MupibError('bad_input', 'no'))
    await pair.open(100).catch(() => {})
    const [client, terms, signature] = accepting.mock.calls[0]!
    vi.useFakeTimers({ toFake: ['Date'], now: terms.openBy + 10_000, shouldAdvanceTime: true })
    const { drop } = ChannelStore.prototype
    const repeated = Promise.withResolvers<unknown>()
    vi.spyOn(ChannelStore.prototype, 'drop').mockImplementationOnce(async function (this: ChannelStore, channel) {
      const repeat = vendor.accept(client, terms, signature)
      repeated.resolve(repeat)
      await timers.atMost(200, repeat)
      return drop.call(this, channel)
    })
    const another = { ...terms, nonce: randomSeed(), openBy: Date.now() + 1_000 }
    await vendor.accept(client, another, signature).catch(() => {})
    await repeated.promise
    await expect(vendor.show(channelDigest(terms))).resolves.toBeDefined()
  })

  it('keeps its later state in the wallet, although an earlier one is told at the same time', async () => {
    const pair = await Pair.start()
    const channel = await pair.open(100)
    const home = openWalletHome(pair.dir)
    const own = await WalletChannels.open(home, new AbortController().signal)
    onTestFinished(() => own.close())
    const opening = own.store.certified(channel)!
    const client = signClose(channel, 'client', 0, home.key)
    await channelsAt(pair.world.bank).book.close(channel, { form: 'client', index: 0, client })
    const later = await own.ledger.status(channel, own.ledger.bankOf(own.terms(channel)))
    await Promise.all([own.learn(later), own.learn(opening)])
    expect(own.store.certified(channel)!.status.state).toBe(later.status.state)
  })

  it('stays in the wallet if the vendor refuses it after the bank has taken the money', async () => {
    const pair = await Pair.start()
    vi.spyOn(pair.till.channels!, 'show').mockRejectedValue(new MupibError('insufficient_funds', 'nothing was taken'))
    const unserved = 'the bank holds the money, but kiosk does not serve the channel'
    await expect(pair.open(100)).rejects.toThrow(unserved)
    const { channel } = (await showChannels(pair.whose))[0]!
    await expect(openChannel(pair.whose, { channel })).rejects.toThrow(unserved)
    await closeChannel(pair.whose, undefined, { alone: true, wait: true })
    expect(await pair.balances()).toEqual({ client: money, vendor: 0n, escrow: 0n })
  })

  it('is not called interrupted if its bank opens none for now', async () => {
    const pair = await Pair.start()
    vi.spyOn(channelsAt(pair.world.bank), 'open').mockRejectedValue(new MupibError('stopped', 'no channels for now'))
    await expect(pair.open()).rejects.toThrow('no channels for now')
  })

  it('stays a draft, which is in nobody’s way, if the vendor does not sign it', async () => {
    const pair = await Pair.start()
    vi.spyOn(pair.till.channels!, 'accept').mockResolvedValueOnce(new Uint8Array(64))
    await expect(pair.open()).rejects.toThrow('is not its signature on these terms')
    const [{ channel }] = (await showChannels(pair.whose)) as [ClientChannelShown]
    const notOpen = { code: 'undecided', hint: `mupib channel open --channel ${channel}` }
    await expect(pair.pay(1)).rejects.toMatchObject(notOpen)
    const close = () => closeChannel(pair.whose, channel, { alone: true, wait: false })
    await expect(close()).rejects.toMatchObject(notOpen)
    vi.useFakeTimers({ toFake: ['Date'], now: Date.now() + 3_600_000, shouldAdvanceTime: true })
    await expect(close()).rejects.toThrow('too late for one')
    vi.useRealTimers()
    const other = await pair.open()
    expect(await closeChannel(pair.whose, undefined, { alone: false, wait: false })).toMatchObject({ channel: other })
    await openChannel(pair.whose, { channel })
    expect(await pair.pay(1)).toMatchObject({ channel, served: 1 })
  })

  it('can be opened once the port that its till found taken is free', async () => {
    const pair = await Pair.start()
    vi.spyOn(p2p, 'createHost').mockImplementationOnce(async options => {
      const host = await p2p.createHost(options)
      return Object.assign(host, { start: () => Promise.reject(new MupibError('port_taken', 'taken')) })
    })
    await expect(pair.open()).rejects.toMatchObject({ code: 'port_taken' })
    await pair.open()
    expect(await pair.pay(1)).toMatchObject({ served: 1 })
  })

  it('is not paid from once its vendor has ended it, although the ledger does not know', async () => {
    const pair = await Pair.start()
    vi.spyOn(ChannelLedger.prototype, 'close').mockRejectedValue(new MupibError('unreachable', 'away'))
    await pair.till.channels!.end(await pair.open())
    expect(await pair.pay(64, { ahead: 64 })).toMatchObject({ paid: 0, ended: 'the vendor has ended the channel' })
  })

  it('opens at a bank that has renewed its certificate', async () => {
    const pair = await Pair.start()
    const { world, till } = pair
    await world.renewBank()
    await until(() => till.till.home.members.bankOf(world.bank.home.fingerprint) !== undefined)
    await pair.open(10)
    expect(await pair.pay(2)).toMatchObject({ paid: 2 })
    expect(await pair.balances()).toMatchObject({ escrow: 20n })
  })

  it('pays its vendor although the till has started with a new key', async () => {
    const pair = await Pair.start()
    const channel = await pair.open()
    await pair.pay(2)
    const renewed = await pair.world.withNewKey(pair.till)
    await renewed.channels!.end(channel)
    await eventually(async () => expect(await pair.balances()).toEqual({ client: money - 4n, vendor: 4n, escrow: 0n }))
    await eventually(async () => expect((await renewed.channels!.show(channel)).state).toBe('settled'))
  })

  it('gets no claim under a new key of its vendor, which would take the place of a good one', async () => {
    const pair = await Pair.start()
    const channel = await pair.open()
    await pair.pay(2)
    vi.spyOn(ChannelStore.prototype, 'spareClaim').mockReturnValue(undefined)
    const renewed = await pair.world.withNewKey(pair.till)
    await expect(renewed.channels!.end(channel)).rejects.toMatchObject({ code: 'bad_key' })
  })

  it('is not paid in by an old copy that has heard of its close, whatever the vendor says', async () => {
    const deaf = vi.spyOn(ChannelLedger.prototype, 'news').mockRejectedValue(new MupibError('timeout', 'later'))
    onTestFinished(() => deaf.mockRestore())
    const pair = await Pair.start({ channels: { ...channelTerms, windowMs: 60_000 } })
    const channel = await pair.open()
    await pair.pay(2)
    const client = signClose(channel, 'client', 2, openWalletHome(pair.dir).key)
    await channelsAt(pair.world.bank).book.close(channel, { form: 'client', index: 2, client })
    expect(await showChannels(pair.whose)).toMatchObject([{ state: 'closing' }])
    await expect(pair.pay(1)).rejects.toThrow('the channel is closing')
  })

  it('is shown as settled after its client has got another key', async () => {
    const pair = await Pair.start()
    const channel = await pair.open()
    await pair.pay(2)
    await pair.till.channels!.end(channel)
    await until(() => channelsAt(pair.world.bank).book.show(channel).status!.state === 'settled')
    const [seed, former] = [randomSeed(), toHex(openWalletHome(pair.dir).key.publicKey)]
    const { certificate } = await identify(pair.world.net, 'user', 'alice', signingKeyFromSeed(seed), [former])
    writeKeyFile(path.join(pair.dir, 'key.json'), seed)
    fs.writeFileSync(path.join(pair.dir, 'certificate.pem'), certificateToPem(certificate))
    expect(await showChannels(pair.whose)).toMatchObject([{ state: 'settled' }])
  })

  it('is not drafted with an address that could not be read again', async () => {
    const pair = await Pair.start()
    await expect(pair.open(10, { vendor: `kiosk@${pair.till.url}/${'a'.repeat(1_024)}` })).rejects.toMatchObject({
      code: 'usage',
    })
    expect(await showChannels(pair.whose)).toEqual([])
  })

  it('is not paid at full speed if its rate is very low', async () => {
    const pair = await Pair.start()
    const [channel, stop] = [await pair.open(), new AbortController()]
    const slow = { count: 4, rate: 1e-7, seconds: undefined, ahead: 4, out: undefined }
    const paid = await withChannels(pair.whose, channels =>
      payIn(channels, channel, slow, stop.signal, ({ served }) => served > 0 && stop.abort()),
    )
    expect(paid).toMatchObject({ paid: 1 })
  })

  it('is not opened with a vendor of whose revocation the wallet hears at that moment', async () => {
    const pair = await Pair.start()
    const { fingerprint } = pair.till.till.home
    revoke(pair.world.net, fingerprint)
    await until(() => pair.world.bank.home.members.isDead(fingerprint), 1_000)
    for (const _ of ['before the news', 'after them'])
      await expect(pair.open()).rejects.toMatchObject({ code: 'certificate_dead' })
    expect(await showChannels(pair.whose)).toEqual([])
  })

  it('is not paid in any more once the wallet hears that its vendor was revoked, though the till goes on', async () => {
    const deaf = vi.spyOn(MemberNews.prototype, 'follow').mockImplementation(() => {})
    onTestFinished(() => deaf.mockRestore())
    const pair = await Pair.start()
    await pair.open()
    const { fingerprint } = pair.till.till.home
    revoke(pair.world.net, fingerprint)
    await until(() => pair.world.bank.home.members.isDead(fingerprint), 1_000)
    await expect(pair.pay(1)).rejects.toMatchObject({ code: 'certificate_dead' })
    expect(await showChannels(pair.whose)).toMatchObject([{ made: 0 }])
  })

  it('is shown as lapsed once it is too late to open its draft', async () => {
    const pair = await Pair.start()
    vi.spyOn(pair.till.channels!, 'accept').mockResolvedValueOnce(new Uint8Array(64))
    await expect(pair.open()).rejects.toThrow('is not its signature')
    expect(await showChannels(pair.whose)).toMatchObject([{ state: 'draft' }])
    vi.spyOn(Date, 'now').mockReturnValue(Date.now() + 2 * channelLimits.openWithinMs)
    expect(await showChannels(pair.whose)).toMatchObject([{ state: 'lapsed' }])
  })

  it('is not waited for any more once its draft has lapsed and its vendor is gone', async () => {
    const pair = await Pair.start()
    vi.spyOn(pair.till.channels!, 'accept').mockResolvedValueOnce(new Uint8Array(64))
    await expect(pair.open()).rejects.toThrow('is not its signature')
    const [{ channel }] = (await showChannels(pair.whose)) as [ClientChannelShown]
    await pair.till.stop()
    await expect(openChannel(pair.whose, { channel })).rejects.toMatchObject({ code: 'unreachable' })
    vi.spyOn(Date, 'now').mockReturnValue(Date.now() + 2 * channelLimits.openWithinMs)
    await expect(openChannel(pair.whose, { channel })).rejects.toMatchObject({ code: 'too_late' })
  })

  it('stays a draft that can be opened after a close that reached nobody', async () => {
    const pair = await Pair.start()
    vi.spyOn(pair.till.channels!, 'accept').mockResolvedValueOnce(new Uint8Array(64))
    await expect(pair.open()).rejects.toThrow('is not its signature')
    const [{ channel }] = (await showChannels(pair.whose)) as [ClientChannelShown]
    const asking = vi.spyOn(ChannelLedger.prototype, 'status').mockRejectedValue(new MupibError('unreachable', 'away'))
    await expect(closeChannel(pair.whose, channel, { alone: true, wait: false })).rejects.toThrow('away')
    asking.mockRestore()
    await openChannel(pair.whose, { channel })
    expect(await pair.pay(1)).toMatchObject({ served: 1, ended: null })
  })

  it('is named if the answer to its opening is lost, and is closed although its bank denies it then', async () => {
    const pair = await Pair.start()
    const auditor = await pair.world.auditor(100)
    const { open, status } = ChannelLedger.prototype
    vi.spyOn(ChannelLedger.prototype, 'open').mockImplementationOnce(async function (this: ChannelLedger, ...given) {
      await open.apply(this, given)
      await eventually(() => expect(auditor.extensions[0].book.show(given[0]).status).toBeDefined())
      throw new MupibError('timeout', 'the bank does not answer')
    })
    await expect(pair.open()).rejects.toMatchObject({ code: 'timeout', hint: expect.stringContaining('--channel') })
    vi.spyOn(ChannelLedger.prototype, 'status').mockImplementation(function (this: ChannelLedger, ...given) {
      return given[1].role === 'bank' ? Promise.reject(new MupibError('not_found', 'no')) : status.apply(this, given)
    })
    expect(await closeChannel(pair.whose, undefined, { alone: true, wait: false })).toMatchObject({ state: 'closing' })
  })

  it.each(['insufficient_funds', 'channel_terms'] as const)(
    'is closed although a thief has answered its opening with %s',
    async code => {
      const pair = await Pair.start()
      const { open } = ChannelLedger.prototype
      vi.spyOn(ChannelLedger.prototype, 'open').mockImplementationOnce(async function (this: ChannelLedger, ...given) {
        await open.apply(this, given)
        throw new MupibError(code, 'says the thief')
      })
      await expect(pair.open()).rejects.toMatchObject({ code })
      // nor does the vendor's word count, once it has signed
      vi.spyOn(pair.till.channels!, 'accept').mockRejectedValueOnce(new MupibError('channel_terms', 'no more'))
      await expect(openChannel(pair.whose, { channel: '' })).rejects.toThrow('no more')
      expect(await showChannels(pair.whose)).toMatchObject([{ state: 'open' }])
      await closeChannel(pair.whose, undefined, { alone: false, wait: true })
      expect(await pair.balances()).toEqual({ client: money, vendor: 0n, escrow: 0n })
    },
  )

  it('lasts no longer than its user asks, and is refused if that is too short', async () => {
    const pair = await Pair.start()
    await expect(pair.open(1, { expiresInMs: 5_000 })).rejects.toMatchObject({ fields: { field: 'expiry' } })
    await pair.open(1, { expiresInMs: 120_000 })
    expect((await showChannels(pair.whose))[0]!.expiry).toBeLessThanOrEqual(Date.now() + 120_000)
  })

  it('dials only a few plain addresses of those that its vendor names', async () => {
    const pair = await Pair.start()
    const channel = await pair.open()
    const shown = await pair.till.channels!.show(channel)
    const plain = [...shown.multiaddrs, '/ip6/::1/tcp/1', '/dns4/kiosk.example/tcp/1']
    const harmful = [`/ip4/127.0.0.1/tcp/1/p2p/1${'z'.repeat(80_000)}`, '/dnsaddr/kiosk.example', '/unix/kiosk']
    const multiaddrs = [...harmful, ...plain, ...Array(100).fill('/ip4/127.0.0.1/tcp/1')]
    vi.spyOn(pair.till.channels!, 'show').mockResolvedValue({ ...shown, multiaddrs })
    const channels = await WalletChannels.open(openWalletHome(pair.dir), new AbortController().signal)
    const listening = await channels.listening(channel).finally(() => channels.close())
    expect(listening.multiaddrs.slice(0, plain.length)).toEqual(plain)
    expect(listening.multiaddrs).toHaveLength(25)
  })

  it('is ended by the vendor alone, with what it was paid', async () => {
    const pair = await Pair.start()
    const channel = await pair.open(100)
    await pair.pay(8)
    expect(await pair.till.channels!.end(channel)).toMatchObject({ here: { phase: 'closed', held: 8 } })
    await eventually(async () =>
      expect(await pair.balances()).toEqual({ client: money - 16n, vendor: 16n, escrow: 0n }),
    )
    await expect(pair.pay(1)).rejects.toMatchObject({ code: 'already_settled' })
    expect(await closeChannel(pair.whose, channel, { alone: false, wait: false })).toMatchObject({ by: 'vendor' })
  })

  it('is claimed before its expiry although the clock was far behind at first', async () => {
    const pair = await Pair.start()
    const channel = await pair.open(100)
    await pair.pay(8)
    const show = () => pair.till.channels!.show(channel)
    vi.useFakeTimers({ toFake: ['Date'], now: (await show()).expiry - 9_000, shouldAdvanceTime: true })
    await eventually(async () => expect(await show()).toMatchObject({ paid: 16n }), 10_000)
  })

  it("is claimed before the vendor's certificate expires", async () => {
    const pair = await Pair.start()
    const channel = await pair.open(100)
    await pair.pay(8)
    Object.assign(pair.till.till.home.certificate.facts, { notAfter: Date.now() + 9_000 })
    await eventually(async () => expect(await pair.till.channels!.show(channel)).toMatchObject({ paid: 16n }), 10_000)
    await expect(pair.open(100)).rejects.toMatchObject({ code: 'channel_terms' })
  })

  it.each(['client', 'vendor', 'bank'] as const)(
    'is served no more once its %s is revoked, also after a restart',
    async party => {
      const pair = await Pair.start()
      const channel = await pair.open(100)
      await pair.pay(8)
      await pair.restartTill()
      const homes = { client: openWalletHome(pair.dir), vendor: pair.till.till.home, bank: pair.world.bank.home }
      revoke(pair.world.net, homes[party].fingerprint)
      await eventually(
        async () =>
          expect(await pair.till.channels!.show(channel)).toMatchObject({ here: { phase: 'closed', held: 8 } }),
        10_000,
      )
    },
  )

  it('is not read at a start once it is settled, also in a store of an earlier version', async () => {
    const pair = await Pair.start()
    const settled = await pair.open()
    await closeChannel(pair.whose, settled, { alone: false, wait: true })
    await eventually(async () => expect((await pair.till.channels!.show(settled)).state).toBe('settled'))
    const open = await pair.open()
    const all = vi.spyOn(ChannelStore.prototype, 'channels')
    onTestFinished(() => all.mockRestore())
    await pair.restartTill()
    expect(all).not.toHaveBeenCalled()
    await pair.till.stop()
    const store = await openChannelStore(pair.till.till.home)
    onTestFinished(() => store.close())
    expect(await store.unsettled()).toEqual([open])
    const rows = [tables.unsettledIsComplete.delete([]), tables.unsettled.delete([open])]
    await store.database.write(rows)
    expect(await store.unsettled()).toEqual([open])
  })

  it('is taken up by a till that starts before its open sales are, of which a user can leave thousands', async () => {
    const pair = await Pair.start()
    const [channels, sales] = [vi.spyOn(VendorChannels, 'open'), vi.spyOn(VendorStore.prototype, 'openSales')]
    sales.mockImplementation(async () => {
      expect(channels).toHaveResolved()
      return []
    })
    await pair.restartTill()
    expect(sales).toHaveBeenCalled()
  })

  it('is served no more by a vendor that missed its revocation, and is claimed under its next key', async () => {
    const pair = await Pair.start()
    const { world } = pair
    const channel = await pair.open(100)
    await pair.pay(8)
    await pair.till.stop()
    const { fingerprint, dir } = pair.till.till.home
    revoke(world.net, fingerprint)
    await until(() => world.bank.home.members.isDead(fingerprint), 1_000)
    pair.till = await world.openTill(dir)
    await eventually(async () => expect((await pair.till.channels!.show(channel)).here.phase).toBe('closed'), 10_000)
    await pair.till.stop()
    await writePartyHome(world.net, 'vendor', 'heir', { channels: channelTerms })
    fs.renameSync(path.join(dir, 'channels'), path.join(dir, '../heir/channels'))
    await world.till('heir', { channels: channelTerms })
    await eventually(() =>
      expect(channelsAt(world.bank).book.show(channel).status).toMatchObject({ by: 'vendor', index: 8 }),
    )
  })

  it("goes on although somebody answers for the vendor's bank with a dead certificate", async () => {
    const pair = await Pair.start()
    const { world } = pair
    const channel = await pair.open(100)
    await pair.pay(8)
    const identity = await identify(world.net, 'bank', 'bank')
    const { fingerprint } = identity.certificate.facts
    revoke(world.net, fingerprint)
    await until(() => pair.till.till.home.members.isDead(fingerprint), 5_000)
    const impostor = createServer({ identity, checks: new CertificateChecks(identity.roots) })
    let asked = 0
    impostor.get('/channels', { config: { access: ['vendor'] } }, async () => ({ asked: ++asked }))
    await world.serve('bank', impostor)
    await pair.restartTill()
    // more than two seconds of attempts, in which the till looks at its channels
    await until(() => asked > 20, 30_000)
    expect((await pair.till.channels!.show(channel)).here.phase).toBe('open')
  })

  it('is ended by the client alone if the vendor is gone, once its window is over', async () => {
    const pair = await Pair.start()
    const channel = await pair.open(100)
    await pair.pay(8)
    await pair.till.stop()
    await expect(pair.pay(1)).rejects.toMatchObject({ code: 'unreachable' })
    await atOneMoment(async () => {
      const closing = await closeChannel(pair.whose, channel, { alone: true, wait: false })
      expect(closing).toMatchObject({ state: 'closing', index: 8 })
      expect((await pair.balances()).escrow).toBe(200n)
    })
    const settled = await closeChannel(pair.whose, channel, { alone: true, wait: true })
    expect(settled).toMatchObject({ state: 'settled', by: 'client', index: 8 })
    expect(await pair.balances()).toEqual({ client: money - 16n, vendor: 16n, escrow: 0n })
  })

  it('is asked about with pauses, by vendor and client, while relays have nothing new', async () => {
    const pair = await Pair.start()
    const askedAt = new Map<ChannelLedger, number[]>()
    vi.spyOn(ChannelLedger.prototype, 'news').mockImplementation(async function (this: ChannelLedger, { role }) {
      if (role === 'bank') askedAt.set(this, [...(askedAt.get(this) ?? []), performance.now()])
      await new Promise(resolve => setImmediate(resolve))
      return { height: 0, statuses: [], isIdle: true }
    })
    const channel = await pair.open(100, { windowMs: 3_000 })
    await closeChannel(pair.whose, channel, { alone: true, wait: true })
    const pauses = [...askedAt.values()].flatMap(times => times.slice(1).map((time, i) => time - times[i]!))
    expect(askedAt.size).toBe(2)
    expect(Math.min(...pauses)).toBeGreaterThan(90)
  })

  it('is ended by the client alone without waiting for a vendor that stalls', async () => {
    const pair = await Pair.start()
    const channel = await pair.open(100)
    await pair.pay(8)
    const vendor = pair.till.channels!
    const shown = await vendor.show(channel)
    const stalled = new Promise<typeof shown>(resolve => pair.world.onClose(async () => resolve(shown)))
    const show = vi.spyOn(vendor, 'show').mockReturnValue(stalled)
    const closing = closeChannel(pair.whose, channel, { alone: true, wait: false })
    // a call to a vendor is given up only after 45 seconds
    expect(await timers.atMost(20_000, closing)).toMatchObject({ state: 'closing', index: 8 })
    expect(show).toHaveBeenCalledOnce()
  })

  it('is not ended alone by an old copy of the wallet, which would count as cheating', async () => {
    const pair = await Pair.start()
    const channel = await pair.open()
    await pair.pay(2)
    const old = { ...pair.whose, dir: `${pair.dir}.old` }
    fs.cpSync(pair.dir, old.dir, { recursive: true })
    await pair.pay(1)
    await expect(closeChannel(old, channel, { alone: true, wait: false })).rejects.toThrow('not done: stopped')
  })

  it('is left as it was by a close that is interrupted while the vendor is silent', async () => {
    const pair = await Pair.start()
    const channel = await pair.open()
    const stalled = new Promise<never>((_, reject) => pair.world.onClose(async () => reject(new Error('over'))))
    const others = process.listeners('SIGINT')
    const show = vi.spyOn(pair.till.channels!, 'show').mockImplementation(() => {
      process.listeners('SIGINT').find(listener => !others.includes(listener))!('SIGINT')
      return stalled
    })
    for (const alone of [true, false])
      await expect(closeChannel(pair.whose, channel, { alone, wait: false })).rejects.toMatchObject({
        code: 'stopped',
        hint: `mupib channel close ${channel}${alone ? ' --alone' : ''}`,
      })
    await expect(pair.open()).rejects.toMatchObject({ code: 'stopped', hint: expect.stringContaining('--channel') })
    show.mockRestore()
    const once = { count: 1, rate: undefined, seconds: undefined, ahead: 1, out: undefined }
    expect(await payChannel(pair.whose, channel, once, () => {})).toMatchObject({ served: 1 })
  })

  it('is shown as it is known here if the bank is silent', async () => {
    const pair = await Pair.start()
    const channel = await pair.open()
    pair.world.address('bank', await silentFor(5_000))
    const onGap = vi.fn()
    expect(await showChannels(pair.whose, onGap)).toMatchObject([{ channel, state: 'open' }])
    expect(await showChannel(pair.whose, channel, onGap)).toMatchObject({ state: 'open' })
    expect(onGap).toHaveBeenCalledTimes(2)
  })

  it('tells an old copy of the wallet what it is, whatever that tries', async () => {
    const pair = await Pair.start()
    const channel = await pair.open()
    fs.cpSync(pair.dir, `${pair.dir}.old`, { recursive: true })
    await pair.pay(1)
    fs.rmSync(pair.dir, { recursive: true })
    fs.renameSync(`${pair.dir}.old`, pair.dir)
    // the vendor shows it, also if no stream comes about, and then the store knows
    vi.spyOn(ChannelClient.prototype, 'connect').mockReturnValue()
    const alone = closeChannel(pair.whose, channel, { alone: true, wait: false })
    await expect(alone).rejects.toMatchObject({ hint: expect.stringContaining('old copy') })
    vi.restoreAllMocks()
    for (let run = 0; run < 2; run++) expect((await pair.pay(1)).ended).toContain('old copy')
    const closing = closeChannel(pair.whose, channel, { alone: false, wait: false })
    await expect(closing).rejects.toMatchObject({ hint: expect.stringContaining('old copy') })
  })

  it('is not closed alone by a wallet that nobody hears, since the vendor could not object', async () => {
    const pair = await Pair.start()
    const channel = await pair.open(100, { expiresInMs: 8.7e15 })
    const close = () => closeChannel(pair.whose, channel, { alone: true, wait: false })
    const now = openWalletHome(pair.dir).certificate.facts.notAfter + 1
    vi.useFakeTimers({ toFake: ['Date'], now, shouldAdvanceTime: true })
    await expect(close()).rejects.toThrow(/expired|certificate/)
    vi.useRealTimers()
    for (const name of ['bank', 'kiosk']) pair.world.address(name, 'http://127.0.0.1:1')
    await expect(close()).rejects.toMatchObject({ code: 'unreachable' })
    const own = await WalletChannels.open(openWalletHome(pair.dir), new AbortController().signal)
    onTestFinished(() => own.close())
    expect(own.store.progress(channel)?.claim).toBeUndefined()
  })

  it('is closed alone and waited for while its bank is away', async () => {
    const pair = await Pair.start()
    await pair.world.auditor(100)
    const channel = await pair.open(100)
    pair.world.address('bank', 'http://127.0.0.1:1')
    expect(await closeChannel(pair.whose, channel, { alone: true, wait: true })).toMatchObject({ state: 'settled' })
  })

  it.each(['wallet', 'till'])('is settled by its %s through an auditor once its bank is removed', async party => {
    const pair = await Pair.start()
    await pair.world.auditor(100)
    const channel = await pair.open(100)
    await pair.till.stop()
    await channelsAt(pair.world.bank).book.stop()
    await closeChannel(pair.whose, channel, { alone: true, wait: false })
    endMember(pair.world.net, 'bank')
    if (party === 'till') pair.till = await pair.world.openTill(pair.till.till.home.dir)
    const ask = () =>
      party === 'till'
        ? pair.till.channels!.show(channel)
        : closeChannel(pair.whose, channel, { alone: true, wait: true })
    await eventually(async () => expect((await ask()).state).toBe('settled'), 10_000)
    // the bank goes on saying that it is closing
    expect(await showChannel(pair.whose, channel)).toMatchObject({ state: 'settled' })
  })

  it('is settled through an auditor by a till whose claim is too late, while its bank is away', async () => {
    const pair = await Pair.start()
    await pair.world.auditor(100)
    const channel = await pair.open(100)
    await pair.pay(2)
    await pair.till.stop()
    await channelsAt(pair.world.bank).book.stop()
    pair.world.address('bank', 'http://127.0.0.1:1')
    const own = await WalletChannels.open(openWalletHome(pair.dir), new AbortController().signal)
    onTestFinished(() => own.close())
    const claim = { form: 'client', index: 0, client: signClose(channel, 'client', 0, own.home.key) } as const
    const { status } = await own.ledger.close(channel, own.terms(channel), claim)
    await until(() => Date.now() > status.windowEnd)
    pair.till = await pair.world.openTill(pair.till.till.home.dir)
    await eventually(async () => expect(await pair.till.channels!.show(channel)).toMatchObject({ paid: 0n }), 10_000)
  })

  it('waits for a silent relay little longer than a long poll takes', async () => {
    const pair = await Pair.start()
    const ledger = new ChannelLedger(openWalletHome(pair.dir), 'bank', [], new AbortController().signal)
    pair.world.address('bank', await silentFor(35_000))
    await expect(ledger.news({ name: 'bank', role: 'bank' }, 0)).rejects.toMatchObject({ code: 'timeout' })
  })

  it('says how to go on if its close gets no answer', async () => {
    const pair = await Pair.start()
    const channel = await pair.open()
    vi.spyOn(ChannelLedger.prototype, 'close').mockRejectedValue(new MupibError('timeout', 'no answer'))
    const closing = closeChannel(pair.whose, channel, { alone: true, wait: false })
    await expect(closing).rejects.toMatchObject({ code: 'timeout', hint: `mupib channel close ${channel} --alone` })
  })

  it('is asked about although nobody answers for another one', async () => {
    const pair = await Pair.start()
    for (const payments of [1, 2]) await pair.open(payments)
    const { promise: second, resolve } = Promise.withResolvers()
    vi.spyOn(WalletChannels.prototype, 'ask')
      .mockReturnValueOnce(second as never)
      .mockImplementationOnce(async () => resolve() as never)
    const onGap = vi.fn()
    await showChannels(pair.whose, onGap)
    expect(onGap).not.toHaveBeenCalled()
  })

  it('is paid no further at a rate once a payment has failed', async () => {
    const pair = await Pair.start()
    await pair.open()
    const pay = vi.spyOn(ChannelClient.prototype, 'pay').mockRejectedValue(new MupibError('refused', 'no'))
    expect(await pair.pay(4, { rate: 2, ahead: 4 })).toMatchObject({ ended: 'no' })
    expect(pay).toHaveBeenCalledOnce()
  })

  it('does not make up for an outage if it is paid at a rate', async () => {
    const pair = await Pair.start()
    await pair.open(100)
    const now = performance.now.bind(performance)
    vi.spyOn(ChannelClient.prototype, 'pay')
      .mockResolvedValue(undefined as never)
      .mockImplementationOnce(async () => vi.spyOn(performance, 'now').mockImplementation(() => now() + 6_000) as never)
    expect((await pair.pay(100, { rate: 0.5, seconds: 0.3 })).served).toBe(2)
  })

  it('is known as settled by a vendor that goes back to the key that it was opened with', async () => {
    const pair = await Pair.start()
    const channel = await pair.open(100)
    const { dir } = pair.till.till.home
    const files = ['key.json', 'certificate.pem'].map(name => path.join(dir, name))
    const former = files.map(file => fs.readFileSync(file))
    pair.till = await pair.world.withNewKey(pair.till)
    await closeChannel(pair.whose, channel, { alone: true, wait: true })
    const heard = vi.spyOn(ChannelStore.prototype, 'putReportedHeight')
    await pair.open(1)
    await eventually(() => expect(heard).toHaveResolved())
    await pair.till.stop()
    for (const [at, file] of files.entries()) fs.writeFileSync(file, former[at]!)
    pair.till = await pair.world.openTill(dir)
    await eventually(async () => expect((await pair.till.channels!.show(channel)).state).toBe('settled'))
  })

  it('is contested although its client has another that ends after the last date', async () => {
    const pair = await Pair.start({ channels: { ...channelTerms, windowMs: 60_000 } })
    const channel = await pair.open()
    await pair.pay(8)
    await pair.open(1, { expiresInMs: 8.7e15 })
    const channels = channelsAt(pair.world.bank).book
    const client = signClose(channel, 'client', 0, openWalletHome(pair.dir).key)
    await channels.close(channel, { form: 'client', index: 0, client })
    await eventually(() => expect(channels.show(channel).status).toMatchObject({ by: 'vendor', index: 8 }), 20_000)
  })

  it('is contested while the news of other channels, which came first, are still being stored', async () => {
    const pair = await Pair.start({ channels: { ...channelTerms, windowMs: 60_000 } })
    const channel = await pair.open()
    await pair.pay(8)
    const other = await pair.open(1)
    await pair.till.stop()
    const channels = channelsAt(pair.world.bank).book
    const { key } = openWalletHome(pair.dir)
    for (const each of [other, channel])
      await channels.close(each, { form: 'client', index: 0, client: signClose(each, 'client', 0, key) })
    const slow = Promise.withResolvers()
    const { putCertified } = ChannelStore.prototype
    vi.spyOn(ChannelStore.prototype, 'putCertified').mockImplementation(async function (this: ChannelStore, ...given) {
      if (given[0] === other) await slow.promise
      return putCertified.apply(this, given)
    })
    await pair.restartTill()
    await eventually(
      () => expect(channels.show(channel).status).toMatchObject({ by: 'vendor', index: 8 }),
      10_000,
    ).finally(slow.resolve)
  })

  it('has its claim carried by an auditor if the bank takes it and is silent', async () => {
    const pair = await Pair.start()
    await pair.world.auditor(100)
    const channel = await pair.open(100)
    await pair.pay(8)
    const silent = await SilentService.start(pair.world, 'bank')
    await pair.till.channels!.end(channel)
    const settled = { state: 'settled', paid: 16n }
    await eventually(async () => expect(await pair.till.channels!.show(channel)).toMatchObject(settled), 10_000)
    expect(silent.calls).toBeGreaterThan(0)

    // a client that comes back after the expiry hears of it there too
    const { expiry } = await pair.till.channels!.show(channel)
    pair.world.address('bank', 'http://127.0.0.1:1')
    vi.useFakeTimers({ toFake: ['Date'], now: expiry, shouldAdvanceTime: true })
    expect(await closeChannel(pair.whose, channel, { alone: true, wait: false })).toMatchObject(settled)
  })

  it('has its claim carried by an auditor if the bank answers with what was true before', async () => {
    const pair = await Pair.start()
    const { world } = pair
    await world.auditor(100)
    const channel = await pair.open(100)
    await pair.pay(8)
    const answer = toHex(encodeRecordAnswer(channelsAt(world.bank).book.show(channel).proofs.open!))
    const identity = identityOf(world.bank.home)
    const liar = createServer({ identity, checks: new CertificateChecks(identity.roots) })
    liar.post('/channels/:channel/close', { config: { access: ['vendor'] } }, async () => ({ answer }))
    await world.serve('bank', liar)
    await pair.till.channels!.end(channel)
    await eventually(
      async () =>
        expect(await pair.till.channels!.show(channel)).toMatchObject({
          state: 'settled',
          paid: 16n,
        }),
      10_000,
    )
  })

  it('is contested by a vendor that died when it had heard of the close, and had made no claim', async () => {
    const pair = await Pair.start({ channels: { ...channelTerms, windowMs: 60_000 } })
    const channel = await pair.open(100)
    await pair.pay(8)
    await pair.till.stop()
    const { key } = openWalletHome(pair.dir)
    const early = { form: 'client', index: 3, client: signClose(channel, 'client', 3, key) } as const
    const answer = await channelsAt(pair.world.bank).book.close(channel, early)
    // the ledger's answer was on disk, but no claim yet
    const store = await openChannelStore(openVendorHome(pair.world.net.dir, 'kiosk'))
    await store.putCertified(channel, answer)
    await store.close()
    await pair.restartTill()
    await eventually(async () =>
      expect(await pair.balances()).toEqual({ client: money - 16n, vendor: 16n, escrow: 0n }),
    )
  })

  it('has evidence brought to the bank by a vendor that was stopped first, also once it is settled', async () => {
    const pair = await Pair.start()
    const channel = await pair.open(100)
    await pair.pay(8)
    await pair.till.channels!.end(channel)
    await eventually(async () => expect(await pair.till.channels!.show(channel)).toMatchObject({ state: 'settled' }))
    await pair.till.stop()
    // the vendor caught its client cheating while the bank was away
    const { key } = openWalletHome(pair.dir)
    const store = await openChannelStore(openVendorHome(pair.world.net.dir, 'kiosk'))
    const first = store.payment(channel, 0)!
    const lockKey = lockSuite('schnorr').keyGen(randomSeed())
    const { payment: second } = signPayment({ ...first, item: channel }, undefined, lockKey, key)
    await store.write(channel, { misconduct: { kind: 'conflicting_payments', first, second } })
    await store.close()
    await pair.restartTill()
    await eventually(async () =>
      expect(await reputationsAt(pair.world.bank).of(toHex(key.publicKey))).toMatchObject({ reputation: 50 }),
    )
    expect(await evidenceOf(pair, 'conflicting_payments')).toMatchObject({ guilty: expect.stringMatching(/^user /) })
  })

  it('gives its vendor the evidence of a contested close', async () => {
    const pair = await Pair.start({ channels: { ...channelTerms, windowMs: 60_000 } })
    const channel = await pair.open()
    await pair.pay(3)
    const client = signClose(channel, 'client', 1, openWalletHome(pair.dir).key)
    await channelsAt(pair.world.bank).book.close(channel, { form: 'client', index: 1, client })
    await eventually(async () => expect(await pair.till.channels!.show(channel)).toMatchObject({ state: 'settled' }))
    expect(await evidenceOf(pair, 'contested_close')).toMatchObject({
      proved: expect.stringContaining('proved 3 payments'),
    })
  })

  it('asks for news so often that most of the shortest window is left when banks and auditors come back', async () => {
    const pair = await Pair.start()
    await pair.open(100)
    const silent = await SilentService.start(pair.world, 'bank', 'refuses')
    // otherwise a request that is still open at the bank would wait there
    await pair.restartTill()
    // with pauses as long as elsewhere, this many calls would take a minute
    await eventually(() => expect(silent.calls).toBeGreaterThan(9), 10_000)
  })

  it('sells a file in pieces, each at its place', async () => {
    const pair = await Pair.start({ channels: { ...channelTerms, file: 'certificate.pem', chunkBytes: 16 } })
    const sold = fs.readFileSync(`${pair.world.net.dir}/vendors/kiosk/certificate.pem`)
    const pieces = Math.ceil(sold.length / 16)
    // nobody can pay for more than there is to buy
    await expect(pair.open(pieces + 1)).rejects.toMatchObject({
      code: 'channel_terms',
      hint: `at most ${pieces}`,
    })
    await pair.open(100, { payments: undefined })
    const out = `${pair.dir}/copy.pem`
    await expect(pair.pay(7, { out: `${pair.dir}/certificate.pem` })).rejects.toMatchObject({ code: 'usage' })
    await expect(pair.pay(7, { out: pair.dir })).rejects.toThrow('is no file')
    const vendor = pair.till.channels!
    const [shown] = await vendor.list()
    for (const chunkBytes of [0, 1.5, 2 ** 40]) {
      vi.spyOn(vendor, 'show').mockResolvedValueOnce({ ...shown!, chunkBytes })
      await expect(pair.pay(7, { out })).rejects.toThrow('sells no file')
    }
    const key = `${pair.dir}/short`
    fs.writeFileSync(key, 'secret')
    // it could be the start of the first piece, and then it is too short
    for (const count of [1, 6]) {
      await pair.pay(count, { out })
      await expect(pair.pay(1, { out: key })).rejects.toThrow('holds something else')
    }
    await expect(pair.pay(1, { out: key })).rejects.toThrow('or lacks some that were bought without it')
    expect(fs.readFileSync(key, 'utf8')).toBe('secret')
    expect(await pair.pay(1_000, { out, ahead: 8 })).toMatchObject({ paid: pieces - 7, left: 0 })
    expect(fs.readFileSync(out)).toEqual(sold)
  })

  it.runIf(fs.existsSync('/dev/full'))('pays for no more pieces than it has room for', async () => {
    const pair = await Pair.start({ channels: { ...channelTerms, file: 'certificate.pem', chunkBytes: 4 } })
    const channel = await pair.open(100)
    await expect(pair.pay(50, { out: '/dev/full', rate: 100 })).rejects.toThrow(/ENOSPC/)
    expect((await showChannel(pair.whose, channel)).made).toBeLessThan(10)
  })

  it('delivers what an interrupted run had paid for, even if nothing is left to pay', async () => {
    const file = path.join(fs.mkdtempSync(path.join(os.tmpdir(), 'mupib-goods-')), 'goods')
    onTestFinished(() => fs.rmSync(path.dirname(file), { recursive: true }))
    fs.writeFileSync(file, randomBytes(60))
    const pair = await Pair.start({ channels: { ...channelTerms, file, chunkBytes: 16 } })
    await pair.open(4)
    // pieces that cannot be written do not count as served
    await expect(pair.pay(4, { ahead: 4, out: '/dev/full' })).rejects.toThrow(/ENOSPC/)
    expect(await pair.pay(4, { ahead: 4, out: `${file}.got` })).toMatchObject({ ended: null })
    // the file is whole, although its last piece is short
    expect(await pair.pay(1, { out: `${file}.got` })).toMatchObject({ paid: 0, ended: null })
    expect(fs.readFileSync(`${file}.got`)).toEqual(fs.readFileSync(file))
  })

  it('fetches a piece again that was written but could not be synced', async () => {
    const pair = await Pair.start({ channels: { ...channelTerms, file: 'certificate.pem', chunkBytes: 4 } })
    await pair.open(1)
    const out = `${pair.dir}/copy.pem`
    const handle = await fs.promises.open(out, 'w')
    await handle.close()
    vi.spyOn(Object.getPrototypeOf(handle), 'datasync').mockRejectedValueOnce(new Error('power loss'))
    await expect(pair.pay(1, { out })).rejects.toThrow('power loss')
    fs.truncateSync(out)
    await pair.pay(1, { out })
    expect(fs.readFileSync(out, 'utf8')).toBe('----')
  })

  it('waits for pieces that were paid for as long as they come, and takes no empty one', async () => {
    const pair = await Pair.start({ channels: { ...channelTerms, file: 'certificate.pem', chunkBytes: 4 } })
    await pair.open(3)
    const out = `${pair.dir}/copy.pem`
    const units = vi.spyOn(Goods.prototype, 'unit').mockResolvedValue(new Uint8Array(0))
    await expect(pair.pay(3, { ahead: 3, out })).rejects.toThrow('no longer has piece 1')
    units.mockImplementation(() => pause(2_000, new Uint8Array(4)))
    expect(await pair.pay(3, { ahead: 3, out })).toMatchObject({ spent: 6n, ended: null })
  })

  it('is forgotten as an offer, and delivers nothing again, once its till sells other goods', async () => {
    const selling = { ...channelTerms, file: 'certificate.pem', chunkBytes: 4 }
    const pair = await Pair.start({ channels: selling })
    const channel = await pair.open(3)
    // only the next payment stores that a piece has arrived
    await pair.pay(1)
    await (await (await offering(pair))())()
    await pair.till.stop()
    vi.spyOn(ChannelLedger.prototype, 'close').mockRejectedValue(new MupibError('unreachable', 'away'))
    const { channels } = await pair.world.till('kiosk', { channels: { ...selling, chunkBytes: 8 } })
    expect(await channels!.list()).toMatchObject([{ channel }])
    await expect(pair.pay(1, { out: `${pair.dir}/copy.pem` })).rejects.toThrow('no longer has piece 1')
  })

  it('is claimed no more once its client has closed it for more than the vendor holds', async () => {
    const pair = await Pair.start()
    const channel = await pair.open(2, { windowMs: 3_000_000 })
    await pair.pay(1)
    const claims = vi.spyOn(ChannelLedger.prototype, 'close').mockRejectedValue(new MupibError('claim_low', 'late'))
    await pair.till.channels!.end(channel)
    const client = signClose(channel, 'client', 2, openWalletHome(pair.dir).key)
    await channelsAt(pair.world.bank).book.close(channel, { form: 'client', index: 2, client })
    await eventually(async () => expect((await pair.till.channels!.show(channel)).state).toBe('closing'))
    await pair.till.stop()
    claims.mockClear()
    await pair.restartTill()
    await pair.till.channels!.end(channel)
    expect(claims).not.toHaveBeenCalled()
  })

  it('does not make its vendor look at all other channels when it opens', async () => {
    // each look ends with setting a timer, which does not run out here
    const looks = vi.spyOn(timers, 'timerMsUntil').mockReturnValue(3_600_000)
    const pair = await Pair.start()
    for (let count = 0; count < 3; count++) await pair.open(10)
    expect(looks).toHaveBeenCalledOnce()
  })

  it('leaves its room at the vendor once it has ended without payments, also after a restart', async () => {
    const pair = await Pair.start({ channels: { ...channelTerms, windowMs: 600_000 } })
    const checkRoom = vi.spyOn(room, 'checkRoom')
    const [ended, closed] = [await pair.open(10), await pair.open(10), await pair.open(10)]
    const offer = await offering(pair)
    const takingRoom = async (): Promise<number> => {
      await (await offer())()
      return checkRoom.mock.lastCall![0].filter(({ state, needsNoClaim }) => state && !needsNoClaim).length
    }
    await pair.till.channels!.end(ended)
    expect(await takingRoom()).toBe(2)
    await closeChannel(pair.whose, closed, { alone: true, wait: false })
    await until(() => checkRoom.mock.lastCall![0].filter(({ needsNoClaim }) => needsNoClaim).length === 2, 10_000)
    await pair.restartTill()
    expect(await takingRoom()).toBe(1)
  })

  it('lets a revoked client connect no more, although it stays open until its expiry', async () => {
    const createHost = vi.spyOn(p2p, 'createHost')
    const pair = await Pair.start()
    await pair.open(10)
    const { isAdmitted } = createHost.mock.lastCall![0]
    const { key, fingerprint } = openWalletHome(pair.dir)
    const role = () => isAdmitted(p2p.peerIdFromPublicKey(key.publicKey))
    expect(role()).toBe('user')
    revoke(pair.world.net, fingerprint)
    await eventually(async () => expect(await role()).toBeUndefined(), 10_000)
  })

  it('is one of no more than 64 that its client has at the vendor', async () => {
    const pair = await Pair.start()
    const channels = await WalletChannels.open(openWalletHome(pair.dir), new AbortController().signal)
    pair.world.onClose(() => channels.close())
    const open = () => channels.open({ vendor: 'kiosk', payments: 1, suite: 'schnorr', expiresInMs: 3_600_000 })
    for (let round = 0; round < 8; round++) await Promise.all(Array.from({ length: 8 }, open))
    await expect(open()).rejects.toThrow(/has 64 channels here/)
  })

  it('is offered by one client no more often than a vendor has room for it, and for no longer', async () => {
    const pair = await Pair.start()
    const offer = await offering(pair)
    await expect((await offer(700_000))()).rejects.toMatchObject({ code: 'channel_terms', fields: { field: 'openBy' } })
    const offers = await Promise.all(Array.from({ length: 17 }, () => offer()))
    const signatures: Uint8Array[] = []
    for (const each of offers.slice(0, 16)) signatures.push(await each())
    await expect(offers[16]!()).rejects.toMatchObject({ code: 'rate_limited' })
    // what was accepted before is accepted again, with the same signature
    expect(await offers[3]!()).toEqual(signatures[3])
    // also when it is too late for new terms like these
    vi.spyOn(Date, 'now').mockReturnValue(Date.now() + 3_590_000)
    expect(await offers[3]!()).toEqual(signatures[3])
  })

  it('lets its client connect to the vendor only as long as it can still be opened', async () => {
    const createHost = vi.spyOn(p2p, 'createHost')
    const pair = await Pair.start()
    await (await (await offering(pair))())()
    const { isAdmitted } = createHost.mock.lastCall![0]
    const client = p2p.peerIdFromPublicKey(openWalletHome(pair.dir).key.publicKey)
    expect(isAdmitted(client)).toBe('user')
    expect(isAdmitted(p2p.peerIdFromPublicKey(keyOf('stranger').publicKey))).toBeUndefined()
    vi.spyOn(Date, 'now').mockReturnValue(Date.now() + 600_000)
    expect(isAdmitted(client)).toBeUndefined()
  })

  it('is refused by a vendor on terms that it does not offer, and then takes no room', async () => {
    const pair = await Pair.start()
    const channel = await pair.open()
    const vendor = pair.till.channels!
    const { home } = pair.till.till
    const { terms } = channelsAt(pair.world.bank).book.show(channel)
    const { certificate, key } = openWalletHome(pair.dir)
    const offer = (changes: Partial<ChannelTerms>, signer = key): Promise<unknown> => {
      const other = { ...terms, ...changes }
      return vendor.accept(certificate, other, signChannel(channelDigest(other), 'client', signer))
    }
    await expect(offer({ network: noItem })).rejects.toMatchObject({ code: 'wrong_network' })
    await expect(offer({ client: keyOf('bob').publicKey }, keyOf('bob'))).rejects.toMatchObject({ code: 'wrong_role' })
    await expect(offer({ bank: noItem })).rejects.toMatchObject({ fields: { field: 'bank' } })
    await expect(offer({ suite: 'xor' })).rejects.toMatchObject({ fields: { field: 'suite' } })
    for (let unit = 3n; unit < 20n; unit++)
      await expect(offer({ unit }, home.key)).rejects.toMatchObject({ code: 'bad_signature' })
    const crowd = Array(1_000).fill({ terms, state: undefined })
    expect(() => room.checkRoom(crowd, home.key.publicKey, 60_000)).toThrow('too many channels wait')

    // the proof of one channel opens no other, and a bank cannot answer with it either
    await offer({ unit: 3n })
    const other = channelDigest({ ...terms, unit: 3n })
    const answer = toHex(encodeRecordAnswer(channelsAt(pair.world.bank).book.show(channel).proofs.open!))
    await expect(vendor.opened(other, key.publicKey, answer)).rejects.toMatchObject({ code: 'not_found' })
    const ledger = new ChannelLedger(home, 'bank', [], new AbortController().signal)
    const shown = channelsAt(pair.world.bank).book.show(channel)
    vi.spyOn(channelsAt(pair.world.bank).book, 'show')
      .mockReturnValueOnce(shown)
      .mockReturnValueOnce({ ...shown, proofs: {} })
    await expect(ledger.status(other, ledger.bankOf(terms))).rejects.toThrow('about another channel')
    await expect(ledger.status(other, ledger.bankOf(terms))).rejects.toMatchObject({ code: 'undecided' })

    vi.spyOn(home.members, 'isDead').mockImplementation(party => party === terms.bank)
    await expect(offer({ unit: 4n })).rejects.toMatchObject({ fields: { field: 'bank' } })
  })

  it('takes no room as an offer of a revoked client, but does at a revoked till', async () => {
    const pair = await Pair.start()
    const draft = await offering(pair)
    const offer = async () => (await draft())()
    for (let count = 0; count < 16; count++) await offer()
    const { members, fingerprint } = pair.till.till.home
    const isDead = vi.spyOn(members, 'isDead').mockImplementation(party => party === fingerprint)
    await expect(offer()).rejects.toMatchObject({ code: 'rate_limited' })
    const { fingerprint: client } = openWalletHome(pair.dir)
    isDead.mockImplementation(party => party === client)
    await offer()
  })

  it('is offered no more often by a client that sends its offers all at once', async () => {
    const pair = await Pair.start()
    const offer = await offering(pair)
    const offers = await Promise.all(Array.from({ length: 20 }, () => offer()))
    const outcomes = await Promise.allSettled(offers.map(each => each()))
    expect(outcomes.filter(({ status }) => status === 'fulfilled')).toHaveLength(16)
    expect(await pair.till.channels!.list()).toHaveLength(16)
  })

  it("is signed by its vendor only once the client's certificate is on disk", async () => {
    const offer = await (await offering(await Pair.start()))()
    const { promise: stalled, resolve } = Promise.withResolvers<Stall>()
    vi.spyOn(ChannelStore.prototype, 'putCertificate').mockImplementationOnce(function (this: ChannelStore, ...client) {
      resolve(new Stall(this.database))
      return this.putCertificate(...client)
    })
    const signing = offer()
    await (await stalled).holdsUp(signing)
  })

  it('keeps its place while it is being written, although a bad copy of its offer is refused', async () => {
    const pair = await Pair.start()
    const offer = await offering(pair)
    const [first, last, ...others] = await Promise.all(Array.from({ length: 17 }, () => offer()))
    for (const each of others) await each()
    const { promise: written, resolve: write } = Promise.withResolvers()
    const { create } = ChannelStore.prototype
    const held = vi.spyOn(ChannelStore.prototype, 'create').mockImplementationOnce(function (
      this: ChannelStore,
      stored,
    ) {
      return written.then(() => create.call(this, stored))
    })
    const copies = Promise.allSettled([first!(), first!(new Uint8Array(64))])
    await until(() => held.mock.calls.length > 0, 1_000)
    const refusal = await last!().catch(error => error)
    write()
    expect(await copies).toMatchObject([{ status: 'fulfilled' }, { reason: { code: 'bad_signature' } }])
    expect(refusal).toMatchObject({ code: 'rate_limited' })
  })

  it('is not opened if the vendor or the bank refuses it, and costs nothing', async () => {
    const pair = await Pair.start({ channels: { ...channelTerms, paymentsMax: 50_000 } })
    await expect(pair.open(10, { unit: 1n })).rejects.toMatchObject({
      code: 'channel_terms',
      fields: { field: 'unit' },
    })
    await expect(pair.open(50_001)).rejects.toMatchObject({ code: 'channel_terms', fields: { field: 'paymentsMax' } })
    await expect(pair.open(10, { windowMs: 999 })).rejects.toMatchObject({ code: 'channel_terms' })
    await expect(pair.open(10, { suite: 'xor' })).rejects.toMatchObject({ code: 'refused' })
    expect(await showChannels(pair.whose)).toEqual([])
    await expect(pair.open(20_000)).rejects.toMatchObject({ code: 'insufficient_funds' })
    await pair.world.till('stall')
    await expect(pair.open(10, { vendor: 'stall' })).rejects.toThrow('stall takes no channels')
    Object.assign(pair.till.till.home.own, { bank: 'other' })
    await expect(pair.open(10)).rejects.toThrow('has its account at other')
    await expect(pair.pay(1)).rejects.toThrow('not open yet')
    expect(await pair.balances()).toEqual({ client: money, vendor: 0n, escrow: 0n })
    vi.spyOn(Date, 'now').mockReturnValue(Date.now() + 2 * channelLimits.openWithinMs)
    await expect(pair.pay(1)).rejects.toThrow('no channel is known to be open')
    vi.spyOn(Date, 'now').mockReturnValue(Date.now() + 3_600_000)
    expect(await showChannels(pair.whose)).toEqual([])
  })
})
