// The rules of channels (C1 to C13), each at its boundary.
import { describe, expect, it } from 'vitest'
import { signChannel } from '../../proto/channel/terms.ts'
import type { SignedRecord } from '../../proto/records.ts'
import { settleClaim, type TestChannel } from '../../proto/testing/channel.ts'
import type { ChannelStatus } from '../../proto/verdict.ts'
import { certificateOf, keyOf, network, startTime, World } from '../testing/ledger-state.ts'
import { MapDraft } from '../testing/map-draft.ts'
import { admission } from './admission.ts'
import { channelOf } from './channels.ts'
import { blockLimits, executeBlock } from './execute.ts'
import { checkForm } from './form.ts'
import { statePrefixes } from './rows.ts'

/** Runs a record alone in a block with this time; returns the result. */
function run(world: World, signed: SignedRecord, time = world.time + 1000): ChannelStatus | string {
  const [verdict] = world.passTo(time).run(signed).records
  expect(verdict!.channel === undefined).toBe(verdict!.refusal !== undefined)
  return verdict!.channel ?? verdict!.refusal!
}

function opened(parts: Parameters<World['channel']>[0] = {}): { world: World; channel: TestChannel } {
  const world = new World()
  const channel = world.channel(parts)
  expect(run(world, world.open(channel))).toMatchObject({ state: 'open' })
  return { world, channel }
}

const settled = (index: number, by: string, more: Partial<ChannelStatus> = {}) => ({
  state: 'settled',
  index,
  by,
  paid: 3n * BigInt(index),
  returned: 3n * BigInt(10 - index),
  windowEnd: 0,
  contestedAt: undefined,
  ...more,
})

describe('an opening', () => {
  it('is certified with the channel’s name, carried by a bank or an auditor', () => {
    for (const carrier of ['bank', 'other-bank', 'auditor']) {
      const world = new World()
      const channel = world.channel()
      const status = run(world, world.open(channel, carrier))
      const { expiry, windowMs } = channel.terms
      expect(status).toEqual({
        channel: channel.channel,
        state: 'open',
        index: 0,
        by: 'none',
        paid: 0n,
        returned: 0n,
        windowEnd: expiry + windowMs,
        contestedAt: undefined,
      })
      expect(channelOf(world.draft, channel.channel)).toEqual({ terms: channel.terms, status })
    }
    const world = new World()
    const signed = world.sign('authority', { kind: 'channelOpen', nonce: 0, ...world.channel() } as never)
    expect(run(world, signed)).toBe('wrong_role')
  })

  it('C3: names a bank that is alive', () => {
    const world = new World()
    expect(run(world, world.open(world.channel({ bank: certificateOf('nobody').fingerprint })))).toBe('unknown_signer')
    expect(run(world, world.open(world.channel({}, 'auditor')))).toBe('wrong_role')
    world.run(world.revocation(certificateOf('other-bank').fingerprint))
    const late = world.channel({ openBy: world.time }, 'other-bank')
    expect(run(world, world.open(late))).toBe('too_late')
    expect(run(world, world.open(world.channel({}, 'other-bank'), 'bank'))).toBe('certificate_dead')
    expect(run(world, world.open(world.channel({}, 'bank')))).toMatchObject({ state: 'open' })
  })

  it('C2: is decided up to openBy, its last millisecond included', () => {
    for (const [late, outcome] of [
      [0, { state: 'open' }],
      [1, 'too_late'],
    ] as const) {
      const world = new World()
      const channel = world.channel()
      const came = run(world, world.open(channel), channel.terms.openBy + late)
      if (typeof outcome === 'string') expect(came).toBe(outcome)
      else expect(came).toMatchObject(outcome)
    }
  })

  it('C1: counts once, whoever carries it again, and settled ones do not come back', () => {
    const { world, channel } = opened()
    expect(run(world, world.open(channel, 'auditor'))).toBe('already_known')
    run(world, world.close(channel.channel, channel.joint(1)))
    expect(run(world, world.open(channel, 'other-auditor'))).toBe('already_known')
    // this reason comes before all others
    const late = world.open(channel, 'other-auditor')
    expect(run(world, late, channel.terms.openBy + 1)).toBe('already_known')
    world.passTo(startTime + 9_000)
    const two = [world.open(world.channel(), 'bank'), world.open(world.channel(), 'auditor')]
    expect(world.run(...two).records.map(({ channel: of }) => of?.state)).toEqual(['open', 'open'])
  })

  it('C4: holds by three signatures', () => {
    const world = new World()
    for (const party of ['client', 'vendor', 'bank'] as const) {
      const channel = world.channel()
      const signature = signChannel(channel.channel, party, keyOf('mallory'))
      const forged = { ...channel, signatures: { ...channel.signatures, [party]: signature } }
      expect(run(world, world.open(forged))).toBe('bad_signature')
      expect(run(world, world.open(channel))).toMatchObject({ state: 'open' })
    }
  })

  it('has terms within their limits, or is no record', () => {
    const world = new World()
    const form = (parts: Parameters<World['channel']>[0]) => () => checkForm(world.open(world.channel(parts)), network)
    expect(form({})).not.toThrow()
    expect(form({ unit: 0n })).toThrow(expect.objectContaining({ code: 'channel_terms' }))
    expect(form({ windowMs: 1 })).toThrow(expect.objectContaining({ code: 'channel_terms' }))
    expect(form({ network: certificateOf('x').fingerprint })).toThrow(
      expect.objectContaining({ code: 'channel_terms', fields: { field: 'terms.network' } }),
    )
  })
})

