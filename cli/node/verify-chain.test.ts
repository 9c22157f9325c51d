import { beforeAll, describe, expect, it } from 'vitest'
import { type AnswerLeaves, answerOf } from '../../node/ledger/leaves.ts'
import { PackedLeaves } from '../../node/ledger/packed-leaves.ts'
import type { Database, WriteOp } from '../../node/platform/storage/database.ts'
import { answerKey, blockKey, heightByDigestKey, historyKey, recordKey } from '../../node/platform/storage/keys.ts'
import { createMemoryDatabase } from '../../node/platform/storage/memory-database.ts'
import { readHome } from '../../node/validator/home.ts'
import {
  ChainStore,
  finalBlockOperations,
  heldRecordOperations,
  type StoredBlock,
} from '../../node/validator/replica/chain-store.ts'
import { toHex, Writer } from '../../proto/bytes.ts'
import { createBlock, genesisBlock, outcomeOf } from '../../proto/chain.ts'
import { type Digest, zeroDigest } from '../../proto/crypto/hash.ts'
import { merkleRoot } from '../../proto/crypto/merkle.ts'
import { type Genesis, genesisHash } from '../../proto/genesis.ts'
import { appendToHistory, emptyHistory, type History, historyLeaf, historyRoot } from '../../proto/history.ts'
import { type Revocation, type SignedRecord, signRecord } from '../../proto/records.ts'
import { certify, digestOfName, keyOf, testGenesis } from '../../proto/testing/fixtures.ts'
import { recordLeafHash } from '../../proto/verdict.ts'
import { verifyChain } from './verify-chain.ts'

let genesis: Genesis
let network: Digest

beforeAll(async () => {
  genesis = await testGenesis()
  network = genesisHash(genesis)
})

function recordOf(number: number): { signed: SignedRecord<Revocation>; answer: AnswerLeaves } {
  const signed = signRecord<Revocation>(
    {
      kind: 'revocation',
      network,
      signer: genesis.authority.fingerprint,
      number,
      previous: zeroDigest,
      certificate: digestOfName(`certificate ${number}`),
      reason: 'for the test',
    },
    keyOf('authority'),
  )
  return { signed, answer: answerOf(signed.record, signed.digest, undefined, undefined) }
}

interface Made {
  readonly stored: StoredBlock
  readonly history: History & { readonly completed: readonly Uint8Array[] }
  readonly answers: readonly AnswerLeaves[]
  readonly records: readonly SignedRecord[]
}

/** Creates the next block with this many records, certified or not. */
function blockAfter({ stored: before, history: earlier }: Made, records: number, certified: boolean): Made {
  const { header, digest } = before.block
  const history = appendToHistory(earlier, historyLeaf(digest, before.outcome))
  const made = Array.from({ length: records }, (_, i) => recordOf(10 * header.height + i + 1))
  const next = { network, height: header.height + 1, view: header.view + 2, time: header.time + 5 }
  const block = createBlock(
    { ...next, parent: digest, parentOutcome: before.outcome },
    made.map(({ signed }) => signed.digest),
  )
  const leafHashes = made.map(({ answer }) => recordLeafHash(answer.leaf))
  const verdictRoot = toHex(merkleRoot(leafHashes))
  const stateRoot = digestOfName(`state ${next.height}`)
  const roots = { verdictRoot, stateRoot, historyRoot: toHex(historyRoot(history)) }
  const outcome = outcomeOf(verdictRoot, stateRoot, roots.historyRoot)
  const ballot = { kind: 'finalize', view: next.view, digest: block.digest, outcome } as const
  const finality = certified ? { steps: [], certificate: certify(network, ballot, [0, 1, 3]) } : undefined
  return {
    stored: { block, outcome, ...roots, leafHashes, finality },
    history,
    answers: made.map(({ answer }) => answer),
    records: made.map(({ signed }) => signed),
  }
}

const operationsOf = ({ stored, history, answers, records }: Made): WriteOp[] => [
  ...records.flatMap(({ digest, bytes }) => heldRecordOperations(digest, bytes)),
  ...finalBlockOperations(stored, answers, history.completed),
]

/**
 * Creates a chain of three blocks, where the last one finalizes the second. Then writes what `change` returns over
 * it.
 */
