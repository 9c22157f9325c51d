// Rules E8 and E9: how much one key can add to the ledger, and that its charge covers what stores really grow by.
import { describe, expect, it } from 'vitest'
import { createBlock } from '../../proto/chain.ts'
import { type Digest, zeroDigest } from '../../proto/crypto/hash.ts'
import { limits } from '../../proto/limits.ts'
import type { SignedRecord } from '../../proto/records.ts'
import { recordLeafHash } from '../../proto/verdict.ts'
import { createMemoryDatabase } from '../platform/storage/memory-database.ts'
import { alter, certificateOf, network, spend, startTime, World } from '../testing/ledger-state.ts'
import { finalBlockOperations, heldRecordOperations } from '../validator/replica/chain-store.ts'
import { createStateTree, emptyStateRoot } from '../validator/state/state-tree.ts'
import { budgetPause, budgetSpent } from './budget.ts'

const dayMs = 86_400_000
const spent = { invalid: expect.stringContaining('budget') }

/** Creates a world in which a day's budget is enough for about ten small records. */
const poorWorld = () => new World({ budget: { clientBytesPerDay: 20_000, blockBytes: 0 } })

/** Runs records, each in its own block, until a block is invalid. Returns how many were accepted. */
function flood(world: World, next: () => SignedRecord): number {
  for (let taken = 0; ; taken++) {
    const result = world.runValid(next())
    if (!('invalid' in result)) continue
    expect(result).toEqual(spent)
    return taken
  }
}

/** Creates different records of the bank that are all refused. */
const refusedBy = (world: World) => () => world.close(zeroDigest, { form: 'settle' })

describe('a budget', () => {
  it('once spent makes every block invalid that holds a record of the client, and of nobody else', () => {
    const world = poorWorld()
    expect(flood(world, () => world.publication(1, 'alice').signed)).toBeGreaterThan(5)
    const { signed } = world.publication(1, 'bob', {}, 'other-bank')
    expect(world.attempt(signed, refusedBy(world)())).toEqual(spent)
    expect(world.attempt(signed)).not.toHaveProperty('invalid')
  })

  it('is spent by refused records as by others', () => {
    const world = poorWorld()
    const taken = flood(world, refusedBy(world))
    expect(taken).toBeGreaterThan(5)
    expect(taken).toBeLessThan(20)
  })

  it('refills within a day of block time', () => {
    const world = poorWorld()
    const certificate = certificateOf('bank').fingerprint
    const taken = flood(world, refusedBy(world))
    const now = () => ({ height: world.height + 1, time: world.time })
    const pause = budgetPause(world.draft, certificate, now())
    expect(pause).toBeGreaterThan(0)
    world.passTo(world.time + pause).run()
    expect(budgetPause(world.draft, certificate, now())).toBe(0)
    expect(flood(world, refusedBy(world))).toBe(1)
    world.passTo(world.time + dayMs).run()
    expect(flood(world, refusedBy(world))).toBeGreaterThanOrEqual(taken - 1)
  })

  it('refills no more once the certificate is dead', () => {
    const world = poorWorld()
    const certificate = certificateOf('bank').fingerprint
    world.run(world.revocation(certificate))
    flood(world, refusedBy(world))
    world.passTo(world.time + 10 * dayMs).run()
    expect(world.attempt(refusedBy(world)())).toEqual(spent)
    expect(budgetPause(world.draft, certificate, { height: world.height + 1, time: world.time })).toBe(Infinity)
  })
})

/** A ledger that stores its blocks like a validator, and in which a byte costs a millisecond. */
class StoredWorld extends World {
  readonly #database = createMemoryDatabase()
  readonly #tree = createStateTree(this.#database, emptyStateRoot)

  constructor() {
    super({ budget: { clientBytesPerDay: dayMs, blockBytes: 1_024 } })
  }

  #charged(certificate: Digest): number {
    return budgetSpent(this.draft, certificate, { height: this.height, time: startTime }) * dayMs
  }

  /** Runs records of one signer as a block, and checks that the store grows by no more than the signer is charged. */
  async store(...records: readonly SignedRecord[]): Promise<void> {
    const { signer } = records[0]!.record
    const before = { charged: this.#charged(signer), bytes: await this.#database.approximateSize() }
    const { draft: changed, answers, verdictRoot, stateRoot } = this.run(...records)
    const draft = this.#tree.final.fork()
    for (const [key, row] of changed.rows) draft.put(key, row)
    const { height, time } = this
    const roots = { outcome: zeroDigest, verdictRoot, stateRoot, historyRoot: zeroDigest }
    const block = createBlock(
      { network, height, view: height, time, parent: zeroDigest, parentOutcome: zeroDigest },
      records.map(({ digest }) => digest),
    )
    const leafHashes = answers.map(({ leaf }) => recordLeafHash(leaf))
    const commit = this.#tree.commit(draft.seal())
    const operations = [
      ...records.flatMap(({ digest, bytes }) => heldRecordOperations(digest, bytes)),
      ...finalBlockOperations({ block, ...roots, leafHashes, finality: undefined }, answers, []),
      ...commit.ops,
    ]
    await this.#database.write(operations)
    commit.written()
    const grown = (await this.#database.approximateSize()) - before.bytes
    expect(grown).toBeLessThanOrEqual(this.#charged(signer) - before.charged)
  }
}

describe('what a client is charged is at least what stores grow by', () => {
  it('with publications, large and small', async () => {
    const world = new StoredWorld()
    await world.store(world.publication(2_000, 'alice').signed)
    await world.store(world.publication(1, 'alice').signed)
    await world.store(...Array.from({ length: 100 }, () => world.publication(1, 'alice').signed))
  })

  it('with token blocks, of valid tokens and of spent ones, and with returns', async () => {
    const world = new StoredWorld()
    const { signed, tokens } = world.publication(400, 'alice')
    await world.store(signed)
    const payments = (item: string) => tokens.slice(1).map(token => spend('alice', [token], item))
    await world.store(world.block('alice', payments('once'), { pending: false }))
    await world.store(world.block('alice', payments('twice'), { pending: false }))
    await world.store(world.return('alice', tokens.slice(0, 1)))
    const users = Array.from({ length: 100 }, (_, i) => `user-${i}`)
    const held = users.map(user => world.publication(1, user))
    await world.store(...held.map(each => each.signed))
    const blocks = users.map((user, i) => world.block(user, [spend(user, held[i]!.tokens)], { pending: false }))
    await world.store(...blocks)
  })

  it('with tokens that are released again, which change no row of their publication', () => {
    const world = new World()
    const { signed, tokens } = world.publication(512, 'alice')
    world.run(signed)
    const apart = tokens.filter((_, index) => index % 128 === 0)
    const { draft } = world.run(world.block('alice', [spend('alice', [...apart, alter(tokens[1]!)])]))
    expect([...draft.rows.values()].filter(row => row.length > 1_000)).toEqual([])
  })

  it('with channels, and with records that are refused', async () => {
    const world = new StoredWorld()
    const channels = Array.from({ length: 100 }, () => world.channel())
    await world.store(...channels.map(channel => world.open(channel)))
    await world.store(world.open(world.channel({ paymentsMax: limits.channelPayments })))
    await world.store(...channels.map(({ channel, joint }) => world.close(channel, joint(1))))
    await world.store(...Array.from({ length: 300 }, refusedBy(world)))
    await world.store(refusedBy(world)())
  })
})
