// What one of four validators can do with its key if it does not run our core: send frames, votes, certificates,
// proposals, gossip and fetches that are wrong in every way. Whatever it sends is refused, or it is disconnected.
// Nothing crashes, and the others continue to decide records.
import { randomBytes } from 'node:crypto'
import * as fs from 'node:fs'
import { afterEach, describe, expect, it } from 'vitest'
import {
  type Block,
  createBlock,
  decodeBlock,
  decodeQuorumCertificate,
  encodeBlock,
  encodeQuorumCertificate,
  encodeVote,
  type Header,
  type QuorumCertificate,
  signVote,
} from '../../proto/chain.ts'
import { type Digest, sha256Hex, zeroDigest } from '../../proto/crypto/hash.ts'
import { decodeFinality, encodeFinality } from '../../proto/finality.ts'
import { limits } from '../../proto/limits.ts'
import type { Publication, SignedRecord } from '../../proto/records.ts'
import { firstViewOf } from '../../proto/views.ts'
import { encodeConsensusFrame, encodeFetchRequest, type FetchResponse } from '../../proto/wire/validator-messages.ts'
import { dayMs, keyOf, TestNetwork, tokenValue } from '../testing/network.ts'
import { EvilValidator } from '../testing/peers.ts'
import { Hand } from '../testing/records.ts'
import { until } from '../testing/waiting.ts'
import type { RunningValidator } from './validator.ts'

interface Setting {
  readonly net: TestNetwork
  readonly evil: EvilValidator
  readonly honest: readonly RunningValidator[]
  /** Gets an honest record decided and returns its height. */
  decide(): Promise<number>
}

const nets: TestNetwork[] = []

afterEach(async () => {
  for (const net of nets.splice(0)) {
    for (const validator of net.running()) {
      const metrics = await (await fetch(`${validator.http}/metrics`)).text()
      expect(metrics).toContain('mupib_messages_refused_total{code="bug"} 0\n')
    }
    await net.close()
  }
})

async function setUp(): Promise<Setting> {
  const net = await TestNetwork.create({ timing: { timeoutMs: 400 } })
  nets.push(net)
  await net.start(0, 1, 2)
  const evil = await EvilValidator.open(net, 3)
  const honest = net.running()
  await net.linked(3)
  await until(() => honest.every(validator => evil.isLinked(validator)))
  const bank = await net.client('bank')
  const issuer = new Hand(net, 'bank')
  const decide = async (): Promise<number> => (await bank.submit(issuer.publication(1, 'ann').signed)).height
  return { net, evil, honest, decide }
}

const noise = (length: number, seed = 7): Uint8Array => new Uint8Array(length).map((_, index) => index * 97 + seed * 31)

const forged = (
  network: Digest,
  ballot: Omit<QuorumCertificate, 'signatures'>,
  signers: readonly number[],
  key = 'v3',
) =>
  encodeQuorumCertificate({
    ...ballot,
    signatures: signers.map(signer => ({ signer, signature: signVote(network, ballot, signer, keyOf(key)).signature })),
  })

const nullifyOf = (view: number) => ({ kind: 'nullify' as const, view, digest: zeroDigest, outcome: zeroDigest })

/** Returns the newest final block with its certificate, as a validator serves it. */
async function tipOf({ evil, honest }: Setting): Promise<{ block: Block; certificate: QuorumCertificate }> {
  // The client's answer came from the fastest validator. This one may be a moment behind it, or about to write the
  // block.
  let response: FetchResponse
  do {
    const height = Math.max(1, Number(honest[0]!.status().height))
    response = await evil.ask(honest[0]!, { type: 'range', fromHeight: height, bytes: 100_000 })
  } while (response.type === 'range' && !response.proof)
  if (response.type !== 'range' || !response.proof) throw new Error('another answer than asked for')
  const last = response.blocks[response.blocks.length - 1]!
  return { block: decodeBlock(last.block), certificate: decodeFinality(response.proof.finality).certificate }
}

/**
 * Decides records until the Byzantine validator leads. Returns its view, and the tip that an honest leader would
 * extend.
 */
