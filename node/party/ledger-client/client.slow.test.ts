import { afterEach, describe, expect, it, onTestFinished, vi } from 'vitest'
import type { ChannelClaim } from '../../../proto/channel/claims.ts'
import { type Digest, zeroDigest } from '../../../proto/crypto/hash.ts'
import { limits } from '../../../proto/limits.ts'
import {
  digestOfRecordBytes,
  type Publication,
  type SignedRecord,
  signRecord,
  unnumbered,
} from '../../../proto/records.ts'
import { keyOf } from '../../../proto/testing/fixtures.ts'
import { decodeRecordVerdict, encodeRecordVerdict } from '../../../proto/verdict.ts'
import {
  type ClientFrame,
  type ClientMessage,
  encodeClientFrame,
  type RecordAnswer,
} from '../../../proto/wire/client-messages.ts'
import { createHost } from '../../platform/p2p/host.ts'
import { createSessionServer } from '../../platform/p2p/sessions.ts'
import {
  createTestNetwork,
  type Script,
  seedOfName,
  type TestNetwork,
  type TestValidator,
} from '../../testing/client.ts'
import { eventually, until } from '../../testing/waiting.ts'
import { reachLedger, reachText } from '../reach-ledger.ts'
import { connectLedger, networkTagOf } from './client.ts'
import { highestConfirmed } from './questions.ts'
import { clientSettings } from './settings.ts'
import type { LedgerClient } from './types.ts'
import { ValidatorLink } from './validator-link.ts'

const toClose: { close(): Promise<void> }[] = []

afterEach(async () => {
  for (const each of toClose.splice(0).reverse()) await each.close()
})

async function setUp(count = 4): Promise<{ net: TestNetwork; client: LedgerClient }> {
  const net = await createTestNetwork({ validators: count })
  toClose.push(net)
  return { net, client: await connect(net) }
}

async function connect(net: TestNetwork, ready = net.validators.length): Promise<LedgerClient> {
  const client = await connectLedger({ genesis: net.genesis, seed: seedOfName('bank'), peersFile: net.peersFile })
  toClose.push(client)
  await client.ready(ready)
  return client
}

function publication(net: TestNetwork, number = 1, previous: Digest = zeroDigest): SignedRecord<Publication> {
  const now = Date.now()
  const bank = net.genesis.members[0]!
  return signRecord(
    {
      kind: 'publication',
      network: net.ledger.network,
      signer: bank.certificate.fingerprint,
      number,
      previous,
      value: bank.tokenValue,
      issuedAt: now,
      payBy: now + 3_600_000,
      expiry: now + 7_200_000,
      hashes: new Uint8Array(64).fill(number),
    },
    keyOf('bank'),
  )
}

/** Changes the verdict in an answer's leaf, as a malicious validator might. */
function forged(answer: RecordAnswer): RecordAnswer {
  const verdict = decodeRecordVerdict(answer.recordLeaf)
  return { ...answer, recordLeaf: encodeRecordVerdict({ ...verdict, refusal: 'number_used' }) }
}

/** Keeps clients from giving up waiting, for the rest of a test. Their only timer is an interval. */
function stopClientTimer(): void {
  vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] })
  onTestFinished(() => void vi.useRealTimers())
}

const silent: Script = () => true
/** Answers every request alike, after so many milliseconds. */
const later =
  (ms: number, message: ClientMessage): Script =>
  (_, reply) => {
    setTimeout(() => reply(message), ms)
    return true
  }
const submitsOf = (net: TestNetwork, at: number) => net.validators[at]!.frames.filter(frame => frame.type === 'submit')

