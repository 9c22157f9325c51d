import { describe, expect, it } from 'vitest'
import type { SignedRecord } from '../../proto/records.ts'
import { alter, issue, keyOf, spend, startTime, World } from '../testing/ledger-state.ts'
import { MapDraft } from '../testing/map-draft.ts'
import { blockLimits, executeBlock } from './execute.ts'
import { PreExecution } from './pre-execution.ts'

function start() {
  const world = new World()
  const { signed, tokens } = world.publication(20, 'alice')
  world.run(signed)
  return { world, tokens }
}

/** Returns the next block's height and time, if the ledger decided nothing for so long before it. */
const next = (world: World, standStillMs = 0) => ({
  height: world.height + 1,
  time: world.time + 1000 + standStillMs,
})

/** Returns the checks that each record is expected to need, and those that nobody has made yet. */
function expected(
  world: World,
  records: readonly SignedRecord[],
  standStillMs = 0,
): { checks: number; open: number }[] {
  const at = next(world, standStillMs)
  const preExecution = new PreExecution(new MapDraft(world.draft), at, at.time - world.time - blockLimits.quietMs)
  return records.map(record => {
    const { checks, open } = preExecution.costOf(record)
    return { checks, open: open.length }
  })
}

/** Returns whether the block is valid if it may cost at most this many checks. */
function isWithin(world: World, records: readonly SignedRecord[], checks: number, standStillMs = 0): boolean {
  const limits = { ...blockLimits, checks }
  const result = executeBlock(new MapDraft(world.draft), next(world, standStillMs), world.time, records, limits)
  return !('invalid' in result)
}

