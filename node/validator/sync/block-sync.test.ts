import { beforeAll, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest'
import type { Input } from '../../../consensus/types.ts'
import { encodeBlock } from '../../../proto/chain.ts'
import { decodeFinality, encodeFinality } from '../../../proto/finality.ts'
import type { Genesis } from '../../../proto/genesis.ts'
import { validatorKeys } from '../../../proto/genesis.ts'
import { verifyAnswer } from '../../../proto/proof.ts'
import { testGenesis } from '../../../proto/testing/fixtures.ts'
import type { FetchRequest, FetchResponse } from '../../../proto/wire/validator-messages.ts'
import { TestLedger } from '../../testing/ledger.ts'
import { answerTo } from '../client-api/answers.ts'
import { SignatureVerifier } from '../replica/signatures.ts'
import { BlockSync } from './block-sync.ts'
import { Fetcher } from './fetcher.ts'

let genesis: Genesis

beforeAll(async () => {
  genesis = await testGenesis()
})

/** What a peer answers to a request. A rejection stands for a peer that is too slow or away. */
type Peer = (request: FetchRequest) => Promise<FetchResponse>

/**
 * Makes `behind` catch up with `ahead`, or up to a height, by asking these peers. Resolves with the peers that were
 * blamed.
 */
async function catchUp(
  behind: TestLedger,
  ahead: TestLedger,
  peers: readonly Peer[],
  target = ahead.height,
): Promise<number[]> {
  const blamed: number[] = []
  const { executor, home } = behind
  let isStopped = false
  await new Promise<void>((resolve, reject) => {
    const fetcher = new Fetcher({
      request: (peer, request) => peers[peer]!(request),
      peers: () => [...peers.keys()],
      blame: peer => blamed.push(peer),
      failed: reject,
    })
    const rejectSplit = ([input]: readonly Input[]): void => {
      if (input?.type === 'split') reject(new Error('split'))
    }
    const catchUp = new BlockSync({
      network: home.network,
      epoch: 0,
      executor,
      fetcher,
      signatures: new SignatureVerifier(home.network, validatorKeys(genesis)),
      write: operations => home.database.write(operations),
      committing: () => [],
      committed: () => {},
      fetched: () => {},
      exclusive: task => void (isStopped || task().then(rejectSplit, reject)),
      blame: peer => blamed.push(peer),
      progress: height => {
        if (height < target) return
        isStopped = true
        fetcher.stop()
        resolve()
      },
    })
    catchUp.to(ahead.executor.tip.finality!.certificate)
  })
  return blamed
}

type Range = Extract<FetchResponse, { type: 'range' }>

/** Returns a run with other records in its first block. */
const withRecords = (range: Range, records: Uint8Array[]): Range => ({
  ...range,
  blocks: range.blocks.with(0, { ...range.blocks[0]!, records }),
})

/** Returns a run whose certificate lacks a signature. */
function withoutQuorum(range: Range): Range {
  const { steps, certificate } = decodeFinality(range.proof!.finality)
  const finality = encodeFinality({
    steps,
    certificate: { ...certificate, signatures: certificate.signatures.slice(1) },
  })
  return { ...range, proof: { ...range.proof!, finality } }
}

describe('catching up', () => {
  it.each([
    ['forgets the blocks of a run that fails half-way, since their records were not stored', false],
    ['keeps one of them whose records came meanwhile, since the core was told its outcome', true],
  ])('%s', async (_, comes) => {
    const [ahead, behind] = [await TestLedger.open(genesis), await TestLedger.open(genesis)]
    const record = ahead.publication(1)
    const first = await ahead.extend([record])
    const { executor } = behind
    executor.execute(first)
    const follow = executor.follow.bind(executor)
    vi.spyOn(executor, 'follow').mockImplementationOnce((...given) => {
      const followed = follow(...given)
      if (comes) void behind.hold([record]).then(() => executor.recordArrived(record))
      return followed
    })
    await ahead.extend([ahead.publication(1)])
    await ahead.finalize()
    const liar: Peer = async request => {
      const response = await ahead.answer(request)
      if (response.type === 'range') response.blocks[1]!.records[0]!.reverse().fill(0, 0, 8).reverse()
      return response
    }
    let isKept: boolean | undefined
    const honest: Peer = request => {
      isKept = executor.branch(first.digest) !== undefined
      return source.answer(request)
    }
    const source = await ahead.restart()
    expect(await catchUp(behind, source, [liar, honest])).toEqual([0])
    expect(isKept).toBe(comes)
  })

  it('tells the core if another chain is proved final, and asks no further', async () => {
    const [ahead, behind] = [await TestLedger.open(genesis), await TestLedger.open(genesis)]
    for (const ledger of [behind, ahead, ahead]) {
      await ledger.extend([ledger.publication(ledger === ahead ? 1 : 2)])
      await ledger.finalize()
    }
    const peer = vi.fn<Peer>(request => ahead.answer(request))
    await expect(catchUp(behind, ahead, [peer])).rejects.toThrow('split')
    await new Promise(resolve => setImmediate(resolve))
    expect(peer).toHaveBeenCalledOnce()
  })

  it('refuses a run that leaves out the block after the tip, even if that block was executed before', async () => {
    const ahead = await TestLedger.open(genesis)
    const behind = await TestLedger.open(genesis)
    const first = [ahead.publication(1)]
    await ahead.extend(first)
    await behind.extend(first)
    await ahead.finalize()
    for (let i = 0; i < 3; i++) {
      await ahead.extend([ahead.publication(1)])
      await ahead.finalize()
    }
    const liar: Peer = request => ahead.answer(request.type === 'range' ? { ...request, fromHeight: 2 } : request)
    expect(await catchUp(behind, ahead, [liar, request => ahead.answer(request)])).toEqual([0])
    for (let height = 1; height <= 4; height++)
      expect(behind.home.chain.mustHave(height).block).toEqual(ahead.home.chain.mustHave(height).block)
  })

  it.each<[string, (range: Range, other: Uint8Array) => FetchResponse]>([
    ['another type', () => ({ type: 'block', block: undefined })],
    ['another record of the same signer', (range, other) => withRecords(range, [other])],
    ['a record too few', range => withRecords(range, [])],
    ['a block left out', range => ({ ...range, blocks: range.blocks.toSpliced(1, 1) })],
    ['a block that the proof is not about', range => ({ ...range, blocks: range.blocks.slice(0, -1) })],
    ['a certificate without a quorum', withoutQuorum],
  ])('executes nothing of an answer with %s', async (_, bend) => {
    const [ahead, behind] = [await TestLedger.open(genesis), await TestLedger.open(genesis)]
    for (let i = 0; i < 3; i++) await ahead.extend([ahead.publication(1)])
    await ahead.finalize()
    const liar: Peer = async request => bend((await ahead.answer(request)) as Range, ahead.publication(1).bytes)
    const follow = vi.spyOn(behind.executor, 'follow')
    expect(await catchUp(behind, ahead, [liar, request => ahead.answer(request)])).toEqual([0])
    expect(follow).toHaveBeenCalledTimes(3)
  })

  it('executes nothing of a run that is longer than asked for, but takes one block of any size', async () => {
    const [ahead, behind] = [await TestLedger.open(genesis), await TestLedger.open(genesis)]
    for (let i = 0; i < 5; i++) await ahead.extend([ahead.publication(1_000)])
    await ahead.finalize()
    const liar: Peer = async request => {
      const response = await ahead.answer(request.type === 'range' ? { ...request, bytes: 1_000_000 } : request)
      if (response.type !== 'range') return response
      // The signature of the last record is checked only after all other blocks are executed.
      const { block, records } = response.blocks.at(-1)!
      const forged = Uint8Array.from(records[0]!).fill(0, -8)
      return { ...response, blocks: response.blocks.with(-1, { block, records: [forged] }) }
    }
    const follow = vi.spyOn(behind.executor, 'follow')
    expect(new Set(await catchUp(behind, ahead, [liar, request => ahead.answer(request)], 1))).toEqual(new Set([0]))
    expect(follow).toHaveBeenCalledTimes(1)
  })

  it.each([false, true])('stores the records of a run (held in memory before: %s)', async isHeld => {
    const [ahead, behind] = [await TestLedger.open(genesis), await TestLedger.open(genesis)]
    // whole, abridged and refused
    const records = [ahead.publication(1), ahead.publication(2), ahead.publication(2, { value: 999n })]
    await ahead.extend(records)
    await ahead.finalize()
    if (isHeld) for (const signed of records) behind.mempool.add(signed, 'publications')
    await catchUp(behind, ahead, [request => ahead.answer(request)])
    const { chain } = (await behind.restart()).home
    for (const { digest, bytes } of records) expect(chain.recordBytes(digest)).toEqual(bytes)
  })

  it('keeps the signature that it has verified of a record that comes again with a false one', async () => {
    const [ahead, behind] = [await TestLedger.open(genesis), await TestLedger.open(genesis)]
    const signed = ahead.publication(2)
    await ahead.extend([signed])
    await ahead.finalize()
    await behind.hold([signed])
    const forged = Uint8Array.from(signed.bytes).fill(0, -8)
    await catchUp(behind, ahead, [async request => withRecords((await ahead.answer(request)) as Range, [forged])])
    expect(behind.home.chain.recordBytes(signed.digest)).toEqual(signed.bytes)
  })

  describe('in many runs', () => {
    const height = 8
    let ahead: TestLedger
    beforeEach(async () => {
      // no run takes long, however busy the machine
      vi.useFakeTimers({ toFake: ['performance'] })
      onTestFinished(() => void vi.useRealTimers())
      ahead = await TestLedger.open(genesis)
      for (let i = 0; i < height; i++) await ahead.extend([ahead.publication(1)])
      await ahead.finalize()
    })
    const oneBlock: Peer = request => ahead.answer(request.type === 'range' ? { ...request, bytes: 1 } : request)

    /** Catches up, and returns how far above the tip each request began. */
    async function leadsOf(behind: TestLedger): Promise<number[]> {
      const leads: number[] = []
      const honest: Peer = request => {
        if (request.type === 'range') leads.push(request.fromHeight - behind.height)
        return oneBlock(request)
      }
      expect(await catchUp(behind, ahead, [honest])).toEqual([])
      return leads
    }

    it('asks for the next before it has executed one, and for none beyond its target', async () => {
      expect(await leadsOf(await TestLedger.open(genesis))).toEqual([1, ...Array(height - 1).fill(2)])
    })

    it('stops asking ahead after one that took long', async () => {
      const behind = await TestLedger.open(genesis)
      const follow = behind.executor.follow.bind(behind.executor)
      vi.spyOn(behind.executor, 'follow').mockImplementationOnce((...given) => {
        vi.advanceTimersByTime(1_000)
        return follow(...given)
      })
      expect(await leadsOf(behind)).toEqual([1, 2, ...Array(height - 2).fill(1)])
    })

    it('asks for no more bytes because of an old run', async () => {
      const behind = await TestLedger.open(genesis)
      await catchUp(behind, ahead, [oneBlock], 1)
      const replaying: Peer = () => ahead.answer({ type: 'range', fromHeight: 1, bytes: 1 })
      const honest = vi.fn(oneBlock)
      await catchUp(behind, ahead, [replaying, honest])
      expect(honest.mock.calls[0]).toEqual([{ type: 'range', fromHeight: 2, bytes: 16 * 1024 }])
    })

    it('lets a liar spoil one answer of another peer at most, and does not blame that peer', async () => {
      const liar: Peer = async request => {
        const range = (await oneBlock(request)) as Range
        const record = range.blocks[0]?.records[0]
        return record ? withRecords(range, [Uint8Array.from(record).fill(0, -8)]) : range
      }
      const honest = vi.fn(oneBlock)
      expect(new Set(await catchUp(await TestLedger.open(genesis), ahead, [liar, honest]))).toEqual(new Set([0]))
      expect(honest).toHaveBeenCalledTimes(height + 1)
    })
  })

  it('reports no progress that is not on its disk', async () => {
    const [ahead, behind] = [await TestLedger.open(genesis), await TestLedger.open(genesis)]
    await ahead.extend([])
    await ahead.finalize()
    vi.spyOn(behind.home.database, 'write').mockRejectedValue(new Error('the disk is full'))
    await expect(catchUp(behind, ahead, [request => ahead.answer(request)])).rejects.toThrow('the disk is full')
  })

  it('takes any number of blocks under one certificate, in runs, and proves every record in them', async () => {
    const ahead = await TestLedger.open(genesis)
    const records = new Map([1, 700, 1_100, 2_100].map(height => [height, ahead.publication(1)]))
    for (let height = 1; height <= 2_100; height++) {
      const record = records.get(height)
      await ahead.extend(record ? [record] : [])
    }
    await ahead.finalize()
    const honest: Peer = request => ahead.answer(request)
    const provesAllUpTo = (ledger: TestLedger, most: number): void => {
      for (const [height, { digest }] of records) {
        const answer = answerTo(ledger.home.chain, digest)
        if (height > most) expect(answer).toBeUndefined()
        else
          expect(verifyAnswer(answer!, ledger.home.network, validatorKeys(genesis))).toMatchObject({ height, digest })
      }
    }
    provesAllUpTo(ahead, 2_100)
    const interrupted = await TestLedger.open(genesis)
    expect(await catchUp(interrupted, ahead, [honest], 1)).toEqual([])
    // the first run is short: 16 KiB
    expect(interrupted.height).toBe(103)
    provesAllUpTo(interrupted, interrupted.height)
    // a true proof with no step to spare: this node could not prove the blocks before it
    const { chain } = interrupted.home
    const exhausted: Peer = async () => {
      const { block, outcome } = chain.mustHave(1)
      const proof = { outcome, finality: encodeFinality(chain.finality(chain.mustHave(1))!) }
      return { type: 'range', blocks: [{ block: encodeBlock(block), records: [records.get(1)!.bytes] }], proof }
    }
    expect(new Set(await catchUp(await TestLedger.open(genesis), ahead, [exhausted, honest], 1))).toEqual(new Set([0]))
    const restarted = await interrupted.restart()
    expect(await catchUp(restarted, ahead, [request => interrupted.answer(request), honest])).toEqual([])
    provesAllUpTo(restarted, 2_100)
  })
})
