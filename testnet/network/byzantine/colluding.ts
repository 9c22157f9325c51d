// A leader that also has a member's key. Now and then its proposal names a record that nobody else has seen and that no block can hold, and it
// hands that record to whoever asks.
import { type Wrap, withInputs } from '../../../consensus/adversaries/wrap.ts'
import type { Digest } from '../../../proto/crypto/hash.ts'
import type { SignedRecord } from '../../../proto/records.ts'

/** Adds this to what an adversary does that tells no other lies when it is asked. */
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
