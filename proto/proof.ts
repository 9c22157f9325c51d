// Verdict proofs: what the ledger decided about a record, a transaction or a token, checkable offline from the
// genesis alone. A proof leads from the leaf by Merkle paths to a block's outcome, and from there to a finalization
// certificate (finality.ts).
import { bytesOfHex, fromHex, toHex } from './bytes.ts'
import { decodeHeader, headerBytes, headerDigest, outcomeOf, quorumOf, verifyQuorumCertificate } from './chain.ts'
import { type Digest, domainPrefix } from './crypto/hash.ts'
import { type SignatureCheck, verify } from './crypto/keys.ts'
import { leafBytes, merklePath, merkleRoot, merkleRootOfLeaves, rootFromPath } from './crypto/merkle.ts'
import { MupibError } from './errors.ts'
import { checkFinality, decodeFinality } from './finality.ts'
import { type Genesis, genesisHash, validatorKeys } from './genesis.ts'
import { type JsonField, parseStrictJson } from './json.ts'
import { limits } from './limits.ts'
import {
  decodeRecordVerdict,
  decodeTransactionVerdict,
  type RecordVerdict,
  recordLeafHash,
  type TokenVerdict,
  type TransactionVerdict,
  transactionLeafHash,
} from './verdict.ts'
import type { RecordAnswer } from './wire/client-messages.ts'

export const proofFormat = 'mupib-proof/1'

/**
 * A proof. In its file (JSON) bytes and digests are lower-case hex: `format` "mupib-proof/1" · `network` genesis hash
 * · `header`, `verdictRoot`, `stateRoot`, `historyRoot` of the record's block · `record` {`leaf`, `index`, `count`,
 * `path`} · `transaction` {`leaf`, `path`}, `token` (position in the transaction), if the proof is about one ·
 * `finality` what proves the block final with these roots (`encodeFinality`).
 */
export interface VerdictProof {
  readonly network: Digest
  readonly header: Uint8Array
  readonly verdictRoot: Digest
  readonly stateRoot: Digest
  readonly historyRoot: Digest
  readonly record: {
    readonly leaf: Uint8Array
    readonly index: number
    readonly count: number
    readonly path: readonly Digest[]
  }
  readonly transaction: { readonly leaf: Uint8Array; readonly path: readonly Digest[] } | undefined
  readonly token: number | undefined
  readonly finality: Uint8Array
}

/** The block that holds what was proved, and by whom it is certified. */
export interface ProvedBlock {
  readonly height: number
  /** Milliseconds since 1970. */
  readonly time: number
  readonly block: Digest
  /** Validators (indices in genesis) whose signatures make the finalization. */
  readonly signers: readonly number[]
}

