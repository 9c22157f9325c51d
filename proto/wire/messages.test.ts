// The envelopes: decoding reads exactly what encoding writes, refuses oversized input in time, and throws only
// MupibErrors.
import * as fc from 'fast-check'
import protobuf from 'protobufjs'
import { describe, expect, it } from 'vitest'
import { bytesOfHex, concatBytes, toHex } from '../bytes.ts'
import { createBlock, encodeProposal, encodeQuorumCertificate, encodeVote } from '../chain.ts'
import { zeroDigest } from '../crypto/hash.ts'
import { errorCodes } from '../errors.ts'
import { limits } from '../limits.ts'
import { type RecordKind, recordKinds } from '../records.ts'
import { arbitraryBytes, arbitraryDigest } from '../testing/arbitrary.ts'
import { inBatch } from '../testing/batch.ts'
import { arbitraryCertificate, createAnswer, decoded, digestOfName, expectCanonical } from '../testing/fixtures.ts'
import {
  type ClientFrame,
  decodeClientFrame,
  decodeRecordAnswer,
  encodeClientFrame,
  encodeRecordAnswer,
  submitPieces,
} from './client-messages.ts'
import {
  type ConsensusFrame,
  decodeConsensusFrame,
  decodeFetchRequest,
  decodeFetchResponse,
  encodeConsensusFrame,
  encodeFetchRequest,
  encodeFetchResponse,
  type FetchRequest,
  type FetchResponse,
} from './validator-messages.ts'

const safe = fc.maxSafeNat()
const some = fc.uint8Array({ minLength: 1, maxLength: 9 })
const maybe = <T>(arbitrary: fc.Arbitrary<T>) => fc.option(arbitrary, { nil: undefined })
const digests = fc.array(arbitraryDigest, { maxLength: 3 })
const many = fc.array(some, { maxLength: 3 })
const is = <T extends string>(type: T) => fc.constant(type)
const kinds = Object.keys(recordKinds) as RecordKind[]
const words = fc.string({ maxLength: 9 }).filter(text => !/\p{Cc}/u.test(text))

const consensusFrame: fc.Arbitrary<ConsensusFrame> = fc.oneof(
  fc.record({ type: fc.constantFrom('proposal' as const, 'vote' as const, 'certificate' as const), bytes: some }),
  fc.record({ type: is('announcement'), digests }),
)
const fetchRequest: fc.Arbitrary<FetchRequest> = fc.oneof(
  fc.record({ type: is('records'), digests: fc.array(arbitraryDigest, { minLength: 1, maxLength: 3 }) }),
  fc.record({ type: is('block'), digest: arbitraryDigest }),
  fc.record({ type: is('certificates'), view: safe }),
  fc.record({ type: is('range'), fromHeight: safe, bytes: fc.integer({ min: 1, max: limits.fetchBytes }) }),
  fc.record({ type: is('heldVotes'), validator: fc.nat(limits.validators - 1) }),
)
const recordLike = fc.uint8Array({ minLength: 129, maxLength: 131 })
const finalBlock = fc.record({ block: some, records: fc.array(recordLike, { maxLength: 3 }) })
const fetchResponse: fc.Arbitrary<FetchResponse> = fc.oneof(
  fc.record({ type: is('records'), records: many }),
  fc.record({ type: is('block'), block: maybe(some) }),
  fc.record({ type: is('certificates'), certificates: many }),
  fc.record({
    type: is('range'),
    blocks: fc.array(finalBlock, { minLength: 1, maxLength: 3 }),
    proof: fc.record({ outcome: arbitraryDigest, finality: some }),
  }),
  fc.constant({ type: 'range' as const, blocks: [], proof: undefined }),
  fc.record({ type: is('heldVotes'), held: maybe(fc.record({ view: safe, votes: many, proposal: maybe(some) })) }),
)
const { block: batched } = inBatch(digestOfName('network'), createAnswer(digestOfName('network')))
const clientMessage = fc.oneof(
  fc.record({ type: is('submit'), record: some, sentToAll: fc.boolean(), answer: fc.boolean() }),
  fc.record({
    type: is('received'),
    digest: arbitraryDigest,
    state: fc.constantFrom('unknown' as const, 'held' as const, 'decided' as const),
  }),
  fc.record({ type: is('queryRecord'), digest: arbitraryDigest }),
  fc.record({ type: is('watchRecord'), digest: arbitraryDigest }),
  fc.record({
    type: is('querySequence'),
    kind: fc.constantFrom(...kinds),
    signer: arbitraryDigest,
    user: maybe(arbitraryBytes(32)),
  }),
  fc.record({ type: is('sequenceHead'), number: safe, digest: arbitraryDigest }),
  fc.record({
    type: is('answer'),
    answer: fc.constantFrom(createAnswer(digestOfName('network'), { blocksLater: 2 }), batched),
  }),
  fc.record({ type: is('follow'), fromHeight: safe, kinds: fc.subarray(kinds) }),
  fc.record({ type: is('followed'), height: safe }),
  fc.record({ type: is('fetchRecord'), digest: arbitraryDigest }),
  fc.record({ type: is('record'), record: maybe(some) }),
  fc.record({ type: is('cancel') }),
  fc.record({ type: is('queryStatus') }),
  fc.record({
    type: is('status'),
    status: fc.record({
      name: words,
      height: safe,
      view: safe,
      digest: arbitraryDigest,
      stateRoot: arbitraryDigest,
      mayVote: fc.boolean(),
    }),
  }),
  fc.record({
    type: is('error'),
    code: fc.constantFrom(...errorCodes),
    message: words,
    hint: maybe(words),
    retryAfterMs: maybe(safe),
  }),
)
const clientFrame = fc
  .tuple(fc.nat(2 ** 32 - 1), clientMessage)
  .map(([id, message]): ClientFrame => ({ id, ...message }))
