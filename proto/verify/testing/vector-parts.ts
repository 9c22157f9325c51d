// Builds the proofs of the test vectors. Validators here certify whatever they are given, so a vector can be wrong in
// one place and right in all others.
import { ed25519 } from '@noble/curves/ed25519.js'
import { bytesToNumberLE, numberToBytesLE } from '@noble/curves/utils.js'
import { sha512 } from '@noble/hashes/sha2.js'
import { recordOf } from '../../answer.ts'
import { concatBytes, toHex, Writer } from '../../bytes.ts'
import { type Ballot, createBlock, encodeHeader, outcomeOf, quorumOf, type VoteKind } from '../../chain.ts'
import { type Epoch, epochOfCharter, foundingEpoch } from '../../charter/approval.ts'
import type { SignedCharter } from '../../charter/charter.ts'
import { type CharterChanges, charterRecord, nextCharter } from '../../charter/draft.ts'
import { encodeCertifiedCharter } from '../../charter/epochs.ts'
import { type Digest, domainPrefix, zeroDigest } from '../../crypto/hash.ts'
import { type SigningKey, signUntagged } from '../../crypto/keys.ts'
import { merklePath, merkleRoot } from '../../crypto/merkle.ts'
import { encodeFinality, type Finality, type HistoryStep } from '../../finality.ts'
import { createGenesis } from '../../genesis.ts'
import { historyLeaf } from '../../history.ts'
import { createProof, proofToJson } from '../../proof.ts'
import type { SignedRecord } from '../../records.ts'
import { named, signedByAll } from '../../testing/charters.ts'
import { digestOfName, genesisContent, keyOf, start } from '../../testing/fixtures.ts'
import { signPayload } from '../../token.ts'
import {
  batchedLeafHash,
  encodeRecordVerdict,
  encodeTransactionVerdict,
  type RecordVerdict,
  recordLeafHash,
  type TokenVerdict,
  type TransactionVerdict,
  transactionLeafHash,
} from '../../verdict.ts'
import { firstViewOf } from '../../views.ts'
import type { RecordAnswer } from '../../wire/client-messages.ts'

export const geneses = {
  plain: createGenesis(await genesisContent(4)),
  governed: createGenesis({
    ...(await genesisContent(1)),
    governance: { rules: 3, governors: named('g0', 'g1', 'g2'), threshold: 2 },
  }),
}
export const plain = foundingEpoch(geneses.plain)
export const governed = foundingEpoch(geneses.governed)
const [bank, auditor] = geneses.plain.members.map(({ certificate }) => certificate.fingerprint) as [Digest, Digest]

type Bend<T> = (honest: T) => T

/** How a block is certified. By default, the first quorum of `by` finalizes the block itself. */
export interface Certifying {
  readonly by?: Epoch
  readonly height?: number
  readonly network?: Digest
  /** The epochs of the header's and the certificate's views. */
  readonly madeIn?: number
  readonly certifiedIn?: number
  /** The heights to which steps lead. */
  readonly later?: readonly number[]
  readonly kind?: VoteKind
  readonly signers?: readonly number[]
  readonly sign?: (message: Uint8Array, key: SigningKey) => Uint8Array
  readonly finality?: Bend<Finality>
  readonly recordLeaf?: Bend<Uint8Array>
}

export const voteMessage = (network: Digest, { kind, view, digest, outcome }: Ballot): Uint8Array =>
  concatBytes(domainPrefix(kind), new Writer().digest(network).u64(view).digest(digest).digest(outcome).finish())

