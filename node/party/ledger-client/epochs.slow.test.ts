// A client whose validators change, or have pruned.
import { afterEach, beforeAll, describe, expect, it, vi } from 'vitest'
import { zeroDigest } from '../../../proto/crypto/hash.ts'
import { epochOfAnswer } from '../../../proto/proof.ts'
import { decodeRecord, signRecord } from '../../../proto/records.ts'
import { keyOf } from '../../../proto/testing/fixtures.ts'
import { decodeRecordVerdict } from '../../../proto/verdict.ts'
import { decodeRecordAnswer, type RecordAnswer } from '../../../proto/wire/client-messages.ts'
import { createTestNetwork, type Script, seedOfName, TestLedger, type TestNetwork } from '../../testing/client.ts'
import { decideBlock } from '../../testing/parties/bank.ts'
import { certifiedBy } from '../../testing/scripted-ledger.ts'
import { eventually, until } from '../../testing/waiting.ts'
import { connectLedger } from './client.ts'
import { clientSettings } from './settings.ts'
import type { ClientEvent, LedgerClient, Wanted } from './types.ts'

const toClose: { close(): Promise<void> }[] = []
const logged: ClientEvent[] = []
const newcomers = ['w0', 'w1', 'w2', 'w3']

beforeAll(() => {
  const { gatherMs } = clientSettings
  Object.assign(clientSettings, { gatherMs: 600 })
  return () => void Object.assign(clientSettings, { gatherMs })
})

afterEach(async () => {
  for (const each of toClose.splice(0).reverse()) await each.close()
  logged.length = 0
})

async function connect({ genesis, peersFile }: TestNetwork): Promise<LedgerClient> {
  const client = await connectLedger({ genesis, seed: seedOfName('bank'), peersFile, log: event => logged.push(event) })
  toClose.push(client)
  return client
}

async function setUp(validators = 1, rules?: number): Promise<{ net: TestNetwork; client: LedgerClient }> {
  const net = await createTestNetwork({ validators, rules })
  toClose.push(net)
  const client = await connect(net)
  await client.ready(validators)
  return { net, client }
}

async function change(net: TestNetwork, client: LedgerClient, ...next: Parameters<TestNetwork['changeValidators']>) {
  await net.changeValidators(...next)
  await until(() => client.epochs.present.number === net.ledger.epochs.present.number)
}

function publication({ genesis, ledger }: TestNetwork) {
  const now = Date.now()
  const heading = {
    network: ledger.network,
    signer: genesis.members[0]!.certificate.fingerprint,
    number: 1,
    previous: zeroDigest,
  }
  const terms = { value: 1n, issuedAt: now, payBy: now + 3_600_000, expiry: now + 7_200_000 }
  return signRecord({ kind: 'publication', ...heading, ...terms, hashes: new Uint8Array(32) }, keyOf('bank'))
}

/** Has a ledger decide a token block with one payment, whose token was never published. */
function tokenBlock(ledger: TestLedger, user = 'alice'): { digest: string; answer: RecordAnswer } {
  const key = keyOf(user)
  const bank = ledger.genesis.members[0]!.certificate.fingerprint
  const group = { bank, publication: 9, holder: key.publicKey, value: 1n, issuedAt: 1, payBy: 2, expiry: 3 }
  const tokens = [{ group, index: 0, signature: new Uint8Array(64) }]
  const payment = { auditor: 'auditor', information: zeroDigest, time: 1, signature: new Uint8Array(64), tokens }
  const answer = decodeRecordAnswer(decideBlock(ledger, key, [payment]))
  return { digest: decodeRecordVerdict(answer.recordLeaf).record, answer }
}

/** Follows token blocks up to the ledger's present height, and returns how many payments each answer has. */
async function followed(net: TestNetwork, client: LedgerClient, wanted?: Wanted): Promise<number[]> {
  const counts: number[] = []
  for await (const { height, answers } of client.follow(1, ['tokenBlock'], new AbortController().signal, wanted)) {
    counts.push(...answers.map(({ transactions }) => transactions.length))
    if (height >= net.ledger.height) break
  }
  return counts
}