const recordAnswer = fc
  .tuple(fc.nat(3), fc.nat(4))
  .map(([blocksLater, others]) => createAnswer(digestOfName('network'), { blocksLater, others }))

interface Envelope<T> {
  name: string
  arbitrary: fc.Arbitrary<T>
  encode: (value: T) => Uint8Array
  decode: (bytes: Uint8Array) => T
}
const envelope = <T>(
  name: string,
  arbitrary: fc.Arbitrary<T>,
  encode: (value: T) => Uint8Array,
  decode: (bytes: Uint8Array) => T,
) => ({ name, arbitrary, encode, decode }) as Envelope<unknown>

const envelopes = [
  envelope('ConsensusFrame', consensusFrame, encodeConsensusFrame, decodeConsensusFrame),
  envelope('FetchRequest', fetchRequest, encodeFetchRequest, decodeFetchRequest),
  envelope('FetchResponse', fetchResponse, encodeFetchResponse, decodeFetchResponse),
  envelope('ClientFrame', clientFrame, encodeClientFrame, decodeClientFrame),
  envelope('RecordAnswer', recordAnswer, encodeRecordAnswer, decodeRecordAnswer),
]

const varint = (value: number): number[] => (value < 128 ? [value] : [128 | (value & 127), ...varint(value >>> 7)])

describe.each(envelopes)('$name', ({ name, arbitrary, encode, decode }) => {
  const schema = protobuf.loadSync(new URL('mupib.proto', import.meta.url).pathname).lookupType(`mupib.${name}`)

  it('reads what was written', async () => {
    await fc.assert(
      fc.property(arbitrary, value => {
        const bytes = encode(value)
        expect(decode(bytes)).toEqual(value)
        expect(decode(Buffer.from(bytes))).toEqual(value)
        // another implementation of the schema agrees
        expect(toHex(schema.encode(schema.decode(bytes)).finish())).toBe(toHex(bytes))
      }),
      { numRuns: name === 'RecordAnswer' ? 10 : 100 },
    )
  })

  it('has one encoding', async () => {
    for (const value of await fc.sample(arbitrary, { numRuns: name === 'RecordAnswer' ? 1 : 12, seed: 11 })) {
      // unknown error codes are read as `refused`, and so are lists of kinds; nothing else is lost in reading
      if ((value as { type?: string }).type === 'error') continue
      expectCanonical(decode, encode, encode(value))
    }
  })

  it('refuses unknown fields, other wire types, numbers that are not minimal, and fields that stand twice', async () => {
    for (const value of await fc.sample(arbitrary, { numRuns: 20, seed: 12 })) {
      const bytes = encode(value)
      const refused = (bent: Uint8Array) => expect(decoded(decode, bent), toHex(bent)).toHaveProperty('code')
      for (const wire of [0, 1, 2, 5])
        refused(concatBytes(bytes, Uint8Array.of(...varint(8 * 100 + wire), 1, 0, 0, 0, 0, 0, 0, 0)))
      refused(concatBytes(bytes, Uint8Array.of(0)))
      if (bytes.length > 0) {
        refused(concatBytes(Uint8Array.of(bytes[0]! | 0x80, 0), bytes.subarray(1)))
        for (const wire of [1, 3, 4, 5])
          refused(concatBytes(Uint8Array.of((bytes[0]! & 0xf8) | wire), bytes.subarray(1)))
        if (bytes.length < 60) refused(concatBytes(bytes, bytes))
      }
    }
  })

  it('reads or refuses random bytes', async () => {
    await fc.assert(
      fc.property(fc.uint8Array({ maxLength: 60 }), bytes => {
        const read = decoded(decode, bytes)
        if ('value' in read && (read.value as { type?: string }).type !== 'error')
          expect(toHex(encode(read.value))).toBe(toHex(bytes))
      }),
      { numRuns: 2000 },
    )
  })
})

