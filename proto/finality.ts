// Proofs that a block is final with an outcome: a quorum certificate for the block, or for a later one whose history
// holds it. Their size does not depend on how many blocks lie between.
import { Reader, toHex, Writer } from './bytes.ts'
import { decodeQuorumCertificate, encodeQuorumCertificate, outcomeOf, type QuorumCertificate } from './chain.ts'
import type { Digest } from './crypto/hash.ts'
import { rootFromPath } from './crypto/merkle.ts'
import { MupibError } from './errors.ts'
import { historyLeaf } from './history.ts'
import { limits } from './limits.ts'

/** What a certificate, or a step of a proof, is about. */
export interface OutcomeAt {
  readonly height: number
  readonly digest: Digest
  readonly outcome: Digest
}

/**
 * Leads from a block to a later one: the parts of the later block's outcome, and the earlier block's path in its
 * history.
 */
export interface HistoryStep {
  readonly height: number
  readonly digest: Digest
  readonly verdictRoot: Digest
  readonly stateRoot: Digest
  readonly path: readonly Uint8Array[]
}

export interface Finality {
  /** Empty if the certificate is for the block itself. */
  readonly steps: readonly HistoryStep[]
  readonly certificate: QuorumCertificate
}

/**
 * Throws `bad_proof` unless the proof leads from this block and outcome to its certificate. The caller checks the
 * certificate's signatures.
 */
export function checkFinality(block: OutcomeAt, { steps, certificate }: Finality): void {
  let at = block
  for (const { height, digest, verdictRoot, stateRoot, path } of steps) {
    const root = rootFromPath(historyLeaf(at.digest, at.outcome), at.height, height, path)
    at = { height, digest, outcome: outcomeOf(verdictRoot, stateRoot, toHex(root)) }
  }
  const { kind, digest, outcome } = certificate
  if (kind !== 'finalize') throw new MupibError('bad_proof', `a certificate that does not finalize (${kind})`)
  if (digest !== at.digest) throw new MupibError('bad_proof', 'the certificate is for another block')
  if (outcome !== at.outcome) throw new MupibError('bad_proof', 'the block has another certified outcome')
}

/**
 * Returns whether the proof leads from this block and outcome to its certificate. The caller checks the certificate's
 * signatures.
 */
export function isProved(block: OutcomeAt, finality: Finality): boolean {
  try {
    checkFinality(block, finality)
    return true
  } catch (error) {
    if (error instanceof MupibError && error.code === 'bad_proof') return false
    throw error
  }
}

export function encodeFinality({ steps, certificate }: Finality): Uint8Array {
  const writer = new Writer(1024).bytes(encodeQuorumCertificate(certificate)).u8(steps.length)
  for (const { height, digest, verdictRoot, stateRoot, path } of steps) {
    writer.u64(height).digest(digest).digest(verdictRoot).digest(stateRoot).u8(path.length)
    for (const sibling of path) writer.fixed(sibling, 32)
  }
  return writer.finish()
}

export function decodeFinality(bytes: Uint8Array): Finality {
  const reader = new Reader(bytes)
  const certificate = decodeQuorumCertificate(reader.bytes(limits.frameBytes))
  const steps = Array.from({ length: reader.u8() }, () => ({
    height: reader.u64(),
    digest: reader.digest(),
    verdictRoot: reader.digest(),
    stateRoot: reader.digest(),
    path: Array.from({ length: reader.u8() }, () => reader.fixed(32)),
  }))
  reader.end()
  if (steps.length > limits.finalitySteps) throw new MupibError('too_large', `a proof of ${steps.length} steps`)
  return { steps, certificate }
}
