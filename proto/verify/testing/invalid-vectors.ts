// The invalid test vectors, by the number of the check in docs/specification/proofs.md that each fails. `words` are from our
// verifier's message, so that the test can tell that the vector fails for the intended reason. They are not shipped.
import { concatBytes, fromHex, toHex } from '../../bytes.ts'
import type { Charter, SignedCharter } from '../../charter/charter.ts'
import { zeroDigest } from '../../crypto/hash.ts'
import type { Finality, HistoryStep } from '../../finality.ts'
import { named, signedBy, signedByAll } from '../../testing/charters.ts'
import { digestOfName, start } from '../../testing/fixtures.ts'
import { encodeTransactionVerdict, recordLeafHash, transactionLeafHash } from '../../verdict.ts'
import { ofChannel } from './valid-vectors.ts'
import {
  type Accepting,
  accept,
  draft,
  enact,
  first,
  governed,
  laxSigners,
  type Making,
  make,
  orderTwo,
  plain,
  refusedInBatch,
  replaced,
  second,
  standby,
} from './vector-parts.ts'

interface Case extends Making {
  readonly known?: readonly Uint8Array[]
  /** Changes the finished file, or returns its text. */
  readonly edit?: (file: ReturnType<typeof make>['file']) => object | string
}

const other = digestOfName('other')
const longer = (bytes: Uint8Array) => concatBytes(bytes, Uint8Array.of(0))
const withByte = (at: number, value: number) => (bytes: Uint8Array) => Uint8Array.from(bytes).with(at, value)
const set = (fields: object, how: Making = {}): Case => ({ ...how, edit: file => ({ ...file, ...fields }) })
const inPart = (part: string, change: (old: { path: string[] }) => object, how: Making = {}): Case => ({
  ...how,
  edit: file => ({ ...file, [part]: { ...file[part], ...change(file[part]) } }),
})
const withStep = (change: (step: HistoryStep) => Partial<HistoryStep>): Case => ({
  later: [11],
  finality: ({ steps: [step], certificate }) => ({ steps: [{ ...step, ...change(step) }], certificate }),
})
function lastSignatureZeroed({ steps, certificate }: Finality): Finality {
  certificate.signatures.at(-1)!.signature.fill(0)
  return { steps, certificate }
}

/** A proof by the validators that this charter names. */
function under(signed: SignedCharter, how?: Accepting, present = governed, before: Uint8Array[] = []): Case {
  const { bytes, epoch } = accept(present, signed, how)
  return { by: { ...epoch, network: present.network }, charters: [...before, bytes] }
}
const charter = draft(governed, { validators: named('w0') })
const approved = signedByAll(charter, governed)
const changed = (changes: Partial<Charter>) => under(signedByAll({ ...charter, ...changes }, governed))
const founding = draft(plain, { validators: named('w0') })
const grown = draft(governed, { validators: named('validator-0', 'w0', 'w1', 'w2') })
const next = signedByAll(draft(first.epoch, { validators: named('x0') }), first.epoch)
const spoiled = approved.signatures.map((one, at) => (at === 0 ? { ...one, signature: new Uint8Array(64) } : one))
const payment: Making = { tokens: [{}, {}] }
const firstUse = { record: other, transaction: 0, payload: other }
/** Where a transaction leaf has the flags of its first token. */
const flags = 103
/** Where a record leaf has its refusal. */
const refusal = 73

const batched: Making = { ...payment, batch: {} }
const notInBatch = 'not among those of the batch'
const { record: foreign } = make({ ...batched, record: { record: other } }).file
const { record: refused } = make(refusedInBatch).file
/** Shows the leaf below a batch's as a transaction of that batch. */
const asTransaction = (how: Making): Case => ({
  ...how,
  edit: ({ batch, record: { leaf, path }, ...file }) => ({
    ...file,
    format: 'mupib-proof/1',
    record: batch,
    transaction: { leaf, path },
  }),
})

