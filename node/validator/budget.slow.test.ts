// How much one key can add to the disks. An honest client that has spent its budget waits, and continues by itself.

import { expect, it, onTestFinished, vi } from 'vitest'
import { createBlock } from '../../proto/chain.ts'
import { zeroDigest } from '../../proto/crypto/hash.ts'
import { createGenesis, defaultLimits } from '../../proto/genesis.ts'
import { limits } from '../../proto/limits.ts'
import { type ChannelClose, type Membership, type Publication, signRecord, unnumbered } from '../../proto/records.ts'
import { digestOfName, genesisContent } from '../../proto/testing/fixtures.ts'
import { budgetSpent, chargeBudgets } from '../ledger/budget.ts'
import { answerOf } from '../ledger/leaves.ts'
import { TestLedger } from '../testing/ledger.ts'
import { MapDraft } from '../testing/map-draft.ts'
import { dayMs, keyOf, TestNetwork, tokenValue } from '../testing/network.ts'
import { Hand } from '../testing/records.ts'
import { Admission } from './mempool/admission.ts'
import { Executor } from './replica/executor.ts'
import { Replica } from './replica/replica.ts'

const now = Date.now()
const body = {
  kind: 'publication',
  value: tokenValue,
  ...{ issuedAt: now, payBy: now + dayMs, expiry: now + 2 * dayMs },
  hashes: new Uint8Array(32 * limits.publicationTokens),
} as const

/** Returns what such a publication costs if it is alone in a block of one validator. */
function costOfOne(): number {
  const heading = { network: zeroDigest, signer: zeroDigest, number: 1, previous: zeroDigest }
  const signed = signRecord<Publication>({ ...heading, ...body }, keyOf('bank'))
  const answer = answerOf(signed.record, signed.digest, undefined, undefined)
  const draft = new MapDraft()
  const at = { height: 1, time: 0 }
  chargeBudgets(draft, [signed], [answer], at, { clientBytesPerDay: dayMs, blockBytes: 1_024 + 64 })
  return budgetSpent(draft, zeroDigest, at) * dayMs
}

it.each([4, 31])(
  'a store of %i validators grows by a budget and a block at most, however small the blocks',
  async n => {
    const clientBytesPerDay = 200_000
    const content = await genesisContent(n)
    const ledger = await TestLedger.open(createGenesis({ ...content, limits: { ...defaultLimits, clientBytesPerDay } }))
    const { home, proposer, mempool } = ledger
    const size = () => home.database.approximateSize()
    const before = await size()
    let blockBytes = 0
    for (let parent = home.tip.block.digest; ;) {
      const last = await size()
      const next = ledger.publication(1)
      await ledger.hold([next])
      mempool.markReady(next.digest)
      if (proposer.build(parent, Date.now()).length === 0) {
        // a leader that proposes it anyway gets no vote
        await expect(ledger.extend([next])).rejects.toThrow('cannot be executed')
        break
      }
      parent = (await ledger.extend([next])).digest
      await ledger.finalize()
      mempool.remove([next.digest])
      blockBytes = Math.max(blockBytes, (await size()) - last)
    }
    const grown = (await size()) - before
    expect(grown).toBeLessThan(clientBytesPerDay + blockBytes)
    expect(grown).toBeGreaterThan(clientBytesPerDay / 3)
  },
)

it('a client whose record spends its budget has the next one decided as soon as that refills', async () => {
  const cost = costOfOne()
  const refillMs = 1_500
  const clientBytesPerDay = Math.round(cost / (1 + refillMs / dayMs))
  const net = await TestNetwork.create({ validators: 1, limits: { clientBytesPerDay }, timing: { idleMs: 100 } })
  onTestFinished(() => net.close())
  await net.start(0)
  const bank = await net.client('bank')
  // budgets depend on the time of the parent, which must not be genesis here
  await net.reach(2)
  const hand = new Hand(net, 'bank')
  const first = await bank.submit(hand.sign<Publication>(body))
  const second = await bank.submit(hand.sign<Publication>(body))
  expect(second.verdict).toMatchObject({ number: 2, refusal: undefined })
  // from the time by which the first was charged: that of its parent
  const charged = await net.get<{ time: string }>(0, `/blocks/${first.height - 1}`)
  const waitedMs = second.time - Date.parse(charged.time)
  expect(waitedMs).toBeGreaterThan(refillMs)
  expect(waitedMs).toBeLessThan(10 * refillMs)
})

