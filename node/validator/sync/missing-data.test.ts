import { describe, expect, it, onTestFinished, vi } from 'vitest'
import {
  type Block,
  createBlock,
  encodeBlock,
  encodeProposal,
  encodeQuorumCertificate,
  encodeVote,
  signProposal,
  signVote,
} from '../../../proto/chain.ts'
import { Epochs } from '../../../proto/charter/epochs.ts'
import { zeroDigest } from '../../../proto/crypto/hash.ts'
import { MupibError } from '../../../proto/errors.ts'
import { certify, digestOfName, keyOf, testGenesis } from '../../../proto/testing/fixtures.ts'
import { firstViewOf } from '../../../proto/views.ts'
import type { FetchResponse } from '../../../proto/wire/validator-messages.ts'
import { codeOf } from '../../platform/runtime/faults.ts'
import { workFor } from '../../testing/p2p.ts'
import { until } from '../../testing/waiting.ts'
import { TimeSlicer } from '../mempool/time-slicer.ts'
import { SignatureVerifier } from '../replica/signatures.ts'
import { Roster } from '../roster.ts'
import { Fetcher } from './fetcher.ts'
import { MissingData, type MissingDataPorts } from './missing-data.ts'

const genesis = await testGenesis()
const roster = new Roster(new Epochs(genesis), { key: keyOf('validator-0') })

it('gives the records that a validator announces a quarter of the time, also if they are refused', async () => {
  const askedAt: number[] = []
  const fetcher = new Fetcher({
    async request() {
      askedAt.push(performance.now())
      return { type: 'records', records: Array.from({ length: 10 }, () => new Uint8Array(1)) }
    },
    peers: () => [1],
    blame: () => {},
    failed: () => {},
  })
  const take = (): never => {
    workFor(15)
    throw new MupibError('unknown_signer', 'a refusal that costs its sender no points')
  }
  const missing = new MissingData({
    genesis,
    roster,
    executor: { lacks: () => true },
    admission: { take },
    inbox: new TimeSlicer(5),
    fetcher,
  } as unknown as MissingDataPorts)
  await until(() => {
    missing.fetchAnnounced(1, [zeroDigest])
    return askedAt.length === 2
  })
  // 150 ms of work, of which a burst of 50 is free
  expect(askedAt[1]! - askedAt[0]!).toBeGreaterThan(390)
})

it("asks for the epoch's first finalization for as long as it connects under its former key", () => {
  const pursue = vi.fn<Fetcher['pursue']>()
  const rekeyed = { key: keyOf('new'), networkKey: keyOf('former') }
  const ports = { roster: rekeyed, core: { epoch: 2 }, fetcher: { pursue } }
  new MissingData(ports as unknown as MissingDataPorts).askWhetherHandedOver()
  const [, , isWanted, request] = pursue.mock.calls[0]!
  expect([isWanted(), request(0)]).toEqual([true, { type: 'certificates', view: firstViewOf(2) }])
  rekeyed.networkKey = rekeyed.key
  expect(isWanted()).toBe(false)
})

it.each([
  ['are refused', 'refused', 1],
  ['nobody waits for', 'ignored', 1],
  ['the block needs', 'taken', 3],
])('asks again at once only for useful answers: records that %s', async (_, fate, expected) => {
  vi.useFakeTimers({ toFake: ['performance'] })
  onTestFinished(() => void vi.useRealTimers())
  const missing = new Set(['a', 'b', 'c'])
  let asked = 0
  const fetcher = new Fetcher({
    async request() {
      asked += 1
      return { type: 'records', records: [Uint8Array.of(0), Uint8Array.of(1)] }
    },
    peers: () => [1],
    blame: () => {},
    failed: () => {},
  })
  onTestFinished(() => fetcher.stop())
  const takeProposed = ([isPadding]: Uint8Array): boolean => {
    // each answer brings one record, so the fetch makes no pause of its own
    if (!isPadding) return missing.delete([...missing][0]!)
    vi.advanceTimersByTime(200)
    if (fate === 'refused') throw new MupibError('unknown_signer', 'a refusal that costs its sender no points')
    return fate === 'taken'
  }
  new MissingData({
    genesis,
    roster,
    executor: { isAwaited: (digest: string) => missing.has(digest) },
    admission: { takeProposed },
    core: { view: 1 },
    inbox: { isBusy: () => false, run: async (_: string, task: () => unknown) => task() },
    fetcher,
  } as unknown as MissingDataPorts).fetchRecords({ header: { view: 1 }, records: [...missing] } as unknown as Block)
  await new Promise(resolve => setImmediate(resolve))
  expect(asked).toBe(expected)
})