const cases: [check: number, name: string, words: string, how: Case][] = [
  [1, 'an unknown field', 'more: absent', set({ more: 1 })],
  [1, 'a missing field', 'stateRoot: present', set({ stateRoot: undefined })],
  [
    1,
    'a field named twice',
    'named twice',
    { edit: file => JSON.stringify(file).replace('{', `{"format":"${file.format}",`) },
  ],
  [1, 'upper-case hex', 'lower-case hex', { edit: file => ({ ...file, finality: file.finality.toUpperCase() }) }],
  [1, 'format 2 without charters', 'format: one of', set({ format: 'mupib-proof/2' })],
  [1, 'format 1 with charters', 'format: one of', set({ format: 'mupib-proof/1' }, under(approved))],
  [1, 'format 3 without a batch', 'format: one of', set({ format: 'mupib-proof/3' })],
  [1, 'format 1 with a batch', 'format: one of', set({ format: 'mupib-proof/1' }, batched)],
  [
    1,
    'format 2 with a batch and charters',
    'format: one of',
    set({ format: 'mupib-proof/2' }, { ...batched, ...under(approved) }),
  ],
  [1, 'a batch within a batch', 'batch: absent', inPart('batch', batch => ({ batch }), batched)],
  [1, 'a token without a transaction', 'beside a transaction', set({ token: 0 })],
  [2, 'a file of another network', 'proof is of another network', set({ network: other })],
  [3, 'a byte after a charter', 'after the end', { by: first.epoch, charters: [longer(first.bytes)] }],
  [
    3,
    "a charter's signatures out of order",
    'ascend',
    under({ charter, signatures: approved.signatures.toReversed() }),
  ],
  [
    4,
    'another charter for a known epoch',
    'another charter is known',
    { ...under(approved), known: [enact(governed, { validators: named('w0'), rules: 4 }).bytes] },
  ],
  [5, 'a charter without a quorum certificate', 'lacks valid signatures', under(approved, { signers: [] })],
  [5, 'a charter that is only notarized', 'does not finalize', under(approved, { kind: 'notarize' })],
  [
    5,
    'a charter certified by retired validators',
    'not certified in epoch 1',
    under(next, { by: governed, madeIn: 1, height: 10 }, first.epoch, [first.bytes]),
  ],
  [6, 'a charter in a block of another epoch', 'not accepted in epoch 0', under(approved, { madeIn: 1 })],
  [6, 'a charter certified in a later epoch', 'not known here', under(approved, { certifiedIn: 1 })],
  [7, 'the leaf of another record', 'does not accept', under(approved, { record: { record: other } })],
  [7, 'a refused charter', 'does not accept', under(approved, { record: { refusal: 'times' } })],
  [7, "a charter's leaf with transactions", 'where the record has 1', under(approved, { record: { transactions: 1 } })],
  [8, 'a charter for another network', 'for another network', changed({ network: other })],
  [8, 'a charter that skips an epoch', 'the next one is 1', changed({ epoch: 2 })],
  [8, 'a charter after another one', 'follows another charter', changed({ previous: other })],
  [8, 'a charter with lower rules', 'goes back', changed({ rules: 2 })],
  [8, 'a charter after its deadline', 'deadline passed', changed({ deadline: start - 1 })],
  [9, 'too few governors', 'of the governors', under(signedBy(charter, 'g0', 'w0'))],
  [
    9,
    'no governors, and no authority',
    'of the authority',
    under(signedBy(founding, 'validator-0', 'validator-1', 'validator-2', 'w0'), {}, plain),
  ],
  [
    9,
    'no governors, and too few present validators',
    'of the present validators',
    under(signedBy(founding, 'authority', 'validator-0', 'validator-1', 'w0'), {}, plain),
  ],
  [10, "no quorum of the charter's validators", 'of the validators', under(signedBy(draft(governed), 'g0', 'g1'))],
  [
    10,
    'a new validator has not signed',
    'of the new validators',
    under(signedBy(grown, 'g0', 'g1', 'validator-0', 'w0', 'w1')),
  ],
  [11, 'a charter signed by a stranger too', 'has no say', under(signedBy(charter, 'g0', 'g1', 'w0', 'stranger'))],
  [11, 'a bad signature on a charter', 'does not hold', under({ charter, signatures: spoiled })],
  [12, 'a charter without governors', 'no governor', changed({ governors: [], threshold: 0 })],
  [12, 'a threshold above the governors', 'its threshold', changed({ threshold: 2 })],
  [12, 'a name in capitals', 'a name is not', changed({ standbys: named('Standby') })],
  [12, 'a name twice', 'w0 twice', changed({ standbys: [{ ...named('s0')[0], name: 'w0' }] })],
  [12, 'a key twice', 'key of another', changed({ standbys: [{ ...named('w0')[0], name: 's0' }] })],
  [
    12,
    'a key outside the prime-order subgroup',
    'prime-order',
    changed({ standbys: [{ name: 's0', publicKey: orderTwo.toBytes() }] }),
  ],
  [13, 'a record at another index', 'not among those of the block', inPart('record', () => ({ index: 3 }))],
  [13, 'a record path that is too long', 'too long', inPart('record', ({ path }) => ({ path: [...path, other] }))],
  [13, 'an index beyond the count', 'no such place', inPart('record', () => ({ index: 10 }))],
  [13, 'a batch at another index', 'not among those of the block', inPart('batch', () => ({ index: 3 }), batched)],
  [
    13,
    'a batched leaf as a record of the block',
    'not among those of the block',
    {
      ...batched,
      edit: ({ batch, ...file }) => ({
        ...file,
        format: 'mupib-proof/1',
        record: { ...batch, leaf: file.record.leaf },
      }),
    },
  ],
  [14, 'a byte after the record leaf', 'after the end', { recordLeaf: longer }],
  [14, 'an unknown kind of record', 'no record kind', { recordLeaf: withByte(32, 10) }],
  [14, 'an unknown refusal', 'no refusal', { recordLeaf: withByte(refusal, 20) }],
  [14, 'an unknown part', 'unknown fields', { ...batched, recordLeaf: withByte(refusal + 1, 4) }],
  [14, 'a number of 2^53 or more', 'beyond 2^53', { recordLeaf: withByte(66, 0x20) }],
  [
    14,
    'a channel contested by nobody',
    'contested by nobody',
    ofChannel({ state: 'settled', index: 9, by: 'joint', contestedAt: 4 }),
  ],
  [15, 'a byte after the transaction leaf', 'after the end', { ...payment, transactionLeaf: longer }],
  [15, 'an unknown flag', 'unknown flags', { ...payment, transactionLeaf: withByte(flags, 0xc7) }],
  [15, 'an unknown reason', 'no reason', { ...payment, transactionLeaf: withByte(flags + 1, 11) }],
  [
    15,
    'a consumed token that is not valid',
    'consumed with verdict 01',
    { tokens: [{ verdict: '01', reason: 'altered' }] },
  ],
  [15, 'a valid token that is charged', 'is charged', { tokens: [{ charged: true }] }],
  [15, 'a first use of a valid token', 'a first use', { tokens: [{ firstUse }] }],
  [15, 'a batched leaf as a transaction', 'transaction', asTransaction(batched)],
  [
    16,
    'a batched leaf that decodes as a transaction',
    'not among those of the record',
    asTransaction({ ...batched, recordLeaf: () => encodeTransactionVerdict(make(payment).payment!) }),
  ],
  [
    16,
    'a transaction of another record',
    'not among those of the record',
    inPart('transaction', () => ({ path: [other] }), payment),
  ],
  [17, 'a token beyond the last', 'no such token', { ...payment, token: 2 }],
  [18, 'a header of another network', 'header is of another network', { network: other }],
  [19, 'a byte after the finality', 'after the end', { edit: file => ({ ...file, finality: `${file.finality}00` }) }],
  [19, 'three steps', '3 steps', { later: [6, 7, 8] }],
  [19, 'one signer three times', 'ascend', { signers: [1, 1, 1] }],
  [20, 'a block above the seal', 'ended at height 10', { height: 11, known: [standby.bytes] }],
  [
    20,
    "a block above the seal of the proof's own charter",
    'ended at height 20',
    { by: first.epoch, height: 21, charters: [first.bytes, second.bytes] },
  ],
  [21, 'a step with a short path', 'too short', withStep(({ path }) => ({ path: path.slice(1) }))],
  [21, 'a step to the same height', 'no such place', withStep(() => ({ height: 5 }))],
  [22, 'a notarization', 'does not finalize', { kind: 'notarize' }],
  [23, 'a certificate for another block', 'for another block', withStep(() => ({ digest: other }))],
  [23, 'another state root', 'another certified outcome', set({ stateRoot: other })],
  [24, 'two signatures of four', 'lacks valid signatures', { signers: [0, 1] }],
  [
    25,
    'a bad signature beside a quorum',
    'lacks valid signatures',
    { signers: [0, 1, 2, 3], finality: lastSignatureZeroed },
  ],
  [25, 'a signer beyond the list', 'lacks valid signatures', { signers: [0, 1, 2, 4] }],
  [25, 'new validators without their charter', 'lacks valid signatures', { by: replaced.epoch }],
  [25, 'retired keys in a known later epoch', 'lacks valid signatures', { certifiedIn: 1, known: [replaced.bytes] }],
  ...Object.entries(laxSigners).map(([name, sign]): (typeof cases)[number] => [
    25,
    name,
    'lacks valid signatures',
    { sign },
  ]),
  [26, "a byte after the batch's leaf", 'after the end', { ...batched, batchLeaf: longer }],
  [26, 'a token block as a batch', 'stands for its batch is none', { ...batched, batch: { kind: 'tokenBlock' } }],
  // The last of three leaves has the same path as the last of two.
  [27, 'a wrong count that fits the path', notInBatch, inPart('record', () => ({ index: 1, count: 2 }), batched)],
  [
    27,
    'a token block that its batch has left out',
    notInBatch,
    { ...batched, batchBlocks: 1, batch: { transactions: 0, transactionsRoot: zeroDigest } },
  ],
  [28, 'a token block of another batch', notInBatch, set({ record: foreign }, batched)],
  [
    28,
    'a refused token block as accepted',
    notInBatch,
    inPart('record', () => ({ leaf: toHex(withByte(refusal, 0)(fromHex(refused.leaf))) }), refusedInBatch),
  ],
  [28, 'a batched leaf with the tag of a record', notInBatch, { ...batched, batchedHash: recordLeafHash }],
  [28, 'a batched leaf with the tag of a transaction', notInBatch, { ...batched, batchedHash: transactionLeafHash }],
]

export const invalidVectors = cases.map(([check, name, words, how]) => {
  const { genesis, file } = make(how)
  return { name, check, genesis, knownCharters: how.known?.map(toHex), proof: how.edit?.(file) ?? file, words }
})
