// Non-proposer: votes like everybody else, so that it is heard, and keeps its proposals to itself.
import { type Wrap, withEffects } from './wrap.ts'

export const nonProposer: Wrap = machine =>
  withEffects(machine, effects =>
    effects.filter(effect => !('message' in effect && effect.message.type === 'proposal')),
  )
