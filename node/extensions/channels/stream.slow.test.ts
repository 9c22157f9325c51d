// Client and vendor over real streams: accepted, paid, disconnected, crashed, resumed, closed.

import { afterEach, describe, expect, it, vi } from 'vitest'
import { type ChannelClaim, verifyClaim } from '../../../proto/channel/claims.ts'
import { linkOf } from '../../../proto/channel/payment.ts'
import { checkClaim } from '../../../proto/channel/payword.ts'
import { type ChannelTerms, channelDigest, type LockSuiteName, signChannel } from '../../../proto/channel/terms.ts'
import { sha256, zeroDigest } from '../../../proto/crypto/hash.ts'
import { signingKeyFromSeed } from '../../../proto/crypto/keys.ts'
import { lockSuite, openChain } from '../../../proto/locks/suites.ts'
import type { ChannelState } from '../../../proto/verdict.ts'
import { createHost, type Host, peerIdFromPublicKey } from '../../platform/p2p/host.ts'
import { openSession } from '../../platform/p2p/sessions.ts'
import { aborted } from '../../platform/runtime/interrupt.ts'
import { createMemoryDatabase, type MemoryDatabase } from '../../platform/storage/memory-database.ts'
import { steadyAddress } from '../../testing/p2p.ts'
import { eventually } from '../../testing/waiting.ts'
import { ChannelClient } from './buyer/client.ts'
import { noItem, stepClient } from './buyer/client-rules.ts'
import { draftChannel } from './buyer/draft.ts'
import { channelLimits } from './limits.ts'
import { type ClientMessage, channelProtocol, encodeMessage } from './messages.ts'
import { ChannelVendor, type ChannelVendorOptions } from './seller/vendor.ts'
import { stepVendor } from './seller/vendor-rules.ts'
import { ChannelStore, tables } from './store.ts'
import { Scheduler } from './turns.ts'

const [clientSeed, vendorSeed] = ['client', 'vendor'].map(name => sha256(Buffer.from(name))) as [Uint8Array, Uint8Array]
const [clientKey, vendorKey] = [signingKeyFromSeed(clientSeed), signingKeyFromSeed(vendorSeed)]

const toStop: (() => Promise<void>)[] = []
afterEach(async () => {
  for (const stop of toStop.splice(0).reverse()) await stop()
})

async function startHost(privateKey: Uint8Array, listen: string[]): Promise<Host> {
  const role = listen.length > 0 ? 'user' : 'vendor'
  const host = await createHost({ privateKey, listen, networkTag: 'channel-test', isAdmitted: () => role })
  toStop.push(() => host.stop())
  return host
}

/** A vendor and a client that can crash. Each then loses what was not synced, and loads the rest again. */
class World {
  readonly vendorDisk: MemoryDatabase = createMemoryDatabase()
  readonly clientDisk: MemoryDatabase = createMemoryDatabase()
  readonly served: number[] = []
  readonly claims: ChannelClaim[] = []
  readonly faults: string[] = []
  readonly options: Partial<ChannelVendorOptions>
  state: ChannelState | undefined = 'open'
  channel = ''
  terms!: ChannelTerms
  client!: ChannelClient
  #clientHost!: Host
  #vendorHost!: Host
  #vendor!: ChannelVendor

  constructor(options: Partial<ChannelVendorOptions> = {}) {
    this.options = options
  }

  get vendor(): ChannelVendor {
    return this.#vendor
  }

  get vendorStore(): ChannelStore {
    return new ChannelStore(this.vendorDisk)
  }