/** Certifies a block of five records, of which this is the third. */
function answerOf(record: RecordVerdict, how: Certifying) {
  const { by = plain, height = 10 * by.number + 5, network = by.network, madeIn = by.number } = how
  const { certifiedIn = by.number, later = [], kind = 'finalize', sign = signUntagged } = how
  const recordLeaf = (how.recordLeaf ?? (same => same))(encodeRecordVerdict(record))
  const leaves = [0, 1, 2, 3, 4].map(at => recordLeafHash(at === 2 ? recordLeaf : Uint8Array.of(at)))
  const [stateRoot, historyRoot, parent, parentOutcome] = ['state', 'history', 'parent', 'outcome'].map(digestOfName)
  const roots = { verdictRoot: toHex(merkleRoot(leaves)), stateRoot, historyRoot }
  const view = firstViewOf(madeIn) + 7
  const block = createBlock({ network, height, view, parent, parentOutcome, time: start }, [record.record])
  let at = { height, digest: block.digest, outcome: outcomeOf(roots.verdictRoot, stateRoot, historyRoot) }
  const steps = later.map((height): HistoryStep => {
    const history = Array.from({ length: height }, (_, i) =>
      i === at.height ? historyLeaf(at.digest, at.outcome) : historyLeaf(digestOfName(`block ${i}`), zeroDigest),
    )
    const [digest, verdictRoot, stateRoot] = ['block', 'verdicts', 'state'].map(of => digestOfName(`${of} ${height}`))
    const path = merklePath(history, at.height)
    at = { height, digest, outcome: outcomeOf(verdictRoot, stateRoot, toHex(merkleRoot(history))) }
    return { height, digest, verdictRoot, stateRoot, path }
  })
  const ballot = {
    kind,
    view: firstViewOf(certifiedIn) + 7 + at.height - height,
    digest: at.digest,
    outcome: at.outcome,
  }
  const { signers = [...Array(quorumOf(by.keys.length)).keys()] } = how
  const signatures = signers.map(signer => ({
    signer,
    signature: sign(voteMessage(by.network, ballot), keyOf(by.validators[signer]?.name ?? 'stranger')),
  }))
  const finality = (how.finality ?? (same => same))({ steps, certificate: { ...ballot, signatures } })
  const place = { leafIndex: 2, leafCount: 5, path: merklePath(leaves, 2).map(toHex) }
  const bytes = { header: encodeHeader(block.header), recordLeaf, finality: encodeFinality(finality) }
  const answer: RecordAnswer = { ...bytes, ...roots, ...place, transactionLeaves: [] }
  const validators = signers.map(signer => by.validators[signer]?.name)
  return { answer, block: { height, time: new Date(start).toISOString(), block: block.digest, validators } }
}

const bareRecord: RecordVerdict = {
  record: digestOfName('record'),
  kind: 'publication',
  signer: bank,
  number: 7,
  refusal: undefined,
  user: undefined,
  channel: undefined,
  transactions: 0,
  transactionsRoot: zeroDigest,
}

export const alice = { key: keyOf('alice').publicKey, sequence: 2, gammaBefore: 1, gammaAfter: 1 }

function paymentOf(index: number, tokens: readonly Partial<TokenVerdict>[]): TransactionVerdict {
  const payload = digestOfName(`payment ${index}`)
  const valid = { verdict: '11', reason: 'valid', use: 'consumed', charged: false, firstUse: undefined } as const
  return {
    index,
    payload,
    signature: signPayload(payload, keyOf('alice')),
    pending: false,
    tokens: tokens.map((token, at) => ({ bank, publication: 7, index: 10 * index + at, ...valid, ...token })),
  }
}

export interface Making extends Certifying {
  readonly record?: Partial<RecordVerdict>
  /** Makes it a proof of the last of three payments in a token block, which has these tokens. */
  readonly tokens?: readonly Partial<TokenVerdict>[]
  readonly payment?: Partial<TransactionVerdict>
  readonly transactionLeaf?: Bend<Uint8Array>
  readonly token?: number
  readonly charters?: readonly Uint8Array[]
  /** Puts the record into a batch, and changes these fields of the batch's leaf. */
  readonly batch?: Partial<RecordVerdict>
  /** How many token blocks the batch has. The record is the last of them. */
  readonly batchBlocks?: number
  readonly batchLeaf?: Bend<Uint8Array>
  /** Hashes the leaves below the batch's. */
  readonly batchedHash?: Bend<Uint8Array>
}

/** Certifies a batch whose last token block is this record. */
function batchedAnswerOf(record: RecordVerdict, how: Making) {
  const { batchBlocks: count = 3, batchedHash = batchedLeafHash } = how
  const recordLeaf = (how.recordLeaf ?? (same => same))(encodeRecordVerdict(record))
  const others = Array.from({ length: count - 1 }, (_, at) => Uint8Array.of(at))
  const leaves = [...others, recordLeaf].map(batchedHash)
  const own = { record: digestOfName('batch'), kind: 'tokenBatch', signer: auditor, number: 1 } as const
  const below = { transactions: count, transactionsRoot: toHex(merkleRoot(leaves)) }
  const batch = { ...bareRecord, ...own, ...below, ...how.batch }
  const { answer, block } = answerOf(batch, { ...how, recordLeaf: how.batchLeaf })
  const place = { leafIndex: count - 1, leafCount: count, path: merklePath(leaves, count - 1).map(toHex) }
  return { answer: { ...answer, ...place, recordLeaf, batch: recordOf(answer) }, block }
}