describe('the checks that a block costs', () => {
  it('are none for tokens that are as published and unspent', () => {
    const { world, tokens } = start()
    const block = world.block('alice', [spend('alice', tokens.slice(0, 5)), spend('alice', tokens.slice(5, 8))])
    expect(expected(world, [block])).toEqual([{ checks: 0, open: 0 }])
    expect(isWithin(world, [block], 0)).toBe(true)
  })

  const cases: Record<string, (at: ReturnType<typeof start>) => { records: SignedRecord[]; checks: number }> = {
    'altered tokens': ({ world, tokens }) => ({
      records: [world.block('alice', [spend('alice', tokens.slice(0, 3).map(alter)), spend('alice', [tokens[4]!])])],
      checks: 3 + 1,
    }),
    'tokens that were never published': ({ world, tokens }) => ({
      records: [
        world.block('alice', [spend('alice', issue({ ...tokens[0]!.group, publication: 9 }, 4, keyOf('bank')))]),
      ],
      checks: 4 + 1,
    }),
    'tokens that the same block publishes': ({ world }) => {
      const [first, second] = [world.publication(3, 'alice'), world.publication(3, 'alice')]
      const payment = spend('alice', [...first.tokens, ...second.tokens.slice(1), alter(second.tokens[0]!)])
      return { records: [first.signed, second.signed, world.block('alice', [payment])], checks: 1 + 1 }
    },
    'a return beside a block with the tokens of somebody else': ({ world, tokens }) => ({
      records: [world.return('alice', [tokens[0]!]), world.block('bob', [spend('alice', [tokens[1]!])])],
      checks: 1,
    }),
    'tokens that were returned in the same block': ({ world, tokens }) => ({
      records: [world.return('alice', tokens.slice(0, 3)), world.block('alice', [spend('alice', tokens.slice(0, 3))])],
      checks: 1 + 3 + 1,
    }),
    'a return': ({ world, tokens }) => ({ records: [world.return('alice', tokens.slice(0, 3))], checks: 1 }),
    'tokens that another record of the block spends': ({ world, tokens }) => ({
      records: [
        world.block('alice', [spend('alice', tokens.slice(0, 4))]),
        world.block(
          'alice',
          tokens.slice(0, 4).map(token => spend('alice', [token], 'another item')),
        ),
      ],
      // for the second payment of each token and for the first
      checks: 4 + 4,
    }),
    'tokens that were spent before': ({ world, tokens }) => {
      world.run(world.block('alice', [spend('alice', tokens.slice(0, 3))]))
      return { records: [world.block('alice', [spend('alice', tokens.slice(0, 3), 'another item')])], checks: 3 + 1 }
    },
    'spent tokens beside a refused publication of the same tokens': ({ world, tokens }) => {
      world.run(world.block('alice', [spend('alice', tokens.slice(0, 3))]))
      const again = world.publication(20, 'alice', { number: 1 }).signed
      return {
        records: [again, world.block('alice', [spend('alice', tokens.slice(0, 3), 'another item')])],
        checks: 3 + 1,
      }
    },
    'a payment that was decided in part': ({ world, tokens }) => {
      const released = spend('alice', [tokens[0]!])
      world.run(world.block('alice', [spend('alice', [alter(tokens[1]!)]), released]))
      return { records: [world.block('alice', [released])], checks: 1 }
    },
  }
  for (const [name, prepare] of Object.entries(cases))
    it(`are foretold for ${name}, and the same whether or not they were made before (E2)`, () => {
      const at = start()
      const { records, checks } = prepare(at)
      const before = expected(at.world, records)
      expect(before.reduce((sum, cost) => sum + cost.checks, 0)).toBe(checks)
      for (let round = 0; round < 2; round++) {
        expect(isWithin(at.world, records, checks)).toBe(true)
        expect(isWithin(at.world, records, checks - 1)).toBe(false)
      }
      const after = expected(at.world, records)
      expect(after.map(cost => cost.checks)).toEqual(before.map(cost => cost.checks))
      expect(after.every(({ open }) => open === 0)).toBe(true)
    })

  it('are none for tokens that a forged return names, once its signature was checked', () => {
    const { world, tokens } = start()
    const forged = world.return('alice', tokens, { signature: new Uint8Array(64) })
    const records = [forged, world.block('alice', [spend('alice', tokens)])]
    expect(isWithin(world, records, 1)).toBe(true)
    expect(expected(world, records).map(({ checks }) => checks)).toEqual([1, 0])
  })

  it('are foretold for spent tokens that expire while the ledger stands still', () => {
    const { world, tokens } = start()
    world.run(world.block('alice', [spend('alice', tokens.slice(0, 3))]))
    const again = [world.block('alice', [spend('alice', tokens.slice(0, 3), 'another item')])]
    const standStillMs = 3 * 3_600_000
    expect(expected(world, again, standStillMs)).toMatchObject([{ checks: 3 + 1 }])
    expect(isWithin(world, again, 3 + 1, standStillMs)).toBe(true)
    expect(isWithin(world, again, 3, standStillMs)).toBe(false)
  })

  it('can be made ahead for records of channels, in one step each', () => {
    const { world } = start()
    const channel = world.channel()
    const open = world.open(channel)
    expect(expected(world, [open])).toEqual([{ checks: 3, open: 1 }])
    world.run(open)
    const claim = { form: 'vendor', index: 1, value: new Uint8Array(32), vendor: new Uint8Array(64) } as const
    const close = world.close(channel.channel, claim)
    const { checks, open: made } = new PreExecution(new MapDraft(world.draft), next(world), 0).costOf(close)
    expect([checks, made.length]).toEqual([8, 1])
    for (const check of made) check()
    expect(expected(world, [open, close])).toEqual([
      { checks: 3, open: 0 },
      { checks: 8, open: 0 },
    ])
  })

  it('can be made ahead', () => {
    const { world, tokens } = start()
    const block = world.block('alice', [spend('alice', tokens.map(alter), 'an item', startTime)])
    const { open } = new PreExecution(new MapDraft(world.draft), next(world), 0).costOf(block)
    expect(open).toHaveLength(21)
    for (const check of open) check()
    expect(expected(world, [block])).toEqual([{ checks: 21, open: 0 }])
  })

  it('include the holder’s signature for tokens that have expired', () => {
    const { world, tokens } = start()
    world.time = tokens[0]!.group.expiry
    const block = world.block('alice', [spend('alice', tokens)])
    expect(expected(world, [block])).toEqual([{ checks: 1, open: 1 }])
    expect(isWithin(world, [block], 0)).toBe(false)
  })

  it('are none for a record whose signer is not admitted yet', () => {
    const { world, tokens } = start()
    const block = world.block('alice', [spend('alice', tokens.map(alter))], {}, 'newcomer')
    expect(expected(world, [block])).toEqual([{ checks: 0, open: 0 }])
  })
})

it('counts more buffers for a record whose tokens are scattered over segments', () => {
  const world = new World()
  const { signed, tokens } = world.publication(300, 'alice')
  world.run(signed)
  const preExecution = new PreExecution(new MapDraft(world.draft), { height: 2, time: signed.record.issuedAt }, 0)
  preExecution.costOf(world.block('alice', [spend('alice', [tokens[0]!, tokens[1]!, tokens[128]!, tokens[256]!])]))
  expect(preExecution.buffersMost).toBe(1 + 2 * 3)
})
