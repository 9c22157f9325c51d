// What a malicious bank or auditor can do with its key: send frames and records that are wrong in every way, and
// floods of correct ones. It gets errors or is disconnected, validators keep only a limited amount for it, and other
// clients are served.
import { afterEach, describe, expect, it } from 'vitest'
import { limits } from '../../proto/limits.ts'
import type { Publication, Return, SignedRecord } from '../../proto/records.ts'
import { returnInformation } from '../../proto/token.ts'
import { encodeClientFrame } from '../../proto/wire/client-messages.ts'
import { layOutTokens } from '../ledger/form.ts'
import { networkLimits } from '../platform/p2p/limits.ts'
import { deadline } from '../platform/runtime/deadline.ts'
import { keyOf, TestNetwork, tokenValue } from '../testing/network.ts'
import { RawClient } from '../testing/peers.ts'
import { alter, Hand, issue } from '../testing/records.ts'
import { until } from '../testing/waiting.ts'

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

/** Starts a single validator, because each treats its clients in the same way. */
async function setUp(limits = {}) {
  const net = await TestNetwork.create({ validators: 1, limits })
  nets.push(net)
  await net.start(0)
  const validator = net.validator(0)
  const bank = await net.client('bank')
  const issuer = new Hand(net, 'bank')
  const decide = async (): Promise<void> => {
    expect((await bank.submit(issuer.publication(1, 'ann').signed)).verdict.refusal).toBeUndefined()
  }
  const open = async (name: string): Promise<RawClient> => {
    const client = await RawClient.open(net, name, validator)
    await until(() => client.session.isUp)
    return client
  }
  return { net, validator, bank, issuer, decide, open }
}

const noise = (length: number): Uint8Array => Uint8Array.from({ length }, (_, index) => (index * 97 + 31) & 0xff)

describe('frames', () => {
  it('that are garbage, cut short, too long or empty end the session, and in the end the connection', async () => {
    const { net, validator, decide, open } = await setUp()
    const client = await open('mallory')
    const good = encodeClientFrame({ id: 1, type: 'queryStatus' })
    const frames = [noise(50), good.subarray(0, -1), Uint8Array.of(...good, 0), new Uint8Array([8, 1])]
    for (const frame of frames) {
      await until(() => client.session.isUp)
      const before = client.downs
      client.session.send(frame)
      await until(() => client.downs > before)
    }
    const other = await open('mallory-bank')
    const before = other.downs
    other.session.send(noise(networkLimits.sessionFrameBytes + 1))
    await until(() => other.downs > before)
    while (client.host.isConnected(validator.peerId)) {
      client.session.send(noise(20))
      await new Promise(resolve => setImmediate(resolve))
    }
    expect(net.validator(0).status().state).toBe('voting')
    await decide()
  })
})

