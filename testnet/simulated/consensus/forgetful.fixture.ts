// A variant of the rules that breaks I7 without a conflict: validators do not store their own votes.
import { type Wrap, withEffects } from 'mupib/experiments'

export default (): Wrap => machine =>
  withEffects(machine, effects =>
    effects.map(effect =>
      effect.type === 'persist'
        ? { ...effect, entries: effect.entries.filter(({ type }) => type !== 'ownVote') }
        : effect,
    ),
  )
