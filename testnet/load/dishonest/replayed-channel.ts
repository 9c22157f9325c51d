// Replayed channel: along with its first payment in each channel, the client resends the last payment of the previous
// channel. It also sends its close right after its last payment, hoping that the till signs before counting that
// payment. `replayingClients` adds further replays.
import type { Payment } from '../../../proto/channel/payment.ts'
import type { DishonestClient } from './behaviour.ts'

export const replayedChannel: DishonestClient = honest => {
  let last: Payment | undefined
  return (context, state, event) => {
    const step = honest(context, state, event)
    // Keep paying although the vendor refuses the replayed payment.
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