const denying: Script = (frame, reply) => {
  if (frame.type === 'queryRecord') reply({ type: 'received', digest: frame.digest, state: 'unknown' })
  return frame.type === 'queryRecord'
}

describe('a change of validators', () => {
  it('moves the client to the new list, and a waiting record with it', async () => {
    const { net, client } = await setUp(1, 1)
    net.validators[0]!.script = frame => frame.type === 'submit'
    const answered = client.submit(publication(net))
    await until(() => net.validators[0]!.frames.some(({ type }) => type === 'submit'))
    expect(
      net.validators[0]!.frames.map(({ type }) => type),
      'a release hangs up on it',
    ).not.toContain('queryCharters')
    await change(net, client, { validators: newcomers, rules: 2 })
    expect(epochOfAnswer((await answered).answer)).toBe(1)
    expect(client.connections().map(({ name }) => name)).toEqual(newcomers)
    expect(client.epochs.present.rules).toBe(2)
    await until(() => net.validators[0]!.host.connectedPeers().length === 0)
  })

  it('is found by a client that has missed several, and knows none of the nodes in its peers file', async () => {
    const net = await createTestNetwork()
    toClose.push(net)
    for (const name of ['w0', 'w1', 'w2']) await net.changeValidators({ validators: [name] })
    for (const former of net.validators.slice(0, 3)) await former.stop()
    const client = await connect(net)
    expect(await client.height()).toBe(net.ledger.height)
    expect(client.epochs.present.number).toBe(3)
  })

  it('lets a follower miss nothing while answers are still those of the ended epoch', async () => {
    const { net, client } = await setUp()
    tokenBlock(net.ledger)
    await change(net, client, { validators: ['w0'] }, true)
    const counts = followed(net, client)
    await until(() => net.validators[1]!.frames.filter(({ type }) => type === 'follow').length > 1)
    net.ledger.idle()
    expect(await counts).toEqual([1])
    expect(logged.map(({ kind }) => kind)).not.toContain('bad_answer')
  })

  it('does not count the word of standbys', async () => {
    const { net, client } = await setUp()
    const { digest } = tokenBlock(net.ledger)
    await change(net, client, { standbys: ['s0'] })
    const [validator, standby] = net.validators
    standby!.script = denying
    validator!.script = frame => frame.type === 'queryRecord'
    const settled = vi.fn()
    const found = client.lookUp(digest).finally(settled)
    await until(() => standby!.frames.some(({ type }) => type === 'queryRecord'))
    await new Promise(resolve => setTimeout(resolve, 2 * clientSettings.gatherMs))
    expect(settled).not.toHaveBeenCalled()
    validator!.script = undefined
    await change(net, client, { standbys: [] })
    expect((await found)?.digest).toBe(digest)
  })

  it('is not believed without a valid charter', async () => {
    const { net, client } = await setUp(4)
    const status = { ...net.ledger.status('liar'), view: 2 ** 40 }
    net.validators[0]!.script = (frame, reply) => {
      reply(
        frame.type === 'queryCharters'
          ? { type: 'charters', charters: [new Uint8Array(99)] }
          : { type: 'status', status },
      )
      return true
    }
    expect(await client.height()).toBe(0)
    await eventually(() => expect(logged).toContainEqual(expect.objectContaining({ kind: 'bad_answer' })))
    expect(client.epochs.present.number).toBe(0)
  })
})

