// A variant of the consensus rules, for loud-notarizations.yaml: a validator sends a notarization to everybody at once, as
// in the Simplex paper. Rule 4d in consensus/simplex.ts sends it only to those who seem to lack it.
import { type Effect, type Wrap, withEffects } from 'mupib/experiments'

export default ({ share = 1 }: { share?: number }): Wrap =>
  (machine, { random }) =>
    withEffects(machine, effects => {
      const added: Effect[] = []
      for (const entry of effects.flatMap(effect => (effect.type === 'persist' ? effect.entries : [])))
        if (entry.type === 'certificate' && entry.certificate.kind === 'notarize' && random.chance(share))
          added.push({ type: 'broadcast', message: { type: 'certificate', certificate: entry.certificate } })
      return [...effects, ...added]
    })
