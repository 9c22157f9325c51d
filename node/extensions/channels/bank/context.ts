// A bank's context, with the stores that channels add to it.
import type { BankContext } from '../../../bank/context.ts'
import type { ChannelStore } from '../escrow/store.ts'
import type { ReputationStore } from './reputation-store.ts'

export interface EscrowContext extends BankContext {
  readonly channels: ChannelStore
  readonly reputations: ReputationStore
}