/** Returns a proof file, and the facts from which it was made. */
export function make(how: Making = {}) {
  const { by = plain, tokens, charters } = how
  const payment = tokens && { ...paymentOf(2, tokens), ...how.payment }
  const payments = payment ? [paymentOf(0, [{}]), paymentOf(1, [{}]), payment] : []
  const transactionLeaves = payments.map(encodeTransactionVerdict)
  if (how.transactionLeaf) transactionLeaves[2] = how.transactionLeaf(transactionLeaves[2])
  const transactionsRoot = toHex(merkleRoot(transactionLeaves.map(transactionLeafHash)))
  const user = { ...alice, gammaAfter: alice.gammaBefore + (tokens ?? []).filter(({ charged }) => charged).length }
  const ofBlock = { kind: 'tokenBlock', signer: auditor, user, transactions: 3, transactionsRoot } as const
  const record = { ...bareRecord, ...(payment && ofBlock), ...how.record }
  const { answer, block } = (how.batch ? batchedAnswerOf : answerOf)(record, how)
  const proof = createProof({ ...answer, transactionLeaves }, by.network, payment && { transaction: 2 })
  const file = JSON.parse(proofToJson({ ...proof, token: how.token, ...(charters && { charters }) }))
  const genesis = by.network === governed.network ? 'governed' : 'plain'
  return { genesis, file, record, payment, block } as const
}

/** A token block that the ledger has refused in a batch. */
export const refusedInBatch: Making = {
  batch: {},
  record: { kind: 'tokenBlock', signer: auditor, refusal: 'holder_mismatch' },
}

/** Drafts the charter after an epoch, with `g0` as its only governor unless `changes` names others. */
export const draft = (present: Epoch, changes: CharterChanges = {}) =>
  nextCharter(present, { governors: named('g0'), threshold: 1, ...changes }, start)

export interface Accepting extends Certifying {
  readonly record?: Partial<RecordVerdict>
  readonly submitted?: Bend<SignedRecord>
}

/** Returns a certified charter, valid or not, and the epoch that it begins. The seal of epoch e has height 10e + 10. */
export function accept(present: Epoch, signed: SignedCharter, how: Accepting = {}) {
  const record = (how.submitted ?? (same => same))(charterRecord(signed, bank, keyOf('bank')))
  const verdict = { ...bareRecord, kind: 'charter', record: record.digest, number: 1, ...how.record } as const
  const { answer } = answerOf(verdict, { by: present, height: 10 * present.number + 10, ...how })
  return {
    bytes: encodeCertifiedCharter(record.bytes, answer),
    record: record.digest,
    epoch: epochOfCharter(signed.charter),
  }
}

export const enact = (present: Epoch, changes: CharterChanges, how?: Accepting) =>
  accept(present, signedByAll(draft(present, changes), present), how)

const { Point } = ed25519

/** Signs with R = [r]B + `offset`, where an honest signer has a secret r and no offset. */
function signWith(r: bigint, offset: typeof Point.BASE, message: Uint8Array, key: SigningKey): Uint8Array {
  const { scalar } = ed25519.utils.getExtendedPublicKey(key.secret().slice(0, 32))
  const commitment = Point.BASE.multiplyUnsafe(r).add(offset).toBytes()
  const challenge = bytesToNumberLE(sha512(concatBytes(commitment, key.publicKey, message)))
  return concatBytes(commitment, numberToBytesLE(Point.Fn.create(r + challenge * scalar), 32))
}

export const orderTwo = Point.fromHex(`ec${'ff'.repeat(30)}7f`)

/** Signatures that some Ed25519 libraries accept. */
export const laxSigners = {
  'S is not reduced': (message, key) => {
    const signature = signUntagged(message, key)
    signature.set(numberToBytesLE(bytesToNumberLE(signature.subarray(32)) + Point.Fn.ORDER, 32), 32)
    return signature
  },
  'R has small order': (message, key) => signWith(0n, Point.ZERO, message, key),
  'only the cofactored equation holds': (message, key) => signWith(7n, orderTwo, message, key),
} satisfies Record<string, Certifying['sign']>

/** A key of small order, and a signature that satisfies the equation with it for any message. */
export const weak = {
  key: Point.ZERO.toBytes(),
  signature: concatBytes(Point.BASE.toBytes(), numberToBytesLE(1n, 32)),
}

export const replaced = enact(plain, { validators: named('validator-2', 'w0', 'w1', 'w2'), rules: 2 })
export const standby = enact(plain, { standbys: named('s0') })
export const first = enact(governed, { validators: named('w0') })
export const second = enact(first.epoch, { validators: named('x0') })
