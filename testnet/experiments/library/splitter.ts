// The adversary of attack-51.yaml: shows each half of the network its own block, and agrees with whatever each votes for.
import { adversaries, type Effect, type Wrap, withEffects } from 'mupib/experiments'

const isVoteForBlock = (effect: Effect): boolean =>
  'message' in effect && effect.message.type === 'vote' && effect.message.vote.kind !== 'nullify'

const splitter = (): Wrap => (machine, context) => {
  // Two splitters that agreed with every vote would answer each other for ever, in ever more views.
  const answered = new Set<string>()
  return {
    ...withEffects(adversaries['equivocating-proposer'](machine, context), (effects, input) => {
      const others = effects.filter(effect => !isVoteForBlock(effect))
      if (input.type !== 'vote' || input.vote.kind !== 'notarize') return others
      const { signer: to, view, digest, outcome } = input.vote
      if (answered.size === answered.add(`${to} ${view} ${digest}`).size) return others
      const agree = (kind: 'notarize' | 'finalize'): Effect => {
        const vote = context.config.signer.vote({ kind, view, digest, outcome })
        return { type: 'send', to, message: { type: 'vote', vote } }
      }
      return [agree('notarize'), agree('finalize'), ...others]
    }),
    // also votes in views that are over for the honest core
    isWanted: () => true,
  }
}

export default splitter
