// Proofs of 4c72fac. Merkle paths lead from a leaf to a block's outcome, and later headers from there to a finalization.
import { bytesOfHex, toHex } from '../../../proto/bytes.ts'
import {
  decodeHeader,
  decodeQuorumCertificate,
  type Header,
  headerDigest,
  verifyQuorumCertificate,
} from '../../../proto/chain.ts'
import { type Digest, digestOf } from '../../../proto/crypto/hash.ts'
import { rootFromPath } from '../../../proto/crypto/merkle.ts'
import { validatorKeys } from '../../../proto/genesis.ts'
import type { JsonField } from '../../../proto/json.ts'
import { fail, proving } from '../../../proto/proof.ts'
import { recordLeafHash, transactionLeafHash } from '../../../proto/verdict.ts'
import type { OldGenesis } from './genesis.ts'
import { decodePaymentVerdict, decodeRecordVerdict, type RecordVerdict } from './verdict.ts'

export const proofBytes = 4 * 1024 * 1024

const readPath = (field: JsonField): Uint8Array[] => field.list(0, 32).map(digest => digest.hex(32, true))

export type Proof = ReturnType<typeof readProof>

/** Reads a proof's form only. */
export function readProof(field: JsonField) {
  const file = field.object(
    ['format', 'network', 'header', 'verdictRoot', 'stateRoot', 'record', 'descendants', 'certificate'],
    ['transaction', 'token'],
  )
  file.format.oneOf(['mupib-proof/1'])
  const { leaf, index, count, path } = file.record.object(['leaf', 'index', 'count', 'path'])
  const payment = file.transaction?.object(['leaf', 'path'])
  return {
    network: file.network.digest(),
    headers: [file.header, ...file.descendants.list(0, 256)].map(header => header.hex(152, true)),
    verdictRoot: file.verdictRoot.digest(),
    stateRoot: file.stateRoot.digest(),
    record: { leaf: leaf.hex(proofBytes), index: index.integer(0, 1_023), count: count.integer(1, 1_024) },
    path: readPath(path),
    payment: payment && { leaf: payment.leaf.hex(proofBytes), path: readPath(payment.path) },
    token: file.token?.integer(0, 2_047),
    certificate: file.certificate.hex(proofBytes),
  }
}

export const outcomeOf = (verdictRoot: Digest, stateRoot: Digest): Digest =>
  digestOf('outcome', bytesOfHex(verdictRoot), bytesOfHex(stateRoot))

/** Returns the certificate in these bytes, if a quorum has finalized the header with it. Throws `bad_proof`. */
export function finalizationOf(header: Header, bytes: Uint8Array, { genesis, network }: OldGenesis) {
  const certificate = decodeQuorumCertificate(bytes)
  if (
    certificate.kind !== 'finalize' ||
    certificate.digest !== headerDigest(header) ||
    certificate.view !== header.view
  )
    fail('the certificate does not finalize this block')
  if (!verifyQuorumCertificate(network, certificate, validatorKeys(genesis)))
    fail('the certificate lacks valid signatures of a quorum')
  return certificate
}

/** Checks that the first header is final with the proof's outcome. */
function finalBlock(proof: Proof, old: OldGenesis) {
  const { genesis, network } = old
  const headers = proof.headers.map(decodeHeader)
  const [first, last] = [headers[0]!, headers.at(-1)!]
  if (headers.some(header => header.network !== network)) fail('a header is of another network')
  for (const [at, next] of headers.slice(1).entries()) {
    const before = headers[at]!
    if (next.parent !== headerDigest(before) || next.height !== before.height + 1 || next.view <= before.view)
      fail(`descendant ${at} does not follow the header before it`)
  }
  const certificate = finalizationOf(last, proof.certificate, old)
  if ((headers[1]?.parentOutcome ?? certificate.outcome) !== outcomeOf(proof.verdictRoot, proof.stateRoot))
    fail('the block has another certified outcome')
  const validators = certificate.signatures.map(({ signer }) => genesis.validators[signer]!.name)
  return { height: first.height, time: first.time, block: headerDigest(first), validators }
}

function provedPayment({ leaf, path }: NonNullable<Proof['payment']>, record: RecordVerdict) {
  const payment = decodePaymentVerdict(leaf)
  const root = toHex(rootFromPath(transactionLeafHash(leaf), payment.index, record.transactions, path))
  const isInside = payment.record === record.record && root === record.transactionsRoot
  return isInside ? payment : fail('the transaction is not among those of the record')
}

/** Returns what a proof proves. Throws `bad_proof`. */
export const verifyProof = (proof: Proof, old: OldGenesis) =>
  proving('proof', () => {
    if (proof.network !== old.network) fail('the proof is of another network, or this is another genesis')
    const { leaf, index, count } = proof.record
    if (toHex(rootFromPath(recordLeafHash(leaf), index, count, proof.path)) !== proof.verdictRoot)
      fail('the record is not among those of the block')
    const record = decodeRecordVerdict(leaf)
    const transaction = proof.payment && provedPayment(proof.payment, record)
    const token =
      proof.token === undefined ? undefined : (transaction?.tokens[proof.token] ?? fail('there is no such token'))
    return { ...finalBlock(proof, old), record, transaction, token }
  })
