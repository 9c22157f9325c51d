// Rules CC1 to CC8 and CV1 to CV8, without wire, clock or store.
import * as fc from 'fast-check'
import { describe, expect, it, vi } from 'vitest'
import { signClose, verifyClaim } from '../../../proto/channel/claims.ts'
import {
  decodeMisconduct,
  encodeMisconduct,
  type MisconductKind,
  verifyMisconduct,
} from '../../../proto/channel/misconduct.ts'
import {
  type ChannelPayment,
  encodePayment,
  linkOf,
  lockedMessage,
  type Release,
  signPayment,
} from '../../../proto/channel/payment.ts'
import { checkClaim } from '../../../proto/channel/payword.ts'
import { sign } from '../../../proto/crypto/keys.ts'
import { lockSuite, openChain } from '../../../proto/locks/suites.ts'
import { type TestChannel, testChannel, testExpiry } from '../../testing/parties/channel.ts'
import {
  type ClientEffect,
  type ClientEvent,
  type ClientState,
  newClient,
  noItem,
  resumedClient,
  startPayment,
  stepClient,
} from './buyer/client-rules.ts'
import { channelLimits } from './limits.ts'
import { type ClientMessage, decodeClientMessage, decodeVendorMessage, type VendorMessage } from './messages.ts'
import { newVendor, stepVendor, type VendorEffect, type VendorEvent, type VendorState } from './seller/vendor-rules.ts'

/** Both ends of a channel in one place. Each gets what the other sends at once, unless the connection is cut. */
class Pair {
  readonly channel: TestChannel
  client: ClientState
  vendor: VendorState = newVendor
  readonly clientStored: ChannelPayment[] = []
  readonly effects: (ClientEffect | VendorEffect)[] = []
  isCut = false
  readonly wire: (() => void)[] = []

  constructor(channel: TestChannel) {
    this.channel = channel
    const start = startPayment(channel.client)
    this.client = newClient(start)
    this.clientStored.push(start.payment)
  }

  connect(): this {
    this.isCut = false
    this.tellClient({ type: 'connected' })
    return this
  }

  tellClient(event: ClientEvent): ClientEffect[] {
    const { state, effects } = stepClient(this.channel.client, this.client, event)
    this.client = state
    this.effects.push(...effects)
    for (const effect of effects) {
      if (effect.type === 'persist' && effect.payment) this.clientStored.push(effect.payment)
      if (effect.type === 'send') this.toVendor(effect.message)
      if (effect.type === 'resend')
        for (let index = effect.from; index <= effect.to; index++)
          this.toVendor({ type: 'payment', payment: this.clientStored[index]! })
    }
    return [...effects]
  }

  tellVendor(event: VendorEvent): VendorEffect[] {
    const { state, effects } = stepVendor(this.channel.vendor, this.vendor, event)
    this.vendor = state
    this.effects.push(...effects)
    for (const effect of effects) {
      if (effect.type === 'persist')
        for (const payment of effect.payments ?? []) this.channel.stored.set(payment.index, payment)
      if (effect.type === 'serve')
        this.tellVendor({ type: 'delivered', index: effect.index, content: Uint8Array.of(1) })
      if (effect.type === 'send') this.toClient(effect.message)
    }
    return [...effects]
  }

  toVendor(message: ClientMessage): void {
    this.carry(() => {
      if (message.type === 'hello') this.tellVendor({ type: 'hello', message })
      if (message.type === 'payment') this.tellVendor({ type: 'payments', payments: [message.payment], now: 0 })
      if (message.type === 'close') this.tellVendor(message)
    })
  }

  toClient(message: VendorMessage): void {
    this.carry(() => this.tellClient({ type: 'received', message }))
  }

  /** Delivers messages in the order in which they were sent, like a stream. */
  carry(arrive: () => void): void {
    if (this.isCut) return
    this.wire.push(arrive)
    if (this.wire.length > 1) return
    while (this.wire[0]) {
      this.wire[0]()
      this.wire.shift()
    }
  }

  pay(count = 1): this {
    for (let i = 0; i < count; i++) this.tellClient({ type: 'pay', item: noItem, now: 0 })
    return this
  }

  claim() {
    return this.effects.findLast(effect => effect.type === 'claim')?.claim
  }

  faults() {
    return this.effects.flatMap(effect => (effect.type === 'fault' ? [effect.reason] : []))
  }
}

const pairOf = (options: Parameters<typeof testChannel>[0] = {}): Pair => new Pair(testChannel(options)).connect()
const types = (effects: readonly { type: string }[]): string[] => effects.map(({ type }) => type)

