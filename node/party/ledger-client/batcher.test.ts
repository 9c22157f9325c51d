// How token blocks travel, with a real client and scripted validators, of which one may lie.
import { setImmediate as nextTurn } from 'node:timers/promises'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { zeroDigest } from '../../../proto/crypto/hash.ts'
import { limits } from '../../../proto/limits.ts'
import { createProof, verifyAnswer, verifyProof } from '../../../proto/proof.ts'
import { decodeRecord, signRecord, spendingIn, unnumbered } from '../../../proto/records.ts'
import { keyOf } from '../../../proto/testing/fixtures.ts'
import { layOutTokens } from '../../ledger/form.ts'
import { createTestNetwork, type Founding, seedOfName } from '../../testing/client.ts'
import { revoke } from '../../testing/parties/bank.ts'
import { issueTo } from '../../testing/parties/evidence.ts'
import { altered, payWith } from '../../testing/parties/homes.ts'
import { until } from '../../testing/waiting.ts'
import { BlockBatcher } from './batcher.ts'
import { connectLedger } from './client.ts'
import { clientSettings } from './settings.ts'

async function setUp(founding?: Founding) {
  const net = await createTestNetwork(founding)
  const { genesis, peersFile, ledger } = net
  const client = await connectLedger({ genesis, seed: seedOfName('auditor'), peersFile })
  onTestFinished(async () => {
    vi.useRealTimers()
    await client.close()
    await net.close()
  })
  await client.ready(net.validators.length)
  const signer = { name: 'auditor', fingerprint: client.fingerprint!, key: keyOf('auditor') }
  const heading = { network: ledger.network, signer: signer.fingerprint }
  const submit = vi.spyOn(client, 'submit')

  const issue = (user: string, count: number) => issueTo(ledger, keyOf(user).publicKey, count)
  /** Signs a user's first block, or the one after another. */
  function block(user: string, payments = [issue(user, 1)], after?) {
    const key = keyOf(user)
    const links = after
      ? { number: after.record.number + 1, previous: after.digest, terms: undefined }
      : { number: 1, previous: zeroDigest, terms: { w0: 100, model: 'neutral', rounding: 'floor' } }
    const laid = layOutTokens(payments.map(tokens => payWith(ledger.network, key, tokens)))
    return signRecord(
      { kind: 'tokenBlock', ...heading, ...links, user: key.publicKey, pending: false, ...laid },
      signer.key,
    )
  }
  const batchOf = (...blocks) => signRecord({ kind: 'tokenBatch', ...heading, ...unnumbered, blocks }, signer.key)
  /** Returns what was submitted: for a batch the places of its blocks in the list, and for a lone block its own. */
  const sent = blocks =>
    submit.mock.calls.map(([signed]) => {
      const places = spendingIn(signed).map(({ digest }) => blocks.findIndex(each => each.digest === digest))
      return signed.record.kind === 'tokenBatch' ? places : places[0]
    })
  const batcher = new BlockBatcher(client, signer)
  /** Submits blocks in one turn, checks that each gets its own answer, and returns the answers. */
  async function submitAll(blocks) {
    const answers = await Promise.all(blocks.map(each => batcher.submit(each)))
    expect(answers.map(({ digest }) => digest)).toEqual(blocks.map(({ digest }) => digest))
    return answers
  }
  return { net, ledger, client, signer, batcher, issue, block, batchOf, sent, submitAll }
}

describe('collecting', () => {
  it('sends the blocks of one turn together, and gives each a proof of its own', async () => {
    const { net, batcher, block, sent, submitAll } = await setUp()
    const blocks = ['a', 'b', 'c'].map(user => block(user))
    const answers = await submitAll(blocks)
    expect(sent(blocks)).toEqual([[0, 1, 2]])
    expect(batcher.sent).toEqual({ batches: 1, blocks: 3, tokens: 3 })
    for (const { digest, answer } of answers) {
      const { record } = verifyProof(createProof(answer, net.ledger.network), net.genesis)
      expect(record).toMatchObject({ record: digest, kind: 'tokenBlock', refusal: undefined })
    }
  })

  it('begins another batch at the limit of blocks', async () => {
    const { block, issue, sent, submitAll } = await setUp()
    const [token] = issue('a', 1)
    const blocks = []
    for (let at = 0; at <= limits.batchBlocks; at++) blocks.push(block('a', [[token]], blocks.at(-1)))
    await submitAll(blocks)
    expect(sent(blocks).map(({ length }) => length)).toEqual([limits.batchBlocks, 1])
  })

  it('begins another batch at the limit of tokens', async () => {
    const { block, issue, sent, submitAll } = await setUp()
    const [token] = issue('a', 1)
    const many = Array.from({ length: limits.blockTokens - 1 }, (_, index) => ({ ...token, index }))
    const halves = [many.slice(0, 1_000), many.slice(1_000)]
    const blocks = [block('a', halves), block('b'), block('c')]
    await submitAll(blocks)
    expect(sent(blocks)).toEqual([[0, 1], [2]])
  })

  it('lets a block wait for company only while the ledger is busy', async () => {
    const { ledger, batcher, block, sent } = await setUp()
    const { busyBatches, lingerMs } = clientSettings
    const blocks = Array.from({ length: busyBatches + 3 }, (_, user) => block(`${user}`))
    ledger.isHolding = true
    vi.useFakeTimers({ toFake: ['setTimeout'] })
    const answers = []
    for (const each of blocks.slice(0, -1)) {
      answers.push(batcher.submit(each))
      await nextTurn()
    }
    const atOnce = Array.from({ length: busyBatches }, (_, at) => [at])
    expect(sent(blocks)).toEqual(atOnce)
    vi.advanceTimersByTime(lingerMs)
    expect(sent(blocks)).toEqual([...atOnce, [busyBatches, busyBatches + 1]])
    vi.useRealTimers()

    ledger.release()
    await Promise.all(answers)
    const last = batcher.submit(blocks.at(-1))
    await nextTurn()
    expect(sent(blocks).at(-1)).toEqual([busyBatches + 2])
    await last
  })

  it('begins another batch after a renewal', async () => {
    const { signer, batcher, block, sent } = await setUp()
    const first = block('a')
    const blocks = [first, signRecord({ ...block('b').record, signer: 'ab'.repeat(32) }, signer.key)]
    const answer = batcher.submit(first)
    signer.fingerprint = blocks[1].record.signer
    batcher.submit(blocks[1]).catch(() => {})
    await answer
    expect(sent(blocks).slice(0, 2)).toEqual([[0], [1]])
  })
})

