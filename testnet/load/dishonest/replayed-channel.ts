// Replayed channel: with its first payment in each channel, the client sends the last one of the channel before. It sends its close right
// behind its last payment, in the hope that the till signs before it has counted that. It is also one of `replayingClients`.
import type { Payment } from '../../../proto/channel/payment.ts'
import type { DishonestClient } from './behaviour.ts'

export const replayedChannel: DishonestClient = honest => {
  let last: Payment | undefined
  return (context, state, event) => {
    const step = honest(context, state, event)
    // that the vendor refuses what it knows to be old does not keep it from paying
    const effects = step.effects.filter(effect => effect.type !== 'fault' || effect.reason !== 'wrong_channel')
    if (event.type === 'pay' && step.state.isAnswered) {
      if (last && last.channel !== context.channel)
        effects.unshift({ type: 'send', message: { type: 'payment', payment: last } })
      last = step.state.last.payment
    }
    if (event.type !== 'pay' || step.state.made < context.terms.paymentsMax) return { ...step, effects }
    const closing = honest(context, step.state, { type: 'close' })
    return { ...closing, effects: [...effects, ...closing.effects] }
  }
}