describe('submit', () => {
  it('goes to every validator, asks f+1 for the answer, and resolves with the verified verdict', async () => {
    const { net, client } = await setUp()
    const record = publication(net)
    const answer = await client.submit(record)
    expect(answer.digest).toBe(record.digest)
    expect(answer.verdict).toMatchObject({ kind: 'publication', number: 1, refusal: undefined })
    expect(answer.height).toBe(1)
    await eventually(() => expect([0, 1, 2, 3].map(at => submitsOf(net, at).length)).toEqual([1, 1, 1, 1]))
    const submits = [0, 1, 2, 3].flatMap(at => submitsOf(net, at))
    expect(submits.every(frame => frame.type === 'submit' && frame.sentToAll)).toBe(true)
    expect(submits.filter(frame => frame.type === 'submit' && frame.answer)).toHaveLength(2)
  })

  it.each([
    [3, true],
    [2, false],
  ])('with %i of 4 validators connected, has sentToAll %s', async (up, sentToAll) => {
    const { net, client } = await setUp()
    for (const validator of net.validators.slice(up)) await validator.stop()
    await until(() => client.connections().filter(({ connected }) => connected).length === up)
    await client.submit(publication(net))
    await eventually(() => expect(submitsOf(net, 0)[0]).toMatchObject({ sentToAll }))
  })

  it('P2: has a record gossiped if two of four validators fall silent while their sessions last', async () => {
    const { net, client } = await setUp()
    for (const validator of net.validators.slice(2)) validator.script = silent
    // the two that are reached decide nothing unless they gossip
    for (const validator of net.validators.slice(0, 2))
      validator.script = frame => frame.type === 'submit' && frame.sentToAll
    await new Promise(resolve => setTimeout(resolve, net.genesis.timing.timeoutMs / 8))
    await client.submit(publication(net))
    expect(reachText(client.connections())).toMatch(/^2 of 4 validators answer .* only while 3 vote/)
  })

  it('gives a certified refusal as an answer, and the stored verdict to a repeat', async () => {
    const { net, client } = await setUp()
    const first = publication(net)
    await client.submit(first)
    const other = publication(net, 1, zeroDigest)
    const clash = signRecord({ ...other.record, hashes: new Uint8Array(32).fill(9) }, keyOf('bank'))
    expect((await client.submit(clash)).verdict.refusal).toBe('number_used')
    expect((await client.submit(first)).height).toBe(1)
  })

  it('believes no forged answer, and asks the others', async () => {
    const { net, client } = await setUp()
    for (const validator of net.validators.slice(0, 3))
      validator.script = (frame, reply) => {
        if (frame.type !== 'submit') return false
        const digest = net.ledger.take(frame.record)
        reply({ type: 'answer', answer: forged(net.ledger.answers.get(digest)!) })
        return true
      }
    expect((await client.submit(publication(net))).verdict.refusal).toBeUndefined()
  })

  it('believes no answer to another record', async () => {
    const { net, client } = await setUp()
    const first = publication(net)
    await client.submit(first)
    for (const validator of net.validators.slice(0, 3))
      validator.script = (frame, reply) => {
        if (frame.type !== 'submit') return false
        reply({ type: 'answer', answer: net.ledger.answers.get(first.digest)! })
        return true
      }
    const second = publication(net, 2, first.digest)
    expect((await client.submit(second)).digest).toBe(second.digest)
  })

  it('waits for no silent validator', async () => {
    const { net, client } = await setUp()
    for (const validator of net.validators.slice(0, 3)) validator.script = silent
    expect((await client.submit(publication(net))).height).toBe(1)
  })

  it('asks validators last that have let a verdict wait, however much else they say', async () => {
    const { net, client } = await setUp()
    const isAsked = (frame: ClientFrame): boolean => frame.type === 'submit' && frame.answer
    const late = new Set<TestValidator>()
    for (const validator of net.validators)
      validator.script = frame => isAsked(frame) && (late.size < 2 ? late.add(validator) : late).has(validator)
    let previous = (await client.submit(publication(net))).digest
    for (let number = 2; number <= 5; number++) {
      await client.height()
      previous = (await client.submit(publication(net, number, previous))).digest
    }
    expect([...late].map(({ frames }) => frames.filter(isAsked).length)).toEqual([1, 1])
  })

  it('is refused by f+1 validators, and by no fewer', async () => {
    const { net, client } = await setUp()
    const refuse: Script = (frame, reply) => {
      if (frame.type !== 'submit') return false
      reply({ type: 'error', code: 'bad_signature', message: 'no', hint: undefined })
      return true
    }
    net.validators[0]!.script = refuse
    expect((await client.submit(publication(net))).height).toBe(1)
    net.validators[1]!.script = refuse
    net.validators[2]!.script = silent
    net.validators[3]!.script = silent
    await expect(client.submit(publication(net, 2))).rejects.toMatchObject({ code: 'bad_signature' })
  })

  it.for(['certificate_dead', 'unknown_signer'] as const)(
    'is not refused by a validator that is behind and a liar that says %s',
    async lie => {
      const { net, client } = await setUp()
      const refusing = new Set(net.validators.slice(0, 2))
      for (const [at, validator] of net.validators.entries())
        validator.script = (frame, reply) => {
          if (frame.type !== 'submit') return false
          if (at >= 2) return refusing.size > 0
          reply({ type: 'error', code: at === 0 ? 'unknown_signer' : lie, message: 'no', hint: undefined })
          refusing.delete(validator)
          return true
        }
      expect((await client.submit(publication(net))).verdict.refusal).toBeUndefined()
    },
  )

  it('tries again if validators do not know the own certificate yet', async () => {
    const { net, client } = await setUp()
    for (const validator of net.validators)
      validator.script = (frame, reply) => {
        if (frame.type !== 'submit') return false
        reply({ type: 'error', code: 'unknown_signer', message: 'no', hint: undefined })
        validator.script = undefined
        return true
      }
    expect((await client.submit(publication(net))).height).toBe(1)
  })

  it('tries again if a refusal may pass', async () => {
    const { net, client } = await setUp()
    const refusals = new Map(net.validators.map(validator => [validator.name, 2]))
    for (const validator of net.validators)
      validator.script = (frame, reply) => {
        const left = refusals.get(validator.name)!
        if (frame.type !== 'submit' || left === 0) return false
        refusals.set(validator.name, left - 1)
        reply({ type: 'error', code: 'rate_limited', message: 'full', hint: undefined })
        return true
      }
    expect((await client.submit(publication(net))).height).toBe(1)
  })

  it('repeats nothing before the time that validators name', async () => {
    const { net, client } = await setUp()
    const begun = performance.now()
    const refused = net.validators.map(() => 0)
    for (const [at, validator] of net.validators.entries())
      validator.script = (frame, reply) => {
        const retryAfterMs = begun + 1_000 - performance.now()
        if (frame.type !== 'submit' || retryAfterMs <= 0) return false
        refused[at]! += 1
        reply({ type: 'error', code: 'budget_spent', message: 'later', hint: undefined, retryAfterMs })
        return true
      }
    expect((await client.submit(publication(net))).height).toBe(1)
    expect(performance.now() - begun).toBeGreaterThan(999)
    // The second copy asks for the answer: its validator's refusal may still be on the way then.
    for (const copies of refused) expect([1, 2]).toContain(copies)
  })

  it('outlives the loss of every validator, and finds them at new addresses', async () => {
    const { net, client } = await setUp()
    net.ledger.isHolding = true
    const answered = client.submit(publication(net))
    await eventually(() => expect(submitsOf(net, 3)).toHaveLength(1))
    for (const validator of net.validators) await validator.stop()
    net.ledger.isHolding = false
    for (const validator of net.validators.slice(1)) await validator.start()
    expect((await answered).height).toBe(1)
  })

  it('asks another validator at once when the asked one disconnects', async () => {
    const { net, client } = await setUp()
    setLimits({ silenceMs: 60_000, answerMs: 60_000 })
    net.ledger.isHolding = true
    const answered = client.submit(publication(net))
    await eventually(() => expect([0, 1, 2, 3].flatMap(at => submitsOf(net, at))).toHaveLength(4))
    const asked = net.validators.findIndex((_, at) =>
      submitsOf(net, at).some(frame => 'answer' in frame && frame.answer),
    )
    await net.validators[asked]!.stop()
    await eventually(() => expect([0, 1, 2, 3].flatMap(at => submitsOf(net, at))).toHaveLength(5))
    net.ledger.release()
    expect((await answered).height).toBe(1)
  })

  it('is sent again to validators that have dropped it without a word', async () => {
    const { net, client } = await setUp()
    for (const validator of net.validators) validator.script = silent
    const answered = client.submit(publication(net))
    const isAsked = (at: number): boolean => submitsOf(net, at).some(frame => 'answer' in frame && frame.answer)
    await until(() => [0, 1, 2, 3].every(isAsked))
    for (const validator of net.validators) validator.script = undefined
    const now = performance.now.bind(performance)
    const clock = vi.spyOn(performance, 'now').mockImplementation(() => now() + clientSettings.repeatFirstMs)
    onTestFinished(() => clock.mockRestore())
    expect((await answered).height).toBe(1)
  })

  it('is one submission however often it is called', async () => {
    const { net, client } = await setUp()
    const record = publication(net)
    const [one, two] = await Promise.all([client.submit(record), client.submit(record)])
    expect(one).toBe(two)
  })

  it('rejects with stopped when the client closes', async () => {
    const { net, client } = await setUp()
    net.ledger.isHolding = true
    const answered = expect(client.submit(publication(net))).rejects.toMatchObject({ code: 'stopped' })
    await client.close()
    await answered
    await expect(client.lookUp(zeroDigest)).rejects.toMatchObject({ code: 'stopped' })
  })

  it('closes while more waits for a validator than a session takes', async () => {
    const { net, client } = await setUp()
    const { record } = publication(net)
    const hashes = new Uint8Array(32 * limits.publicationTokens)
    const answers = Array.from({ length: 20 }, (_, i) =>
      client.submit(signRecord({ ...record, number: i + 2, hashes }, keyOf('bank'))),
    )
    const stopped = Promise.allSettled(answers)
    await until(() => submitsOf(net, 0).length > 0)
    await client.close()
    expect((await stopped).map(({ status }) => status)).toEqual(answers.map(() => 'rejected'))
  })

  it('takes many records at once, in the order of their stream', async () => {
    const { net, client } = await setUp()
    const records: SignedRecord<Publication>[] = []
    for (let number = 1; number <= 200; number++) records.push(publication(net, number, records.at(-1)?.digest))
    const answers = await Promise.all(records.map(record => client.submit(record)))
    expect(answers.map(answer => answer.verdict.number)).toEqual(records.map(({ record }) => record.number))
    expect(answers.every(answer => answer.verdict.refusal === undefined)).toBe(true)
  })
})