/** Changes parts of a payment, and signs it as the client again. */
function forged({ client }: TestChannel, payment: ChannelPayment, changes: Partial<ChannelPayment>): ChannelPayment {
  const content = { ...payment, ...changes }
  const previous =
    content.index > 0 ? client.lockKey.sign(lockedMessage({ ...content, index: content.index - 1 })) : undefined
  const signed = signPayment(content, previous, client.lockKey, client.key).payment
  // if a test asks for a certain lock or commitment, use it, under a valid signature of the client
  const wanted = { ...signed, ...(changes.lock ? { lock: changes.lock } : { lock: payment.lock }) }
  const bytes = encodePayment({ ...wanted, commitment: changes.commitment ?? signed.commitment })
  return {
    ...wanted,
    commitment: changes.commitment ?? signed.commitment,
    signature: sign('channelPayment', bytes.subarray(0, -64), client.key),
  }
}

describe('a client', () => {
  it('keeps a payment before it sends it, once for each index, and has at most one unit at risk (CC1, CC2)', () => {
    const pair = pairOf()
    pair.isCut = true
    expect(types(pair.tellClient({ type: 'pay', item: noItem, now: 0 }))).toEqual(['persist', 'send', 'paid'])
    expect(pair.tellClient({ type: 'pay', item: noItem, now: 0 })).toEqual([
      { type: 'refuse', reason: 'too_far_ahead' },
    ])
    expect(pair.client.made - pair.client.served).toBe(1)
    const ahead = pairOf({ ahead: 4 })
    ahead.isCut = true
    ahead.pay(9)
    expect(ahead.client.made - ahead.client.served).toBe(4)
  })

  it('goes on where it was after a crash or a cut, with the same bytes (CC3)', () => {
    const pair = pairOf().pay(3)
    pair.isCut = true
    pair.pay()
    const { client } = pair.channel
    const before = encodePayment(pair.clientStored[4]!)
    pair.client = resumedClient(client, pair.clientStored[0]!, pair.clientStored[4]!, 2, 'open')
    pair.connect()
    expect(encodePayment(pair.channel.stored.get(4)!)).toEqual(before)
    expect([pair.client.made, pair.client.served]).toEqual([4, 4])
    pair.pay(2)
    expect(pair.vendor.last?.index).toBe(6)
    expect(pair.faults()).toEqual([])
  })

  it('never signs again if the vendor holds more than its store says it made (CC3)', () => {
    const pair = pairOf().pay(3)
    const { client } = pair.channel
    pair.client = resumedClient(client, pair.clientStored[0]!, pair.clientStored[2]!, 2, 'open')
    pair.connect()
    expect(pair.faults()).toEqual(['holds_more'])
    expect(pair.client.phase).toBe('stopped')
    const refused = [{ type: 'refuse', reason: 'stopped' }]
    expect(pair.tellClient({ type: 'pay', item: noItem, now: 0 })).toEqual(refused)
    expect(pair.tellClient({ type: 'close' })).toEqual(refused)
    expect(pair.tellClient({ type: 'close_alone', now: 0 })).toEqual(refused)
  })

  it('is not stopped by a vendor that claims to hold more than the chain has (CC3)', () => {
    const message = { type: 'held', index: 41, word: new Uint8Array(32) } as const
    expect(pairOf().tellClient({ type: 'received', message })).toEqual([{ type: 'fault', reason: 'holds_unpaid' }])
  })

  it('sends what is missing only once on a connection (CC3)', () => {
    const pair = pairOf().pay(3)
    const message = { type: 'held', index: 0, word: pair.clientStored[0]!.word } as const
    expect(pair.tellClient({ type: 'received', message })).toEqual([])
  })

  it('sends a vendor that has lost many payments only so many at a time, and its close after the last (CC3)', () => {
    const count = 2 * channelLimits.resentPayments + 10
    const pair = pairOf({ suite: 'xor', paymentsMax: count }).pay(count)
    pair.isCut = true
    pair.tellClient({ type: 'close' })
    pair.vendor = newVendor
    pair.channel.stored.clear()
    const resent = pair.connect().effects.filter(effect => effect.type === 'resend')
    expect(resent[0]).toMatchObject({ from: 1, to: channelLimits.resentPayments })
    expect(resent.reduce((sum, { from, to }) => sum + to - from + 1, 0)).toBe(count)
    expect([pair.faults(), pair.claim()]).toMatchObject([[], { form: 'joint', index: count }])
  })

  it('sends no more for a unit that the vendor claims to have served without its payment (CC3)', () => {
    const count = channelLimits.resentPayments + 10
    const pair = pairOf({ suite: 'xor', paymentsMax: count }).pay(count)
    pair.isCut = true
    pair.tellClient({ type: 'connected' })
    pair.tellClient({ type: 'received', message: { type: 'held', index: 0, word: pair.clientStored[0]!.word } })
    const served = (index: number) =>
      pair.tellClient({ type: 'received', message: { type: 'served', index, content: Uint8Array.of(1) } })
    expect([served(count), served(1)]).toEqual([[], [{ type: 'resend', from: count - 9, to: count - 9 }]])
  })

  it('pays nothing after a start until the vendor has answered (CC3)', () => {
    const pair = pairOf().pay(3)
    pair.client = resumedClient(pair.channel.client, pair.clientStored[0]!, pair.clientStored[2]!, 2, 'open')
    expect(pair.tellClient({ type: 'pay', item: noItem, now: 0 })).toEqual([{ type: 'refuse', reason: 'no_answer' }])
  })

  it('takes service in order, once, and only what it paid (CC4)', () => {
    const pair = pairOf().pay(2)
    const served = (index: number): string[] =>
      types(pair.tellClient({ type: 'received', message: { type: 'served', index, content: Uint8Array.of(1) } }))
    expect(served(2)).toEqual([])
    expect(served(3)).toEqual(['fault'])
    expect(pair.client.served).toBe(2)
    expect(pair.faults()).toEqual(['served_unpaid'])
    const ahead = pairOf({ ahead: 2 })
    ahead.isCut = true
    ahead.pay(2).tellClient({ type: 'received', message: { type: 'served', index: 2, content: Uint8Array.of(1) } })
    expect([ahead.faults(), ahead.client.served]).toEqual([['served_out_of_order'], 0])
  })

  it('closes at its last payment, gives the release once, and pays no more (CC5, CC6)', () => {
    const pair = pairOf().pay(3)
    const effects = pair.tellClient({ type: 'close' })
    expect(types(effects)).toEqual(['persist', 'send'])
    expect(pair.claim()).toMatchObject({ form: 'joint', index: 3 })
    expect(verifyClaim(pair.channel.client.channel, pair.channel.client.terms, pair.claim()!)).toBe(true)
    const releases = pair.effects.flatMap(effect =>
      effect.type === 'send' && effect.message.type === 'close' ? [effect.message.release.index] : [],
    )
    expect(releases).toEqual([3])
    expect(pair.tellClient({ type: 'pay', item: noItem, now: 0 })).toEqual([{ type: 'refuse', reason: 'closing' }])
    expect(pair.tellClient({ type: 'close' })).toEqual([])
    expect(pair.tellClient({ type: 'close_alone', now: 0 })).toEqual([])
  })

  it('signs what the vendor gives back, and no close above what it paid or of somebody else (CC7)', () => {
    const { client, vendor } = testChannel()
    const answer = (index: number, key = vendor.key) => {
      const pair = pairOf().pay(2)
      pair.isCut = true
      pair.tellClient({ type: 'close' })
      const signature = signClose(client.channel, 'joint', index, key)
      return pair.tellClient({ type: 'received', message: { type: 'closed', index, signature } })
    }
    expect(answer(1).at(-1)).toMatchObject({ type: 'claim', claim: { form: 'joint', index: 1 } })
    expect(answer(3)).toEqual([{ type: 'fault', reason: 'bad_close' }])
    expect(answer(2, client.key)).toEqual([{ type: 'fault', reason: 'bad_close' }])
  })

  it('signs no joint close that it has not asked for (CC5)', () => {
    const pair = pairOf().pay(2)
    const { channel, key } = pair.channel.vendor
    const message = { type: 'closed', index: 1, signature: signClose(channel, 'joint', 1, key) } as const
    expect(pair.tellClient({ type: 'received', message })).toEqual([])
  })

  it('closes alone before expiry, and not after (CC8)', () => {
    const pair = pairOf().pay(2)
    expect(pair.tellClient({ type: 'pay', item: noItem, now: testExpiry - 9_000 })).toEqual([
      { type: 'refuse', reason: 'expired' },
    ])
    pair.tellClient({ type: 'close_alone', now: testExpiry - 9_000 })
    expect(pair.claim()).toMatchObject({ form: 'client', index: 2 })
    const late = pairOf().pay(2)
    expect(late.tellClient({ type: 'close_alone', now: testExpiry })).toEqual([{ type: 'refuse', reason: 'expired' }])
  })
})