describe('a claim', () => {
  it('C5: names a channel that is open', () => {
    const { world, channel } = opened()
    const other = world.channel()
    for (const claim of [other.joint(1), other.byVendor(1), other.byClient(1), settleClaim])
      expect(run(world, world.close(other.channel, claim))).toBe('not_found')
    expect(run(world, world.close(channel.channel, channel.joint(4)))).toMatchObject(settled(4, 'joint'))
    for (const claim of [channel.joint(5), channel.byVendor(5), channel.byClient(5), settleClaim])
      expect(run(world, world.close(channel.channel, claim, 'auditor'))).toBe('already_settled')
    expect(channelOf(world.draft, channel.channel)?.status).toMatchObject(settled(4, 'joint'))
  })

  it('C6, C7: stays within the terms, and is signed by whom it says', () => {
    const { world, channel } = opened()
    const by = (claim: object) => run(world, world.close(channel.channel, claim as typeof settleClaim))
    for (const form of [channel.joint(11), channel.byClient(11), channel.byVendor(11, channel.chain[10])])
      expect(by(form)).toBe('too_many')
    expect(by({ ...channel.joint(3), index: 4 })).toBe('bad_signature')
    expect(by({ ...channel.byVendor(3), index: 4, value: channel.chain[4] })).toBe('bad_signature')
    expect(by({ ...channel.byClient(3), index: 2 })).toBe('bad_signature')
    expect(by({ ...channel.joint(3), vendor: (channel.joint(3) as { client: unknown }).client })).toBe('bad_signature')
    // signatures for one channel are worth nothing in another
    const other = world.channel({ nonce: new Uint8Array(32).fill(1) })
    expect(by(other.joint(3))).toBe('bad_signature')
  })

  it('C8: of both settles at any time, at 0 and at the last payment too', () => {
    for (const index of [0, 10]) {
      const { world, channel } = opened()
      const late = channel.terms.expiry + channel.terms.windowMs + 1
      expect(run(world, world.close(channel.channel, channel.joint(index)), late)).toMatchObject(
        settled(index, 'joint'),
      )
    }
    const { world, channel } = opened()
    run(world, world.close(channel.channel, channel.byClient(2)))
    expect(run(world, world.close(channel.channel, channel.joint(1)))).toMatchObject(settled(1, 'joint'))
  })

  it('C9: of the vendor proves its index, and settles at once, up to the end of the window', () => {
    const { world, channel } = opened()
    const { expiry, windowMs } = channel.terms
    const close = (index: number, value?: Uint8Array) => world.close(channel.channel, channel.byVendor(index, value))
    expect(run(world, close(7, channel.chain[6]))).toBe('bad_proof')
    expect(run(world, close(0))).toBe('bad_proof')
    expect(run(world, close(7), expiry + windowMs)).toMatchObject(settled(7, 'vendor'))
    const late = opened()
    const claim = late.world.close(late.channel.channel, late.channel.byVendor(7))
    expect(run(late.world, claim, expiry + windowMs + 1)).toBe('too_late')
  })

  it('C9: crosses anchors', () => {
    const { world, channel } = opened({ paymentsMax: 3_000, unit: 1n })
    const claim = world.close(channel.channel, channel.byVendor(2_500))
    expect(run(world, claim)).toMatchObject({ index: 2_500, paid: 2_500n, returned: 500n })
  })

  it('C10: of the client counts up to expiry, once, and begins a window', () => {
    const { world, channel } = opened()
    const { expiry, windowMs } = channel.terms
    const first = run(world, world.close(channel.channel, channel.byClient(2)), expiry)
    expect(first).toMatchObject({ state: 'closing', index: 2, by: 'client', windowEnd: expiry + windowMs, paid: 0n })
    const late = opened()
    const close = late.world.close(late.channel.channel, late.channel.byClient(2))
    expect(run(late.world, close, late.channel.terms.expiry + 1)).toBe('too_late')
    const again = opened()
    const by = (index: number) =>
      run(again.world, again.world.close(again.channel.channel, again.channel.byClient(index)))
    expect(by(2)).toMatchObject({ state: 'closing' })
    expect(by(5)).toBe('already_known')
  })

  it('C11: to settle waits for the window’s end: the client’s index counts, or none', () => {
    const { world, channel } = opened()
    const closing = run(world, world.close(channel.channel, channel.byClient(2))) as ChannelStatus
    const settle = () => world.close(channel.channel, settleClaim, 'auditor')
    const early = settle()
    expect(run(world, early, closing.windowEnd)).toBe('too_early')
    // the same bytes always get the same answer (R4); with another nonce it is another record
    expect(admission(world.draft, early, { height: 99, time: closing.windowEnd + 1 })).toHaveProperty('repeat')
    expect(run(world, settle(), closing.windowEnd + 1)).toMatchObject(settled(2, 'client'))
    const silent = opened()
    const { expiry, windowMs } = silent.channel.terms
    const by = () => silent.world.close(silent.channel.channel, settleClaim)
    expect(run(silent.world, by(), expiry + windowMs)).toBe('too_early')
    expect(run(silent.world, by(), expiry + windowMs + 1)).toMatchObject(settled(0, 'expiry'))
  })

  it('C12: a joint close above what the client conceded is no contest', () => {
    const { world, channel } = opened()
    run(world, world.close(channel.channel, channel.byClient(4)))
    expect(run(world, world.close(channel.channel, channel.joint(6)))).toMatchObject(settled(6, 'joint'))
  })

  it('C9, C12: of more than the client conceded contests it; of as much it does not, of less it is refused', () => {
    for (const [index, outcome] of [
      [6, settled(6, 'vendor', { contestedAt: 4 })],
      [4, settled(4, 'vendor')],
      [3, 'claim_low'],
    ] as const) {
      const { world, channel } = opened()
      const closing = run(world, world.close(channel.channel, channel.byClient(4))) as ChannelStatus
      const came = run(world, world.close(channel.channel, channel.byVendor(index), 'auditor'), closing.windowEnd)
      if (typeof outcome === 'string') expect(came).toBe(outcome)
      else expect(came).toEqual({ channel: channel.channel, ...outcome })
      if (typeof outcome === 'string') continue
      expect(channelOf(world.draft, channel.channel)?.status).toEqual(came)
    }
    const { world, channel } = opened()
    const closing = run(world, world.close(channel.channel, channel.byClient(4))) as ChannelStatus
    const late = world.close(channel.channel, channel.byVendor(6), 'auditor')
    expect(run(world, late, closing.windowEnd + 1)).toBe('too_late')
  })
})