it('waits for no timer because one validator holds its answers back', async () => {
  const { net, client } = await setUp()
  net.validators[0]!.script = silent
  stopClientTimer()
  let previous: Digest = zeroDigest
  // whom it asks first changes with every request
  for (let number = 1; number <= 8; number++) {
    const record = publication(net, number, previous)
    previous = (await client.submit(record)).digest
    expect(await client.recordBytes(previous)).toEqual(record.bytes)
    expect(await client.sequenceHead('publication')).toEqual({ number, digest: previous })
  }
})

describe('lookUp', () => {
  it('finds what was decided, and takes undecided from f+1 only', async () => {
    const { net, client } = await setUp()
    const record = publication(net)
    expect(await client.lookUp(record.digest)).toBeUndefined()
    net.ledger.take(record.bytes)
    // one Byzantine validator says that it does not know the record
    net.validators[0]!.script = (frame, reply) => {
      if (frame.type !== 'queryRecord') return false
      reply({ type: 'received', digest: frame.digest, state: 'unknown' })
      return true
    }
    for (let i = 0; i < 5; i++) expect((await client.lookUp(record.digest))?.height).toBe(1)
  })

  it('waits for the others to connect, if only a liar and a validator that is behind have', async () => {
    const { net, client } = await setUp()
    const record = publication(net)
    net.ledger.take(record.bytes)
    for (const validator of net.validators.slice(2)) await validator.stop()
    await until(() => client.connections().filter(({ connected }) => connected).length === 2)
    for (const validator of net.validators.slice(0, 2))
      validator.script = later(0, { type: 'received', digest: record.digest, state: 'unknown' })
    stopClientTimer()
    const found = client.lookUp(record.digest)
    await net.validators[2]!.start()
    expect((await found)?.height).toBe(1)
  })

  it('gives the others their time also if it was asked during an outage', async () => {
    const { net, client } = await setUp()
    const record = publication(net)
    net.ledger.take(record.bytes)
    for (const validator of net.validators) await validator.stop()
    await until(() => client.connections().every(({ connected }) => !connected))
    const found = client.lookUp(record.digest)
    const clock = vi.spyOn(performance, 'now').mockReturnValue(performance.now() + clientSettings.gatherMs + 1)
    onTestFinished(() => clock.mockRestore())
    for (const validator of net.validators.slice(0, 3)) {
      if (validator !== net.validators[2])
        validator.script = later(0, { type: 'received', digest: record.digest, state: 'unknown' })
      await validator.start()
      await until(() => validator.frames.some(({ type }) => type === 'queryRecord'))
    }
    expect((await found)?.height).toBe(1)
  })

  it('waits for the others when a liar and a validator that is behind answer first', async () => {
    const { net, client } = await setUp()
    const record = publication(net)
    net.ledger.take(record.bytes)
    const answer = net.ledger.answers.get(record.digest)!
    for (const [at, validator] of net.validators.entries())
      validator.script = (frame, reply) => {
        if (frame.type !== 'queryRecord') return false
        if (at < 2) reply({ type: 'received', digest: frame.digest, state: 'unknown' })
        if (at === 2) setTimeout(() => reply({ type: 'answer', answer }), 50)
        return true
      }
    expect((await client.lookUp(record.digest))?.height).toBe(1)
  })
})