describe('a block goes alone', () => {
  it('before rules 5, and in a batch once a charter has brought them', async () => {
    const { net, client, block, sent, submitAll } = await setUp({ rules: 4 })
    const blocks = ['a', 'b', 'c', 'd'].map(user => block(user))
    await submitAll(blocks.slice(0, 2))
    await net.changeValidators({ rules: 5 })
    await until(() => client.epochs.present.rules === 5)
    await submitAll(blocks.slice(2))
    expect(sent(blocks)).toEqual([0, 1, [2, 3]])
  })

  it('if a former certificate has signed it', async () => {
    const { signer, block, sent, submitAll } = await setUp()
    const blocks = [block('a')]
    signer.fingerprint = 'ab'.repeat(32)
    await submitAll(blocks)
    expect(sent(blocks)).toEqual([0])
  })

  it.for(['alone', 'in a batch'])('if it was answered before %s, and gets that answer', async how => {
    const { ledger, block, batchOf, sent, submitAll } = await setUp()
    const blocks = [block('a'), block('b')]
    ledger.take((how === 'alone' ? blocks[0] : batchOf(blocks[0])).bytes)
    const { height } = ledger
    const [earlier, later] = await submitAll(blocks)
    expect(sent(blocks)).toEqual([[0, 1], 0])
    expect(earlier).toMatchObject({ height, verdict: { refusal: undefined, user: { sequence: 1 } } })
    expect(later.height).toBeGreaterThan(height)
  })

  it('if it is ahead of its predecessor, also where that leaves its batch without a leaf', async () => {
    const { ledger, block, issue, sent, submitAll } = await setUp()
    const first = block('a')
    const second = block('a', [issue('a', 1)], first)
    const answers = submitAll([second])
    await until(() => ledger.isHeld(second.digest))
    ledger.take(first.bytes)
    expect(await answers).toMatchObject([{ verdict: { number: 2, refusal: undefined } }])
    expect(sent([second])).toEqual([[0], 0])
  })

  it('if the ledger refuses its batch, and gets a refusal of its own', async () => {
    const { net, signer, block, sent, submitAll } = await setUp()
    const blocks = [block('a'), block('b')]
    revoke(net, signer.fingerprint)
    const answers = await submitAll(blocks)
    expect(answers.map(({ verdict }) => verdict.refusal)).toEqual(['certificate_dead', 'certificate_dead'])
    expect(sent(blocks)).toEqual([[0, 1], 0, 1])
  })

  it('if validators turn its batch away, and only the block at fault fails', async () => {
    const { net, batcher, block } = await setUp()
    const blocks = [block('a'), block('b')]
    net.validators[0]!.script = (frame, reply) => {
      const isBad = frame.type === 'submit' && spendingIn(decodeRecord(frame.record))[0]!.digest === blocks[0].digest
      if (isBad) reply({ type: 'error', code: 'malformed', message: 'no', hint: undefined })
      return isBad
    }
    expect(await Promise.allSettled(blocks.map(each => batcher.submit(each)))).toMatchObject([
      { reason: { code: 'malformed' } },
      { value: { digest: blocks[1].digest, verdict: { refusal: undefined } } },
    ])
  })
})