async function untilItLeads(setting: Setting) {
  const { evil } = setting
  for (;;) {
    const height = await setting.decide()
    await setting.net.reach(height)
    const { view } = setting.honest[0]!.status()
    if (Number(view) % 4 !== 3) {
      // A silent leader is skipped, so if a slow machine made it miss one turn, it would not get another.
      evil.sendToAll(evil.vote(nullifyOf(Number(view))))
      continue
    }
    const { block, certificate } = await tipOf(setting)
    // On a slow machine it may have been penalised. The others are then about to skip this view, and would execute no proposal.
    const isAwaited = setting.honest.every(validator => {
      const status = validator.status() as { view: number; nullified: string[]; skippedLeaders: { name: string }[] }
      const isSkipped = status.skippedLeaders.some(({ name }) => name === 'v3')
      return status.view === view && !isSkipped && status.nullified.length === 0
    })
    if (isAwaited && block.header.view === Number(view) - 1) return { view: Number(view), block, certificate }
  }
}

describe('frames on a link', () => {
  it('that are garbage, cut short, too long or foreign cost the link, and in the end the connection', async () => {
    const setting = await setUp()
    const { evil, honest, decide } = setting
    await decide()
    const good = encodeConsensusFrame(evil.vote(nullifyOf(1)))
    const frames = [
      noise(100),
      good.subarray(0, -1),
      Uint8Array.of(...good, 0),
      noise(limits.frameBytes),
      Uint8Array.of(1),
    ]
    for (const [index, frame] of frames.entries()) await evil.provoke(honest[index % 2]!, frame)
    const tooLong = Uint8Array.of(0x7f, 0xff, 0xff, 0xff, 1, 2, 3)
    await evil.provokeRaw(honest[2]!, 'link', tooLong)
    await evil.provokeRaw(honest[2]!, 'link', Uint8Array.of(0, 0, 0, 0))
    await evil.provokeRaw(honest[2]!, 'link', Uint8Array.of(0, 0, 1, 0, 1, 2, 3))
    await decide()
    while (evil.host.isConnected(honest[0]!.peerId)) {
      evil.send(honest[0]!, noise(64))
      await new Promise(resolve => setImmediate(resolve))
    }
    await decide()
  })

  it('with false votes and certificates change nothing', async () => {
    const setting = await setUp()
    const { evil, honest, decide, net } = setting
    await decide()
    // an empty block may follow the decided one, and votes of a final view are dropped unchecked
    const view = Number(honest[0]!.status().view) + 2
    const ballot = { kind: 'notarize' as const, view, digest: 'ab'.repeat(32), outcome: 'cd'.repeat(32) }
    const foreign = encodeVote(signVote('ef'.repeat(32), ballot, 3, keyOf('v3')))
    const certificate = (bytes: Uint8Array) => ({ type: 'certificate' as const, bytes })
    const lies = [
      evil.vote(ballot, 0),
      evil.vote(ballot, 99),
      evil.vote({ ...ballot, digest: 'aa'.repeat(32) }, 3, keyOf('v2')),
      { type: 'vote' as const, bytes: foreign },
      certificate(forged(net.network, ballot, [3])),
      certificate(forged(net.network, ballot, [3, 3, 3])),
      certificate(forged(net.network, ballot, [3, 1, 0])),
      certificate(forged(net.network, nullifyOf(view), [0, 1, 3])),
      certificate(forged(net.network, { ...ballot, kind: 'finalize' }, [0, 1, 2, 3])),
      // a later epoch's messages are dropped unchecked, because its keys are not known
      certificate(forged(net.network, { ...ballot, view: firstViewOf(1) - 1 }, [0, 1, 200])),
    ]
    // validators do not accept their own votes from others, so the first one goes to v1
    for (const [index, frame] of lies.entries()) await evil.provoke(honest[(index + 1) % 3]!, frame)
    await decide()
    for (const validator of honest) expect(validator.status().equivocations).toBe(0)
  })

  it('that are replayed, stale or of far views are ignored, however many', async () => {
    const setting = await setUp()
    const { evil, honest, decide } = setting
    for (let count = 0; count < 4; count++) await decide()
    for (const { from, frame } of [...evil.heard])
      for (const validator of honest) if (validator.peerId !== from) evil.send(validator, frame)
    for (const view of [1, 2, 1_000_000, Number.MAX_SAFE_INTEGER]) evil.sendToAll(evil.vote(nullifyOf(view)))
    for (let count = 0; count < 2_000; count++) evil.sendToAll(evil.vote(nullifyOf(1_000_000 + count)))
    await decide()
    for (const validator of honest) {
      expect(validator.status().equivocations).toBe(0)
      expect(evil.host.isConnected(validator.peerId)).toBe(true)
    }
  })
})