it.each([
  [defaultLimits.clientBytesPerDay, 'take', 'claim', true],
  [defaultLimits.clientBytesPerDay, 'take', 'publication', false],
  [defaultLimits.clientBytesPerDay, 'takeProposed', 'claim', false],
  [10 * limits.poolBytesPerClient, 'take', 'claim', false],
] as const)(
  'with a budget of %i, %s gives a %s its space for good: %s',
  async (clientBytesPerDay, way, kind, isLasting) => {
    const content = await genesisContent(4)
    const ledger = await TestLedger.open(createGenesis({ ...content, limits: { ...defaultLimits, clientBytesPerDay } }))
    const { home, executor, mempool } = ledger
    const ports = { writeLater: vi.fn(), writeNow: vi.fn(), push: vi.fn(), blocks: vi.fn(), failed: vi.fn() }
    const publication = ledger.publication(1)
    const heading = { network: home.network, signer: publication.record.signer, ...unnumbered }
    const claim = { kind: 'channelClose', channel: zeroDigest, nonce: 1, claim: { form: 'settle' } } as const
    const { bytes, digest } =
      kind === 'claim' ? signRecord<ChannelClose>({ ...heading, ...claim }, keyOf('bank')) : publication
    executor.execute(createBlock(home.tip.block.header, [digest]))
    new Admission({ ...home, executor, mempool, now: Date.now, leads: () => true, ...ports })[way](bytes)
    expect(ports.writeLater.mock.calls[0]![0][0]).toMatchObject({ value: bytes, isLasting })
  },
)

it("a key that spends its budget does not hold up the next record of its member's other key", async () => {
  const net = await TestNetwork.create({ validators: 1, limits: { clientBytesPerDay: 600_000, clientRecords: 1 } })
  onTestFinished(() => net.close())
  const started = vi.spyOn(Replica.prototype, 'start')
  onTestFinished(() => void vi.restoreAllMocks())
  await net.start(0)
  const { admission, mempool } = started.mock.contexts[0] as Replica
  const [control, authority] = [await net.client('authority'), new Hand(net, 'authority')]
  const admit = async (key: string): Promise<Hand> => {
    const fingerprint = digestOfName(key)
    const certificate = { fingerprint, publicKey: keyOf(key).publicKey, notBefore: 0, notAfter: now + dayMs }
    const member = {
      kind: 'membership',
      action: 'admit',
      name: 'carol',
      role: 'bank',
      certificate,
      tokenValue,
    } as const
    await net.reach((await control.submit(authority.sign<Membership>(member))).height)
    return new Hand(net, key, fingerprint)
  }
  const [old, carol] = [await admit('old-key'), await admit('new-key')]
  const client = await net.client('new-key', 1, carol.fingerprint)
  await net.reach((await client.submit(carol.publication(1, 'ann').signed)).height)
  const next = carol.publication(1, 'ann').signed

  // the next record arrives while the block that spends the old key's budget is being written
  const { commit } = Executor.prototype
  const arrival = Promise.withResolvers()
  const committing = vi.spyOn(Executor.prototype, 'commit').mockImplementation(function (this: Executor, ...given) {
    const result = commit.apply(this, given)
    if (this.final.budgetPause(old.fingerprint) === 0) return result
    committing.mockRestore()
    queueMicrotask(() => admission.take(next.bytes))
    arrival.resolve()
    return result
  })
  // refusals spend the budget, and a record in the same sequence queues behind them
  const close = { kind: 'channelClose', channel: zeroDigest, claim: { form: 'settle' } } as const
  for (let nonce = 0; nonce < 400; nonce++)
    admission.take(old.sign<ChannelClose>({ ...close, nonce }, unnumbered).bytes)
  const stale = old.sign<Publication>({ ...body, hashes: new Uint8Array(32) }, { number: 1, previous: zeroDigest })
  admission.take(stale.bytes)
  await arrival.promise
  expect(mempool.isReady(stale.digest) || mempool.proposedOnly.has(stale.digest)).toBe(true)
  expect((await client.submit(next)).verdict.refusal).toBeUndefined()
})