it('withPayments rebuilds the leaves of a valid block, fetches those of an invalid one, and adds none to a refusal', async () => {
  const { net, ledger, client, batcher, block, issue, sent, submitAll } = await setUp()
  const [valid, invalid] = [issue('a', 3), issue('b', 2)]
  const blocks = [
    block('a', [valid.slice(0, 2), valid.slice(2)]),
    block('b', [[invalid[0]], [altered(invalid[1])]]),
    block('c', [valid]),
  ]
  const answers = await submitAll(blocks)
  const whole = await Promise.all(blocks.map((each, at) => batcher.withPayments(each, answers[at])))
  expect(whole.map(({ transactions }) => transactions.map(({ tokens }) => tokens.map(({ reason }) => reason)))).toEqual(
    [[['valid', 'valid'], ['valid']], [['valid'], ['altered']], []],
  )
  expect(whole[2]!.verdict.refusal).toBe('holder_mismatch')
  expect(sent(blocks)).toEqual([[0, 1, 2]])
  for (const { answer, digest } of whole)
    expect(verifyAnswer(answer, ledger.network, client.epochs).digest).toBe(digest)
  const fetched = net.validators[0]!.frames.flatMap(frame => (frame.type === 'queryRecord' ? frame.digest : []))
  expect(fetched).toEqual([blocks[1].digest])
})

describe('a lying validator', () => {
  /** Has the first of four validators answer with lies. The others answer once the client has judged it. */
  function lie({ ledger, validators: [liar, ...honest] }, client, type: string, lies): void {
    liar.script = (frame, reply) => {
      if (frame.type !== type) return false
      for (const answer of lies(frame)) reply({ type: 'answer', answer })
      return true
    }
    const links = client.links.bind(client)
    vi.spyOn(client, 'links').mockImplementation(() => links().sort((a, b) => a.name.localeCompare(b.name)))
    for (const validator of honest)
      validator.script = (frame, reply) => {
        if (frame.type !== type) return false
        const isKnown = () => client.roster.validators[0].isDistrusted
        const digest = frame.digest ?? decodeRecord(frame.record).digest
        void until(isKnown, 2_000)
          .catch(() => {})
          .then(() => reply({ type: 'answer', answer: ledger.answers.get(digest) }))
        return true
      }
  }

  it.for([
    ['without its leaves', leaves => leaves.slice(2)],
    ['without one leaf', leaves => leaves.slice(1)],
    ['with its leaves exchanged', leaves => leaves.toReversed()],
  ] as const)('is not believed about a batch %s', async ([, change]) => {
    const { net, ledger, client, block, sent, submitAll } = await setUp({ validators: 4 })
    const blocks = [block('a'), block('b')]
    lie(net, client, 'submit', ({ record }) => {
      const answer = ledger.answers.get(ledger.take(record))!
      return [{ ...answer, transactionLeaves: change(answer.transactionLeaves) }]
    })
    await submitAll(blocks)
    expect(sent(blocks)).toEqual([[0, 1]])
    expect(client.roster.validators[0].isDistrusted).toBe(true)
  })

  it.for(['of another batch', 'of a record that is no batch', 'left out'])(
    'is not believed about a block with the path %s',
    async how => {
      const { net, ledger, client, block, batchOf } = await setUp({ validators: 4 })
      const [own, other, lone] = ['a', 'b', 'c'].map(user => block(user))
      for (const { bytes } of [batchOf(own), batchOf(other), lone]) ledger.take(bytes)
      const answer = ledger.answers.get(own.digest)!
      const foreign = ledger.answers.get((how === 'of another batch' ? other : lone).digest)!
      const { recordLeaf, leafIndex, leafCount, path, transactionLeaves } = answer
      const batch = foreign.batch ?? { leaf: foreign.recordLeaf, index: 0, count: 1, path: [] }
      const moved = { ...foreign, recordLeaf, leafIndex, leafCount, path, transactionLeaves, batch }
      const forged = how === 'left out' ? { ...answer, batch: undefined } : moved
      lie(net, client, 'queryRecord', () => [forged])
      expect((await client.lookUp(own.digest))!.answer.header).toEqual(answer.header)
      expect(client.roster.validators[0].isDistrusted).toBe(true)
      await expect(client.confirm(forged)).rejects.toMatchObject({ code: 'bad_proof' })
    },
  )

  it('cannot make a follower count a batched block twice by sending it alone', async () => {
    const { net, ledger, client, block, batchOf } = await setUp({ validators: 4 })
    const blocks = [block('a'), block('b')]
    ledger.take(batchOf(...blocks).bytes)
    const { height } = ledger
    const [liar, , ...away] = net.validators
    liar!.script = (frame, reply) => {
      if (frame.type !== 'follow') return false
      reply({ type: 'answer', answer: ledger.answers.get(blocks[1].digest)! })
      reply({ type: 'followed', height })
      return true
    }
    for (const validator of away) await validator.stop()
    const seen = []
    for await (const batch of client.follow(1, ['tokenBlock'], new AbortController().signal)) {
      seen.push(...batch.answers.map(({ digest, transactions }) => [digest, transactions.length]))
      if (batch.height >= height) break
    }
    expect(seen).toEqual(blocks.map(({ digest }) => [digest, 1]))
  })
})