describe('recordBytes', () => {
  const fetchesOf = (net: TestNetwork) =>
    net.validators.map(({ frames }) => frames.filter(({ type }) => type === 'fetchRecord').length)
  const answering =
    (record: (digest: Digest) => Uint8Array | undefined): Script =>
    (frame, reply) => {
      if (frame.type !== 'fetchRecord') return false
      reply({ type: 'record', record: record(frame.digest) })
      return true
    }

  it('are asked of f+1 validators', async () => {
    const { net, client } = await setUp()
    const record = publication(net)
    net.ledger.take(record.bytes)
    expect(await client.recordBytes(record.digest)).toEqual(record.bytes)
    await eventually(() => expect(fetchesOf(net).sort()).toEqual([0, 0, 1, 1]))
  })

  it('are taken from an honest validator, whatever others send in their place', async () => {
    const { net } = await setUp()
    const record = publication(net)
    const other = publication(net, 2, record.digest)
    for (const { bytes } of [record, other]) net.ledger.take(bytes)
    const [honest, ...liars] = net.validators
    const oversized = new Uint8Array(limits.recordBytes + 1)
    for (const lie of [other.bytes, record.bytes.subarray(0, -1), oversized]) {
      const liarsAsked = new Set<string>()
      for (const liar of liars)
        liar.script = answering(() => {
          liarsAsked.add(liar.name)
          return lie
        })
      // the honest one cannot answer before all Byzantine ones have
      honest!.script = (frame, reply) => {
        if (frame.type !== 'fetchRecord' || liarsAsked.size === liars.length) return false
        reply({ type: 'error', code: 'stopped', message: 'not now', hint: undefined })
        return true
      }
      expect(await (await connect(net)).recordBytes(record.digest)).toEqual(record.bytes)
    }
  })

  it('wait for no silent validator, and for none who goes', async () => {
    const { net, client } = await setUp()
    const record = publication(net)
    net.ledger.take(record.bytes)
    for (const validator of net.validators.slice(1)) validator.script = silent
    expect(await client.recordBytes(record.digest)).toEqual(record.bytes)
    expect(fetchesOf(net)).toEqual([1, 1, 1, 1])
    const other = await connect(net)
    const answered = other.recordBytes(record.digest)
    await eventually(() => expect(fetchesOf(net)).toContain(2))
    for (const validator of net.validators.slice(1)) await validator.stop()
    expect(await answered).toEqual(record.bytes)
  })

  it('are not taken without their signature, which the digest leaves out', async () => {
    const { net, client } = await setUp()
    // bytes that end no signature
    const record = signRecord({ ...publication(net).record, hashes: new Uint8Array(32).fill(200) }, keyOf('bank'))
    const content = record.bytes.subarray(0, -64)
    expect(digestOfRecordBytes(content)).toBe(record.digest)
    net.ledger.take(record.bytes)
    for (const liar of net.validators.slice(1)) liar.script = answering(() => content)
    net.validators[0]!.script = later(50, { type: 'record', record: record.bytes })
    expect(await client.recordBytes(record.digest)).toEqual(record.bytes)
  })

  it('are missing where f+1 validators have none, and are asked for again if one could not answer', async () => {
    const { net, client } = await setUp()
    expect(await client.recordBytes(zeroDigest)).toBeUndefined()
    expect(fetchesOf(net)).toEqual([1, 1, 1, 1])
    const record = publication(net)
    net.ledger.take(record.bytes)
    net.validators[0]!.script = silent
    expect(await client.recordBytes(zeroDigest)).toBeUndefined()
    for (const validator of net.validators.slice(1)) validator.script = silent
    let refusals = 2
    net.validators[0]!.script = (frame, reply) => {
      if (frame.type !== 'fetchRecord' || refusals-- <= 0) return false
      reply({ type: 'error', code: 'stopped', message: 'not now', hint: undefined })
      return true
    }
    expect(await client.recordBytes(record.digest)).toEqual(record.bytes)
  })
})