describe('proposals', () => {
  it('by the wrong leader, of another network or with a false certificate cost the link', async () => {
    const setting = await setUp()
    const { evil, honest, decide, net } = setting
    const { view, block, certificate } = await untilItLeads(setting)
    const header: Omit<Header, 'body'> = {
      network: net.network,
      height: block.header.height + 1,
      view,
      parent: block.digest,
      parentOutcome: certificate.outcome,
      time: Date.now(),
    }
    const valid = createBlock(header, [])
    const wrongBody = encodeBlock({ ...valid, records: ['ab'.repeat(32)] })
    const lies = [
      evil.proposal(createBlock({ ...header, view: view + 1 }, [])),
      evil.proposal(createBlock({ ...header, network: 'ef'.repeat(32) }, [])),
      evil.proposal(valid, {
        parentCertificate: decodeQuorumCertificate(forged(net.network, { ...certificate, view: view - 1 }, [0, 1, 2])),
      }),
      evil.proposal(valid, {
        nullifications: [decodeQuorumCertificate(forged(net.network, nullifyOf(view), [1, 2, 3]))],
      }),
      encodeConsensusFrame({
        type: 'proposal',
        bytes: Uint8Array.of(0, 0, wrongBody.length >> 8, wrongBody.length & 255, ...wrongBody),
      }),
    ]
    for (const [index, frame] of lies.entries()) await evil.provoke(honest[index % 3]!, frame)
    await decide()
  })

  const cases: [string, (header: Omit<Header, 'body'>, records: readonly Digest[]) => Block][] = [
    [
      'records that nobody has',
      header =>
        createBlock(
          header,
          Array.from({ length: 1_024 }, (_, i) => sha256Hex(noise(8, i))),
        ),
    ],
    ['a record that was decided', (header, decided) => createBlock(header, decided)],
    ['a wrong height', header => createBlock({ ...header, height: 1_000_000 }, [])],
    ['another outcome of its parent', header => createBlock({ ...header, parentOutcome: 'ab'.repeat(32) }, [])],
    ['a parent that nobody knows', header => createBlock({ ...header, parent: 'ab'.repeat(32) }, [])],
    ['a time that does not move on', header => createBlock({ ...header, time: 0 }, [])],
    ['a time far ahead', header => createBlock({ ...header, time: Number.MAX_SAFE_INTEGER }, [])],
  ]

  // Each case has a network of its own. In one network, the leader's penalties would add up to hundreds of views (rule 5d).
  it.for(cases)('of its own view with %s cost that view and no more', async ([, make]) => {
    const setting = await setUp()
    const { evil, decide, net, honest } = setting
    evil.answer = () => 'silence'
    const { view, block, certificate } = await untilItLeads(setting)
    const { height } = block.header
    const header = { network: net.network, height: height + 1, view, parent: block.digest }
    const whole = { ...header, parentOutcome: certificate.outcome, time: Date.now() }
    evil.sendToAll(evil.proposal(make(whole, block.records), { parentCertificate: certificate }))
    expect(await decide()).toBeGreaterThan(height)
    for (const validator of honest) expect(validator.status().state).toBe('voting')
  })

  it('of which it makes two, or two hundred, are evidence and no more than a bounded heap of it', async () => {
    const setting = await setUp()
    const { evil, decide, net, honest } = setting
    for (let round = 0; round < 2; round++) {
      const { view, block, certificate } = await untilItLeads(setting)
      const { height } = block.header
      const header = { network: net.network, height: height + 1, view, parent: block.digest }
      const whole = { ...header, parentOutcome: certificate.outcome }
      for (let count = 0; count < 200; count++)
        evil.sendToAll(evil.proposal(createBlock({ ...whole, time: block.header.time + 1 + count }, [])))
      await decide()
    }
    const tip = await tipOf(setting)
    for (let view = tip.block.header.view + 1; view < tip.block.header.view + 120; view++)
      for (const digest of ['ab'.repeat(32), 'cd'.repeat(32)])
        evil.sendToAll(evil.vote({ kind: 'notarize', view, digest, outcome: digest }))
    await decide()
    for (const index of [0, 1, 2]) {
      const evidence = await net.get<{ guilty: string; type: string }[]>(index, '/evidence')
      expect(evidence.length).toBeLessThanOrEqual(64)
      expect(evidence.filter(({ type }) => type === 'two_proposals').length).toBeGreaterThan(0)
      expect(new Set(evidence.map(({ guilty }) => guilty))).toEqual(new Set(['v3']))
    }
    for (const validator of honest) expect(Number(validator.status().equivocations)).toBeGreaterThan(0)
  })
})