async function chainWith(change: (made: readonly Made[]) => readonly WriteOp[]): Promise<Database> {
  const database = createMemoryDatabase()
  const stateRoot = digestOfName('state 0')
  const { block, outcome } = genesisBlock(network, stateRoot, genesis.time)
  const roots = { verdictRoot: zeroDigest, stateRoot, historyRoot: zeroDigest }
  const stored = { block, outcome, ...roots, leafHashes: [], finality: undefined }
  const first = { stored, history: { ...emptyHistory, completed: [] }, answers: [], records: [] }
  const one = blockAfter(first, 2, true)
  const two = blockAfter(one, 1, false)
  const three = blockAfter(two, 0, true)
  const made = [first, one, two, three]
  const waiting = recordOf(99).signed
  await database.write(made.flatMap(operationsOf))
  await database.write(heldRecordOperations(waiting.digest, waiting.bytes))
  await database.write(change(made))
  return database
}

const verify = (database: Database) => verifyChain(new ChainStore(database), genesis, () => {})

/** Stores other content in the block at a height. */
const stored = (made: readonly Made[], height: number, changes: Partial<StoredBlock>): WriteOp[] =>
  finalBlockOperations({ ...made[height]!.stored, ...changes }, [], []).slice(0, 2)

type Header = StoredBlock['block']['header']

/** Stores a block with another header at a height. */
function headed(made: readonly Made[], height: number, changes: Partial<Header>): WriteOp[] {
  const { header, records } = made[height]!.stored.block
  const block = createBlock({ ...header, ...changes }, records)
  return [{ type: 'put', key: blockKey(height), value: firstValue(stored(made, height, { block })) }]
}

/** Stores another answer to the record of block 2, as if it were at this height. */
function answered(made: readonly Made[], changes: Partial<AnswerLeaves>, height = 2, place = 0): WriteOp[] {
  const answer = { ...made[2]!.answers[0]!, ...changes }
  const key = toHex(answerKey(answer.record))
  const operations = finalBlockOperations(made[height]!.stored, Array(place + 1).fill(answer), [])
  return operations.filter(operation => toHex(operation.key) === key)
}

/** Stores other roots in block 2, with the outcome that they give. */
function rooted(made: readonly Made[], changes: Partial<StoredBlock>): WriteOp[] {
  const { verdictRoot, stateRoot, historyRoot } = { ...made[2]!.stored, ...changes }
  return stored(made, 2, { ...changes, outcome: outcomeOf(verdictRoot, stateRoot, historyRoot) })
}