  async startVendor(): Promise<void> {
    const host = await startHost(vendorSeed, [steadyAddress])
    this.#vendorHost = host
    this.#vendor = new ChannelVendor({
      host,
      store: this.vendorStore,
      key: vendorKey,
      now: () => 0,
      stateOf: () => this.state,
      deliver: (_channel, index) => {
        this.served.push(index)
        return Uint8Array.of(index & 255)
      },
      onClaim: (_channel, claim) => this.claims.push(claim),
      ...this.options,
    })
    await this.#vendor.start()
    await host.start()
  }

  async crashVendor(): Promise<void> {
    this.vendorDisk.crash()
    await this.#vendorHost.stop()
    await this.#vendor.stop()
  }

  async draft(suite: LockSuiteName = 'schnorr'): Promise<void> {
    this.#clientHost = await startHost(clientSeed, [])
    await this.#clientHost.start()
    const options = {
      network: zeroDigest,
      bank: zeroDigest,
      vendor: vendorKey.publicKey,
      suite,
      unit: 3n,
      paymentsMax: 400,
      openBy: 1_000_000,
      expiry: 2_000_000,
      windowMs: 60_000,
    } as const
    const place = { name: 'vendor', url: '' }
    const drafted = await draftChannel(new ChannelStore(this.clientDisk), options, clientKey.publicKey, place)
    this.channel = drafted.channel
    this.terms = drafted.terms
  }

  offer(terms = this.terms): Promise<Uint8Array> {
    return this.vendor.accept(terms, signChannel(channelDigest(terms), 'client', clientKey))
  }

  async startClient(ahead = 1, step = stepClient): Promise<void> {
    this.client = await ChannelClient.load({
      store: new ChannelStore(this.clientDisk),
      channel: this.channel,
      key: clientKey,
      ahead,
      step: (...given) => {
        const next = step(...given)
        this.faults.push(...next.effects.flatMap(effect => (effect.type === 'fault' ? effect.reason : [])))
        return next
      },
      now: () => 0,
    })
    const { client } = this
    toStop.push(() => client.stop())
    this.client.connect(this.#clientHost, [steadyAddress])
  }

  /** Sends messages on a new stream of the client or another host, and waits until the vendor ends it. */
  sendUntilCut(messages: readonly ClientMessage[], host = this.#clientHost): Promise<void> {
    return new Promise(resolve => {
      const session = openSession({
        host,
        peerId: this.#vendorHost.peerId,
        protocol: channelProtocol,
        multiaddrs: [steadyAddress],
        random: () => 0,
        onUp: () => messages.map(message => session.send(encodeMessage(message))),
        onFrame: () => {},
        onDown: () => resolve(session.close()),
      })
    })
  }

  async crashClient(): Promise<void> {
    this.clientDisk.crash()
    await this.client.stop()
  }

  async pay(count: number): Promise<void> {
    await Promise.all(Array.from({ length: count }, () => this.client.pay(noItem)))
  }
}

async function ready(
  options: Partial<ChannelVendorOptions> = {},
  ahead = 1,
  suite: LockSuiteName = 'schnorr',
): Promise<World> {
  const world = new World(options)
  await world.startVendor()
  await world.draft(suite)
  await world.offer()
  await world.startClient(ahead)
  return world
}

