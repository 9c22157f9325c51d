// Proofs: the genesis file is enough to verify a certified answer with a certificate for its block or a later one,
// and no altered proof verifies.
import * as fc from 'fast-check'
import { beforeAll, describe, expect, it } from 'vitest'
import { decodeHeader, encodeHeader } from './chain.ts'
import type { Digest } from './crypto/hash.ts'
import { MupibError } from './errors.ts'
import { decodeFinality, encodeFinality, type HistoryStep } from './finality.ts'
import { type Genesis, genesisHash, validatorKeys } from './genesis.ts'
import {
  createProof,
  type Proved,
  parseProof,
  proofToJson,
  type VerdictProof,
  verifyAnswer,
  verifyBlock,
  verifyProof,
} from './proof.ts'
import { type AnswerOptions, createAnswer, digestOfName, paymentVerdict, testGenesis } from './testing/fixtures.ts'
import { importOutsideNode } from './testing/outside-node.ts'
import { encodeTransactionVerdict } from './verdict.ts'
import { decodeRecordAnswer, encodeRecordAnswer, type RecordAnswer } from './wire/client-messages.ts'

let genesis: Genesis
let network: Digest
let keys: Uint8Array[]
beforeAll(async () => {
  genesis = await testGenesis()
  network = genesisHash(genesis)
  keys = validatorKeys(genesis)
})

const bad = (words: string | RegExp) =>
  expect.objectContaining({ code: 'bad_proof', message: expect.stringMatching(words) })
const answer = (options?: AnswerOptions) => createAnswer(network, options)
const proofOf = (options: AnswerOptions = {}, about = {}) => createProof(answer(options), network, about)

describe('verifies', () => {
  it.each([0, 1, 2, 7, 1000])('an answer certified %i blocks later', blocksLater => {
    const proved = verifyAnswer(answer({ blocksLater }), network, keys)
    expect(proved).toMatchObject({
      height: 5,
      digest: digestOfName('record'),
      verdict: { kind: 'tokenBlock', number: 3 },
      signers: [0, 1, 2],
    })
    expect(proved.transactions).toEqual([0, 1, 2].map(i => paymentVerdict(i)))
    const again = decodeRecordAnswer(encodeRecordAnswer(answer({ blocksLater })))
    expect(verifyAnswer(again, network, keys)).toEqual(proved)
  })

  it('a file about a record, a transaction, and a token, and says by whom', () => {
    for (const blocksLater of [0, 3]) {
      const read = (about: object) =>
        verifyProof(parseProof(proofToJson(proofOf({ blocksLater, signers: [1, 2, 3] }, about))), genesis)
      const record = read({})
      expect(record).toMatchObject({ network: 'test-net', height: 5, transaction: undefined, token: undefined })
      expect(record.validators).toEqual(['validator-1', 'validator-2', 'validator-3'])
      expect(read({ transaction: 1 })).toMatchObject({ transaction: { index: 1 }, token: undefined })
      expect(read({ transaction: 2, token: 1 })).toMatchObject({
        transaction: { index: 2 },
        token: { index: 5, verdict: '11' },
      })
    }
  })

  it('in networks of 1 to 7', async () => {
    for (const [validators, quorum] of [
      [1, 1],
      [4, 3],
      [7, 5],
    ] as const) {
      const small = await testGenesis(validators)
      const proof = createProof(createAnswer(genesisHash(small), { validators }), genesisHash(small))
      expect(verifyProof(proof, small).validators).toHaveLength(quorum)
    }
  })

  it('a block with what was decided about its records', () => {
    const { recordLeaf, ...block } = answer({ others: 0 })
    const check = (recordLeaves: Uint8Array[]) => verifyBlock({ ...block, recordLeaves }, network, keys)
    expect(check([recordLeaf])).toMatchObject({ height: 5, signers: [0, 1, 2], records: [{ kind: 'tokenBlock' }] })
    for (const leaves of [[], [recordLeaf, recordLeaf], [recordLeaf.with(9, 0xff)]])
      expect(() => check(leaves)).toThrow(bad('not those of the block'))
  })

  it('a record alone in its block', () => {
    expect(verifyProof(proofOf({ others: 0 }), genesis).height).toBe(5)
  })
})

