// Stolen word: the vendor delivers honestly, but a hash-chain word that it was paid with is misused twice. A thief
// claims it with its own key, and the vendor claims it in another channel.
import { heldIndex } from '../../../node/till/channels/vendor-rules.ts'
import { type ChannelClaim, signClose } from '../../../proto/channel/claims.ts'
import { type Digest, sha256 } from '../../../proto/crypto/hash.ts'
import { signingKeyFromSeed } from '../../../proto/crypto/keys.ts'
import { type DishonestVendor, turningPoint } from './behaviour.ts'

export const stolenWord: DishonestVendor = honest => {
  const thief = signingKeyFromSeed(sha256(Buffer.from('a thief')))
  const stolen = new Map<Digest, Uint8Array>()
  return (context, state, event) => {
    const step = honest(context, state, event)
    const { channel, terms, key } = context
    const index = turningPoint(terms)
    if (heldIndex(state) >= index || heldIndex(step.state) < index) return step
    const claimed = (value: Uint8Array, by: typeof key): ChannelClaim => ({
      form: 'vendor',
      index,
      value,
      vendor: signClose(channel, 'vendor', index, by),
    })
    const own = step.state.last!.word
    const [other] = [...stolen].flatMap(([of, word]) => (of === channel ? [] : [word]))
    stolen.set(channel, own)
    const claims = [claimed(own, thief), ...(other ? [claimed(other, key)] : [])]
    return { ...step, effects: [...step.effects, ...claims.map(claim => ({ type: 'claim', claim }) as const)] }
  }
}