/** What a record's answer proves. */
export interface ProvedAnswer extends ProvedBlock {
  readonly digest: Digest
  readonly verdict: RecordVerdict
  /** One for each transaction of a token block or return, in order. */
  readonly transactions: readonly TransactionVerdict[]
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

/** Throws `bad_proof`. */
export const fail = (why: string): never => {
  throw new MupibError('bad_proof', why)
}

/** Runs a check; whatever it throws becomes `bad_proof`. */
export function proving<T>(what: string, check: () => T): T {
  try {
    return check()
  } catch (cause) {
    if (cause instanceof MupibError && cause.code === 'bad_proof') throw cause
    const why = cause instanceof Error ? cause.message : String(cause)
    throw new MupibError('bad_proof', `${what}: ${why}`, { cause })
  }
}

type FinalHeader = Pick<RecordAnswer, 'header' | 'verdictRoot' | 'stateRoot' | 'historyRoot' | 'finality'>

/** Checks that the block of the header is final with the outcome that its roots make. */
function provedBlock(
  of: FinalHeader,
  network: Digest,
  keys: readonly Uint8Array[],
  check: SignatureCheck,
): ProvedBlock {
  const header = proving('header', () => decodeHeader(of.header))
  if (header.network !== network) fail('the header is of another network')
  const digest = headerDigest(header)
  const outcome = proving('roots', () => outcomeOf(of.verdictRoot, of.stateRoot, of.historyRoot))
  const finality = proving('finality', () => decodeFinality(of.finality))
  const { certificate } = finality
  checkFinality({ height: header.height, digest, outcome }, finality)
  if (!verifyQuorumCertificate(network, certificate, keys, check))
    fail(`the certificate lacks valid signatures of ${quorumOf(keys.length)} validators`)
  const signers = certificate.signatures.map(({ signer }) => signer)
  return { height: header.height, time: header.time, block: digest, signers }
}

function provedRecord(record: VerdictProof['record'], verdictRoot: Digest): RecordVerdict {
  const path = proving('record path', () => record.path.map(bytesOfHex))
  const root = proving('record path', () => rootFromPath(recordLeafHash(record.leaf), record.index, record.count, path))
  if (toHex(root) !== verdictRoot) fail('the record is not among those of the block')
  return proving('record leaf', () => decodeRecordVerdict(record.leaf))
}

/**
 * Checks a validator's answer against the network's genesis hash and the validators' keys, and returns what it
 * proves. Throws `bad_proof` with the reason.
 */
export function verifyAnswer(
  answer: RecordAnswer,
  network: Digest,
  keys: readonly Uint8Array[],
  check: SignatureCheck = verify,
): ProvedAnswer {
  const verdict = provedRecord(recordOf(answer), answer.verdictRoot)
  const transactions = provedTransactions(answer.transactionLeaves, verdict)
  return { digest: verdict.record, verdict, transactions, ...provedBlock(answer, network, keys, check) }
}

/** A block as its validators certified it, with the leaves of all its records. */
export interface BlockAnswer extends FinalHeader {
  readonly recordLeaves: readonly Uint8Array[]
}

/** Checks a block against the network's genesis hash and the validators' keys. Throws `bad_proof` with the reason. */
export function verifyBlock(
  answer: BlockAnswer,
  network: Digest,
  keys: readonly Uint8Array[],
  check: SignatureCheck = verify,
): ProvedBlock & { readonly records: readonly RecordVerdict[] } {
  const { recordLeaves, verdictRoot } = answer
  if (toHex(merkleRoot(recordLeaves.map(recordLeafHash))) !== verdictRoot)
    fail('the records are not those of the block')
  const records = recordLeaves.map(leaf => proving('record leaf', () => decodeRecordVerdict(leaf)))
  return { ...provedBlock(answer, network, keys, check), records }
}

function provedTransactions(leaves: readonly Uint8Array[], record: RecordVerdict): TransactionVerdict[] {
  if (leaves.length !== record.transactions)
    fail(`${leaves.length} transactions where the record has ${record.transactions}`)
  const root = merkleRootOfLeaves(leaves.length, index => leafBytes(domainPrefix('transactionLeaf'), leaves[index]!))
  if (root !== record.transactionsRoot) fail('the transactions are not those of the record')
  return leaves.map(provedTransaction)
}

function provedTransaction(leaf: Uint8Array, index?: number): TransactionVerdict {
  const transaction = proving('transaction leaf', () => decodeTransactionVerdict(leaf))
  if (index !== undefined && transaction.index !== index) fail('the transaction stands in another place')
  return transaction
}

const recordOf = (answer: RecordAnswer): VerdictProof['record'] => ({
  leaf: answer.recordLeaf,
  index: answer.leafIndex,
  count: answer.leafCount,
  path: answer.path,
})

/**
 * Makes a proof of an answer: about the record as a whole (a publication's finality, a refusal), about one of its
 * transactions, or about one token by its position in the transaction. The answer is taken as verified. Throws
 * `not_found` if there is no such part.
 */
export function createProof(
  answer: RecordAnswer,
  network: Digest,
  about: { readonly transaction?: number; readonly token?: number } = {},
): VerdictProof {
  const { header, verdictRoot, stateRoot, historyRoot, finality, transactionLeaves } = answer
  const { transaction: index, token } = about
  const leaf = index === undefined ? undefined : transactionLeaves[index]
  if (index !== undefined && !leaf) throw new MupibError('not_found', `the record has no transaction ${index}`)
  if (token !== undefined && !(leaf && decodeTransactionVerdict(leaf).tokens[token]))
    throw new MupibError('not_found', `the transaction has no token ${token}`)
  const path = leaf ? merklePath(transactionLeaves.map(transactionLeafHash), index!).map(toHex) : []
  return {
    network,
    header,
    verdictRoot,
    stateRoot,
    historyRoot,
    record: recordOf(answer),
    transaction: leaf ? { leaf, path } : undefined,
    token,
    finality,
  }
}

/**
 * Checks a proof against a genesis alone and returns what it proves. Needs nothing of Node. Throws `bad_proof` with
 * the reason.
 */
export function verifyProof(proof: VerdictProof, genesis: Genesis): Proved {
  const network = genesisHash(genesis)
  if (proof.network !== network) fail('the proof is of another network, or this is another genesis')
  const record = provedRecord(proof.record, proof.verdictRoot)
  const transaction = proof.transaction && provedByPath(proof.transaction, record)
  const token =
    proof.token === undefined ? undefined : (transaction?.tokens[proof.token] ?? fail('there is no such token'))
  const block = provedBlock(proof, network, validatorKeys(genesis), verify)
  const validators = block.signers.map(signer => genesis.validators[signer]!.name)
  return { ...block, network: genesis.name, record, transaction, token, validators }
}

function provedByPath(part: NonNullable<VerdictProof['transaction']>, record: RecordVerdict): TransactionVerdict {
  const transaction = provedTransaction(part.leaf)
  const path = proving('transaction path', () => part.path.map(bytesOfHex))
  const root = rootFromPath(transactionLeafHash(part.leaf), transaction.index, record.transactions, path)
  if (toHex(root) !== record.transactionsRoot) fail('the transaction is not among those of the record')
  return transaction
}

/** An answer as a validator shows it over HTTP, with its bytes in hex. */
export const answerToJson = (answer: RecordAnswer): Record<string, unknown> => ({
  ...answer,
  header: toHex(answer.header),
  recordLeaf: toHex(answer.recordLeaf),
  transactionLeaves: answer.transactionLeaves.map(toHex),
  finality: toHex(answer.finality),
})

/** Reads what `answerToJson` returned. The answer has to be verified, which checks the form of its other fields too. Throws `bad_proof`. */
export function answerFromJson(json: unknown): RecordAnswer {
  const shown = json as Record<'header' | 'recordLeaf' | 'finality', string> & { transactionLeaves: string[] }
  return proving('answer', () => ({
    ...(json as RecordAnswer),
    header: fromHex(shown.header),
    recordLeaf: fromHex(shown.recordLeaf),
    transactionLeaves: shown.transactionLeaves.map(fromHex),
    finality: fromHex(shown.finality),
  }))
}

/** The text of a proof file. */
export function proofToJson(proof: VerdictProof): string {
  const { record, transaction, token } = proof
  const file = {
    format: proofFormat,
    network: proof.network,
    header: toHex(proof.header),
    verdictRoot: proof.verdictRoot,
    stateRoot: proof.stateRoot,
    historyRoot: proof.historyRoot,
    record: { leaf: toHex(record.leaf), index: record.index, count: record.count, path: record.path },
    ...(transaction ? { transaction: { leaf: toHex(transaction.leaf), path: transaction.path } } : {}),
    ...(token === undefined ? {} : { token }),
    finality: toHex(proof.finality),
  }
  return `${JSON.stringify(file, undefined, 2)}\n`
}

/** Reads a proof file; its form only, `verifyProof` says whether it holds. Throws `bad_proof` naming the field. */
export function parseProof(json: string): VerdictProof {
  const file = parseStrictJson(json, limits.proofBytes, 'bad_proof').object(
    ['format', 'network', 'header', 'verdictRoot', 'stateRoot', 'historyRoot', 'record', 'finality'],
    ['transaction', 'token'],
  )
  file.format.oneOf([proofFormat])
  const record = file.record.object(['leaf', 'index', 'count', 'path'])
  const transaction = file.transaction?.object(['leaf', 'path'])
  if (file.token && !transaction) file.token.refuse('absent, or beside a transaction')
  return {
    network: file.network.digest(),
    header: file.header.hex(headerBytes, true),
    verdictRoot: file.verdictRoot.digest(),
    stateRoot: file.stateRoot.digest(),
    historyRoot: file.historyRoot.digest(),
    record: {
      leaf: record.leaf.hex(limits.proofBytes),
      index: record.index.integer(0, limits.proposalRecords - 1),
      count: record.count.integer(1, limits.proposalRecords),
      path: readPath(record.path),
    },
    transaction: transaction && { leaf: transaction.leaf.hex(limits.proofBytes), path: readPath(transaction.path) },
    token: file.token?.integer(0, limits.blockTokens - 1),
    finality: file.finality.hex(limits.proofBytes),
  }
}

const readPath = (field: JsonField): Digest[] => field.list(0, limits.merkleDepth).map(digest => digest.digest())