it.each([
  ['is refused', 'unknown_signer', 'rate_limited'],
  ['is decided already', 'decided', 'rate_limited'],
  ['is new', 'held', 'held'],
])('ignores the gossip of a validator only after useless records: one that %s', async (_, first, second) => {
  vi.useFakeTimers({ toFake: ['performance'] })
  onTestFinished(() => void vi.useRealTimers())
  const take = () => {
    vi.advanceTimersByTime(100)
    if (first === 'unknown_signer') throw new MupibError(first, 'a refusal that costs its sender no points')
    return { state: first }
  }
  const missing = new MissingData({
    admission: { take },
    inbox: { run: async (_: string, task: () => unknown) => task() },
  } as unknown as MissingDataPorts)
  const gossip = (from: string) => missing.takeGossiped(from, Uint8Array.of(0)).catch(codeOf)
  expect([await gossip('v1'), await gossip('v1'), await gossip('v2')]).toEqual([first, second, first])
  vi.advanceTimersByTime(100)
  expect(await gossip('v1')).toBe(first)
})

describe('the core of validator 1', () => {
  const network = digestOfName('network')
  const key = (index: number) => keyOf(`validator-${index}`)
  const nullify = (view: number) => ({ kind: 'nullify', view, digest: zeroDigest, outcome: zeroDigest }) as const
  const block = (view: number, of = network): Block =>
    createBlock({ network: of, height: 1, view, parent: zeroDigest, parentOutcome: zeroDigest, time: 1 }, [])
  const certificates = (...signers: number[][]): FetchResponse => ({
    type: 'certificates',
    certificates: signers.map(those => encodeQuorumCertificate(certify(network, nullify(5), those))),
  })
  const vote = (view: number, signer: number, by = signer) =>
    encodeVote(signVote(network, nullify(view), signer, key(by)))
  const proposal = (block: Block, by: number) =>
    encodeProposal({
      block,
      signature: signProposal(network, block, key(by)),
      parentCertificate: undefined,
      nullifications: [],
    })
  const held = (view: number, votes: Uint8Array[], proposal?: Uint8Array): FetchResponse => ({
    type: 'heldVotes',
    held: { view, votes, proposal },
  })

  it.each<[string, FetchResponse, boolean]>([
    ['the block that it asked for', { type: 'block', block: encodeBlock(block(5)) }, true],
    ['another block', { type: 'block', block: encodeBlock(block(6)) }, false],
    ['a certificate', certificates([0, 1, 2]), true],
    ['a certificate without a quorum, after a good one', certificates([0, 1, 2], [0, 1]), false],
    ['its own vote and proposal', held(5, [vote(5, 1)], proposal(block(5), 1)), true],
    ["another validator's vote as its own", held(5, [vote(5, 2)]), false],
    ['a forged vote', held(5, [vote(5, 1, 2)]), false],
    ['its vote of an earlier view', held(9, [vote(5, 1)]), false],
    ['its proposal of an earlier view', held(9, [], proposal(block(5), 1)), false],
    ["another leader's proposal", held(6, [], proposal(block(6), 2)), false],
    ['a forged proposal', held(5, [], proposal(block(5), 2)), false],
    ['its proposal for another network', held(5, [], proposal(block(5, zeroDigest), 1)), false],
  ])('is given only what is true, and a liar is blamed: %s', async (_, response, isTrue) => {
    const [pushFrom, blame, pursue] = [vi.fn(), vi.fn(), vi.fn<Fetcher['pursue']>()]
    const keys = [0, 1, 2, 3].map(index => key(index).publicKey)
    const missing = new MissingData({
      roster,
      core: { epoch: 0, config: { self: 1, validators: 4 } },
      machine: { isWanted: () => true },
      signatures: new SignatureVerifier(network, keys),
      fetcher: { pursue },
      pushFrom,
      blame,
    } as unknown as MissingDataPorts)
    if (response.type === 'block') missing.fetchBlock(block(5).digest)
    else if (response.type === 'certificates') missing.fetchCertificate(5)
    else missing.askHeldVotes()
    const attempt = pursue.mock.calls[0]![4]
    await attempt(0, response)
    expect([pushFrom.mock.calls.length, blame.mock.calls.length]).toEqual(isTrue ? [1, 0] : [0, 1])
  })
})