describe('an outage of the ledger (E7)', () => {
  const outageMs = 3_600_000
  const { quietMs } = blockLimits

  it('leaves the vendor the rest of its window, however long it lasts', () => {
    const claims = (lateMs: number) => {
      const { world, channel } = opened()
      const { windowEnd } = run(world, world.close(channel.channel, channel.byClient(2))) as ChannelStatus
      world.standStill(outageMs).run()
      const countedMs = outageMs + 1_000 - quietMs
      return run(world, world.close(channel.channel, channel.byVendor(7)), windowEnd + countedMs + lateMs)
    }
    expect(claims(0)).toMatchObject(settled(7, 'vendor', { contestedAt: 2 }))
    expect(claims(1)).toBe('too_late')
  })

  it('leaves both sides the time of a channel that nobody has closed', () => {
    const { world, channel } = opened()
    const { expiry, windowMs } = channel.terms
    world.standStill(outageMs).run()
    expect(run(world, world.close(channel.channel, settleClaim), expiry + windowMs + 1)).toBe('too_early')
    expect(run(world, world.close(channel.channel, channel.byClient(2)), expiry + 1)).toMatchObject({
      state: 'closing',
    })
  })

  it('extends nothing that began after it, and is none while blocks come in time', () => {
    const world = new World()
    world.standStill(outageMs).run()
    const channel = world.channel()
    const { expiry, windowMs } = channel.terms
    run(world, world.open(channel))
    world.standStill(quietMs - 1_000).run()
    const settling = world.close(channel.channel, settleClaim)
    expect(run(world, settling, expiry + windowMs + 1)).toMatchObject(settled(0, 'expiry'))
  })
})