describe('refuses', () => {
  const refused = (bent: Partial<RecordAnswer>, options: AnswerOptions, words: string | RegExp) => {
    expect(() => verifyAnswer({ ...answer(options), ...bent }, network, keys)).toThrow(bad(words))
    expect(() => verifyProof(createProof({ ...answer(options), ...bent }, network), genesis)).toThrow(bad(words))
  }
  const changed = (bytes: Uint8Array, change: Partial<ReturnType<typeof decodeHeader>>) =>
    encodeHeader({ ...decodeHeader(bytes), ...change })

  it('too few signatures, and votes that are not final', () => {
    refused({}, { signers: [0, 1] }, 'lacks valid signatures of 3')
    refused({}, { kind: 'notarize' }, 'does not finalize')
    const { certificate } = decodeFinality(answer().finality)
    certificate.signatures[1]!.signature.fill(0)
    refused({ finality: encodeFinality({ steps: [], certificate }) }, {}, 'lacks valid signatures')
  })
  it('another outcome, certified directly and by a later block', () => {
    for (const blocksLater of [0, 1, 2]) {
      refused({ stateRoot: digestOfName('other') }, { blocksLater }, 'another certified outcome')
      refused({ verdictRoot: digestOfName('other') }, { blocksLater }, 'not among those of the block')
    }
  })
  it('roots and counts of another form, even if they hash to the same', () => {
    const { stateRoot, historyRoot, leafCount } = answer()
    refused({ stateRoot: stateRoot + historyRoot, historyRoot: '' }, {}, 'roots')
    refused({ stateRoot: 'zz' }, {}, 'roots')
    refused({ leafCount: leafCount - 0.5 }, {}, 'no such place')
  })
  it('another block, network or history', () => {
    const { header } = answer()
    for (const blocksLater of [0, 3]) {
      const words = blocksLater === 0 ? 'for another block' : 'another certified outcome'
      refused({ header: changed(header, { time: 1 }) }, { blocksLater }, words)
      refused({ header: changed(header, { network: digestOfName('x') }) }, { blocksLater }, 'another network')
      refused({ historyRoot: digestOfName('x') }, { blocksLater }, 'another certified outcome')
    }
  })
  it('steps that lead elsewhere', () => {
    const { steps, certificate } = decodeFinality(answer({ blocksLater: 3 }).finality)
    const [step] = steps
    const bent = (changes: Partial<HistoryStep>) => encodeFinality({ steps: [{ ...step!, ...changes }], certificate })
    const options = { blocksLater: 3 }
    refused({ finality: encodeFinality({ steps: [], certificate }) }, options, 'for another block')
    refused({ finality: bent({ digest: digestOfName('x') }) }, options, 'for another block')
    refused({ finality: bent({ stateRoot: digestOfName('x') }) }, options, 'another certified outcome')
    refused({ finality: bent({ path: step!.path.toReversed() }) }, options, 'another certified outcome')
    refused({ finality: bent({ path: step!.path.slice(1) }) }, options, 'path is too short')
    refused({ finality: bent({ height: 5 }) }, options, 'no such place')
    refused({ finality: encodeFinality({ steps: [step!, step!, step!], certificate }) }, options, '3 steps')
  })
  it('another record, transaction or path', () => {
    refused({ path: answer().path.slice(1) }, {}, 'path is too short')
    refused({ leafIndex: 1 }, {}, /not among|path/)
    const { transactionLeaves } = answer()
    const bent = (leaves: Uint8Array[], words: string) =>
      expect(() => verifyAnswer({ ...answer(), transactionLeaves: leaves }, network, keys)).toThrow(bad(words))
    bent(transactionLeaves.slice(1), '2 transactions where the record has 3')
    bent(transactionLeaves.toReversed(), 'not those of the record')
    bent(
      transactionLeaves.with(0, encodeTransactionVerdict({ ...paymentVerdict(0), payload: digestOfName('other') })),
      'not those of the record',
    )
  })
  it('another network or genesis', async () => {
    const other = await testGenesis(5)
    expect(() => verifyProof(proofOf(), other)).toThrow(bad('another network'))
    expect(() => verifyAnswer(answer(), genesisHash(other), validatorKeys(other))).toThrow(bad('another network'))
  })
  it('a token or transaction that is not there', () => {
    expect(() => proofOf({}, { transaction: 3 })).toThrow(expect.objectContaining({ code: 'not_found' }))
    expect(() => proofOf({}, { transaction: 0, token: 2 })).toThrow(expect.objectContaining({ code: 'not_found' }))
    expect(() => verifyProof({ ...proofOf({}, { transaction: 0 }), token: 2 }, genesis)).toThrow(bad('no such token'))
    expect(() => verifyProof({ ...proofOf(), token: 0 }, genesis)).toThrow(bad('no such token'))
  })
})

