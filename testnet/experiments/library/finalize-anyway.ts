// A variant of the consensus rules, for finalize-anyway.yaml: a validator sends Finalize for a notarized block even if it
// has sent Nullify in that view. Rule 4b in consensus/simplex.ts forbids that.
import { type Effect, type Wrap, withEffects } from 'mupib/experiments'

export default (): Wrap =>
  (machine, { config }) => {
    let nullified = 0
    return withEffects(machine, effects => {
      const added: Effect[] = []
      for (const entry of effects.flatMap(effect => (effect.type === 'persist' ? effect.entries : []))) {
        if (entry.type === 'ownVote' && entry.vote.kind === 'nullify') nullified = entry.vote.view
        if (entry.type !== 'certificate') continue
        const { kind, view, digest, outcome } = entry.certificate
        if (kind !== 'notarize' || view !== nullified) continue
        const vote = config.signer.vote({ kind: 'finalize', view, digest, outcome })
        added.push({ type: 'broadcast', message: { type: 'vote', vote } })
      }
      return [...effects, ...added]
    })
  }