const usualLimits = { ...clientSettings }

function setLimits(changed: Readonly<Record<string, number>>): void {
  Object.assign(clientSettings, usualLimits, changed)
  onTestFinished(() => void Object.assign(clientSettings, usualLimits))
}

it.each(['inFlightRecords', 'inFlightBytes'] as const)(
  'holds records back beyond %s, until an answer makes room',
  async limit => {
    const { net, client } = await setUp()
    setLimits({ [limit]: 1 })
    const first = publication(net)
    const second = publication(net, 2, first.digest)
    net.ledger.isHolding = true
    const answers = Promise.all([first, second].map(record => client.submit(record)))
    await until(() => net.ledger.isHeld(first.digest))
    await client.height()
    expect(net.ledger.isHeld(second.digest)).toBe(false)
    net.ledger.release()
    expect(await answers).toMatchObject([{ digest: first.digest }, { digest: second.digest }])
  },
)

it('keeps the order of a backlog if several answers come at once', async () => {
  const { net, client } = await setUp()
  setLimits({ inFlightRecords: 8 })
  const records = [publication(net)]
  while (records.length < 64) records.push(publication(net, records.length + 1, records.at(-1)!.digest))
  const answers = await Promise.all(records.map(record => client.submit(record)))
  expect(answers.filter(({ verdict }) => verdict.refusal)).toEqual([])
})

it('has a reserve for claims, and another for the rest and settlements', async () => {
  const { net, client } = await setUp()
  setLimits({ inFlightRecords: 1 })
  const first = publication(net)
  const { network, signer } = first.record
  const close = (nonce: number, claim: ChannelClaim): SignedRecord =>
    signRecord(
      { kind: 'channelClose', network, signer, ...unnumbered, channel: first.digest, claim, nonce },
      keyOf('bank'),
    )
  const claim = { form: 'client', index: 0, client: new Uint8Array(64) } as const
  for (const records of [
    [first, close(1, { form: 'settle' }), close(2, claim), close(3, claim)],
    [close(4, claim), close(5, claim), publication(net, 2, first.digest), close(6, { form: 'settle' })],
  ]) {
    net.ledger.isHolding = true
    const answers = Promise.all(records.map(record => client.submit(record)))
    await until(() => net.ledger.waitingRecords >= 2)
    await client.height()
    expect(records.map(({ digest }) => net.ledger.isHeld(digest))).toEqual([true, false, true, false])
    net.ledger.release()
    await answers
  }
  // by themselves, claims get all the room
  setLimits({ inFlightRecords: 4 })
  net.ledger.isHolding = true
  const answers = Promise.all([7, 8, 9, 10].map(nonce => client.submit(close(nonce, claim))))
  await until(() => net.ledger.waitingRecords === 4)
  net.ledger.release()
  await answers
})

