// Vanishing vendor: it takes the payment after the middle one, delivers nothing for it, and then sends no more messages
// or claims.
import { heldIndex } from '../../../node/till/channels/vendor-rules.ts'
import { type DishonestVendor, turningPoint } from './behaviour.ts'

export const vanishingVendor: DishonestVendor = honest => (context, state, event) => {
  if (heldIndex(state) > turningPoint(context.terms)) return { state, effects: [] }
  const step = honest(context, state, event)
  const isGone = heldIndex(step.state) > turningPoint(context.terms)
  return isGone ? { ...step, effects: step.effects.filter(({ type }) => type === 'persist') } : step
}