describe('records that only a proposal brings', () => {
  /** Returns records of a bank that wait forever for a predecessor, half a megabyte each. */
  const recordsOf = (net: TestNetwork, count: number): SignedRecord[] => {
    const hand = new Hand(net, 'mallory-bank')
    const times = { issuedAt: Date.now(), payBy: Date.now() + dayMs, expiry: Date.now() + 2 * dayMs }
    const hashes = new Uint8Array(randomBytes(limits.publicationTokens * 32))
    return Array.from({ length: count }, (_, i) =>
      hand.sign<Publication>(
        { kind: 'publication', value: tokenValue, ...times, hashes },
        { number: 1_000 + i, previous: sha256Hex(noise(8)) },
      ),
    )
  }

  /** Proposes records and hands them to whoever asks. Returns the height of the block. */
  async function propose(setting: Setting, records: readonly SignedRecord[], ...withheld: Digest[]): Promise<number> {
    const { evil, honest } = setting
    const bytesOf = new Map(records.map(({ digest, bytes }) => [digest, bytes]))
    evil.answer = (request): FetchResponse | 'silence' => {
      if (request.type === 'heldVotes') return { type: 'heldVotes', held: undefined }
      if (request.type !== 'records') return 'silence'
      return { type: 'records', records: request.digests.slice(0, 4).flatMap(digest => bytesOf.get(digest) ?? []) }
    }
    const { view, block, certificate } = await untilItLeads(setting)
    const { network, height } = block.header
    const times = { parent: block.digest, parentOutcome: certificate.outcome, time: Date.now() }
    const proposal = createBlock({ network, height: height + 1, view, ...times }, [...bytesOf.keys(), ...withheld])
    const frame = evil.proposal(proposal, { parentCertificate: certificate })
    for (const validator of honest) evil.send(validator, frame)
    return height + 1
  }

  it('are decided once somebody announces them, although that proposal never is', async () => {
    const setting = await setUp()
    const { evil, net } = setting
    const { signed } = new Hand(net, 'mallory-bank').publication(1, 'ann')
    const height = await propose(setting, [signed], sha256Hex(noise(9)))
    await net.pending(1, [0, 1, 2])
    evil.sendToAll({ type: 'announcement', digests: [signed.digest] })
    await net.reach(height)
    expect((await tipOf(setting)).block.records).toEqual([signed.digest])
  })

  it('are not passed on with a false signature', async () => {
    const setting = await setUp()
    const { evil, net } = setting
    await until(() => evil.gossip.subscribers('publications').length === 3)
    const { signed } = new Hand(net, 'mallory-bank').publication(1, 'ann')
    await propose(setting, [signed], sha256Hex(noise(9)))
    await net.pending(1, [0, 1, 2])
    for (let change = 1; change <= 8; change++) {
      const bad = Uint8Array.from(signed.bytes)
      bad[bad.length - 40]! ^= change
      evil.gossip.publish('publications', bad)
    }
    const tolerant = evil.toleratedBy()
    await until(() => tolerant.size === 0)
  })

  it('leave with their block although a proposal for a later view names them', async () => {
    const setting = await setUp()
    const { decide, evil, net, honest } = setting
    const [record] = recordsOf(net, 1)
    await propose(setting, [record!], sha256Hex(noise(9)))
    await net.pending(1, [0, 1, 2])
    const view = Number(honest[0]!.status().view)
    const far = { network: net.network, height: 1_000, view: view - (view % 4) + 103, time: Date.now() }
    const keeper = createBlock({ ...far, parent: record!.digest, parentOutcome: record!.digest }, [record!.digest])
    evil.sendToAll(evil.proposal(keeper))
    await decide()
    await net.pending(0, [0, 1, 2])
  })

  it('are no more than a block may hold, and leave with the block, also after a restart', async () => {
    const setting = await setUp()
    const { decide, net } = setting
    const records = recordsOf(net, 40)
    await propose(setting, records)
    const fitting = Math.floor(limits.proposalBytes / records[0]!.bytes.length)
    await until(() => Number(net.validator(0).status().pendingRecords) > fitting)
    expect(net.validator(0).status().pendingRecords).toBe(fitting + 1)
    // nobody voted for the block, so a store that starts again does not know it
    await net.stopValidator(0)
    await net.start(0)
    await net.pending(0, [0])
    await decide()
    await net.pending(0, [1, 2])
  })
})