it('holds no record back behind repetitions of another while there is room', async () => {
  const { net, client } = await setUp()
  const first = publication(net)
  const second = publication(net, 2, first.digest)
  const third = publication(net, 3, second.digest)
  setLimits({ inFlightRecords: 1 })
  const answers = [first, second, second, third].map(record => client.submit(record))
  setLimits({})
  await answers[0]
  net.ledger.isHolding = true
  await until(() => net.ledger.isHeld(third.digest))
  net.ledger.release()
  await Promise.all(answers)
})

describe('sequenceHead', () => {
  it('is what f+1 validators report, whatever one of them says', async () => {
    const { net, client } = await setUp()
    expect(await client.sequenceHead('publication')).toEqual({ number: 0, digest: zeroDigest })
    const record = publication(net)
    await client.submit(record)
    net.validators[2]!.script = (frame, reply) => {
      if (frame.type !== 'querySequence') return false
      reply({ type: 'sequenceHead', number: 99, digest: 'ab'.repeat(32) })
      return true
    }
    expect(await client.sequenceHead('publication')).toEqual({ number: 1, digest: record.digest })
  })

  it('is one that a single validator can prove, if a liar and one that is behind agree on an older', async () => {
    const { net, client } = await setUp()
    const record = publication(net)
    await client.submit(record)
    await net.validators[3]!.stop()
    for (const validator of net.validators.slice(0, 2))
      validator.script = later(0, { type: 'sequenceHead', number: 0, digest: zeroDigest })
    expect(await client.sequenceHead('publication')).toEqual({ number: 1, digest: record.digest })
    // the proof has to be of this sequence
    net.validators[2]!.script = (frame, reply) => {
      if (frame.type === 'querySequence') reply({ type: 'sequenceHead', number: 1, digest: record.digest })
      return frame.type === 'querySequence'
    }
    expect((await client.sequenceHead('return')).number).toBe(0)
    // and of the number that is reported
    net.validators[2]!.script = (frame, reply) => {
      if (frame.type === 'querySequence') reply({ type: 'sequenceHead', number: 2, digest: record.digest })
      return frame.type === 'querySequence'
    }
    expect((await client.sequenceHead('publication')).number).toBe(0)
  })

  it('is no record that the ledger has refused, although that has a proof', async () => {
    const { net, client } = await setUp()
    const { digest, verdict } = await client.submit(publication(net, 1, 'ab'.repeat(32)))
    expect(verdict.refusal).toBe('previous_mismatch')
    await net.validators[3]!.stop()
    net.validators[2]!.script = (frame, reply) => {
      if (frame.type === 'querySequence') reply({ type: 'sequenceHead', number: 1, digest })
      return frame.type === 'querySequence'
    }
    expect((await client.sequenceHead('publication')).number).toBe(0)
  })

  it('is asked for again while no f+1 validators agree', async () => {
    const { net, client } = await setUp()
    for (const [number, validator] of net.validators.entries())
      validator.script = (frame, reply) => {
        if (frame.type !== 'querySequence') return false
        reply({ type: 'sequenceHead', number: number + 1, digest: zeroDigest })
        validator.script = () => false
        return true
      }
    expect(await client.sequenceHead('publication')).toEqual({ number: 0, digest: zeroDigest })
  })

  it('is one that the first to answer can prove, although a quorum then names an older', async () => {
    const { net, client } = await setUp()
    const record = publication(net)
    await client.submit(record)
    for (const validator of net.validators.slice(1))
      validator.script = later(200, { type: 'sequenceHead', number: 0, digest: zeroDigest })
    expect(await client.sequenceHead('publication')).toEqual({ number: 1, digest: record.digest })
  })

  it('answers with f+1 of four connected', async () => {
    const net = await createTestNetwork({ validators: 4 })
    toClose.push(net)
    await net.validators[0]!.stop()
    await net.validators[1]!.stop()
    const client = await connect(net, 2)
    expect((await client.sequenceHead('return')).number).toBe(0)
  })

  it('takes the highest of the confirmed heads', () => {
    const head = (number: number) => ({ number, digest: String(number) })
    expect(highestConfirmed([head(1), head(1), head(2), head(2)], 2)).toEqual(head(2))
    expect(highestConfirmed([head(1), head(1), head(2), head(3)], 2)).toEqual(head(1))
    expect(highestConfirmed([head(1), head(2), head(3)], 2)).toBeUndefined()
    expect(highestConfirmed([{ number: 1, digest: 'a lie' }, head(1), head(1)], 2)).toEqual(head(1))
  })
})

