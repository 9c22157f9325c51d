// A Byzantine leader that also has a member's key. Some of its proposals name a record that no other node has seen and
// that no block may hold. It serves that record to any node that asks.
import { type Wrap, withInputs } from '../../../consensus/adversaries/wrap.ts'
import type { Digest } from '../../../proto/crypto/hash.ts'
import type { SignedRecord } from '../../../proto/records.ts'

/** Adds this behaviour to an adversary. It replaces the adversary's `answer`, so the adversary must not have one. */
export const colluding =
  (wrap: Wrap, sign: () => SignedRecord): Wrap =>
  (machine, context) => {
    const own = new Map<Digest, Uint8Array>()
    const proposing = withInputs(wrap(machine, context), input => {
      if (input.type !== 'built' || context.random.chance(0.5)) return input
      const { digest, bytes } = sign()
      own.set(digest, bytes)
      return { ...input, records: [...input.records, digest] }
    })
    return {
      ...proposing,
      answer: (ask, honest) =>
        ask.type === 'records' && honest.type === 'records'
          ? { type: 'records', records: [...honest.records, ...ask.digests.flatMap(digest => own.get(digest) ?? [])] }
          : honest,
    }
  }
