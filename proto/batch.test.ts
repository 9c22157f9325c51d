// Batches of token blocks: their encoding, and their answers in JSON, in trust files and in evidence.
import * as fc from 'fast-check'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { Scene } from '../node/testing/parties/evidence.ts'
import { concatBytes, toHex, Writer } from './bytes.ts'
import { digestOf } from './crypto/hash.ts'
import { createFinding } from './evidence/verify.ts'
import { genesisHash } from './genesis.ts'
import { limits } from './limits.ts'
import { answerFromJson, answerToJson, createProof, verifyAnswer } from './proof.ts'
import {
  decodeRecord,
  digestOfRecordBytes,
  type RecordKind,
  recordContent,
  recordKinds,
  type SignedRecord,
  signRecord,
  type TokenBatch,
  type TokenBlock,
  unnumbered,
  verifyRecord,
} from './records.ts'
import { inBatch } from './testing/batch.ts'
import {
  arbitraryRecords,
  createAnswer,
  decoded,
  digestOfName,
  expectCanonical,
  expectNoPrefix,
  keyOf,
  testGenesis,
} from './testing/fixtures.ts'
import { decodeRecordVerdict, encodeRecordVerdict } from './verdict.ts'
import { trustFileToJson } from './verify/trust-file.ts'
import { verifyText } from './verify/verify.ts'

const genesis = await testGenesis()
const network = genesisHash(genesis)
const signer = digestOfName('auditor')
const key = keyOf('auditor')
const heading = { network, signer }

async function sample(kind: Exclude<RecordKind, 'tokenBatch'>, seed: number, changes = {}) {
  const [record] = await fc.sample(arbitraryRecords[kind], { numRuns: 1, seed })
  return signRecord({ ...record!, ...heading, ...changes }, key)
}
const batchOf = (...blocks) => signRecord({ kind: 'tokenBatch', ...heading, ...unnumbered, blocks }, key)
const [one, two] = [await sample('tokenBlock', 1), await sample('tokenBlock', 2)]
const content = recordContent(one.record)

describe('a batch', () => {
  it('is read as it was written, and its token blocks keep their digests', async () => {
    await fc.assert(
      fc.property(fc.array(arbitraryRecords.tokenBlock, { minLength: 1, maxLength: 3 }), records => {
        const blocks = records.map(record => signRecord({ ...record, ...heading }, key))
        const { bytes, digest } = batchOf(...blocks)
        const read = decodeRecord(bytes) as SignedRecord<TokenBatch>
        const named = ({ record, digest }: SignedRecord) => [record, digest]
        expect(read.record.blocks.map(named)).toEqual(blocks.map(named))
        expect([read.digest, digestOfRecordBytes(bytes)]).toEqual([digest, digest])
        expect([key, keyOf('another')].map(({ publicKey }) => verifyRecord(read, publicKey))).toEqual([true, false])
        expect(toHex(signRecord(read.record, key).bytes)).toBe(toHex(bytes))
      }),
      { numRuns: 10 },
    )
  })

  /** The layout of docs/specification/protocol.md, for one token block. */
  function framing(body: Uint8Array, length = body.length) {
    const head = new Writer().u8(9).digest(network).digest(signer).u16(1).digest(digestOf('record', body)).u32(length)
    const named = head.finish()
    return { digest: digestOf('record', named), bytes: concatBytes(named, body, batchOf(one).signature) }
  }

  it('has the digests and lengths of its token blocks first, and its own digest ends with those', () => {
    const { digest, bytes } = batchOf(one)
    expect([digest, toHex(bytes)]).toEqual([framing(content).digest, toHex(framing(content).bytes)])
  })

  it('has one encoding, and no part of it is one', () => {
    const payment = { time: 1, information: signer, signature: one.signature }
    const transactions = [{ ...payment, tokens: [{ group: 0, index: 0, signature: one.signature }] }]
    const { groups } = one.record as TokenBlock
    const { bytes } = batchOf(signRecord({ ...one.record, groups: groups.slice(0, 1), transactions } as never, key))
    const encode = ({ record, signature }: SignedRecord) =>
      concatBytes(recordContent(record), ...(record as TokenBatch).blocks.map(block => block.bytes), signature)
    expectCanonical(decodeRecord, encode, bytes)
    expectNoPrefix(decodeRecord, bytes)
  })

  it('is malformed with a changed token block, although its digest and signature are the same', () => {
    const { bytes, digest, signature } = batchOf(one, two)
    const changed = bytes.slice()
    changed[bytes.length - signature.length - 1]! ^= 1
    expect(digestOfRecordBytes(changed)).toBe(digest)
    expect(() => decodeRecord(changed)).toThrow(/something else than the token blocks that it names/)
  })

  it('holds up to its limit of token blocks', () => {
    const full = Array(limits.batchBlocks).fill(one)
    expect(decodeRecord(batchOf(...full).bytes).record).toHaveProperty('blocks.length', limits.batchBlocks)
    expect(decoded(decodeRecord, batchOf(...full, one).bytes)).toEqual({ code: 'too_large' })
    expect(decoded(decodeRecord, framing(content, limits.recordBytes + 1).bytes)).toEqual({ code: 'too_large' })
  })

  it('holds no signature of a token block', () => {
    expect(decoded(decodeRecord, framing(one.bytes).bytes)).toEqual({ code: 'trailing_bytes' })
  })

  const other = digestOfName('other')
  const nested = concatBytes(recordContent(batchOf(one).record), content)
  it.for<[string, () => Promise<{ bytes: Uint8Array }> | { bytes: Uint8Array }]>([
    ['no token block', () => batchOf()],
    ['a return', async () => batchOf(one, await sample('return', 1))],
    ['a batch', () => framing(nested)],
    ['swapped digests', () => batchOf({ ...one, digest: two.digest }, { ...two, digest: one.digest })],
    ['a token block of another network', async () => batchOf(one, await sample('tokenBlock', 2, { network: other }))],
    ['a token block of another signer', async () => batchOf(one, await sample('tokenBlock', 2, { signer: other }))],
    ['a token block with the number 0', async () => batchOf(await sample('tokenBlock', 2, { number: 0 }))],
    ['a token block that is cut short', () => framing(Uint8Array.of(recordKinds.tokenBlock))],
    ['a token block without bytes', () => framing(new Uint8Array(0))],
    ['a length beyond its end', () => framing(content, content.length + 1)],
  ])('is malformed with %s', async ([, make]) => {
    expect(decoded(decodeRecord, (await make()).bytes)).toEqual({ code: 'malformed' })
  })
})