describe('follow', () => {
  it('gives every record in order although one validator leaves some out', async () => {
    const { net, client } = await setUp()
    const records: SignedRecord<Publication>[] = []
    for (let number = 1; number <= 6; number++) records.push(publication(net, number, records.at(-1)?.digest))
    for (const record of records.slice(0, 3)) net.ledger.take(record.bytes)
    net.validators[0]!.script = (frame, reply) => {
      if (frame.type !== 'follow') return false
      reply({ type: 'followed', height: 1_000 })
      return true
    }
    const abort = new AbortController()
    const seen: Digest[] = []
    for await (const { height, answers } of client.follow(1, ['publication'], abort.signal)) {
      seen.push(...answers.map(({ digest }) => digest))
      // one record in each block
      expect(height).toBe(seen.length)
      if (seen.length === 3) for (const record of records.slice(3)) net.ledger.take(record.bytes)
      if (seen.length === 6) abort.abort()
    }
    expect(seen).toEqual(records.map(({ digest }) => digest))
  })

  it.for(['catches up', 'is at the tip'])(
    'keeps little for a slow follower that %s, and leaves nothing out',
    async where => {
      const { net, client } = await setUp()
      const { followedBytes } = clientSettings
      Object.assign(clientSettings, { followedBytes: 2_000 })
      onTestFinished(() => void Object.assign(clientSettings, { followedBytes }))
      const records: SignedRecord<Publication>[] = []
      for (let number = 1; number <= 40; number++) records.push(publication(net, number, records.at(-1)?.digest))
      for (const record of where === 'catches up' ? records : records.slice(0, 1)) net.ledger.take(record.bytes)
      const seen: Digest[] = []
      for await (const { height, answers } of client.follow(1, ['publication'], new AbortController().signal)) {
        expect(answers.length).toBeLessThan(20)
        seen.push(...answers.map(({ digest }) => digest))
        if (height === records.length) break
        for (const record of records) net.ledger.take(record.bytes)
        // comes after all that the validators have sent so far
        await client.height()
      }
      expect(seen).toEqual(records.map(({ digest }) => digest))
    },
  )

  it('tells how far it is if there is nothing to give, and as far as f+1 have told only', async () => {
    const { net, client } = await setUp()
    net.ledger.take(publication(net).bytes)
    let told = 0
    for (const [at, validator] of net.validators.entries())
      validator.script = (frame, reply) => {
        if (frame.type !== 'follow') return false
        told += 1
        reply({ type: 'followed', height: at === 0 ? 1_000 : 1 })
        return true
      }
    const abort = new AbortController()
    for await (const batch of client.follow(1, ['return'], abort.signal)) {
      expect(batch).toEqual({ height: 1, answers: [] })
      abort.abort()
    }
    expect(told).toBeGreaterThanOrEqual(2)
  })

  it('turns to all validators if of those that it follows one is silent and one is behind', async () => {
    const { net, client } = await setUp()
    const record = publication(net)
    net.ledger.take(record.bytes)
    let followed = 0
    for (const validator of net.validators) validator.script = ({ type }) => type === 'follow' && ++followed <= 2
    const { value } = await client
      .follow(1, ['publication'], new AbortController().signal)
      [Symbol.asyncIterator]()
      .next()
    expect(value).toMatchObject({ answers: [{ digest: record.digest }] })
  })

  it.each([true, false])('asks validators to leave payments out unless they are wanted: %s', async payments => {
    const { net, client } = await setUp()
    net.ledger.take(publication(net).bytes)
    const follows = () => net.validators.flatMap(one => one.frames.filter(frame => frame.type === 'follow'))
    for await (const { answers } of client.follow(1, ['publication'], new AbortController().signal, { payments })) {
      expect(answers).toHaveLength(1)
      await until(() => follows().length >= 3)
      break
    }
    for (const frame of follows()) expect(frame.withoutPayments === true).toBe(!payments)
  })

  it('names validators before 0.4.0 in one error, and takes them once they are upgraded', async () => {
    const net = await createTestNetwork({ validators: 4 })
    toClose.push(net)
    const old = net.validators.slice(1)
    for (const { host } of old) {
      for (const version of [1, 2]) await host.unhandle(host.protocol('client', version))
      await host.handle(host.protocol('client', 1), ['bank'], () => {})
    }
    const client = await connect(net, 1)
    await until(() => client.tooOld().length === 3)
    const refusal = { code: 'upgrade_needed', message: expect.stringContaining(client.tooOld().join(', ')) }
    await expect(reachLedger(client, 10)).rejects.toMatchObject(refusal)
    for (const { host } of old) {
      await host.unhandle(host.protocol('client', 1))
      await createSessionServer({ host, onSession: () => ({ onFrame() {} }) })
    }
    await client.ready(4)
    expect(client.tooOld()).toEqual([])
  })

  it('goes on from a height with what comes after it', async () => {
    const { net, client } = await setUp()
    const first = publication(net)
    const second = publication(net, 2, first.digest)
    net.ledger.take(first.bytes)
    const abort = new AbortController()
    const following = client.follow(2, ['publication'], abort.signal)[Symbol.asyncIterator]()
    const next = following.next()
    await client.submit(second)
    expect(await next).toMatchObject({ value: { height: 2, answers: [{ digest: second.digest }] } })
    const end = following.next()
    abort.abort()
    expect((await end).done).toBe(true)
  })
})