describe('a block', () => {
  it('may open a channel and close it', () => {
    const world = new World()
    const channel = world.channel()
    const { records } = world.run(world.open(channel), world.close(channel.channel, channel.byVendor(10)))
    expect(records.map(({ channel: of }) => of?.state)).toEqual(['open', 'settled'])
    expect(records[1]!.channel).toMatchObject(settled(10, 'vendor'))
  })

  it('costs no more checks of channels than its limit (E2)', () => {
    const world = new World()
    const channels = [world.channel(), world.channel()]
    const records = [
      ...channels.map(channel => world.open(channel)),
      world.close(channels[0]!.channel, channels[0]!.byVendor(1)),
      world.close(channels[1]!.channel, channels[1]!.joint(1)),
    ]
    const attempt = (checks: number) =>
      executeBlock(new MapDraft(world.draft), { height: 1, time: startTime + 1 }, startTime, records, {
        ...blockLimits,
        checks,
      })
    expect(attempt(3 + 3 + 8 + 2)).not.toHaveProperty('invalid')
    expect(attempt(3 + 3 + 8 + 1)).toMatchObject({ invalid: expect.stringContaining('checks') })
  })

  it('refuses without a trace in the channels’ rows', () => {
    const { world, channel } = opened()
    const before = world.draft
    run(world, world.close(channel.channel, settleClaim))
    expect(channelOf(world.draft, channel.channel)).toEqual(channelOf(before, channel.channel))
    const changed = [...world.draft.rows.keys()].map(key => key.charCodeAt(0))
    expect(new Set(changed)).toEqual(new Set([statePrefixes.refused, statePrefixes.budget]))
  })
})
