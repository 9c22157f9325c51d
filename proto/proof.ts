// Verdict proofs: what the ledger decided about a record, a transaction or a token, checkable offline from the
// genesis alone. A proof is the part of a validator's answer (answer.ts) that concerns one of them.
import {
  type BlockAnswer,
  type Certifiers,
  fail,
  type ProvedBlock,
  provedBlock,
  provedRecord,
  provedTransaction,
  proving,
  recordOf,
} from './answer.ts'
import { bytesOfHex, fromHex, toHex } from './bytes.ts'
import { headerBytes } from './chain.ts'
import { type Epochs, epochsOf } from './charter/epochs.ts'
import type { Digest } from './crypto/hash.ts'
import { verify } from './crypto/keys.ts'
import { merklePath, rootFromPath } from './crypto/merkle.ts'
import { MupibError } from './errors.ts'
import { decodeFinality } from './finality.ts'
import type { Genesis } from './genesis.ts'
import { type JsonField, parseStrictJson } from './json.ts'
import { limits } from './limits.ts'
import {
  decodeTransactionVerdict,
  type RecordVerdict,
  type TokenVerdict,
  type TransactionVerdict,
  transactionLeafHash,
} from './verdict.ts'
import { epochOfView, firstViewOf } from './views.ts'
import type { RecordAnswer, RecordPath } from './wire/client-messages.ts'

export {
  type BlockAnswer,
  fail,
  type ProvedAnswer,
  type ProvedBlock,
  proving,
  verifyAnswer,
  verifyBlock,
} from './answer.ts'

export const proofFormat = 'mupib-proof/1'
/** The format of a proof that carries charters. */
export const charteredProofFormat = 'mupib-proof/2'
/** The format of a proof about a token block that came in a batch, with or without charters. */
export const batchedProofFormat = 'mupib-proof/3'

const formatOf = ({ batch, charters }: { readonly batch?: unknown; readonly charters?: unknown }): string =>
  batch ? batchedProofFormat : charters ? charteredProofFormat : proofFormat

/** A proof. docs/specification/proofs.md specifies its file and its checks, so a change here is a change there. */
export interface VerdictProof {
  readonly network: Digest
  readonly header: Uint8Array
  readonly verdictRoot: Digest
  readonly stateRoot: Digest
  readonly historyRoot: Digest
  readonly batch?: RecordPath
  readonly record: RecordPath
  readonly transaction: { readonly leaf: Uint8Array; readonly path: readonly Digest[] } | undefined
  readonly token: number | undefined
  readonly finality: Uint8Array
  /** Absent while the validators are those of genesis. */
  readonly charters?: readonly Uint8Array[]
}

/** What a proof file proves; `transaction` and `token` are there if it is about one. */
export interface Proved extends ProvedBlock {
  readonly network: string
  readonly record: RecordVerdict
  readonly transaction: TransactionVerdict | undefined
  readonly token: TokenVerdict | undefined
  /** Names of the validators whose signatures make the finalization. */
  readonly validators: readonly string[]
}

/**
 * Makes a proof of an answer: about the record as a whole (a publication's finality, a refusal), about one of its
 * transactions, or about one token by its position in the transaction. The answer is taken as verified. Throws
 * `not_found` if there is no such part. Given `Epochs` in place of the genesis hash, it adds the charters that a
 * verifier needs.
 */
export function createProof(
  answer: RecordAnswer,
  network: Digest | Epochs,
  about: { readonly transaction?: number; readonly token?: number } = {},
): VerdictProof {
  const { header, verdictRoot, stateRoot, historyRoot, finality, transactionLeaves, batch } = answer
  const { transaction: index, token } = about
  const leaf = index === undefined ? undefined : transactionLeaves[index]
  if (index !== undefined && !leaf) throw new MupibError('not_found', `the record has no transaction ${index}`)
  if (token !== undefined && !(leaf && decodeTransactionVerdict(leaf).tokens[token]))
    throw new MupibError('not_found', `the transaction has no token ${token}`)
  const path = leaf ? merklePath(transactionLeaves.map(transactionLeafHash), index!).map(toHex) : []
  const charters = typeof network === 'string' ? [] : network.chartersFor(epochOfAnswer(answer))
  return {
    network: typeof network === 'string' ? network : network.network,
    header,
    verdictRoot,
    stateRoot,
    historyRoot,
    ...(batch && { batch }),
    record: recordOf(answer),
    transaction: leaf ? { leaf, path } : undefined,
    token,
    finality,
    ...(charters.length > 0 ? { charters } : {}),
  }
}

/** Returns the epoch whose validators are said to certify an answer or a proof. Throws `bad_proof`. */
export const epochOfAnswer = ({ finality }: { readonly finality: Uint8Array }): number =>
  epochOfView(proving('finality', () => decodeFinality(finality)).certificate.view)

/**
 * Checks a proof against a genesis alone, or against the charters that the caller knows too, and returns what it
 * proves. Needs nothing of Node. Throws `bad_proof` with the reason.
 */
export function verifyProof(proof: VerdictProof, known: Genesis | Epochs): Proved {
  const own = epochsOf(known)
  if (proof.network !== own.network) fail('the proof is of another network, or this is another genesis')
  const epochs = proof.charters ? own.extendedBy(proof.charters) : own
  const record = provedRecord(proof.record, proof.verdictRoot, proof.batch)
  const transaction = proof.transaction && provedByPath(proof.transaction, record)
  const token =
    proof.token === undefined ? undefined : (transaction?.tokens[proof.token] ?? fail('there is no such token'))
  // A proof omits charters that left the validators as they were. Checking it with the newest known keys gives those
  // keys no more power, since they could as well sign in their own epoch.
  const newest = firstViewOf(epochs.present.number)
  const certifiers: Certifiers = { keysFor: (view, height) => epochs.keysFor(Math.min(view, newest), height) }
  const block = provedBlock(proof, epochs.network, certifiers, verify)
  // The result names the epoch whose keys were checked, or retired keys could pass for those of a later one.
  const { number: epoch, validators: list } = epochs.at(block.epoch) ?? epochs.present
  const validators = block.signers.map(signer => list[signer]!.name)
  return { ...block, epoch, network: epochs.genesis.name, record, transaction, token, validators }
}