describe('limits', () => {
  it('are looked at before anything is read', () => {
    const tooLarge = { code: 'too_large' }
    expect(decoded(decodeConsensusFrame, new Uint8Array(limits.frameBytes + 1))).toEqual(tooLarge)
    expect(decoded(decodeFetchRequest, new Uint8Array(limits.requestBytes + 1))).toEqual(tooLarge)
    expect(decoded(decodeFetchResponse, new Uint8Array(limits.fetchBytes + 1))).toEqual(tooLarge)
    expect(decoded(decodeClientFrame, new Uint8Array(limits.clientFrameBytes + 1))).toEqual(tooLarge)
    const zeros = (count: number) => Array<string>(count).fill('00'.repeat(32))
    expect(decoded(decodeConsensusFrame, encodeConsensusFrame({ type: 'announcement', digests: zeros(1025) }))).toEqual(
      tooLarge,
    )
    expect(decoded(decodeFetchRequest, encodeFetchRequest({ type: 'records', digests: zeros(257) }))).toEqual(tooLarge)
    expect(decoded(decodeConsensusFrame, encodeConsensusFrame({ type: 'vote', bytes: new Uint8Array(140) }))).toEqual(
      tooLarge,
    )
    const records = Array<Uint8Array>(257).fill(new Uint8Array(1))
    expect(decoded(decodeFetchResponse, encodeFetchResponse({ type: 'records', records }))).toEqual(tooLarge)
    const record = new Uint8Array(limits.recordBytes + 1)
    expect(
      decoded(decodeClientFrame, encodeClientFrame({ id: 1, type: 'submit', record, sentToAll: true, answer: true })),
    ).toEqual(tooLarge)
    expect(decoded(decodeClientFrame, encodeClientFrame({ id: 1, type: 'record', record }))).toEqual(tooLarge)
  })

  it('leave room for the largest that may be sent', async () => {
    const [certificate] = await fc.sample(arbitraryCertificate, { numRuns: 1, seed: 1 })
    const signatures = Array.from({ length: limits.validators }, (_, signer) => ({
      signer,
      signature: new Uint8Array(64),
    }))
    const digest = digestOfName('d')
    const largest = encodeQuorumCertificate({ ...certificate!, kind: 'finalize', digest, outcome: digest, signatures })
    expect(decodeConsensusFrame(encodeConsensusFrame({ type: 'certificate', bytes: largest }))).toMatchObject({
      type: 'certificate',
    })
    const heading = { network: digest, height: 1, view: 1, parent: digest, parentOutcome: digest, time: 1 }
    const records = Array.from({ length: limits.proposalRecords }, (_, at) => digestOfName(String(at)))
    const nullification = {
      ...certificate!,
      kind: 'nullify',
      digest: zeroDigest,
      outcome: zeroDigest,
      signatures,
    } as const
    const proposal = encodeProposal({
      block: createBlock(heading, records),
      signature: new Uint8Array(64),
      parentCertificate: { ...nullification, kind: 'notarize', digest, outcome: digest },
      nullifications: Array(limits.attachedNullifications).fill(nullification),
    })
    expect(encodeConsensusFrame({ type: 'proposal', bytes: proposal }).length).toBeLessThan(limits.frameBytes)
    const vote = encodeVote({
      kind: 'finalize',
      view: 1,
      digest,
      outcome: digest,
      signer: 1,
      signature: new Uint8Array(64),
    })
    expect(decodeConsensusFrame(encodeConsensusFrame({ type: 'vote', bytes: vote }))).toMatchObject({ type: 'vote' })
    const record = new Uint8Array(limits.recordBytes)
    expect(
      decodeClientFrame(encodeClientFrame({ id: 1, type: 'submit', record, sentToAll: true, answer: true })),
    ).toMatchObject({ id: 1 })
  })
})

