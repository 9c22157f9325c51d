// Old close: once half of its units have arrived, the client closes alone, at half of what it paid.
import type { ClientContext, ClientState, ClientStep } from '../../../node/wallet/channels/client-rules.ts'
import { signClose } from '../../../proto/channel/claims.ts'
import { type DishonestClient, turningPoint } from './behaviour.ts'

/** Closes alone at this index, whatever was paid. */
export function closeAt({ channel, key }: ClientContext, state: ClientState, index: number): ClientStep {
  const claim = { form: 'client', index, client: signClose(channel, 'client', index, key) } as const
  return {
    state: { ...state, phase: 'closed' },
    effects: [
      { type: 'persist', served: state.served, phase: 'closed', claim },
      { type: 'claim', claim },
    ],
  }
}

export const oldClose: DishonestClient = honest => (context, state, event) =>
  state.phase === 'open' && state.served >= turningPoint(context.terms)
    ? closeAt(context, state, Math.floor(state.made / 2))
    : honest(context, state, event)