function provedByPath(part: NonNullable<VerdictProof['transaction']>, record: RecordVerdict): TransactionVerdict {
  const transaction = provedTransaction(part.leaf)
  const path = proving('transaction path', () => part.path.map(bytesOfHex))
  const root = rootFromPath(transactionLeafHash(part.leaf), transaction.index, record.transactions, path)
  if (toHex(root) !== record.transactionsRoot) fail('the transaction is not among those of the record')
  return transaction
}

type PathJson = Omit<RecordPath, 'leaf'> & { readonly leaf: string }

const pathToJson = ({ leaf, index, count, path }: RecordPath): PathJson => ({ leaf: toHex(leaf), index, count, path })

/** An answer as a validator shows it over HTTP, with its bytes in hex. */
export const answerToJson = (answer: RecordAnswer): Record<string, unknown> => ({
  ...answer,
  header: toHex(answer.header),
  recordLeaf: toHex(answer.recordLeaf),
  ...(answer.batch && { batch: pathToJson(answer.batch) }),
  transactionLeaves: answer.transactionLeaves.map(toHex),
  finality: toHex(answer.finality),
})

/** Reads what `answerToJson` returned. The answer has to be verified, which checks the form of its other fields too. Throws `bad_proof`. */
export function answerFromJson(json: unknown): RecordAnswer {
  const shown = json as Record<'header' | 'recordLeaf' | 'finality', string> & {
    transactionLeaves: string[]
    batch?: PathJson
  }
  return proving('answer', () => ({
    ...(json as RecordAnswer),
    header: fromHex(shown.header),
    recordLeaf: fromHex(shown.recordLeaf),
    ...(shown.batch && { batch: { ...shown.batch, leaf: fromHex(shown.batch.leaf) } }),
    transactionLeaves: shown.transactionLeaves.map(fromHex),
    finality: fromHex(shown.finality),
  }))
}

/** Reads a block as a validator shows it over HTTP. It has to be verified, as an answer has. Throws `bad_proof`. */
export function blockFromJson(json: unknown): BlockAnswer {
  const shown = json as { header: string; finality: string; recordLeaves: string[] }
  return proving('block', () => ({
    ...(json as BlockAnswer),
    header: fromHex(shown.header),
    finality: fromHex(shown.finality),
    recordLeaves: shown.recordLeaves.map(fromHex),
  }))
}

/** The text of a proof file. */
export function proofToJson(proof: VerdictProof): string {
  const { batch, record, transaction, token, charters } = proof
  const file = {
    format: formatOf(proof),
    network: proof.network,
    header: toHex(proof.header),
    verdictRoot: proof.verdictRoot,
    stateRoot: proof.stateRoot,
    historyRoot: proof.historyRoot,
    ...(batch && { batch: pathToJson(batch) }),
    record: pathToJson(record),
    ...(transaction ? { transaction: { leaf: toHex(transaction.leaf), path: transaction.path } } : {}),
    ...(token === undefined ? {} : { token }),
    finality: toHex(proof.finality),
    ...(charters ? { charters: charters.map(toHex) } : {}),
  }
  return `${JSON.stringify(file, undefined, 2)}\n`
}

/** Reads a proof file; its form only, `verifyProof` says whether it holds. Throws `bad_proof` naming the field. */
export function parseProof(json: string): VerdictProof {
  const file = parseStrictJson(json, limits.proofBytes, 'bad_proof').object(
    ['format', 'network', 'header', 'verdictRoot', 'stateRoot', 'historyRoot', 'record', 'finality'],
    ['batch', 'transaction', 'token', 'charters'],
  )
  file.format.oneOf([formatOf(file)])
  const transaction = file.transaction?.object(['leaf', 'path'])
  if (file.token && !transaction) file.token.refuse('absent, or beside a transaction')
  return {
    network: file.network.digest(),
    header: file.header.hex(headerBytes, true),
    verdictRoot: file.verdictRoot.digest(),
    stateRoot: file.stateRoot.digest(),
    historyRoot: file.historyRoot.digest(),
    ...(file.batch && { batch: readRecordPath(file.batch) }),
    record: readRecordPath(file.record),
    transaction: transaction && { leaf: transaction.leaf.hex(limits.proofBytes), path: readPath(transaction.path) },
    token: file.token?.integer(0, limits.blockTokens - 1),
    finality: file.finality.hex(limits.proofBytes),
    ...(file.charters ? { charters: readCharters(file.charters) } : {}),
  }
}

function readRecordPath(field: JsonField): RecordPath {
  const { leaf, index, count, path } = field.object(['leaf', 'index', 'count', 'path'])
  return {
    leaf: leaf.hex(limits.proofBytes),
    index: index.integer(0, limits.proposalRecords - 1),
    count: count.integer(1, limits.proposalRecords),
    path: readPath(path),
  }
}

/** Reads a file's list of certified charters in hex. */
export const readCharters = (field: JsonField): Uint8Array[] =>
  field.list(1, limits.epochs).map(charter => charter.hex(limits.certifiedCharterBytes))

const readPath = (field: JsonField): Digest[] => field.list(0, limits.merkleDepth).map(digest => digest.digest())
