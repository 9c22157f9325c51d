// I1, second part: every final block is one that rule 3 lets a validator vote for. Validators that all skip a check still agree.
import type { Digest } from '../../proto/crypto/hash.ts'
import type { FinalBlock } from '../types.ts'
import type { Invariant } from './invariant.ts'

/** `latestAt` returns the latest time that a block may have at a virtual millisecond, in milliseconds since 1970. */
export function createValidity(network: Digest, latestAt: (at: number) => number): Invariant {
  const finals = new Map<Digest, FinalBlock>()
  const decided = new Set<Digest>()
  const faultOf = ({ block: { header, records } }: FinalBlock, at: number): string | undefined => {
    if (header.network !== network) return 'is of another network'
    if (header.time > latestAt(at)) return 'is ahead of all clocks'
    for (const record of records) {
      if (decided.has(record)) return 'repeats a record'
      decided.add(record)
    }
    const parent = finals.get(header.parent)
    if (parent && header.time <= parent.block.header.time) return 'is no later than its parent'
    return parent && header.parentOutcome !== parent.outcome ? 'names another outcome of its parent' : undefined
  }
  return {
    name: 'I1',
    observe(observation) {
      if (observation.type !== 'finalizes' || finals.has(observation.final.block.digest)) return undefined
      const { final, at } = observation
      finals.set(final.block.digest, final)
      const fault = faultOf(final, at)
      return fault && `the final block at height ${final.block.header.height} ${fault}`
    },
  }
}
