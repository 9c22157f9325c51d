// A wallet's orders of tokens. An order is stored before it is sent, and stays open until its bank fills or refuses it.

import { type ErrorCode, MupibError } from '../../proto/errors.ts'
import type { MemberNews } from '../party/members/member-news.ts'
import { bankRequests } from '../party/requests/bank.ts'
import { toMupibError } from '../platform/runtime/errors.ts'
import { Mutex } from '../platform/runtime/mutex.ts'
import type { WalletContext } from './context.ts'
import type { Counterparties } from './counterparties.ts'
import type { Withdrawal } from './entries.ts'
import type { WalletHome } from './home.ts'
import type { Lot } from './mix.ts'
import { orderName } from './order-names.ts'
import type { WalletState } from './state.ts'
import { arrivalOf, checkWithdrawn } from './withdrawn.ts'

/** Errors with which a bank refuses an order permanently. An error with the field `refunded` is such a refusal too. */
const orderRefusals: ReadonlySet<ErrorCode> = new Set<ErrorCode>([
  'insufficient_funds',
  'blocked',
  'account_frozen',
  'account_closed',
  'too_large',
  'bad_input',
  'token_value',
])

/** Returns an order that is not stored yet. Without a value, it asks for the bank's base value. */
export function newOrder(
  { home, state }: Pick<WalletContext, 'home' | 'state'>,
  bank: string,
  { value, count }: Lot,
): Withdrawal {
  const time = Date.now()
  const heading = { kind: 'withdrawal', number: state.nextNumber(), time, bank } as const
  const isBase = value === home.members.named('bank', bank).tokenValue
  return { ...heading, order: orderName(time, home.seed), count, ...(!isBase && { value }), publication: undefined }
}

export class Orders {
  readonly #home: WalletHome
  readonly #state: WalletState
  readonly #parties: Counterparties
  readonly #news: MemberNews
  /** Withdrawals are stored one after the other, so that each is compared with all before it. */
  readonly #receiving = new Mutex()

  constructor({ home, state, parties, news }: WalletContext) {
    this.#home = home
    this.#state = state
    this.#parties = parties
    this.#news = news
  }

  /** Stores new orders for the wallet's present bank, in one write. */
  async begin(lots: readonly Lot[]): Promise<Withdrawal[]> {
    const [home, state] = [this.#home, this.#state]
    const entries = lots.map(lot => newOrder({ home, state }, home.own.bank, lot))
    await state.record(entries)
    return entries
  }

  /**
   * Sends an order and stores its tokens. After a failure, the order stays open unless it can never be filled.
   * @param isNew this is the first attempt, so the bank cannot have seen the order
   */
  async send(entry: Withdrawal, isNew = false): Promise<Withdrawal> {
    const [home, state] = [this.#home, this.#state]
    const { order, count, value } = entry
    const bank = state.bankOf(entry)
    if (!isNew && home.members.hasEnded('bank', bank)) {
      await state.drop(entry)
      throw new MupibError('certificate_dead', `${bank} was removed, and fills no order any more`)
    }
    let isUnsent = isNew
    try {
      // Only a new order names the bank as needed. Otherwise a bank that stalls would delay every resent order.
      await this.#news.refresh(isNew ? { role: 'bank', name: bank } : undefined)
      home.members.current('bank', bank, Date.now())
      isUnsent = false
      const body = { order, count, ...(value && { value: value.toString() }) }
      const reply = await this.#parties.bank<Record<string, unknown>>(bank, bankRequests.withdraw({ body }))
      const withdrawn = await this.#news.read(() => checkWithdrawn(reply, home, count, bank, value))
      const { publication, publishedAt } = withdrawn
      const done = { ...entry, publication }
      await state.store.loadGroups(withdrawn.group)
      await this.#receiving.run(() => {
        // A bank can answer a new order with tokens from before a restore, so the time of their publication counts too.
        const as = state.freeOrUnchecked(Math.min(entry.time, publishedAt))
        const { tokens, stored } = arrivalOf(withdrawn, state)
        return state.record(done, { type: 'receive', tokens, as }, [state.store.putGroup(stored)])
      })
      return done
    } catch (error) {
      const { code, fields } = toMupibError(error)
      // `no_account` is final only on the first attempt. A bank that has lost the account may have filled an earlier
      // attempt, and charges for it once the account is opened again.
      const isRefused = orderRefusals.has(code) || (isNew && code === 'no_account')
      // A thief of the bank's key has listed this order with a wrong count or value, or has delivered its tokens for another
      // order. Recovery opens it again if tokens are missing.
      const isOther = code === 'conflict' && (fields.field === 'count' || fields.field === 'value')
      const isMisstated = !isNew && (fields.repeated === true || isOther)
      if (isUnsent || isRefused || isMisstated || fields.refunded === true) await state.drop(entry)
      throw error
    }
  }
}
