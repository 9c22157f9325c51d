// A variant that harms nothing, but leaves the proof: each validator nullifies a view that it will never enter.
import { withEffects } from 'mupib/experiments'

const none = '0'.repeat(64)

export default () =>
  (machine, { config }) =>
    withEffects(machine, effects => {
      if (!effects.some(({ event }) => event?.type === 'maySign')) return effects
      const vote = config.signer.vote({ kind: 'nullify', view: 1_000_000, digest: none, outcome: none })
      return [...effects, { type: 'send', to: config.self, message: { type: 'vote', vote } }]
    })