describe('single values', () => {
  it('refuses contradictions', () => {
    const malformed = { code: 'malformed' }
    expect(decoded(decodeFetchRequest, encodeFetchRequest({ type: 'range', fromHeight: 1, bytes: 0 }))).toEqual(
      malformed,
    )
    const block = { block: Uint8Array.of(1), records: [] }
    expect(
      decoded(decodeFetchResponse, encodeFetchResponse({ type: 'range', blocks: [block], proof: undefined })),
    ).toEqual(malformed)
    // an outcome without its proof; votes without a view, and a proposal without one; kinds that repeat
    for (const hex of [`22221220${zeroDigest}`, '2a03120101', '2a031a0101'])
      expect(decoded(decodeFetchResponse, bytesOfHex(hex)), hex).toEqual(malformed)
    expect(decoded(decodeClientFrame, bytesOfHex('420412020101'))).toEqual(malformed)
    // two messages in one frame
    expect(decoded(decodeConsensusFrame, bytesOfHex('0a0101120101'))).toEqual(malformed)
    expect(decoded(decodeConsensusFrame, new Uint8Array())).toEqual(malformed)
  })

  it('refuses a range with something shorter than any record', () => {
    const proof = { outcome: zeroDigest, finality: Uint8Array.of(1) }
    const blocks = [{ block: Uint8Array.of(1), records: [new Uint8Array(128)] }]
    expect(decoded(decodeFetchResponse, encodeFetchResponse({ type: 'range', blocks, proof }))).toEqual({
      code: 'malformed',
    })
  })

  it('cuts and cleans the words of an error', () => {
    const error = {
      id: 1,
      type: 'error',
      code: 'refused',
      message: `a\n\u001b[2J${'é'.repeat(400)}`,
      hint: '\ud800',
    } as const
    const read = decodeClientFrame(encodeClientFrame(error))
    expect(read).toMatchObject({ type: 'error', code: 'refused', hint: '\ufffd' })
    if (read.type !== 'error') return
    expect(read.message).toMatch(/^a \[2Jé+$/)
    expect(Buffer.byteLength(read.message)).toBeLessThanOrEqual(limits.messageBytes)
  })
})

describe("the path of a token block's batch", () => {
  const { leaf } = batched.batch!
  const path = [digestOfName('sibling')]
  const withBatch = (changes: object) => ({ ...batched, batch: { leaf, index: 0, count: 1, path: [], ...changes } })

  it('is read as it was written, and has one encoding', () => {
    const last = withBatch({ index: limits.proposalRecords - 1, count: limits.proposalRecords, path })
    for (const answer of [batched, last]) expect(decodeRecordAnswer(encodeRecordAnswer(answer))).toEqual(answer)
    expectCanonical(decodeRecordAnswer, encodeRecordAnswer, encodeRecordAnswer({ ...last, transactionLeaves: [] }))
  })

  it.for([
    ['no leaf', { leaf: new Uint8Array(0) }],
    ['an index beyond any block', { index: limits.proposalRecords }],
    ['a count beyond any block', { count: limits.proposalRecords + 1 }],
    ['too many siblings', { path: Array(limits.merkleDepth + 1).fill(path[0]) }],
  ] as const)('is refused with %s', ([, changes]) => {
    expect(decoded(decodeRecordAnswer, encodeRecordAnswer(withBatch(changes)))).toHaveProperty('code')
  })
})

it('writes a submission in pieces as it does whole, without copying the record', () => {
  // The lengths of the record and of its envelope take another byte at 2^7 and 2^14.
  const lengths = [2 ** 7, 2 ** 14].flatMap(edge => Array.from({ length: 9 }, (_, less) => edge - less))
  for (const length of [1, ...lengths])
    for (const id of [0, 1, 2 ** 32 - 1])
      for (const flags of [0, 1, 2, 3]) {
        const record = new Uint8Array(length).fill(7)
        const frame = { type: 'submit', id, record, sentToAll: flags > 1, answer: flags % 2 === 1 } as const
        const pieces = submitPieces(frame)
        expect(toHex(concatBytes(...pieces))).toBe(toHex(encodeClientFrame(frame)))
        expect(pieces[1]).toBe(record)
      }
})