/**
 * What a proof says, apart from how it proves it: the number of leaves beside it and the choice of signers do not
 * matter.
 */
const meaning = ({ record, transaction, token, height, time, block, network: name }: Proved) =>
  JSON.stringify([record, transaction, token, height, time, block, name], (_, value) =>
    value instanceof Uint8Array ? [...value] : value,
  )

describe('tampering', () => {
  it('with any byte of a file is refused or changes nothing of what it says', () => {
    const proof = proofOf({ blocksLater: 1 }, { transaction: 1, token: 0 })
    const text = proofToJson(proof)
    const said = meaning(verifyProof(proof, genesis))
    for (let at = 0; at < text.length; at++) {
      for (const flip of [1 << (at % 5)]) {
        const bent = text.slice(0, at) + String.fromCharCode(text.charCodeAt(at) ^ flip) + text.slice(at + 1)
        let proved: Proved
        try {
          proved = verifyProof(parseProof(bent), genesis)
        } catch (error) {
          if (error instanceof MupibError && error.code === 'bad_proof') continue
          throw error
        }
        // the reader chooses which token to ask about, so the validators do not certify this
        if (proved.token?.index !== undefined && JSON.parse(bent).token !== proof.token) continue
        expect(meaning(proved), `byte ${at}`).toBe(said)
      }
    }
  })

  it('with any bit of the bytes in it is refused or changes nothing', async () => {
    const proof = proofOf({ blocksLater: 2 }, { transaction: 1 })
    const said = meaning(verifyProof(proof, genesis))
    const parts = (of: VerdictProof): Uint8Array[] => [of.header, of.record.leaf, of.transaction!.leaf, of.finality]
    await fc.assert(
      fc.property(fc.nat(), fc.nat(), (pick, bit) => {
        const bent = parseProof(proofToJson(proof))
        const target = parts(bent)[pick % parts(bent).length]!
        target[(bit >> 3) % target.length]! ^= 1 << (bit & 7)
        try {
          expect(meaning(verifyProof(bent, genesis))).toBe(said)
        } catch (error) {
          expect(error).toMatchObject({ code: 'bad_proof' })
        }
      }),
      { numRuns: 1500 },
    )
  })
})

describe('files', () => {
  it.each<[string, (file: Record<string, unknown>) => void]>([
    ['format', file => Object.assign(file, { format: 'mupib-proof/2' })],
    ['more', file => Object.assign(file, { more: 1 })],
    ['header', file => Object.assign(file, { header: '00' })],
    ['finality', file => Object.assign(file, { finality: 'AB' })],
    ['record', file => Object.assign(file, { record: [] })],
    ['token', file => Object.assign(file, { token: 0 })],
  ])('names a bad %s', (field, change) => {
    const file = JSON.parse(proofToJson(proofOf()))
    change(file)
    expect(() => parseProof(JSON.stringify(file))).toThrow(
      expect.objectContaining({ code: 'bad_proof', fields: { field } }),
    )
  })
})

it('verifies outside Node', async () => {
  const text = proofToJson(proofOf({ blocksLater: 1 }, { transaction: 1, token: 0 }))
  const expected = meaning(verifyProof(parseProof(text), genesis))
  const outside = await importOutsideNode(() => import('./proof.ts'))
  expect(meaning(outside.verifyProof(outside.parseProof(text), genesis))).toBe(expected)
  expect(() => outside.verifyProof({ ...outside.parseProof(text), stateRoot: digestOfName('x') }, genesis)).toThrow(
    'another certified outcome',
  )
})
