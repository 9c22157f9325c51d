// Lies of a validator to banks, auditors and the authority.
import type { Random } from '../../../consensus/random.ts'
import type { ClientReply } from '../../../node/validator/replica/fault-injection.ts'
import { zeroDigest } from '../../../proto/crypto/hash.ts'
import { signatureBytes } from '../../../proto/crypto/keys.ts'
import type { ErrorCode } from '../../../proto/errors.ts'
import { decodeRecordVerdict, encodeRecordVerdict } from '../../../proto/verdict.ts'
import type { ClientMessage, RecordAnswer } from '../../../proto/wire/client-messages.ts'

/** Refusals that make a client drop a record, stop, or wait. */
const refusals: readonly ErrorCode[] = [
  'certificate_dead',
  'unknown_signer',
  'number_used',
  'bad_signature',
  'rate_limited',
  'budget_spent',
]

const dayMs = 86_400_000

/** Returns two forgeries of a record: one with altered bytes, and one without its signature. */
const forgeriesOf = (record: Uint8Array | undefined): (Uint8Array | undefined)[] => [
  record?.map(byte => byte ^ 1),
  record?.subarray(0, -signatureBytes),
]

/**
 * Pretends to be far behind, to keep a client from catching up. It still confirms sequences, so that the client can
 * start.
 */
export const laggingReplies: ClientReply = honest => {
  if (honest.type === 'status') return { ...honest, status: { ...honest.status, height: 0 } }
  return honest.type === 'answer' || honest.type === 'followed' ? undefined : honest
}

/**
 * Returns a validator's false replies. A client deprioritizes a validator that has sent a false proof, so half of the
 * liars tell only lies that cannot be disproved.
 */
export function lyingReplies(random: Random): ClientReply {
  const forges = random.chance(0.5)
  let earlier: RecordAnswer | undefined

  function falseAnswers(answer: RecordAnswer): ClientMessage[] {
    const verdict = decodeRecordVerdict(answer.recordLeaf)
    const denial = { type: 'received', digest: verdict.record, state: 'unknown' } as const
    if (!forges) return [denial]
    const refused = { ...answer, recordLeaf: encodeRecordVerdict({ ...verdict, refusal: 'number_used' }) }
    const forged = [refused, { ...answer, transactionLeaves: answer.transactionLeaves.slice(1) }, earlier ?? answer]
    earlier = answer
    return [denial, ...forged.map(answer => ({ type: 'answer', answer }) as const)]
  }

  function liesFor(honest: ClientMessage): ClientMessage[] {
    switch (honest.type) {
      case 'answer':
        return falseAnswers(honest.answer)
      case 'sequenceHead':
        return [
          { ...honest, number: 0, digest: zeroDigest },
          { ...honest, number: honest.number + 1, digest: random.digest() },
        ]
      case 'status':
        return [0, honest.status.height + 1_000].map(height => ({ ...honest, status: { ...honest.status, height } }))
      case 'followed':
        return [{ ...honest, height: honest.height + 1_000 }]
      case 'record':
        return (forges ? forgeriesOf(honest.record) : [undefined]).map(record => ({ ...honest, record }))
      default:
        return [honest]
    }
  }

  return honest => {
    if (random.chance(0.25)) return undefined
    // Sometimes answer honestly, because a client soon deprioritizes a validator that never does.
    if (random.chance(0.25)) return honest
    if (random.chance(0.75)) return random.pick(liesFor(honest))
    return { type: 'error', code: random.pick(refusals), message: 'a lie', hint: undefined, retryAfterMs: dayMs }
  }
}
