// What the single operations cost on this machine: signatures, hashes, certificates.

import { rounded } from '../../cli/terminal/statistics.ts'
import { putLatin1 } from '../../proto/bytes.ts'
import { hashParts, sha256, sha256Latin1 } from '../../proto/crypto/hash.ts'
import { beginBatch } from '../../proto/crypto/hash-lanes.ts'
import { sign, signingKeyFromSeed, verify } from '../../proto/crypto/keys.ts'
import { merkleRoot } from '../../proto/crypto/merkle.ts'
import { TokenHasher } from '../../proto/token.ts'
import type { BenchRow } from './row.ts'

/** Repeats an operation for some time and gives how often it ran in a second. */
function perSecond(operation: () => void, seconds: number): number {
  const batch = 64
  for (let i = 0; i < batch; i++) operation()
  const start = performance.now()
  let count = 0
  do {
    for (let i = 0; i < batch; i++) operation()
    count += batch
  } while (performance.now() - start < seconds * 1000)
  return count / ((performance.now() - start) / 1000)
}

type Operation = readonly [name: string, unit: string, run: () => unknown]

/**
 * Hashes 100 messages of one length, in parallel lanes and one by one, to show whether lanes are faster on this processor.
 */
function hashBatches(length: number): Operation[] {
  const [message, digests] = [new Uint8Array(length), new Uint8Array(100 * 32)]
  const nothing = new Uint8Array(0)
  const asBatch = (): void => {
    const batch = beginBatch(100, digests)
    for (let at = 0; at < digests.length; at += 32) batch.addParts(nothing, message, at)
    batch.end()
  }
  const oneByOne = (): void => {
    for (let at = 0; at < digests.length; at += 32) putLatin1(sha256Latin1(message), digests, at)
  }
  return [
    [`100 hashes of ${length} bytes, as a batch`, 'batches/s', asBatch],
    [`100 hashes of ${length} bytes, one by one`, 'batches/s', oneByOne],
  ]
}

/** Rows for the operations on which the ledger's speed rests; `seconds` for all of them together. */
export function benchCrypto(seconds: number): BenchRow[] {
  const key = signingKeyFromSeed(sha256(Buffer.from('a key of a benchmark')))
  const message = sha256(Buffer.from('a message of a benchmark'))
  const signature = sign('tokenSignature', message, key)
  const hasher = new TokenHasher()
  hasher.group(message)
  const block = Buffer.alloc(9_000, 7)
  const leaves = Array.from({ length: 20 }, (_, index) => sha256(Buffer.from([index])))
  const operations: readonly Operation[] = [
    ['Ed25519 signature', 'signatures/s', () => sign('tokenSignature', message, key)],
    ['Ed25519 verification', 'verifications/s', () => verify('tokenSignature', message, key.publicKey, signature)],
    ['token hash', 'tokens/s', () => hasher.hash(7, signature)],
    ['SHA-256 of a token block', 'blocks/s', () => hashParts('record', block)],
    ['Merkle root of 20 leaves', 'roots/s', () => merkleRoot(leaves)],
    // a token, and the longest message that fits into a lane
    ...[114, 247].flatMap(hashBatches),
  ]
  return operations.map(([operation, unit, run]) => ({
    operation,
    value: Math.round(perSecond(run, seconds / operations.length)),
    unit,
    detail: `${rounded(seconds / operations.length, 2)} s, one core`,
  }))
}