describe('verifyChain', () => {
  it('takes a chain that holds, and counts what is in it', async () => {
    expect(await verify(await chainWith(() => []))).toEqual({
      height: 3,
      epoch: 0,
      pruned: 0,
      stateRoot: digestOfName('state 3'),
      records: 3,
      pending: 1,
    })
  })

  const bytes = new Uint8Array(200)
  const damages: Record<string, [(made: readonly Made[]) => WriteOp[], RegExp]> = {
    'a missing block': [() => [{ type: 'delete', key: blockKey(2) }], /block 2 is missing/],
    'a block of another genesis': [
      made => stored(made, 0, { outcome: digestOfName('other') }),
      /block 0: it is not of this genesis/,
    ],
    'a block that does not follow its parent': [
      made => [{ type: 'put', key: blockKey(2), value: firstValue(stored(made, 3, {})) }],
      /block 2: its parent is not the block before it/,
    ],
    'an outcome that its roots do not give': [
      made => stored(made, 2, { stateRoot: digestOfName('other') }),
      /block 2: its roots are not those of its outcome/,
    ],
    'another outcome than the child certifies': [
      made => rooted(made, { stateRoot: digestOfName('other') }),
      /block 3: it certifies another outcome of the block before it/,
    ],
    'a history that is not that of the blocks before': [
      () => [{ type: 'put', key: historyKey(2), value: new Uint8Array(64) }],
      /block 2: its history/,
    ],
    'a tip without certificate': [
      made => stored(made, 3, { finality: undefined }),
      /nothing proves the newest block final/,
    ],
    'a certificate of another block': [
      made => stored(made, 3, { finality: made[1]!.stored.finality }),
      /block 3: its certificate is for something else/,
    ],
    'a certificate of fewer than a quorum': [
      made => {
        const { certificate } = made[1]!.stored.finality!
        const signatures = certificate.signatures.slice(1)
        return stored(made, 1, { finality: { steps: [], certificate: { ...certificate, signatures } } })
      },
      /block 1: its certificate lacks valid signatures/,
    ],
    'a forged certificate': [
      made => {
        const { certificate } = made[1]!.stored.finality!
        const [first, ...rest] = certificate.signatures
        const signatures = [{ ...first!, signature: new Uint8Array(64) }, ...rest]
        return stored(made, 1, { finality: { steps: [], certificate: { ...certificate, signatures } } })
      },
      /block 1: its certificate lacks valid signatures/,
    ],
    'a block that is not found by its digest': [
      made => [{ type: 'delete', key: heightByDigestKey(made[1]!.stored.block.digest) }],
      /block 1: it is not found by its digest/,
    ],
    'answers that are not those of the verdict root': [
      made => stored(made, 1, { leafHashes: made[1]!.stored.leafHashes.toReversed() }),
      /block 1: its answers are not those of its verdict root/,
    ],
    'a missing answer': [
      made => [{ type: 'delete', key: answerKey(made[1]!.records[1]!.digest) }],
      /block 1, record [0-9a-f]{64}: its answer is missing/,
    ],
    'an answer that was not certified': [
      made => {
        const { record, digest } = made[2]!.records[0]!
        return finalBlockOperations(made[2]!.stored, [answerOf(record, digest, 'times', undefined)], []).slice(4, 5)
      },
      /block 2, record [0-9a-f]{64}: its answer is not the certified one/,
    ],
    'another first block': [made => headed(made, 0, { time: 1 }), /block 0: it is not of this genesis/],
    'a block of another network': [
      made => headed(made, 2, { network: zeroDigest }),
      /block 2: it is of another network/,
    ],
    'a block of another height': [made => headed(made, 2, { height: 7 }), /block 2: it says that it is block 7/],
    'a view that stands still': [made => headed(made, 2, { view: 2 }), /block 2: view and time/],
    'a time that stands still': [made => headed(made, 2, { time: genesis.time + 5 }), /block 2: view and time/],
    'another root of the history': [made => rooted(made, { historyRoot: zeroDigest }), /block 2: its history/],
    'too few answers': [made => stored(made, 2, { leafHashes: [] }), /block 2: records and answers differ/],
    'an answer of another height': [made => answered(made, {}, 1), /its answer is of another place/],
    'an answer of another place': [made => answered(made, {}, 2, 1), /its answer is of another place/],
    'a certified answer to another record': [
      made => {
        const { leaf } = recordOf(98).answer
        const leafHashes = [recordLeafHash(leaf)]
        return [
          ...rooted(made, { leafHashes, verdictRoot: toHex(merkleRoot(leafHashes)) }),
          ...answered(made, { leaf }),
        ]
      },
      /its answer is to another record/,
    ],
    'a transaction that was not certified': [
      made => answered(made, { transactions: PackedLeaves.at(new Writer().bytes(bytes).finish(), 1) }),
      /its transactions are not the certified ones/,
    ],
    'a missing record': [
      made => [{ type: 'delete', key: recordKey(made[1]!.records[0]!.digest) }],
      /the bytes of [0-9a-f]{64} are missing/,
    ],
    'a record of other bytes': [
      made => [{ type: 'put', key: recordKey(made[2]!.records[0]!.digest), value: bytes }],
      /the bytes of [0-9a-f]{64} are others/,
    ],
    'a waiting record of other bytes': [
      () => [{ type: 'put', key: recordKey(recordOf(99).signed.digest), value: bytes }],
      /a record that waits: the bytes of [0-9a-f]{64} are others/,
    ],
  }

  it.each(Object.entries(damages))('finds %s', async (_, [change, message]) => {
    const damaged = verify(await chainWith(change))
    await expect(damaged).rejects.toMatchObject({ code: 'store_corrupt', message: expect.stringMatching(message) })
  })
})

describe('a validator does not start from a newest block', () => {
  const unsigned = ({ stored: { finality } }: Made) => ({
    finality: {
      steps: [],
      certificate: { ...finality!.certificate, signatures: finality!.certificate.signatures.slice(1) },
    },
  })

  it.each<[string, (made: readonly Made[]) => Partial<StoredBlock>, string]>([
    ['with another state', () => ({ stateRoot: zeroDigest }), 'does not fit its state root'],
    ['without a certificate', () => ({ finality: undefined }), 'nothing proves'],
    ["with another's certificate", made => ({ finality: made[1]!.stored.finality }), 'nothing proves'],
    ['that no quorum signed', made => unsigned(made[3]!), 'does not hold'],
  ])('%s', async (_, change, why) => {
    const reading = readHome(await chainWith(made => stored(made, 3, change(made))), genesis, network)
    await expect(reading).rejects.toMatchObject({ code: 'store_corrupt', message: expect.stringContaining(why) })
  })
})

const firstValue = ([first]: readonly WriteOp[]): Uint8Array =>
  first?.type === 'put' ? first.value : new Uint8Array(0)
