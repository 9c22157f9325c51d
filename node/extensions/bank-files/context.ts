// A bank's context, with the stores that bank files and joining add to it.
import type { BankContext } from '../../bank/context.ts'
import type { ApplicationStore } from '../joining/application-store.ts'
import type { PayerIndex } from './payer-index.ts'
import type { WireStore } from './store.ts'

export interface WireContext extends BankContext {
  readonly wires: WireStore
  readonly payers: PayerIndex
  readonly applications: ApplicationStore
}
