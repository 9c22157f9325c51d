// Framer: tries to make honest leaders look slow, so that others skip them (rule 5d). It keeps its block from the next
// leader, and answers none of that one's fetches. In an honest leader's view it casts no vote but an early Nullify, which
// goes to the leader alone or to all: with one honest validator's Nullify, those of f framers make others give up.
import { leaderOf } from '../../proto/chain.ts'
import { zeroDigest } from '../../proto/crypto/hash.ts'
import { viewOf } from '../state.ts'
import type { Effect, Message } from '../types.ts'
import { type Wrap, withEffects } from './wrap.ts'

export const framer: Wrap = (machine, { config, accomplices }) => {
  const { self, validators, signer } = config
  const peers = [...Array(validators).keys()].filter(peer => peer !== self)
  const isHonest = (validator: number): boolean => validator !== self && !accomplices.has(validator)
  const victim = leaderOf(self + 1, validators)

  function goesTo(peer: number, message: Message): boolean {
    if (message.type === 'proposal') return peer !== victim || !isHonest(victim)
    return !isHonest(leaderOf(viewOf(message), validators))
  }

  function earlyNullify(view: number, leader: number): Effect[] {
    if (!isHonest(leader) || self >= validators) return []
    const vote = signer.vote({ kind: 'nullify', view, digest: zeroDigest, outcome: zeroDigest })
    // Accomplices choose alike, because they go by the view.
    const receivers = Math.floor(view / validators) % 2 === 0 ? [leader] : peers
    return receivers.map(to => ({ type: 'send', to, message: { type: 'vote', vote } }))
  }

  const framing = withEffects(machine, effects =>
    effects.flatMap((effect): Effect[] => {
      if (effect.type === 'report' && effect.event.type === 'entered' && effect.event.by !== 'start')
        return [effect, ...earlyNullify(effect.event.view, effect.event.leader)]
      if (!('message' in effect)) return [effect]
      const { message } = effect
      const receivers = effect.type === 'send' ? [effect.to] : peers
      return receivers.filter(peer => goesTo(peer, message)).map(to => ({ type: 'send', to, message }))
    }),
  )
  return {
    ...framing,
    answer(_ask, honest, from) {
      if (from !== victim) return honest
      if (honest.type === 'block') return { ...honest, block: undefined }
      return honest.type === 'records' ? { ...honest, records: [] } : honest
    },
  }
}