describe('a channel over streams', () => {
  it('pays, closes jointly with the same claim at both, and opens every signature at the vendor', async () => {
    const world = await ready()
    await world.pay(30)
    const claim = await world.client.close()
    expect(claim).toMatchObject({ form: 'joint', index: 30 })
    expect(verifyClaim(world.channel, world.terms, claim)).toBe(true)
    expect(world.claims).toEqual([claim])
    expect(world.served).toEqual(Array.from({ length: 30 }, (_, at) => at + 1))
    const store = world.vendorStore
    const suite = lockSuite('schnorr')
    const links = Array.from({ length: 31 }, (_, index) => linkOf(store.payment(world.channel, index)!))
    const { signature } = tables.release.get(store.database, [world.channel])!
    const verifier = suite.verifier(world.terms.channelKey)!
    expect(openChain(suite, verifier, links[0]!, links.slice(1), signature, true)).toHaveLength(31)
    await expect(world.client.pay(noItem)).rejects.toThrow(/closing/)
    expect(world.faults).toEqual([])
  })

  it('is closed at what it serves, also where payments and close fall into one turn of the vendor', async () => {
    const world = await ready({}, 32)
    await world.pay(1)
    const units = world.pay(20)
    const claim = await world.client.close()
    await units
    expect(world.served).toHaveLength(21)
    expect(claim).toMatchObject({ form: 'joint', index: 21 })
    expect(world.claims).toEqual([claim])
  })

  it('delivers nothing again for a second hello on one stream', async () => {
    const world = await ready()
    await world.pay(3)
    await world.client.stop()
    const start = world.vendorStore.payment(world.channel, 0)!
    const hello: ClientMessage = { type: 'hello', channel: world.channel, start, made: 3, served: 0 }
    await world.sendUntilCut([hello, hello, hello])
    await world.vendor.stop()
    expect(world.served).toEqual([1, 2, 3, 1, 2, 3])
  })

  it('delivers nothing to another user who knows its first payment', async () => {
    const world = await ready()
    await world.pay(3)
    const stranger = await startHost(sha256(Buffer.from('stranger')), [])
    await stranger.start()
    const start = world.vendorStore.payment(world.channel, 0)!
    const hello: ClientMessage = { type: 'hello', channel: world.channel, start, made: 3, served: 0 }
    await world.sendUntilCut([hello, hello], stranger)
    await world.vendor.stop()
    expect(world.served).toEqual([1, 2, 3])
  })

  it('has its claim pursued again by a vendor that crashed during the window', async () => {
    const world = await ready()
    await world.pay(2)
    await world.client.stop()
    world.state = 'closing'
    await world.vendor.ledger(world.channel, { state: 'closing', index: 1 })
    await world.crashVendor()
    await world.startVendor()
    expect(world.claims).toMatchObject([{ index: 2 }, { index: 2 }])
  })

  it('has its locks checked after each wait, although no batch gets full', async () => {
    const world = await ready({ lockBatch: 8, lockWaitMs: 1 })
    for (const count of [1, 2]) {
      await world.pay(1)
      await eventually(async () => expect((await world.vendor.progress(world.channel))!.checked).toBe(count))
    }
  })

  it('ends a stream with a payment that reaches no channel', async () => {
    const world = await ready()
    await world.pay(1)
    await world.client.stop()
    const payment = world.vendorStore.payment(world.channel, 0)!
    await world.sendUntilCut([{ type: 'payment', payment }])
  })

  it('reads all units of a turn at once, so that a busy till soon comes to the next', async () => {
    const reading: (() => void)[] = []
    const world = await ready({}, 8)
    await world.pay(3)
    await world.client.stop()
    await world.crashVendor()
    Object.assign(world.options, { deliver: () => new Promise(end => reading.push(() => end(new Uint8Array(1)))) })
    await world.startVendor()
    const start = world.vendorStore.payment(world.channel, 0)!
    const hello: ClientMessage = { type: 'hello', channel: world.channel, start, made: 3, served: 0 }
    await world.sendUntilCut([hello, hello])
    await eventually(() => expect(reading.length).toBe(3))
    for (const end of reading) end()
  })

  it('delivers as many of the largest units at once as a client may pay ahead', async () => {
    const { ahead, contentBytes } = channelLimits
    const world = await ready({ deliver: () => new Uint8Array(contentBytes) }, ahead)
    await world.pay(ahead)
    await world.crashClient()
    // its store says that none has arrived, so all come again
    await world.startClient(ahead)
    expect(world.client.served).toBe(0)
    await eventually(() => expect(world.client.served).toBe(ahead), 10_000)
  })

  it('never keeps its vendor busy with more than a few slow locks at once', async () => {
    const together: number[] = []
    const step: typeof stepVendor = (context, state, event) => {
      if (event.type === 'payments') together.push(event.payments.length)
      return stepVendor(context, state, event)
    }
    const world = await ready({ step, lockBatch: 64 }, 16, 'bls')
    await world.pay(16)
    expect(together.reduce((sum, count) => sum + count)).toBe(16)
    expect(Math.max(...together)).toBeLessThanOrEqual(channelLimits.turnLocks.bls)
    expect((await world.vendor.progress(world.channel))!.checked).toBe(16)
  })

  it('lets no slow lock wait, since it would be checked out of turn', async () => {
    const world = await ready({ lockBatch: 64, lockWaitMs: 3_600_000 }, 1, 'bls')
    await world.pay(1)
    expect((await world.vendor.progress(world.channel))!.checked).toBe(1)
  })

  it('hears of the ledger and stops while its client has to rest, and checks nothing that waits then', async () => {
    const pace = new Scheduler()
    const world = await ready({ pace }, 8)
    await world.pay(1)
    const resting = vi.spyOn(pace, 'rest')
    pace.charge('somebody else', 0)
    pace.charge(peerIdFromPublicKey(clientKey.publicKey), 3_600_000)
    world.pay(1).catch(() => {})
    await eventually(() => expect(resting.mock.calls.length).toBe(1))
    await world.vendor.ledger(world.channel, { state: 'open', index: 0 })
    world.pay(4).catch(() => {})
    await eventually(() => expect(resting.mock.calls.length).toBe(2))
    await world.vendor.stop()
    expect(world.served).toEqual([1, 2])
  })

  it('contests a close while a payment waits behind other channels, and does not check that one', async () => {
    const pace = new Scheduler()
    const world = await ready({ pace })
    await world.pay(2)
    // as if a full till had minutes of locks to check
    const waiting = vi
      .spyOn(pace, 'next')
      .mockImplementation((_, signal) => (signal ? aborted(signal) : new Promise(() => {})))
    const refused = expect(world.pay(1)).rejects.toThrow('closed')
    await eventually(() => expect(waiting).toHaveBeenCalled())
    await world.vendor.ledger(world.channel, { state: 'closing', index: 0 })
    expect([world.claims, world.served]).toMatchObject([[{ index: 2 }], [1, 2]])
    await refused
  })

  it('contests a close in the middle of a turn, which its client can stretch with closes that are refused', async () => {
    const world: World = new World({
      deliver: (channel, index) => {
        if (index === 1) void world.vendor.ledger(channel, { state: 'closing', index: 0 })
        return new Uint8Array()
      },
    })
    await world.startVendor()
    await world.draft()
    await world.offer()
    const signature = new Uint8Array(64)
    const junk = { type: 'close', release: { channel: zeroDigest, index: 0, signature }, signature } as const
    await world.startClient(8, (context, state, event) => {
      const next = stepClient(context, state, event)
      return event.type === 'pay' ? { ...next, effects: [...next.effects, { type: 'send', message: junk }] } : next
    })
    await world.pay(8).catch(() => {})
    await eventually(() => expect(world.claims).toHaveLength(1))
    expect(world.claims).toMatchObject([{ index: 1 }])
  })

  it('takes no turn for a stream that goes on after the settlement', async () => {
    const pace = new Scheduler()
    const world = await ready({ pace })
    await world.pay(1)
    await world.vendor.ledger(world.channel, { state: 'settled', index: 1 })
    world.state = 'settled'
    const next = vi.spyOn(pace, 'next')
    await expect(world.pay(1)).rejects.toThrow('closed')
    expect(next).not.toHaveBeenCalled()
  })

  it('takes one answer to its hello, since a false one is slow to check', async () => {
    const step: typeof stepVendor = (context, state, event) => {
      const { state: next, effects } = stepVendor(context, state, event)
      const lie = { type: 'send', message: { type: 'held', index: 9, word: new Uint8Array(32) } } as const
      return { state: next, effects: event.type === 'hello' ? [...effects, lie] : effects }
    }
    const world = await ready({ step })
    await world.pay(2)
    expect(world.faults).toEqual([])
  })

  it('checks no lock any more once its vendor has stopped', async () => {
    let goOn = (): void => {}
    const gate = new Promise<void>(resolve => {
      goOn = resolve
    })
    const failures: unknown[] = []
    const world = await ready({
      lockBatch: 8,
      lockWaitMs: 20,
      deliver: async () => {
        await gate
        return new Uint8Array(1)
      },
      onFailure: error => failures.push(error),
    })
    world.client.pay(noItem).catch(() => {})
    await eventually(async () => expect((await world.vendor.progress(world.channel))!.held).toBe(1))
    const stopped = world.vendor.stop()
    // the turn is still in progress when everything else has stopped
    await new Promise(resolve => setTimeout(resolve, 200))
    goOn()
    await stopped
    await world.vendorDisk.close()
    await new Promise(resolve => setTimeout(resolve, 100))
    expect(failures).toEqual([])
  })

  it('delivers in order to a client that comes back while the vendor is busy with what came before', async () => {
    let goOn = (): void => {}
    const gate = new Promise<void>(resolve => {
      goOn = resolve
    })
    const deliver = async (_channel: string, index: number): Promise<Uint8Array> => {
      await gate
      return Uint8Array.of(index)
    }
    const world = await ready({ deliver }, 8)
    world.pay(3).catch(() => {})
    await eventually(async () => expect((await world.vendor.progress(world.channel))!.held).toBe(3))
    world.pay(1).catch(() => {})
    await eventually(() => expect(world.client.made).toBe(4))
    await world.crashClient()
    await world.startClient(8)
    await eventually(() => expect(world.client.isConnected).toBe(true))
    // its hello has arrived as well
    await new Promise(resolve => setTimeout(resolve, 100))
    goOn()
    await world.pay(2)
    expect(world.faults).toEqual([])
    expect(world.client.served).toBe(6)
  })

  it('pays up to 64 units ahead, with locks checked in batches', async () => {
    const world = await ready({ lockBatch: 32, lockWaitMs: 5 }, 64)
    await world.pay(300)
    expect(world.served).toHaveLength(300)
    await eventually(async () => expect((await world.vendor.progress(world.channel))!.checked).toBe(300))
    expect(await world.client.close()).toMatchObject({ form: 'joint', index: 300 })
  })

  it('has the locks checked that were waiting when its vendor crashed', async () => {
    const world = await ready({ lockBatch: 8, lockWaitMs: 60_000 })
    await world.pay(2)
    await world.crashVendor()
    Object.assign(world.options, { lockWaitMs: 1 })
    await world.startVendor()
    await eventually(async () => expect((await world.vendor.progress(world.channel))!.checked).toBe(2))
  })

  it('is taken up if it was by a vendor or a client that crashed, with no unit paid twice or lost', async () => {
    const world = await ready()
    await world.pay(5)
    const pending = world.pay(3)
    await world.crashVendor()
    await world.startVendor()
    await pending
    await world.crashClient()
    await world.startClient()
    await world.pay(4)
    expect(world.client.made).toBe(12)
    expect([...new Set(world.served)]).toEqual(Array.from({ length: 12 }, (_, at) => at + 1))
    const claim = await world.client.close()
    expect(claim).toMatchObject({ form: 'joint', index: 12 })
    await world.crashClient()
    await world.startClient()
    expect([await world.client.close(), await world.client.closeAlone()]).toEqual([claim, claim])
  })

  it('waits for the ledger: nothing is taken of a channel before it is opened', async () => {
    const stateOf = vi.fn(() => world.state)
    const world: World = new World({ stateOf })
    world.state = undefined
    await world.startVendor()
    await world.draft()
    await world.offer()
    await world.startClient()
    const unit = world.client.pay(noItem)
    await eventually(() => expect(stateOf.mock.calls.length).toBeGreaterThan(0))
    expect((await world.vendor.progress(world.channel))!.held).toBe(0)
    expect(world.served).toEqual([])
    world.state = 'open'
    expect(await unit).toMatchObject({ index: 1 })
  })

  it('is refused if its terms do not do, and accepted again with the same signature', async () => {
    const world = new World()
    await world.startVendor()
    await world.draft()
    await expect(world.offer({ ...world.terms, unit: 0n })).rejects.toMatchObject({ code: 'channel_terms' })
    await expect(world.offer({ ...world.terms, vendor: clientKey.publicKey })).rejects.toMatchObject({
      code: 'channel_terms',
    })
    for (const [field, value] of [
      ['vendor', signingKeyFromSeed(sha256(clientSeed)).publicKey],
      ['channelKey', new Uint8Array(32)],
    ] as const)
      await expect(world.offer({ ...world.terms, [field]: value })).rejects.toMatchObject({ fields: { field } })
    const forged = new Uint8Array(64)
    await expect(world.vendor.accept(world.terms, forged)).rejects.toMatchObject({ code: 'bad_signature' })
    expect(await world.vendorStore.channels()).toEqual([])
    expect(await world.offer()).toEqual(await world.offer())
  })

  it('takes nothing more once the ledger closes it, and claims what it holds of a channel that its client closed too early', async () => {
    const world = await ready()
    await world.pay(5)
    await world.vendor.ledger(world.channel, { state: 'open', index: 0 })
    await world.pay(1)
    await world.vendor.ledger(world.channel, { state: 'closing', index: 4 })
    expect(world.claims).toMatchObject([{ form: 'vendor', index: 6 }])
    const later = world.client.pay(noItem)
    later.catch(() => {})
    await eventually(() => expect(world.faults).toEqual(['closed']))
    expect(world.served).toHaveLength(6)
    // an answer about an earlier state changes nothing
    await world.vendor.ledger(world.channel, { state: 'closing', index: 4 })
    await world.vendor.ledger(world.channel, { state: 'settled', index: 6 })
    expect(world.claims).toHaveLength(1)
  })

  it('serves no channel of a key that the vendor no longer has, because it could not claim it', async () => {
    const world = await ready()
    await world.pay(2)
    await world.crashVendor()
    Object.assign(world.options, { key: clientKey })
    await world.startVendor()
    world.client.pay(noItem).catch(() => {})
    await eventually(() => expect(world.faults).toEqual(['unknown_channel']), 10_000)
    expect(world.served).toHaveLength(2)
  })

  it('serves a payment only once that is on the vendor’s disk', async () => {
    const world = await ready()
    await world.pay(2)
    const write = world.vendorDisk.write.bind(world.vendorDisk)
    const servedAtWrite: number[] = []
    vi.spyOn(world.vendorDisk, 'write').mockImplementation(async (...change) => {
      await new Promise(resolve => setImmediate(resolve))
      servedAtWrite.push(world.served.length)
      return write(...change)
    })
    await world.pay(1)
    expect([servedAtWrite[0], world.served.length]).toEqual([2, 3])
  })

  it('begins each stream with hello, also if a payment was being written when it came', async () => {
    const world = await ready()
    await world.pay(2)
    let goOn = (): void => {}
    const gate = new Promise<void>(resolve => {
      goOn = resolve
    })
    const write = world.clientDisk.write.bind(world.clientDisk)
    Object.assign(world.clientDisk, {
      write: (...change: Parameters<typeof write>) => gate.then(() => write(...change)),
    })
    const unit = world.client.pay(noItem)
    await world.crashVendor()
    await eventually(() => expect(world.client.isConnected).toBe(false))
    await world.startVendor()
    await eventually(() => expect(world.client.isConnected).toBe(true), 5_000)
    goOn()
    expect(await unit).toMatchObject({ index: 3 })
    expect(world.faults).toEqual([])
  })

  it('keeps nobody waiting for a vendor that takes no more, and gets what was paid before', async () => {
    const world = await ready()
    await world.pay(5)
    await world.vendor.end(world.channel)
    const late = await Promise.allSettled([world.client.pay(noItem), world.client.pay(noItem)])
    expect(late.map(({ status }) => status)).toEqual(['rejected', 'rejected'])
    await world.crashClient()
    // the client does not know that the last units arrived
    await world.startClient()
    await expect(world.client.pay(noItem)).rejects.toMatchObject({ code: 'refused' })
  })

  it('can be closed alone although its vendor claims to hold more than it was paid', async () => {
    const world = await ready({
      step: (context, state, event) => {
        const { state: next, effects } = stepVendor(context, state, event)
        const held = { type: 'send', message: { type: 'held', index: 9, word: new Uint8Array(32) } } as const
        return { state: next, effects: event.type === 'hello' ? [held] : effects }
      },
    })
    await eventually(() => expect(world.faults).toEqual(['holds_unpaid']))
    expect(await world.client.closeAlone()).toMatchObject({ form: 'client', index: 0 })
  })

  it('does not take up what is settled, however often it is looked at', async () => {
    const world = await ready()
    await world.pay(5)
    await world.client.close()
    world.state = 'settled'
    await world.vendor.ledger(world.channel, { state: 'settled', index: 5 })
    const settled = { phase: 'closed', held: 5, word: expect.any(String), served: 5, checked: 5 }
    expect(await world.vendor.progress(world.channel)).toEqual(settled)
    await world.crashVendor()
    await world.startVendor()
    expect(await world.vendor.progress(world.channel)).toEqual(settled)
    await world.vendor.end(world.channel)
    // a channel that is resumed sends its claim again
    expect(world.claims).toHaveLength(1)
  })

  it('answers a close at what the vendor holds with its own claim, which settles at once', async () => {
    const world = await ready()
    await world.pay(5)
    await world.vendor.ledger(world.channel, { state: 'closing', index: 5 })
    expect(world.claims).toMatchObject([{ form: 'vendor', index: 5 }])
  })

  it('leaves each side with a claim of its own if the other is silent', async () => {
    const world = await ready()
    await world.pay(7)
    await world.crashVendor()
    expect(await world.client.closeAlone()).toMatchObject({ form: 'client', index: 7 })
    await world.startVendor()
    await world.vendor.end(world.channel)
    const claim = world.claims.at(-1)!
    expect(claim).toMatchObject({ form: 'vendor', index: 7 })
    expect(claim.form === 'vendor' && checkClaim(world.terms, claim.index, claim.value)).toBe(true)
  })
})