describe('retired keys', () => {
  it('certify nothing that the client takes from a validator', async () => {
    const { net, client } = await setUp()
    await change(net, client, { validators: newcomers })
    const { digest, answer } = tokenBlock(new TestLedger(net.genesis))
    for (const honest of net.validators.slice(2))
      honest.script = (frame, reply, session) => {
        setTimeout(() => denying(frame, reply, session), 100)
        return frame.type === 'queryRecord'
      }
    net.validators[1]!.script = (frame, reply) => {
      if (frame.type === 'queryRecord') reply({ type: 'answer', answer })
      return frame.type === 'queryRecord'
    }
    await client.ready(4)
    expect(await client.lookUp(digest)).toBeUndefined()
  })

  it('certify nothing that somebody brings, in the name of whichever epoch', async () => {
    const { net, client } = await setUp()
    await change(net, client, { validators: ['w0'] })
    const { answer } = tokenBlock(new TestLedger(net.genesis))
    for (const number of [0, 1, 2])
      await expect(client.confirm(certifiedBy({ ...client.epochs.at(0)!, number }, answer))).rejects.toMatchObject({
        code: 'bad_proof',
      })
  })

  it('leave their true answers good: the record is proved anew, also where its payments are pruned', async () => {
    const { net, client } = await setUp()
    const [own, other] = [tokenBlock(net.ledger), tokenBlock(net.ledger, 'bob')]
    await change(net, client, { validators: ['w0'] })
    net.validators[1]!.isPruned = true
    const { answer, transactions } = await client.confirm(own.answer)
    expect([epochOfAnswer(own.answer), epochOfAnswer(answer), transactions.length]).toEqual([0, 1, 1])
    const swapped = { ...own.answer, transactionLeaves: other.answer.transactionLeaves }
    await expect(client.confirm(swapped)).rejects.toMatchObject({ code: 'bad_proof' })
  })
})

describe('a pruned record', () => {
  it('is never called unknown', async () => {
    const { net, client } = await setUp(4)
    const { digest } = tokenBlock(net.ledger)
    for (const validator of net.validators) validator.isPruned = true
    // A liar and a validator that is behind.
    for (const validator of net.validators.slice(2)) validator.script = denying
    const asked = [client.lookUp(digest), client.recordBytes(digest), followed(net, client)]
    await Promise.all(asked.map(one => expect(one).rejects.toMatchObject({ code: 'pruned' })))
    expect((await client.lookUp(digest, { payments: false }))?.verdict.transactions).toBe(1)
    expect(await followed(net, client, { payments: false })).toEqual([0])
  })

  it('does not end a submission on the word of f validators, so the first whole answer needs no polling', async () => {
    const { net, client } = await setUp(4)
    const { digest, answer } = tokenBlock(net.ledger)
    const [liar, ...behind] = net.validators
    const replies = []
    liar!.script = (frame, reply) => {
      if (frame.type === 'submit') reply({ type: 'answer', answer: { ...answer, transactionLeaves: [] } })
      return frame.type === 'submit'
    }
    for (const validator of behind)
      validator.script = (frame, reply) => {
        if (frame.type === 'submit' && frame.answer) replies.push(reply)
        return frame.type === 'submit' || frame.type === 'queryRecord'
      }
    const answered = client.submit(decodeRecord(net.ledger.records.get(digest)!))
    await until(() => replies.length >= behind.length)
    replies[0]({ type: 'answer', answer })
    expect((await answered).transactions).toHaveLength(1)
    expect(behind.flatMap(({ frames }) => frames).filter(({ type }) => type === 'queryRecord')).toEqual([])
  })

  it('comes whole from one archive, for which a submission waits', async () => {
    const { net, client } = await setUp()
    const { digest } = tokenBlock(net.ledger)
    net.validators[0]!.isPruned = true
    const bytes = net.ledger.records.get(digest)!
    const answered = client.submit(decodeRecord(bytes))
    await until(() => logged.some(({ kind }) => kind === 'archive_needed'))
    await change(net, client, { standbys: ['archive'] })
    expect((await answered).transactions).toHaveLength(1)
    expect((await client.lookUp(digest))?.transactions).toHaveLength(1)
    expect(await client.recordBytes(digest)).toEqual(bytes)
    expect(await followed(net, client)).toEqual([1])
  })
})
