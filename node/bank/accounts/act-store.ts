// What the operator has done to accounts: each freeze, unfreeze, closing and reopening. Acts are stored under the party's
// name, so they hold for all its keys.
import { MupibError } from '../../../proto/errors.ts'
import { codec, column, table } from '../../party/table.ts'
import type { Database, WriteOp } from '../../platform/storage/database.ts'
import type { Account } from './account-tables.ts'

export const actions = ['freeze', 'unfreeze', 'close', 'reopen'] as const
export type Action = (typeof actions)[number]

export interface Act {
  /** Counts the party's acts from 1. */
  readonly number: number
  readonly action: Action
  /** Only the operator gets to see it. */
  readonly reason: string
  /** In milliseconds since 1970, and later than that of the act before. */
  readonly time: number
}

export type Party = Pick<Account, 'role' | 'name'>

/** The two are independent, so closing and reopening an account does not lift its freeze. */
export interface AccountState {
  readonly frozen?: true
  readonly closed?: true
}

/** Role, name → the party's acts, oldest first. */
const acts = table(0x60, [column.terminatedText, column.text], codec.json<readonly Act[]>())

export class ActStore {
  readonly #database: Database

  constructor(database: Database) {
    this.#database = database
  }

  of({ role, name }: Party): readonly Act[] {
    return acts.get(this.#database, [role, name]) ?? []
  }

  stateOf(party: Party): AccountState {
    const done = this.of(party).map(({ action }) => action)
    return {
      ...(done.lastIndexOf('freeze') > done.lastIndexOf('unfreeze') && { frozen: true }),
      ...(done.lastIndexOf('close') > done.lastIndexOf('reopen') && { closed: true }),
    }
  }

  /** Throws `account_frozen` or `account_closed` if the party's account is in that state. Customers read these errors. */
  checkNot(state: keyof AccountState, party: Party | undefined): void {
    if (party && this.stateOf(party)[state])
      throw new MupibError(`account_${state}`, `the account of ${party.role} ${party.name} is ${state}`, {
        hint: `only the bank's operator can ${state === 'frozen' ? 'unfreeze' : 'reopen'} it`,
      })
  }

  /** Stores an act once, however often a recovery brings it (BN5). */
  put(party: Party, { number, action, reason, time }: Act): WriteOp {
    const others = this.of(party).filter(act => act.number !== number || act.action !== action || act.reason !== reason)
    const all = [...others, { number, action, reason, time }].sort((a, b) => a.time - b.time)
    return acts.put([party.role, party.name], all)
  }
}