describe('height', () => {
  it('is one that f+1 validators have reached, whoever boasts or lies low', async () => {
    const { net, client } = await setUp()
    net.ledger.take(publication(net).bytes)
    for (const height of [0, 1_000]) {
      net.validators[0]!.script = (frame, reply) => {
        if (frame.type !== 'queryStatus') return false
        reply({ type: 'status', status: { ...net.ledger.status('validator-0'), height } })
        return true
      }
      expect(await client.height()).toBe(1)
    }
    net.validators[0]!.script = silent
    net.validators[1]!.script = silent
    expect(await client.height()).toBe(1)
  })

  it('is not pulled down by a liar and one that is behind, if they connect first', async () => {
    const { net, client } = await setUp()
    net.ledger.take(publication(net).bytes)
    const status = net.ledger.status('validator-0')
    for (const low of net.validators.slice(0, 2))
      low.script = later(0, { type: 'status', status: { ...status, height: 0 } })
    await net.validators[3]!.stop()
    await until(() => !client.connections()[3]!.connected)
    stopClientTimer()
    const height = client.height()
    await net.validators[3]!.start()
    expect(await height).toBe(1)
  })
})

/** Opens a link to the first validator. */
async function linkTo(net: TestNetwork) {
  const { host } = net.validators[0]!
  const own = await createHost({
    privateKey: seedOfName('bank'),
    listen: [],
    networkTag: networkTagOf(net.ledger.network),
    isAdmitted: () => 'validator',
  })
  await own.start()
  const handlers = { onUp: vi.fn(), onDown: vi.fn(), onFrame: vi.fn() }
  const place = { name: 'v1', peerId: host.peerId, addresses: host.multiaddrs() }
  const link = new ValidatorLink({ host: own, ...place, random: () => 0, handlers })
  toClose.push({ close: () => own.stop() }, link)
  await until(() => link.isUp)
  return { link, handlers }
}

describe('connections', () => {
  it("give a validator's frames a quarter of the time", async () => {
    const net = await createTestNetwork()
    toClose.push(net)
    const { link, handlers } = await linkTo(net)
    const now = performance.now.bind(performance)
    let workedMs = 0
    const clock = vi.spyOn(performance, 'now').mockImplementation(() => now() + workedMs)
    onTestFinished(() => clock.mockRestore())
    const begun: number[] = []
    handlers.onFrame.mockImplementation(() => {
      begun.push(performance.now())
      workedMs += 50
    })
    const sentAt = performance.now()
    for (let id = 1; id <= 5; id++) link.send(encodeClientFrame({ id, type: 'queryStatus' }))
    await until(() => begun.length === 5)
    // the work for four of them, less the burst
    expect(begun[4]! - sentAt).toBeGreaterThan(4 * (200 - 50) - 1)
  })

  it('send what is urgent ahead of a backlog, and a repeated frame of that once', async () => {
    const net = await createTestNetwork()
    toClose.push(net)
    const { link, handlers } = await linkTo(net)
    const frame = (id: number): Uint8Array => encodeClientFrame({ id, type: 'queryStatus' })
    setLimits({ sessionBytes: 0 })
    for (const id of [1, 2, 1, 3]) link.send(frame(id), { key: id, mayWait: true })
    link.send(frame(4))
    setLimits({})
    await until(() => handlers.onFrame.mock.calls.length >= 4)
    expect(handlers.onFrame.mock.calls.map(([, { id }]) => id)).toEqual([4, 1, 2, 3])
  })

  it('start anew if a validator does not read, so that what waits for it is freed', async () => {
    const net = await createTestNetwork()
    toClose.push(net)
    const { host } = net.validators[0]!
    for (const version of [1, 2]) await host.unhandle(host.protocol('client', version))
    await createSessionServer({ host, inFlightMax: 1, onSession: () => ({ onFrame: () => new Promise(() => {}) }) })
    const { link, handlers } = await linkTo(net)
    const frame = new Uint8Array(limits.recordBytes)
    for (let sent = 0; sent < 2 * clientSettings.queuedBytes; sent += frame.length) link.send(frame)
    expect(handlers.onDown).toHaveBeenCalledOnce()
  })

  it('tells who is connected, and connects to nobody with a validator key', async () => {
    const { net, client } = await setUp()
    expect(client.connections().map(({ connected }) => connected)).toEqual([true, true, true, true])
    await net.validators[3]!.stop()
    await eventually(() => expect(client.connections()[3]!.connected).toBe(false))
    const { genesis, peersFile } = net
    await expect(connectLedger({ genesis, peersFile, seed: seedOfName('validator-0') })).rejects.toMatchObject({
      code: 'wrong_role',
    })
    await expect(
      connectLedger({ genesis, peersFile: `${peersFile}.not`, seed: seedOfName('bank') }),
    ).rejects.toMatchObject({ code: 'bad_config' })
  })
})
