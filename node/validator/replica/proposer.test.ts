// Which records a leader chooses for a proposal.
import * as fc from 'fast-check'
import { beforeAll, describe, expect, it, vi } from 'vitest'
import { type Digest, zeroDigest } from '../../../proto/crypto/hash.ts'
import { type Genesis, genesisHash } from '../../../proto/genesis.ts'
import { limits } from '../../../proto/limits.ts'
import { type ChannelClose, type SignedRecord, signRecord, unnumbered } from '../../../proto/records.ts'
import { keyOf, testGenesis } from '../../../proto/testing/fixtures.ts'
import { PreExecution } from '../../ledger/pre-execution.ts'
import { TestLedger } from '../../testing/ledger.ts'

let genesis: Genesis

beforeAll(async () => {
  genesis = await testGenesis()
})

/** Submits records in the given order; returns their digests. */
async function submit(ledger: TestLedger, ...records: readonly SignedRecord[]): Promise<Digest[]> {
  await ledger.hold(records)
  return records.map(({ digest }) => {
    ledger.mempool.markReady(digest)
    return digest
  })
}

/** Creates some claim to a channel. */
function claim(by: 'bank' | 'auditor'): SignedRecord {
  const { name, certificate } = genesis.members.find(({ role }) => role === by)!
  const heading = { network: genesisHash(genesis), signer: certificate.fingerprint, ...unnumbered }
  const body = { kind: 'channelClose', channel: zeroDigest, nonce: 1, claim: { form: 'settle' } } as const
  return signRecord<ChannelClose>({ ...heading, ...body }, keyOf(name))
}

const proposal = ({ proposer, executor }: TestLedger) => proposer.build(executor.tip.block.digest, genesis.time)

describe('while blocks do not become final', () => {
  /** Extends the chain by this many blocks with one publication each; returns the last one. */
  async function extend(ledger: TestLedger, blocks: number, tokens: number): Promise<Digest> {
    let last = ''
    for (let i = 0; i < blocks; i++) last = (await ledger.extend([ledger.publication(tokens)])).digest
    return last
  }

  const isEmpty = (ledger: TestLedger, parent: Digest): boolean =>
    ledger.proposer.build(parent, genesis.time).length === 0

  it('a leader proposes no records on top of too many blocks, until they are final', async () => {
    const ledger = await TestLedger.open(genesis)
    const last = await extend(ledger, limits.unfinalizedBlocks - 1, 1)
    const waiting = await submit(ledger, ledger.publication(1))
    expect(ledger.proposer.build(last, genesis.time)).toEqual(waiting)
    const full = await ledger.extend([])
    expect(isEmpty(ledger, full.digest)).toBe(true)
    await ledger.finalize()
    expect(isEmpty(ledger, full.digest)).toBe(false)
  })

  it('nor on top of too many bytes', async () => {
    const ledger = await TestLedger.open(genesis)
    const tokens = limits.publicationTokens
    const last = await extend(ledger, Math.ceil(limits.unfinalizedBytes / (tokens * 32)), tokens)
    await submit(ledger, ledger.publication(1))
    expect(isEmpty(ledger, last)).toBe(true)
  })

  it('it proposes claims to channels all the same: their deadlines run on', async () => {
    const ledger = await TestLedger.open(genesis)
    const last = await extend(ledger, limits.unfinalizedBlocks, 1)
    const [, claimed] = await submit(ledger, ledger.publication(1), claim('bank'))
    expect(ledger.proposer.build(last, genesis.time)).toEqual([claimed])
  })
})

describe('after invalid proposals of its own', () => {
  it('a leader proposes one record at a time, until a proposal is valid', async () => {
    const ledger = await TestLedger.open(genesis)
    const all = await submit(ledger, ledger.publication(1), ledger.publication(1))
    for (const records of [all, [all[0]], [all[1]], [all[0]]]) {
      ledger.proposer.ownProposalRefused()
      expect(proposal(ledger)).toEqual(records)
    }
    ledger.proposer.ownViewEnded(1, true)
    expect(proposal(ledger)).toEqual(all)
  })

  it('a client that spoils every other one does not keep another out', async () => {
    const ledger = await TestLedger.open(genesis)
    const [published] = await submit(ledger, ledger.publication(1))
    const claimed = claim('auditor')
    ledger.mempool.add(claimed, 'claims')
    ledger.mempool.markReady(claimed.digest)
    const proposed = [1, 2].flatMap(() => {
      ledger.proposer.ownViewEnded(1, true)
      ledger.proposer.ownProposalRefused()
      return proposal(ledger)
    })
    expect(proposed.sort()).toEqual([published, claimed.digest].sort())
  })
})