describe('requests', () => {
  it('that no honest client makes are answered with an error, and cost points until the client is cut off', async () => {
    const { net, validator, decide, open } = await setUp()
    const client = await open('mallory')
    const auditor = new Hand(net, 'mallory')
    const { tokens, signed } = new Hand(net, 'mallory-bank').publication(1, 'ann')
    const block = auditor.block('ann', [tokens])
    const unsigned = Uint8Array.from(block.bytes)
    unsigned.fill(0, -64)
    const foreign = auditor.block('ann', [tokens], { network: 'ab'.repeat(32) })
    const unknown = auditor.block('ann', [tokens], { signer: 'ab'.repeat(32) })
    const submit = (record: Uint8Array) => ({ type: 'submit' as const, record, sentToAll: true, answer: true })
    const digest = 'ab'.repeat(32)
    const asked = [
      [submit(signed.bytes), 'wrong_role'],
      [submit(unsigned), 'bad_signature'],
      [submit(foreign.bytes), 'wrong_network'],
      [submit(unknown.bytes), 'unknown_signer'],
      [submit(noise(500)), 'unknown_kind'],
      [submit(block.bytes.subarray(0, -65)), 'malformed'],
      [submit(noise(10)), 'malformed'],
      [{ type: 'received' as const, digest, state: 'held' as const }, 'malformed'],
      [{ type: 'sequenceHead' as const, number: 1, digest }, 'malformed'],
      [
        { type: 'querySequence' as const, kind: 'publication' as const, signer: digest, user: undefined },
        'unknown_signer',
      ],
      [
        { type: 'querySequence' as const, kind: 'tokenBlock' as const, signer: auditor.fingerprint, user: undefined },
        'unknown_signer',
      ],
    ] as const
    for (const [id, [message]] of asked.entries()) client.send({ id: id + 1, ...message })
    await until(() => client.of('error').length === asked.length)
    const codes = new Map(client.of('error').map(({ id, code }) => [id, code]))
    expect(asked.map((_, id) => codes.get(id + 1))).toEqual(asked.map(([, code]) => code))
    expect(client.host.isConnected(validator.peerId)).toBe(true)
    expect(validator.status().pendingRecords).toBe(0)
    while (client.host.isConnected(validator.peerId)) {
      client.send({ id: 99, ...submit(unsigned) })
      await new Promise(resolve => setImmediate(resolve))
    }
    await decide()
  })

  it('to follow, or to wait for a record, are bounded in number', async () => {
    const { net, decide, open } = await setUp()
    const client = await open('mallory')
    for (let id = 1; id <= 2_000; id++) client.send({ id, type: 'follow', fromHeight: 1, kinds: ['publication'] })
    await until(() => client.of('error').length === 2_000 - networkLimits.sessionFollows)
    expect(new Set(client.of('error').map(({ code }) => code))).toEqual(new Set(['rate_limited']))
    await decide()
    await until(() => client.of('answer').length === networkLimits.sessionFollows)
    for (let id = 1; id <= networkLimits.sessionFollows; id++) client.send({ id, type: 'cancel' })
    client.frames.length = 0
    const { tokens } = new Hand(net, 'mallory-bank').publication(1, 'ann')
    const ahead = new Hand(net, 'mallory').block('ann', [tokens], { number: 2, previous: 'ab'.repeat(32) })
    const waits = networkLimits.recordWaits + 500
    for (let id = 1; id <= waits; id++)
      client.send({ id: id + 10_000, type: 'submit', record: ahead.bytes, sentToAll: true, answer: true })
    await until(() => client.of('error').length === 500)
    // the validator holds it without deciding it
    client.send({ id: 1, type: 'fetchRecord', digest: ahead.digest })
    await until(() => client.of('record').length === 1)
    expect(client.of('record')[0]?.record).toBeUndefined()
    await decide()
    await client.close()
    await decide()
  })

  it('to follow are served a few blocks at a time, between which others have their turn', async () => {
    const { validator, decide, open } = await setUp()
    for (let turn = 0; turn < 100; turn++) await decide()
    const client = await open('mallory')
    const ids = Array.from({ length: networkLimits.sessionFollows }, (_, id) => id + 1)
    for (const id of ids) client.send({ id, type: 'follow', fromHeight: 1, kinds: ['membership'] })
    let turns = 0
    for (; new Set(client.of('followed').map(({ id }) => id)).size < ids.length; turns++)
      await new Promise(resolve => setImmediate(resolve))
    expect(turns).toBeGreaterThan(Number(validator.status().height) / 4)
  })

  it('from one who never reads are not answered without end, and a following goes on where it stopped', async () => {
    const { net, validator, bank, decide, open } = await setUp()
    const client = await open('mallory')
    const { tokens, signed } = new Hand(net, 'mallory-bank').publication(2_000, 'ann')
    const issuer = await open('mallory-bank')
    const collector = new Hand(net, 'mallory')
    issuer.send({ id: 1, type: 'submit', record: signed.bytes, sentToAll: true, answer: true })
    const block = collector.block(
      'ann',
      tokens.map(token => [token]),
    )
    client.send({ id: 1, type: 'submit', record: block.bytes, sentToAll: true, answer: true })
    await until(() => client.of('answer').length === 1)
    client.send({ id: 1, type: 'fetchRecord', digest: block.digest })
    await until(() => client.of('record').length === 1)
    expect(client.of('record')[0]?.record).toEqual(block.bytes)
    client.stopReading()
    const before = process.memoryUsage().rss
    // the record is as long as its answer
    for (let id = 2; id < 4_002; id++)
      client.send({ id, type: id % 2 === 0 ? 'queryRecord' : 'fetchRecord', digest: block.digest })
    for (let id = 10_000; id < 10_010; id++) client.send({ id, type: 'follow', fromHeight: 1, kinds: ['tokenBlock'] })
    for (let count = 0; count < 10; count++) await decide()
    // four thousand answers of some 300 KB are over a gigabyte
    expect(process.memoryUsage().rss - before).toBeLessThan(300 * 1024 * 1024)
    expect(Number(validator.status().sessions)).toBeGreaterThanOrEqual(2)
    client.read()
    const follower = await open('mallory')
    follower.send({ id: 7, type: 'follow', fromHeight: 1, kinds: ['tokenBlock'] })
    await until(() => follower.of('answer').length === 1)
    expect(follower.of('answer')[0]?.answer.transactionLeaves.length).toBe(2_000)
    // another client still gets everything
    expect(await bank.height()).toBe(Number(validator.status().height))
    expect(await bank.recordBytes(block.digest)).toEqual(block.bytes)
    const seen: string[] = []
    for await (const { height, answers } of bank.follow(1, ['tokenBlock'], deadline(10_000))) {
      seen.push(...answers.map(({ digest }) => digest))
      if (height === Number(validator.status().height)) break
    }
    expect(seen).toEqual([block.digest])
    // a follower that wants no payments gets the same leaf and proof alone
    for await (const { answers } of bank.follow(1, ['tokenBlock'], deadline(10_000), { payments: false })) {
      if (answers.length === 0) continue
      expect(answers.map(({ answer }) => answer)).toEqual([
        { ...follower.of('answer')[0]?.answer, transactionLeaves: [] },
      ])
      return
    }
    expect.unreachable()
  })
})