describe('announcements and gossip', () => {
  it('of records that never come, or come wrong, are answered by no growth and by penalties', async () => {
    const setting = await setUp()
    const { evil, decide, net } = setting
    const digests = Array.from({ length: limits.announceDigests }, (_, index) => sha256Hex(noise(8, index)))
    evil.answer = () => 'silence'
    for (let count = 0; count < 50; count++) evil.sendToAll({ type: 'announcement', digests })
    await decide()
    await until(() => evil.asked.length > 0)
    // a few requests by each validator, however often the record was announced
    expect(evil.asked.filter(({ type }) => type === 'records').length).toBeLessThanOrEqual(12)
    const good = new Hand(net, 'mallory-bank').publication(1, 'ann').signed
    const bad = Uint8Array.from(good.bytes)
    bad[bad.length - 1]! ^= 1
    const answers: Uint8Array[][] = [
      [noise(300)],
      [bad],
      [Uint8Array.of(...good.bytes, 0)],
      [bad, bad],
      [noise(1_000_000)],
    ]
    let turn = 0
    evil.answer = request =>
      request.type === 'records' ? { type: 'records', records: answers[turn++ % answers.length]! } : noise(5_000)
    let count = 0
    const tolerant = evil.toleratedBy()
    while (tolerant.size > 0) {
      evil.sendToAll({ type: 'announcement', digests: [sha256Hex(noise(9, count++))] })
      await new Promise(resolve => setImmediate(resolve))
    }
    await decide()
    await net.pending(0, [0, 1, 2])
  })

  it('that are garbage or falsely signed are not passed on, and cut their sender off', async () => {
    const setting = await setUp()
    const { evil, decide, net } = setting
    await until(
      () => evil.gossip.subscribers('blocks').length === 3 && evil.gossip.subscribers('publications').length === 3,
    )
    const good = new Hand(net, 'mallory-bank').publication(1, 'ann').signed
    for (const topic of ['publications', 'blocks']) {
      for (const length of [1, 64, 65, 1_000, 1_200_000]) evil.gossip.publish(topic, noise(length, topic.length))
      const bad = Uint8Array.from(good.bytes)
      bad[bad.length - 1]! ^= topic.length
      evil.gossip.publish(topic, bad)
    }
    const tolerant = evil.toleratedBy()
    await until(() => tolerant.size === 0)
    await decide()
    await net.pending(0, [0, 1, 2])
  })
})

