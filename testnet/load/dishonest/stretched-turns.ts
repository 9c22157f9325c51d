// Stretched turns: the client sends as many payments at once as it may, each followed by an invalid close that forces
// the till to finish its pending checks. After three units have arrived, it closes alone at index 0, hoping that the
// till is still busy when the dispute window ends.
import type { ClientEffect } from '../../../node/wallet/channels/client-rules.ts'
import { zeroDigest } from '../../../proto/crypto/hash.ts'
import type { DishonestClient } from './behaviour.ts'
import { closeAt } from './old-close.ts'

const signature = new Uint8Array(64)
const junk: ClientEffect = {
  type: 'send',
  message: { type: 'close', release: { channel: zeroDigest, index: 0, signature }, signature },
}

export const stretchedTurns: DishonestClient = honest => {
  const held: ClientEffect[] = []
  return (context, before, event) => {
    if (before.phase === 'open' && before.served >= 3) return closeAt(context, before, 0)
    // Ignore the till's refusals, at which an honest client would give up.
    if (event.type === 'received' && event.message.type === 'refused') return { state: before, effects: [] }
    const { state, effects } = honest(context, before, event)
    if (event.type !== 'pay') return { state, effects }
    held.push(...effects.flatMap(effect => (effect.type === 'send' ? [effect, junk] : [])))
    const isFull = state.made >= Math.min(state.served + context.ahead, context.terms.paymentsMax)
    return { state, effects: [...effects.filter(({ type }) => type !== 'send'), ...(isFull ? held.splice(0) : [])] }
  }
}