it("a leader's proposal is valid, however a client numbers and links its records and whichever are refused", async () => {
  const drawn = fc.record({ number: fc.integer({ min: 1, max: 4 }), after: fc.nat(7), isGood: fc.boolean() })
  // A decoy that execution refuses, its valid rival, and a record far ahead that names the rival.
  const decoy = [
    { number: 1, after: 0, isGood: false },
    { number: 1, after: 0, isGood: true },
    { number: 3, after: 2, isGood: true },
  ]
  const property = fc.property(fc.array(drawn, { minLength: 3, maxLength: 8 }), async plan => {
    const ledger = await TestLedger.open(genesis)
    const made = new Map<Digest, SignedRecord>()
    for (const { number, after, isGood } of plan) {
      const previous = [zeroDigest, ...made.keys()][after % (made.size + 1)]!
      const signed = ledger.publication(1, { number, previous, ...(isGood ? {} : { value: 999n }) })
      made.set(signed.digest, signed)
    }
    await submit(ledger, ...made.values())
    await ledger.extend(proposal(ledger).map(digest => made.get(digest)!))
  })
  await fc.assert(property, { numRuns: 30, examples: [[decoy]] })
})

it('a record that needs new checks in every proposal gets in once its client has earned them', async () => {
  const ledger = await TestLedger.open(genesis)
  const all = await submit(ledger, ledger.publication(1))
  const cost = vi
    .spyOn(PreExecution.prototype, 'costOf')
    .mockReturnValue({ checks: 100, open: Array(100).fill(() => {}) })
  const after = (ms: number) => ledger.proposer.build(ledger.executor.tip.block.digest, genesis.time + ms)
  const proposals = [0, 399, 400, 401, 800].map(after)
  cost.mockRestore()
  expect(proposals).toEqual([[], [], all, [], all])
})

it('a client cannot pay for the checks of a record that no voter has pre-executed', async () => {
  const ledger = await TestLedger.open(genesis)
  const all = await submit(ledger, ledger.publication(1))
  const cost = vi
    .spyOn(PreExecution.prototype, 'costOf')
    .mockReturnValue({ checks: 100, open: Array(100).fill(() => {}) })
  const after = (ms: number) => ledger.proposer.build(ledger.executor.tip.block.digest, genesis.time + ms)
  const unearned = after(0)
  ledger.deferred.add(all[0])
  const deferred = after(400)
  ledger.deferred.clear()
  const preExecuted = after(400)
  cost.mockRestore()
  expect([unearned, deferred, preExecuted]).toEqual([[], [], all])
})

it('a record that costs more checks than was expected keeps no claim out of a proposal', async () => {
  const ledger = await TestLedger.open(genesis)
  await submit(ledger, ledger.publication(1))
  const claimed = claim('auditor')
  ledger.mempool.add(claimed, 'claims')
  ledger.mempool.markReady(claimed.digest)
  const cost = vi
    .spyOn(PreExecution.prototype, 'costOf')
    .mockImplementation(signed => ({ checks: signed === claimed ? 1 : limits.proposalChecks, open: [] }))
  const proposed = proposal(ledger)
  cost.mockRestore()
  expect(proposed).toEqual([claimed.digest])
})

it('a record that is left out for its cost takes its successors with it', async () => {
  const ledger = await TestLedger.open(genesis)
  const [cheap, dear] = await submit(ledger, ledger.publication(1), ledger.publication(1), ledger.publication(1))
  const cost = vi
    .spyOn(PreExecution.prototype, 'costOf')
    .mockImplementation(({ digest }) => ({ checks: digest === dear ? limits.proposalChecks + 1 : 0, open: [] }))
  const proposed = proposal(ledger)
  cost.mockRestore()
  expect(proposed).toEqual([cheap])
})

it('a leader proposes half as much after each view of its own that timed out, never nothing, and as much as before once they do not', async () => {
  const ledger = await TestLedger.open(genesis)
  const records = Array.from({ length: 16 }, () => ledger.publication(1))
  await ledger.hold(records)
  ledger.mempool.newlyReady('publications', { number: 0, digest: zeroDigest })
  const { proposer } = ledger
  const proposed = (): number => proposal(ledger).length
  const { proposalRecords } = genesis.limits
  expect(proposed()).toBe(16)
  let view = 0
  for (let most = proposalRecords / 2; most >= proposalRecords / 64; most /= 2) {
    proposer.ownViewEnded(++view, false)
    // a late notarization changes nothing
    proposer.ownViewEnded(view, true)
    expect(proposed()).toBe(Math.min(16, most))
  }
  for (let count = 0; count < 100; count++) proposer.ownViewEnded(++view, false)
  expect(proposed()).toBeGreaterThan(0)
  for (let count = 0; count < 6; count++) proposer.ownViewEnded(++view, true)
  expect(proposed()).toBe(16)
})

it('a claim waits for none of the records that its client has sent before', async () => {
  const ledger = await TestLedger.open(genesis)
  await submit(ledger, ...Array.from({ length: 16 }, () => ledger.publication(1)))
  const claimed = claim('bank')
  ledger.mempool.add(claimed, 'claims')
  ledger.mempool.markReady(claimed.digest)
  for (let view = 1; view <= 6; view++) ledger.proposer.ownViewEnded(view, false)
  const proposed = proposal(ledger)
  expect(proposed.length).toBeLessThan(17)
  expect(proposed).toContain(claimed.digest)
})