describe('a vendor', () => {
  const payments = (count: number, options: Parameters<typeof testChannel>[0] = {}) => {
    const pair = pairOf({ ...options, ahead: 64 })
    pair.pay(count)
    const made = [...pair.clientStored]
    const fresh = pairOf({ ...options, ahead: 64 })
    return { pair: fresh, made }
  }
  const take = (pair: Pair, ...list: ChannelPayment[]): VendorEffect[] =>
    pair.tellVendor({ type: 'payments', payments: list, now: 0 })
  const refusals = (effects: readonly VendorEffect[]): string[] =>
    effects.flatMap(effect =>
      effect.type === 'send' && effect.message.type === 'refused' ? [effect.message.reason] : [],
    )

  it('takes one payment 0, and no other (CV1)', () => {
    const channel = testChannel()
    const { client } = channel
    const start = startPayment(client).payment
    const greet = (changes: Partial<ChannelPayment>, pair = new Pair(testChannel())): string[] =>
      refusals(
        pair.tellVendor({
          type: 'hello',
          message: { type: 'hello', channel: client.channel, start: { ...start, ...changes }, made: 0, served: 0 },
        }),
      )
    expect(greet({})).toEqual([])
    expect(greet({ amount: 5n })).toEqual(['bad_amount'])
    expect(greet({ word: client.word(1) })).toEqual(['bad_word'])
    expect(greet({ signature: new Uint8Array(64) })).toEqual(['bad_signature'])
    expect(greet({ commitment: new Uint8Array(0) })).toEqual(['bad_lock'])
    const other = forged(channel, start, { item: 'ab'.repeat(32) })
    const caught = pairOf()
    expect(greet(other, caught)).toEqual(['conflict'])
    const again = { type: 'hello', channel: client.channel, start: other, made: 0, served: 0 } as const
    expect(types(caught.tellVendor({ type: 'hello', message: again }))).toEqual(['send'])
    expect(greet({ item: other.item }, pairOf())).toEqual(['bad_signature'])
    const message = {
      type: 'hello',
      channel: noItem,
      start: { ...start, channel: noItem },
      made: 0,
      served: 0,
    } as const
    expect(refusals(pairOf().tellVendor({ type: 'hello', message }))).toEqual(['wrong_channel'])
    expect(refusals(take(new Pair(testChannel()), start))).toEqual(['unknown_channel'])
  })

  it('refuses a payment whose anchor in the terms is another: no claim above it would hold (CV2)', () => {
    const honest = testChannel({ suite: 'xor', paymentsMax: 1_030 })
    const anchors = [honest.vendor.terms.anchors[0]!, new Uint8Array(32)]
    const vendor = { ...honest.vendor, terms: { ...honest.vendor.terms, anchors } }
    const pair = new Pair({ ...honest, vendor }).connect().pay(1_024)
    expect(pair.faults()).toEqual(['bad_word'])
    expect(pair.vendor.last?.index).toBe(1_023)
    expect(pairOf({ suite: 'xor', paymentsMax: 1_030 }).pay(1_025).vendor.last?.index).toBe(1_025)
  })

  it('refuses what is out of order, of another amount, word, channel or signature, and changes nothing by it (CV2)', () => {
    const { pair, made } = payments(3)
    const good = made[1]!
    const cases: [ChannelPayment, string][] = [
      [made[2]!, 'out_of_order'],
      [{ ...good, amount: 6n }, 'bad_amount'],
      [{ ...good, word: made[2]!.word }, 'bad_word'],
      [{ ...good, channel: '0'.repeat(64) }, 'wrong_channel'],
      [{ ...good, item: 'cd'.repeat(32) }, 'bad_signature'],
      [{ ...good, signature: made[2]!.signature }, 'bad_signature'],
    ]
    for (const [payment, reason] of cases) {
      const before = pair.vendor
      expect(refusals(take(pair, payment))).toEqual([reason])
      expect(pair.vendor).toEqual(before)
    }
    expect(refusals(take(pair, good))).toEqual([])
    const full = pairOf({ paymentsMax: 2 }).pay(3)
    expect(full.vendor.last?.index).toBe(2)
    expect(full.effects.at(-1)).toEqual({ type: 'refuse', reason: 'all_paid' })
    expect(refusals(take(full, { ...full.vendor.last!, index: 3, amount: 15n }))).toEqual(['too_many'])
  })

  it('takes what is good however it falls into turns with what is refused (CV2)', async () => {
    const { made } = payments(6, { suite: 'xor' })
    const other = pairOf({ suite: 'xor', seed: 'another channel' }).pay(2).clientStored[2]!
    const offered = fc.oneof(
      fc.integer({ min: 1, max: 6 }).map(index => made[index]!),
      fc.constantFrom(other, { ...made[3]!, amount: 6n }, { ...made[2]!, signature: made[3]!.signature }),
    )
    await fc.assert(
      fc.property(fc.array(offered, { maxLength: 12 }), fc.array(fc.nat(11)), (list, cuts) => {
        const [together, apart] = [pairOf({ suite: 'xor' }), pairOf({ suite: 'xor' })]
        const ends = [...new Set(cuts), list.length].filter(end => end <= list.length).sort((a, b) => a - b)
        for (const [at, end] of ends.entries()) take(together, ...list.slice(ends[at - 1] ?? 0, end))
        const refusedApart = list.flatMap(payment => refusals(take(apart, payment)))
        expect(together.vendor).toEqual(apart.vendor)
        expect(together.effects.flatMap(effect => refusals([effect as VendorEffect]))).toEqual(refusedApart)
      }),
      { numRuns: 25, examples: [[[other, made[1]!], []]] },
    )
  })

  it('serves nothing for payment 0 when it comes again (CV3)', () => {
    const { pair, made } = payments(1)
    expect(take(pair, made[0]!)).toEqual([])
  })

  it('answers a payment that comes again, and takes two of one index for evidence (CV3)', () => {
    const { pair, made } = payments(3)
    take(pair, made[1]!, made[2]!)
    expect(types(take(pair, made[2]!))).toEqual(['serve'])
    expect(pair.vendor.last?.index).toBe(2)
    const effects = take(pair, forged(pair.channel, made[1]!, { item: 'ef'.repeat(32) }))
    expect(types(effects)).toEqual(['persist', 'misconduct', 'claim', 'send'])
    expect(refusals(effects)).toEqual(['conflict'])
    const misconduct = effects.find(effect => effect.type === 'misconduct')!.misconduct
    expect(verifyMisconduct(pair.channel.vendor.terms, misconduct)).toBe(true)
    expect(encodeMisconduct(decodeMisconduct(encodeMisconduct(misconduct)))).toEqual(encodeMisconduct(misconduct))
    expect(verifyMisconduct(pair.channel.vendor.terms, { ...misconduct, second: misconduct.first })).toBe(false)
    expect(pair.claim()).toMatchObject({ form: 'vendor', index: 2 })
    expect(refusals(take(pair, made[3]!))).toEqual(['closed'])
  })

  it('serves only the last unit again, and once in a turn, however many payments are repeated (CV3)', () => {
    const { pair, made } = payments(2)
    take(pair, made[1]!, made[2]!)
    expect(take(pair, made[1]!, made[2]!, made[2]!)).toEqual([{ type: 'serve', index: 2, item: noItem }])
  })

  it('goes on after another payment under a known index that the client has not signed (CV3)', () => {
    const { pair, made } = payments(2)
    const effects = take(pair, made[1]!, { ...made[1]!, item: 'ef'.repeat(32) }, made[2]!)
    expect([refusals(effects), pair.vendor.phase, pair.vendor.served]).toEqual([['out_of_order'], 'open', 2])
  })

  it('answers a close again whose answer was lost (CV7)', () => {
    const pair = pairOf().pay(2)
    pair.isCut = true
    const { message } = pair.tellClient({ type: 'close' }).find(effect => effect.type === 'send')!
    pair.tellVendor(message as Extract<ClientMessage, { type: 'close' }>)
    expect([pair.vendor.phase, pair.client.phase]).toEqual(['closed', 'closing'])
    expect(pair.connect().client.phase).toBe('closed')
  })

  it('delivers nothing again to a client that it has caught, and keeps a claim that it has (CV3, CV4)', () => {
    const pair = pairOf().pay(2)
    pair.tellClient({ type: 'close' })
    const { channel, clientStored } = pair
    const hello = { type: 'hello', channel: channel.vendor.channel, made: 2, served: 0 } as const
    const greet = (start: ChannelPayment) => types(pair.tellVendor({ type: 'hello', message: { ...hello, start } }))
    expect(greet(forged(channel, clientStored[0]!, { item: hello.channel }))).toEqual(['persist', 'misconduct', 'send'])
    expect(pair.vendor.claim).toMatchObject({ form: 'joint', index: 2 })
    expect(greet(clientStored[0]!)).toEqual(['send'])
  })

  it('has no evidence in what is of another channel, not signed, or no pair of neighbours (CV3, CV6)', () => {
    const { pair, made } = payments(3)
    const [, one, two, three] = made as [ChannelPayment, ChannelPayment, ChannelPayment, ChannelPayment]
    const { channel } = pair
    const proves = (
      kind: MisconductKind,
      first: ChannelPayment,
      second: ChannelPayment,
      { terms } = channel.vendor,
    ): boolean => verifyMisconduct(terms, { kind, first, second })
    const elsewhere = pairOf({ seed: 'another channel' }).pay().clientStored[1]!
    for (const other of [elsewhere, { ...one, item: one.channel }]) {
      expect(proves('conflicting_payments', one, other)).toBe(false)
      expect(proves('conflicting_payments', other, one)).toBe(false)
    }
    expect(proves('conflicting_payments', one, two)).toBe(false)
    expect(proves('bad_lock', one, three)).toBe(false)
    expect(proves('bad_lock', two, one)).toBe(false)
    // payment 0 must have no lock
    expect(proves('bad_lock', forged(channel, made[0]!, { lock: one.lock }), one)).toBe(true)
    const xor = payments(1, { suite: 'xor' })
    const short = forged(xor.pair.channel, xor.made[1]!, { lock: new Uint8Array(3) })
    expect(proves('bad_lock', xor.made[0]!, short, xor.pair.channel.vendor)).toBe(false)
  })

  it('takes for evidence no payment that is not another payment 0 of this channel (CV1, CV3)', () => {
    const { pair, made } = payments(2)
    const other = startPayment(testChannel({ seed: 'another channel' }).client).payment
    const { channel } = pair.channel.vendor
    const said = (start: ChannelPayment) =>
      pair.tellVendor({ type: 'hello', message: { type: 'hello', channel, start, made: 0, served: 0 } })
    expect(refusals(said(other))).toEqual(['wrong_channel'])
    expect(refusals(said(made[1]!))).toEqual(['out_of_order'])
    expect(pair.vendor.phase).toBe('open')
    const { misconduct } = said(forged(pair.channel, made[0]!, { item: channel })).find(
      effect => effect.type === 'misconduct',
    )!
    expect(verifyMisconduct(pair.channel.vendor.terms, misconduct)).toBe(true)
  })

  it('serves only what is on the disk (CV4)', () => {
    const { pair, made } = payments(3)
    expect(types(take(pair, made[1]!))).toEqual(['persist', 'serve'])
    expect(types(take(pair, made[2]!, made[3]!))).toEqual(['persist', 'serve', 'serve'])
  })

  it('refuses a bad lock before it serves, with evidence, and claims what came before (CV5, CV6)', () => {
    const { pair, made } = payments(4)
    take(pair, made[1]!, made[2]!)
    const bad = forged(pair.channel, made[3]!, { lock: made[2]!.lock })
    const effects = take(pair, bad)
    expect(types(effects)).toEqual(['persist', 'misconduct', 'claim', 'send'])
    expect(refusals(effects)).toEqual(['bad_lock'])
    const misconduct = effects.find(effect => effect.type === 'misconduct')!.misconduct
    expect([misconduct.kind, misconduct.second.index]).toEqual(['bad_lock', 3])
    expect(verifyMisconduct(pair.channel.vendor.terms, misconduct)).toBe(true)
    expect(verifyMisconduct(pair.channel.vendor.terms, { ...misconduct, first: made[2]!, second: made[3]! })).toBe(
      false,
    )
    expect(pair.claim()).toMatchObject({ form: 'vendor', index: 2 })
    expect(checkClaim(pair.channel.vendor.terms, 2, made[2]!.word)).toBe(true)
    const short = payments(2)
    expect(refusals(take(short.pair, forged(short.pair.channel, short.made[1]!, { lock: new Uint8Array(3) })))).toEqual(
      ['bad_lock'],
    )
  })

  it('checks locks that arrive together at once, and still before it serves (CV5, CV6)', () => {
    const { pair, made } = payments(16)
    const together = vi.spyOn(pair.channel.vendor.verifier, 'verifyLocks')
    take(pair, ...made.slice(1, 9))
    expect([pair.vendor.checked, pair.vendor.served, together.mock.calls.length]).toEqual([8, 8, 1])
    const bad = forged(pair.channel, made[16]!, { lock: made[2]!.lock })
    expect(refusals(take(pair, ...made.slice(9, 16), bad))).toEqual(['bad_lock'])
    expect([pair.vendor.checked, pair.vendor.served]).toEqual([15, 8])
  })

  it('exposes at most the receipts of a batch, and no money, where locks wait (CV5)', () => {
    const { pair, made } = payments(12, { lockBatch: 4 })
    const bad = forged(pair.channel, made[6]!, { lock: made[2]!.lock })
    expect(types(take(pair, made[1]!))).toEqual(['persist', 'serve', 'locks_wait'])
    take(pair, made[2]!, made[3]!, made[4]!)
    expect([pair.vendor.checked, pair.vendor.served]).toEqual([4, 4])
    take(pair, made[5]!, bad)
    expect([pair.vendor.checked, pair.vendor.served]).toEqual([4, 6])
    const effects = pair.tellVendor({ type: 'locks_due' })
    expect(refusals(effects)).toEqual(['bad_lock'])
    // all six units were delivered, and all six are claimed
    expect(pair.claim()).toMatchObject({ form: 'vendor', index: 6 })
    expect(checkClaim(pair.channel.vendor.terms, 6, bad.word)).toBe(true)
    expect(pair.vendor.checked).toBe(5)
  })

  it('checks the locks that wait before it ends a channel, whatever ends it (CV5, CV8, CV9)', () => {
    const ends = [
      { type: 'end' },
      { type: 'payments', payments: payments(4).made.slice(4), now: testExpiry },
      { type: 'ledger', state: 'closing', index: 1 },
      { type: 'ledger', state: 'closing', index: 3 },
    ] as const
    for (const end of ends) {
      const { pair, made } = payments(4, { lockBatch: 8 })
      take(pair, made[1]!, made[2]!, forged(pair.channel, made[3]!, { lock: made[2]!.lock }))
      const effects = pair.tellVendor(end)
      expect(effects.find(effect => effect.type === 'misconduct')?.misconduct).toMatchObject({ second: { index: 3 } })
      expect(pair.claim()).toMatchObject({ form: 'vendor', index: 3 })
      expect(pair.vendor).toMatchObject({ phase: 'stopped', checked: 2 })
      const good = payments(4, { lockBatch: 8 })
      take(good.pair, good.made[1]!, good.made[2]!)
      good.pair.tellVendor(end)
      expect(good.pair.vendor).toMatchObject({ phase: 'closed', checked: 2 })
    }
  })

  it('drops of a turn what comes from the bad lock on: it was not served (CV5, CV6)', () => {
    const { pair, made } = payments(6, { lockBatch: 4 })
    const bad = forged(pair.channel, made[3]!, { lock: made[2]!.lock })
    take(pair, made[1]!, made[2]!, bad)
    expect(pair.vendor.served).toBe(3)
    const { pair: other } = payments(6, { lockBatch: 3 })
    take(other, made[1]!, made[2]!, bad)
    expect(other.vendor.served).toBe(0)
    expect(other.claim()).toMatchObject({ form: 'vendor', index: 2 })
  })

  it('signs a joint close if the release opens every lock, and repeats it; else it claims alone (CV7)', () => {
    const { pair, made } = payments(3, { lockBatch: 64 })
    take(pair, made[1]!, made[2]!, made[3]!)
    const { client } = pair.channel
    const signature = client.lockKey.sign(lockedMessage(made[3]!)).signature
    const release = { channel: client.channel, index: 3, signature }
    const joint = signClose(client.channel, 'joint', 3, client.key)
    const effects = pair.tellVendor({ type: 'close', release, signature: joint })
    expect(types(effects)).toEqual(['persist', 'send', 'claim'])
    expect(pair.claim()).toMatchObject({ form: 'joint', index: 3 })
    expect(types(pair.tellVendor({ type: 'close', release, signature: joint }))).toEqual(['send'])
    const suite = lockSuite('schnorr')
    const links = made.slice(1, 4).map(linkOf)
    expect(openChain(suite, pair.channel.vendor.verifier, linkOf(made[0]!), links, signature, true)).toHaveLength(4)

    for (const [index, wrong] of [
      [3, signature.with(0, signature[0]! ^ 1)],
      [2, client.lockKey.sign(lockedMessage(made[2]!)).signature],
      // the true release, for a close that pays less
      [2, signature],
    ] as const) {
      const { pair: other } = payments(3)
      take(other, made[1]!, made[2]!, made[3]!)
      const bad = { channel: client.channel, index, signature: wrong }
      const answer = { release: bad, signature: signClose(client.channel, 'joint', index, client.key) }
      expect(refusals(other.tellVendor({ type: 'close', ...answer }))).toEqual(['bad_release'])
      expect(other.claim()).toMatchObject({ form: 'vendor', index: 3 })
    }
  })

  it('signs no close of another channel, above what it holds, unsigned, or after its end (CV7)', () => {
    const pair = pairOf().pay(2)
    const { channel, key } = pair.channel.client
    const release = { channel, index: 2, signature: pair.client.last.secret.signature }
    const close = (changes: Partial<Release>, signer = key, at = pair): string[] => {
      const signature = signClose(channel, 'joint', changes.index ?? 2, signer)
      return refusals(at.tellVendor({ type: 'close', release: { ...release, ...changes }, signature }))
    }
    expect(close({ channel: noItem })).toEqual(['wrong_channel'])
    expect(close({ index: 0 }, key, new Pair(testChannel()))).toEqual(['wrong_channel'])
    expect(close({ index: 3 })).toEqual(['out_of_order'])
    expect(close({}, pair.channel.vendor.key)).toEqual(['bad_signature'])
    expect(pair.vendor.phase).toBe('open')
    pair.tellVendor({ type: 'end' })
    expect(close({})).toEqual(['closed'])
  })

  it('claims what it holds shortly before expiry, and takes nothing more (CV8)', () => {
    const { pair, made } = payments(3)
    take(pair, made[1]!, made[2]!)
    const late = pair.tellVendor({ type: 'payments', payments: [made[3]!], now: testExpiry - 9_000 })
    expect(types(late)).toEqual(['persist', 'claim', 'send'])
    expect(pair.claim()).toMatchObject({ form: 'vendor', index: 2 })
  })

  it('claims nothing of a channel without payments (CV8)', () => {
    expect(types(pairOf().tellVendor({ type: 'end' }))).toEqual(['persist'])
  })

  it('claims what it holds when it wants to end, once (CV8)', () => {
    const { pair, made } = payments(3)
    take(pair, made[1]!, made[2]!)
    expect(types(pair.tellVendor({ type: 'end' }))).toEqual(['persist', 'claim'])
    expect(pair.claim()).toMatchObject({ form: 'vendor', index: 2 })
    expect(pair.tellVendor({ type: 'end' })).toEqual([])
    expect(pair.tellVendor({ type: 'locks_due' })).toEqual([])
    expect(types(new Pair(testChannel()).tellVendor({ type: 'end' }))).toEqual(['persist'])
  })

  it('takes no more once the ledger closes the channel, and claims what it holds (CV9)', () => {
    const closing = (index: number) => {
      const { pair, made } = payments(3)
      take(pair, made[1]!, made[2]!)
      expect(pair.tellVendor({ type: 'ledger', state: 'open', index: 0 })).toEqual([])
      const effects = pair.tellVendor({ type: 'ledger', state: 'closing', index })
      expect(refusals(take(pair, made[3]!))).toEqual(['closed'])
      return types(effects)
    }
    for (const index of [1, 2, 3]) expect(closing(index)).toEqual(['persist', 'claim'])
  })
})

