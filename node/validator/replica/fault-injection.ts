// Lets tests put something else in the core's place, when they start a validator in their own process. No setting
// does this.
import type { Machine } from '../../../consensus/machine.ts'
import type { CoreConfig, Restored } from '../../../consensus/types.ts'
import type { ClientMessage } from '../../../proto/wire/client-messages.ts'
import type { FetchRequest, FetchResponse } from '../../../proto/wire/validator-messages.ts'

/** May change the answer to a validator. */
export type FetchAnswer = (request: FetchRequest, honest: FetchResponse, from: number) => FetchResponse

/** May change a reply to a client; undefined drops it. */
export type ClientReply = (honest: ClientMessage) => ClientMessage | undefined

/** What votes and answers instead of the core. */
export interface InjectedMachine {
  readonly machine: Machine
  readonly answer?: FetchAnswer | undefined
  readonly reply?: ClientReply | undefined
}

export type InjectedMachineFor = (honest: Machine, config: CoreConfig, restored: Restored) => InjectedMachine
