// A variant of the rules that breaks I7 without evidence: in view 5, v2 signs a second message, and only v4 gets that one.
import { type Effect, type Wrap, withEffects } from 'mupib/experiments'
import { createBlock } from '../../../proto/chain.ts'
import { zeroDigest } from '../../../proto/crypto/hash.ts'

export default ({ first, second }): Wrap =>
  (machine, { config: { self, signer }, random }) => {
    const other = ({ proposal, vote }) => {
      if (vote) {
        const ballot = second === 'nullify' ? { digest: zeroDigest, outcome: zeroDigest } : { digest: random.digest() }
        return { type: 'vote', vote: signer.vote({ ...vote, kind: second, ...ballot }) }
      }
      const { header, records } = proposal.block
      const block = createBlock({ ...header, time: header.time + 1 }, records)
      return { type: 'proposal', proposal: { ...proposal, block, signature: signer.proposal(block) } }
    }
    const split = (effect): Effect[] => {
      const { type, vote, proposal } = effect.message ?? {}
      const view = vote?.view ?? proposal?.block.header.view
      if (self !== 1 || effect.type !== 'broadcast' || view !== 5 || (vote?.kind ?? type) !== first) return [effect]
      return [0, 2, 3].map(to => ({ type: 'send', to, message: to === 3 ? other(effect.message) : effect.message }))
    }
    return withEffects(machine, effects => effects.flatMap(split))
  }