describe('the answer to a batched token block', () => {
  const alone = createAnswer(network)
  const { batch, block } = inBatch(network, alone)
  const keys = genesis.validators.map(({ publicKey }) => publicKey)
  const proved = answer => verifyAnswer(answer, network, keys)

  it('proves what it would prove alone, also after a trip through JSON', () => {
    const read = answerFromJson(JSON.parse(JSON.stringify(answerToJson(block))))
    expect(read).toEqual(block)
    expect(proved(read)).toEqual(proved(alone))
    expect(() => proved({ ...read, batch: undefined })).toThrow(/not among those of the block/)
  })

  it("is bound by the batch's answer, which has no payments", () => {
    expect(proved(batch)).toMatchObject({ verdict: { kind: 'tokenBatch', transactions: 2 }, transactions: [] })
    const leaves = batch.transactionLeaves
    expect(() => proved({ ...batch, transactionLeaves: leaves.slice(1) })).toThrow(/where the record has 2/)
    expect(() => proved({ ...batch, transactionLeaves: leaves.toReversed() })).toThrow(/not those of the record/)
  })

  it('has one leaf for `allValid`', () => {
    const verdict = { ...decodeRecordVerdict(alone.recordLeaf), allValid: true } as const
    expect(decodeRecordVerdict(encodeRecordVerdict(verdict))).toEqual(verdict)
    expectCanonical(decodeRecordVerdict, encodeRecordVerdict, encodeRecordVerdict(verdict))
  })

  it('serves as evidence and as a step of a trust file', async () => {
    vi.useFakeTimers({ toFake: ['Date'], now: Date.now() })
    onTestFinished(() => void vi.useRealTimers())
    const scene = await Scene.set()
    const { ledger, alice } = scene
    const tokens = scene.issue(1)
    const [first, second] = [scene.pay(tokens), scene.pay(tokens)]
    const decided = [first, second].map(payment => {
      scene.decide([payment])
      return ledger.order.at(-1)!
    })
    const answers = decided.map(({ digest }) => inBatch(ledger.network, ledger.answers.get(digest)!).block)

    const proof = createProof(answers[1]!, ledger.network, { transaction: 0, token: 0 })
    const { json } = createFinding(
      { kind: 'double_spending', first, second, proof },
      [alice.certificate],
      ledger.genesis,
    )
    expect(JSON.parse(json)).toMatchObject({ format: 'mupib-evidence/1', proof: { format: 'mupib-proof/3' } })
    expect(verifyText(json, ledger.genesis).result.statement).toMatch(/alice spent token .* and again/)

    const firstRecord = ledger.records.get(decided[0]!.digest)!
    const record = decodeRecord(firstRecord).record as TokenBlock
    const steps = answers.map(answer => createProof(answer, ledger.network))
    const about = { network: ledger.network, user: toHex(record.user), terms: record.terms!, firstRecord }
    const trust = trustFileToJson({ ...about, steps, pardons: [], certificates: [], charters: [] })
    expect(trust).toMatchObject({ steps: steps.map(() => ({ format: 'mupib-proof/3' })) })
    expect(verifyText(JSON.stringify(trust), ledger.genesis).result).toMatchObject({ gamma: 1 })
  })
})
