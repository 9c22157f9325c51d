// Vanishing client: once half of its units have arrived, it goes silent, and it never closes the channel.
import { type DishonestClient, turningPoint } from './behaviour.ts'

export const vanishingClient: DishonestClient = honest => (context, state, event) => {
  if (event.type === 'close' || event.type === 'close_alone')
    return { state, effects: [{ type: 'refuse', reason: 'stopped' }] }
  return state.served >= turningPoint(context.terms) ? { state, effects: [] } : honest(context, state, event)
}
