// Lying vendor: it takes the payment after the middle one and delivers nothing for it. It then claims all of the
// channel's payments, with the last hash-chain word that it holds.
import { heldIndex } from '../../../node/till/channels/vendor-rules.ts'
import { signClose } from '../../../proto/channel/claims.ts'
import { type DishonestVendor, turningPoint } from './behaviour.ts'

export const lyingVendor: DishonestVendor = honest => (context, state, event) => {
  const { terms, channel, key } = context
  if (heldIndex(state) > turningPoint(terms)) return { state, effects: [] }
  const step = honest(context, state, event)
  if (heldIndex(step.state) <= turningPoint(terms)) return step
  const index = terms.paymentsMax
  const value = step.state.last!.word
  const claim = { form: 'vendor', index, value, vendor: signClose(channel, 'vendor', index, key) } as const
  return { ...step, effects: [...step.effects.filter(({ type }) => type === 'persist'), { type: 'claim', claim }] }
}