describe('fetches', () => {
  it('with absurd parameters are answered by little or refused', async () => {
    const setting = await setUp()
    const { evil, honest, decide } = setting
    const height = await decide()
    await setting.net.reach(height)
    const most = Number.MAX_SAFE_INTEGER
    const of = honest[0]!
    expect(await evil.ask(of, { type: 'range', fromHeight: most, bytes: limits.fetchBytes })).toMatchObject({
      blocks: [],
    })
    expect(await evil.ask(of, { type: 'range', fromHeight: 0, bytes: 1 })).toMatchObject({ type: 'range' })
    expect(await evil.ask(of, { type: 'certificates', view: most })).toMatchObject({ certificates: [] })
    expect(await evil.ask(of, { type: 'heldVotes', validator: 127 })).toMatchObject({ held: undefined })
    expect(await evil.ask(of, { type: 'block', digest: 'ab'.repeat(32) })).toMatchObject({ block: undefined })
    const unknown = Array.from({ length: limits.fetchRecords }, (_, index) => sha256Hex(noise(8, index)))
    expect(await evil.ask(of, { type: 'records', digests: unknown })).toMatchObject({ records: [] })
    await Promise.all(
      Array.from({ length: 200 }, () => evil.ask(of, { type: 'range', fromHeight: 1, bytes: limits.fetchBytes })),
    )
    const tooMany = encodeFetchRequest({ type: 'records', digests: [...unknown, ...unknown] })
    for (const bytes of [tooMany, noise(50), new Uint8Array(0), noise(60_000)])
      await expect(evil.ask(of, bytes)).rejects.toBeInstanceOf(Error)
    await decide()
    await evil.provokeRaw(honest[1]!, 'fetch', noise(2_000))
    await evil.provokeRaw(honest[1]!, 'fetch', Uint8Array.of(0, 0, 0, 5, 0, 0, 0, 1, 1))
    await decide()
  })

  it('that are answered with something of another type cost the connection', async () => {
    const { evil, honest } = await setUp()
    const victim = honest[0]!
    evil.answer = () => ({ type: 'range', blocks: [], proof: undefined })
    await until(() => {
      evil.send(victim, { type: 'announcement', digests: [sha256Hex(noise(8))] })
      return !evil.host.isConnected(victim.peerId)
    })
  })

  it('of a node that starts or is behind are answered with lies of every kind, and it comes up all the same', async () => {
    const setting = await setUp()
    const { evil, decide, net, honest } = setting
    for (let count = 0; count < 5; count++) await decide()
    const { certificate } = await tipOf(setting)
    const real = await evil.ask(honest[0]!, { type: 'range', fromHeight: 1, bytes: limits.fetchBytes })
    if (real.type !== 'range') throw new Error('another answer than asked for')
    const [first] = real.blocks
    const falseVote = evil.vote({ kind: 'notarize', view: 1, digest: 'ab'.repeat(32), outcome: 'cd'.repeat(32) })
    const badRecord = Uint8Array.from(first!.records[0]!)
    badRecord[badRecord.length - 1]! ^= 1
    const unsigned = decodeQuorumCertificate(forged(net.network, certificate, [0, 1, 2]))
    const runs = [
      { ...real, proof: { ...real.proof!, finality: encodeFinality({ steps: [], certificate: unsigned }) } },
      { ...real, blocks: [{ ...first!, records: [] }, ...real.blocks.slice(1)] },
      { ...real, blocks: [{ ...first!, records: [badRecord] }, ...real.blocks.slice(1)] },
      real,
    ]
    let turn = 0
    const lies = {
      records: () => ({ type: 'records' as const, records: [noise(200)] }),
      block: () => ({ type: 'block' as const, block: first!.block }),
      certificates: () => ({
        type: 'certificates' as const,
        certificates: [forged(net.network, nullifyOf(3), [0, 1, 2])],
      }),
      heldVotes: () => ({
        type: 'heldVotes' as const,
        held: { view: 1, votes: [falseVote.type === 'vote' ? falseVote.bytes : noise(9)], proposal: undefined },
      }),
      range: () => runs[turn++ % runs.length]!,
    }
    evil.answer = request => lies[request.type]()
    for (const index of [0, 1, 2]) await net.stopValidator(index)
    fs.rmSync(net.storeOf(2), { recursive: true })
    await net.start(2)
    // only the Byzantine validator can be asked: it announces a final block, and serves three false answers before
    // the true one
    evil.follow(net.validator(2))
    await until(() => evil.isLinked(net.validator(2)))
    evil.send(net.validator(2), { type: 'certificate', bytes: encodeQuorumCertificate(certificate) })
    const last = decodeBlock(real.blocks[real.blocks.length - 1]!.block).header.height
    await net.status(2, at => Number(at.height) >= last)
    expect(turn).toBeGreaterThanOrEqual(runs.length)
    // others can get from it what it stored: the record's true signature
    const range = await evil.ask(net.validator(2), { type: 'range', fromHeight: 1, bytes: 1 })
    expect(range.type === 'range' && range.blocks[0]?.records[0]).toEqual(first!.records[0])
    await net.start(0, 1)
    evil.answer = () => 'silence'
    await net.status(2, at => at.state === 'suspended')
    await net.stopValidator(2)
  })
})