it('a message of the other side, or a refusal without a known reason, is malformed', () => {
  expect(() => decodeClientMessage(Uint8Array.of(4))).toThrow('no message here has the tag 4')
  expect(() => decodeVendorMessage(Uint8Array.of(1, 0, 0, 0, 0))).toThrow('no message here has the tag 1')
  expect(() => decodeVendorMessage(Uint8Array.of(6, 0, 0, 0, 0, 99))).toThrow('without a known reason')
})

describe('both together', () => {
  it('lose at most one unit, whatever is cut and whoever crashes, and end at the same index', async () => {
    const steps = fc.array(fc.constantFrom('pay', 'cut', 'connect', 'client_crash', 'vendor_crash', 'lose_answer'), {
      minLength: 5,
      maxLength: 60,
    })
    await fc.assert(
      fc.property(steps, fc.constantFrom(1, 8), (script, lockBatch) => {
        const pair = pairOf({ suite: 'xor', lockBatch, paymentsMax: 70 })
        const { client: context, vendor } = pair.channel
        for (const step of script) {
          if (step === 'pay') pair.pay()
          if (step === 'cut') pair.isCut = true
          if (step === 'connect') pair.connect()
          if (step === 'client_crash') {
            // `served` was stored with the last payment, so it may be one behind
            const served = Math.max(0, Math.min(pair.client.served, pair.client.made - 1))
            pair.client = resumedClient(
              context,
              pair.clientStored[0]!,
              pair.clientStored.at(-1)!,
              served,
              pair.client.phase,
            )
            pair.isCut = true
          }
          if (step === 'vendor_crash') {
            const last = vendor.paymentAt(pair.channel.stored.size - 1)
            pair.vendor = { ...newVendor, last, served: last?.index ?? 0, checked: pair.vendor.checked }
            pair.isCut = true
          }
          if (step === 'lose_answer') {
            pair.isCut = true
            pair.pay()
          }
          const paid = pair.vendor.last?.index ?? 0
          expect(pair.client.made - pair.client.served).toBeLessThanOrEqual(1)
          expect(paid).toBeGreaterThanOrEqual(pair.client.served)
          expect(pair.client.made - paid).toBeLessThanOrEqual(1)
        }
        pair.connect()
        pair.tellClient({ type: 'close' })
        expect(pair.faults()).toEqual([])
        expect(pair.claim()).toMatchObject({ form: 'joint', index: pair.client.made })
        expect(pair.clientStored.map(({ index }) => index)).toEqual(pair.clientStored.map((_, index) => index))
      }),
      { numRuns: 40 },
    )
  })
})