describe('records', () => {
  it('in a flood fill the quota of their signer, and nobody else waits for it', async () => {
    const { net, validator, decide, open } = await setUp()
    // four sessions of one client, which share its quota
    const clients = await Promise.all([1, 2, 3, 4].map(() => open('mallory-bank')))
    const hand = new Hand(net, 'mallory-bank')
    // these follow a record that never comes, so they are held but are not work
    const links = { number: 2, previous: 'ab'.repeat(32) }
    const times = { value: 1n, issuedAt: 0, payBy: 1, expiry: Number.MAX_SAFE_INTEGER }
    const template = { kind: 'publication', ...times, hashes: new Uint8Array(32 * limits.publicationTokens) } as const
    const held = Math.floor(limits.poolBytesPerClient / hand.sign<Publication>(template, links).bytes.length)
    for (let number = 2; number < held + 12; number++) {
      const record = hand.sign<Publication>(template, { ...links, number })
      clients[number % 4]!.send({ id: number, type: 'submit', record: record.bytes, sentToAll: true, answer: false })
    }
    const errors = () => clients.flatMap(client => client.of('error'))
    await until(() => errors().length === 10 && validator.status().pendingRecords === held, 40_000)
    expect(errors().map(({ code }) => code)).toEqual(Array(10).fill('rate_limited'))
    const height = Number(validator.status().height)
    for (let turn = 0; turn < 5; turn++) await decide()
    expect(Number(validator.status().height)).toBe(height + 5)
  })

  it('in a flood end with what a client may add in a day, and the ledger waits for none of the rest', async () => {
    const { net, validator, decide, open } = await setUp({ clientBytesPerDay: 100_000 })
    const client = await open('mallory-bank')
    const hand = new Hand(net, 'mallory-bank')
    const submit = (id: number): void => {
      const { bytes } = hand.publication(1, 'ann').signed
      client.send({ id, type: 'submit', record: bytes, sentToAll: true, answer: true })
    }
    // more than a block accepts from one client
    for (let id = 1; id <= 300; id++) submit(id)
    await until(() => client.of('answer').length > 0 && validator.status().pendingRecords === 0)
    expect(client.of('answer').length).toBeLessThan(300)
    submit(301)
    await until(() => client.of('error').some(({ id }) => id === 301))
    const refusal = { code: 'budget_spent', retryAfterMs: expect.any(Number) }
    expect(client.of('error').find(({ id }) => id === 301)).toMatchObject(refusal)
    expect(validator.status().limitedClients).toEqual([{ client: 'mallory-bank', reason: 'budget_spent', records: 0 }])
    const height = Number(validator.status().height)
    for (let turn = 0; turn < 5; turn++) await decide()
    expect(Number(validator.status().height)).toBe(height + 5)
  })

  it('that wait behind one that was given up do not keep the ledger deciding empty blocks', async () => {
    const { net, validator, decide, open } = await setUp({ clientBytesPerDay: 100_000 })
    const renewed = await issue(net, 'mallory-bank', 'bank')
    await (await net.client('authority')).submit(new Hand(net, 'authority').membership('admit', renewed, tokenValue))
    const client = await open('mallory-bank')
    const [first, second] = [new Hand(net, 'mallory-bank'), new Hand(net, 'mallory-bank', renewed.facts.fingerprint)]
    // it spends the budget of the first certificate
    const refused = first.publication(2_000, 'ann', { number: 1, previous: 'ab'.repeat(32) }).signed
    const givenUp = first.publication(1, 'ann', { number: 10, previous: refused.digest }).signed
    await client.hand(givenUp)
    await client.hand(second.publication(1, 'ann', { number: 20, previous: givenUp.digest }).signed)
    await client.hand(refused)
    await net.pending(1, [0])
    await decide()
    const height = Number(validator.status().height)
    for (let turn = 0; turn < 5; turn++) await decide()
    expect(Number(validator.status().height)).toBe(height + 5)
  })

  it('that name refused ones of another kind hold up nobody', async () => {
    const { net, decide, open } = await setUp()
    const client = await open('mallory-bank')
    const hand = new Hand(net, 'mallory-bank')
    const { signed, tokens } = hand.publication(1, 'ann')
    const submit = (id: number, { bytes }: SignedRecord): void => {
      client.send({ id, type: 'submit', record: bytes, sentToAll: true, answer: false })
    }
    await client.hand(signed)
    await decide()
    const nowhere = 'ab'.repeat(32)
    const payment = { tokens, time: Date.now(), information: returnInformation, signature: noise(64) }
    const { groups, transactions } = layOutTokens([payment])
    const body = { kind: 'return' as const, user: keyOf('ann').publicKey, groups, payment: transactions[0]! }
    const stray = hand.sign<Return>(body, { number: 1, previous: nowhere })
    const [second, third] = [2, 3].map(number => hand.publication(1, 'ann', { number, previous: nowhere }).signed)
    await client.hand(hand.publication(1, 'ann', { number: 4, previous: stray.digest }).signed)
    await client.hand(third!)
    // in one frame, so that one proposal takes everything that is work now
    submit(1, stray)
    submit(2, second!)
    await decide()
  })

  it('full of false tokens are checked before they are proposed, while others go on, and are answered in the end', async () => {
    const { net, validator, bank, decide, issuer } = await setUp()
    const { signed, tokens } = issuer.publication(500, 'ann')
    await bank.submit(signed)
    const mallory = await net.client('mallory')
    const payments = tokens.map(token => [alter(net.network, token)])
    const answer = mallory.submit(new Hand(net, 'mallory').block('ann', payments))
    await until(() => JSON.stringify(validator.status().limitedClients).includes('signature_checks'))
    const limited = { client: 'mallory', reason: 'signature_checks', records: 1 }
    expect(validator.status().limitedClients).toEqual([limited])
    const metrics = await (await fetch(`${validator.http}/metrics`)).text()
    expect(metrics).toContain('mupib_client_records_limited{client="mallory",reason="signature_checks"} 1')
    const before = await bank.height()
    for (let turn = 0; turn < 3; turn++) await decide()
    const { height, transactions } = await answer
    expect(height).toBeGreaterThan(before + 1)
    expect(transactions.every(({ tokens: [token] }) => token?.verdict === '01')).toBe(true)
  })
})
