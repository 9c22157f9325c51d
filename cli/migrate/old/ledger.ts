// The ledger in a validator's store of 4c72fac. The validator may be Byzantine, so everything that is read here is
// checked against the finalization of the store's last block.
import { bytesOfHex, Reader, toHex } from '../../../proto/bytes.ts'
import { decodeBlock } from '../../../proto/chain.ts'
import { type Digest, digestOf, zeroDigest } from '../../../proto/crypto/hash.ts'
import { merkleRoot } from '../../../proto/crypto/merkle.ts'
import { fail } from '../../../proto/proof.ts'
import { recordLeafHash, transactionLeafHash } from '../../../proto/verdict.ts'
import type { OldGenesis } from './genesis.ts'
import { finalizationOf, outcomeOf } from './proof.ts'
import type { OldStore } from './store.ts'
import {
  amountMax,
  decodePaymentVerdict,
  decodeRecordVerdict,
  type PaymentVerdict,
  type RecordVerdict,
  recordBody,
} from './verdict.ts'

const prefixes = { block: 0x20, record: 0x40, answer: 0x42 } as const

/** A record that the ledger has accepted or refused. */
export interface Decided extends RecordVerdict {
  readonly height: number
  readonly time: number
  readonly payments: readonly PaymentVerdict[]
  readonly membership: ReturnType<typeof readMembership> | undefined
  readonly revocation: { readonly certificate: string; readonly reason: string } | undefined
  readonly opening: ReturnType<typeof readOpening> | undefined
}

function readMembership(body: Reader) {
  const [ends, name, role] = [body.u8() === 2, body.text(32), body.u8() === 2 ? 'bank' : 'auditor'] as const
  const certificate = {
    fingerprint: body.digest(),
    publicKey: toHex(body.fixed(32)),
    notBefore: body.u64(),
    notAfter: body.u64(),
  }
  return { ends, name, role, certificate: certificate.fingerprint, tokenValue: body.amount(amountMax) }
}

const readRevocation = (body: Reader) => ({ certificate: body.digest(), reason: body.text(256) })

/** Returns the bank's certificate and the vendor's key from the terms of a channel. */
function readOpening(body: Reader) {
  const [, , bank, , vendor] = [body.u32(), body.digest(), body.digest(), body.fixed(32), toHex(body.fixed(32))]
  return { bank, vendor }
}

const rootOf = (hashes: readonly Uint8Array[]): Digest => (hashes.length === 0 ? zeroDigest : toHex(merkleRoot(hashes)))

function readBlock(row: Reader) {
  const block = decodeBlock(row.bytes(row.remaining))
  const [, verdictRoot, stateRoot] = [row.digest(), row.digest(), row.digest()]
  // the hashes of the leaves
  row.skip(32 * row.u32())
  const certificate = row.boolean() ? row.bytes(row.remaining) : undefined
  return { ...block, verdictRoot, outcome: outcomeOf(verdictRoot, stateRoot), certificate }
}

/** Reads the answer to a record, and checks its payments and the record's body against its leaf. */
function readAnswer(store: OldStore, digest: Digest) {
  const rowOf = (prefix: number): Uint8Array =>
    store.get(prefix, bytesOfHex(digest)) ?? fail(`it lacks record ${digest}`)
  const answer = new Reader(rowOf(prefixes.answer))
  // height, and place in the block
  answer.skip(12)
  const leaf = answer.bytes(answer.remaining)
  const verdict = decodeRecordVerdict(leaf)
  const payments = Array.from({ length: answer.count(verdict.transactions) }, () => answer.bytes(answer.remaining))
  if (rootOf(payments.map(transactionLeafHash)) !== verdict.transactionsRoot)
    fail(`the payments of record ${digest} are not the certified ones`)
  const body = (): Reader => {
    const record = rowOf(prefixes.record)
    const isIntact = digestOf('record', record.subarray(0, -64)) === digest
    return isIntact ? recordBody(record) : fail(`record ${digest} has other bytes`)
  }
  const decided = {
    ...verdict,
    membership: verdict.kind === 'membership' ? readMembership(body()) : undefined,
    revocation: verdict.kind === 'revocation' ? readRevocation(body()) : undefined,
    opening: verdict.kind === 'sessionOpen' ? readOpening(body()) : undefined,
    payments: payments.map(decodePaymentVerdict),
  }
  return { leaf, decided }
}

/**
 * Yields every record of the ledger, in order. The caller may trust them only once the iteration has ended, because the
 * finalization comes last. Throws `bad_proof`, or what decoding throws.
 */
export async function* decidedRecords(store: OldStore, old: OldGenesis): AsyncIterable<Decided> {
  let last: ReturnType<typeof readBlock> | undefined
  for await (const [, row] of store.rows(prefixes.block)) {
    const block = readBlock(new Reader(row))
    const { height, time, parent, parentOutcome } = block.header
    const follows = last ? parent === last.digest && parentOutcome === last.outcome : height === 0
    if (!follows) fail(`block ${height} does not follow the block before it`)
    const answers = block.records.map(digest => readAnswer(store, digest))
    if (rootOf(answers.map(({ leaf }) => recordLeafHash(leaf))) !== block.verdictRoot)
      fail(`the verdicts of block ${height} are not the certified ones`)
    for (const { decided } of answers) yield { height, time, ...decided }
    last = block
  }
  // nobody finalizes the genesis block, which has no records
  if (!last || (last.header.height === 0 && last.records.length === 0)) return
  const certificate = last.certificate ?? fail('its last block has no finalization')
  if (finalizationOf(last.header, certificate, old).outcome !== last.outcome)
    fail('its last block has another certified outcome')
}
