// Compares a bank's list of orders with the store, to find tokens that the account has paid for and the wallet lacks.
//
// `user recover` fetches them from the one bank that the wallet names, and lists former banks that have more. A restored
// wallet may have used a bank that its backup does not know, so it asks every bank. Of a bank that it does not know, it
// counts only orders that it has named itself, because that bank could otherwise lure all users.
//
// Limit: A restored wallet does not find an order whose tokens are past their date, even if an outage of the ledger has
// kept them valid.

import type { Digest } from '../../../proto/crypto/hash.ts'
import type { MupibError } from '../../../proto/errors.ts'
import { FieldReader } from '../../../proto/field-reader.ts'
import { limits } from '../../../proto/limits.ts'
import { bankRequests } from '../../party/requests/bank.ts'
import { type CallLimits, silentMs } from '../../platform/http/client.ts'
import { toMupibError } from '../../platform/runtime/errors.ts'
import { Mutex } from '../../platform/runtime/mutex.ts'
import type { WalletContext } from '../context.ts'
import type { Counterparties } from '../counterparties.ts'
import type { WalletHome } from '../home.ts'
import { orderedAt } from '../order-names.ts'
import type { WalletState } from '../state.ts'
import { arrivedOf } from '../withdrawn.ts'

interface ListedOrder {
  readonly order: string
  readonly count: number
  /** What each token is worth; absent for the base value. */
  readonly value?: bigint
  readonly publication: number
  /**
   * The bank has lost its store and filled the order twice, so it lists these tokens under a name that it chose itself.
   */
  readonly isRecovered: boolean
}

/** An order of which the wallet lacks tokens, and which is not open in the wallet. */
interface MissingOrder extends ListedOrder {
  /** Number of its tokens that the wallet has received. */
  readonly arrived: number
  /** The wallet has finished an order of this name. */
  readonly wasFilled: boolean
}

/** How many tokens a former bank has issued that the wallet lacks, or why that bank has not answered. */
export type LeftAtBank = { readonly bank: string } & ({ readonly tokens: number } | { readonly problem: MupibError })

/** Reads the bank's list of orders. Throws `malformed`. */
function readOrders(reply: unknown): ListedOrder[] {
  const listed = new FieldReader(reply, "the bank's orders", 'malformed').array('orders', Number.MAX_SAFE_INTEGER)
  return listed.map(value => {
    const fields = new FieldReader(value, 'an order', 'malformed')
    return {
      order: fields.hex('order', 16),
      count: fields.integer('count', 1, limits.publicationTokens),
      ...(fields.has('value') && { value: fields.amount('value', limits.amount) }),
      publication: fields.integer('publication', 0, Number.MAX_SAFE_INTEGER),
      isRecovered: fields.boolean('recovered', false),
    }
  })
}

export class MissingOrders {
  readonly #home: WalletHome
  readonly #state: WalletState
  readonly #parties: Counterparties
  readonly #reopening = new Mutex()

  constructor({ home, state, parties }: WalletContext) {
    this.#home = home
    this.#state = state
    this.#parties = parties
  }

  /**
   * Opens every order that the bank lists and whose tokens the wallet lacks. The store counts as an old copy if the
   * wallet itself named such an order after its last restore, or if the bank has recovered it. Orders that somebody
   * else placed are opened only in a restored wallet; otherwise their tokens are counted, and that number is returned.
   * Throws what asking the bank throws.
   */
  reopen(): Promise<number> {
    return this.#reopening.run(() => this.#reopenAll())
  }

  async #reopenAll(): Promise<number> {
    const state = this.#state
    const { own, seed } = this.#home
    const { bank } = own
    const { tokenValue } = this.#home.members.named('bank', bank)
    const reopen = ({ order, count, value = tokenValue }: ListedOrder, time: number): Promise<void> => {
      const heading = { kind: 'withdrawal', number: state.nextNumber(), time, bank } as const
      return state.record({ ...heading, order, count, ...(value !== tokenValue && { value }), publication: undefined })
    }
    let unordered = 0
    for await (const missing of this.#missingAt(bank)) {
      const { order, count, isRecovered, arrived, wasFilled } = missing
      const namedAt = orderedAt(order, seed) ?? 0
      // Only some of the tokens have arrived, because a thief of the bank's key has withheld the rest.
      if (arrived > 0) {
        if (namedAt > 0 || state.restoration) await reopen(missing, Date.now())
        else unordered += count - arrived
        continue
      }
      // Anybody who saw an order can send it again after the bank has refused or forgotten it. Such a replay does not
      // show that the store is old.
      const isReplayed = namedAt > 0 && (wasFilled || state.store.wasRefused(order))
      // The name of a recovered order does not tell when it was placed, so it counts as placed after the restore.
      const isNewer = isRecovered || namedAt > (state.restoration?.restoredAt ?? 0)
      if (isNewer && !isReplayed && !wasFilled) await state.treatAsRestored(Date.now())
      const time = isReplayed ? namedAt : state.restoration?.restoredAt
      if (time === undefined) unordered += count
      else await reopen(missing, time)
    }
    return unordered
  }

  /**
   * Asks the wallet's former banks how many of their tokens it lacks. Their answers change nothing in the wallet (U8).
   */
  async leftAtFormerBanks(): Promise<LeftAtBank[]> {
    const { members, own, seed } = this.#home
    // With one bank there is no former one. Stop here, because finding the issuers reads a row for every withdrawal.
    if (members.all('bank').length === 1) return []
    const names = new Set((await this.#issuers()).flatMap(issuer => members.bankOf(issuer)?.name ?? []))
    const asked = new Set([...names, ...(this.#state.restoration ? this.#parties.reachable('bank') : [])])
    const former = [...asked].filter(bank => bank !== own.bank && !members.hasEnded('bank', bank))
    const leftAt = async (bank: string): Promise<LeftAtBank[]> => {
      try {
        let tokens = 0
        for await (const { order, count, arrived } of this.#missingAt(bank, { limitMs: silentMs }))
          if (names.has(bank) || orderedAt(order, seed) !== undefined) tokens += count - arrived
        return tokens > 0 ? [{ bank, tokens }] : []
      } catch (error) {
        const problem = toMupibError(error)
        return problem.code === 'no_account' && !names.has(bank) ? [] : [{ bank, problem }]
      }
    }
    return (await Promise.all(former.map(leftAt))).flat()
  }

  /** Compares a bank's list of orders with the store. Throws what asking throws, and `malformed`. */
  async *#missingAt(bank: string, patience?: CallLimits): AsyncGenerator<MissingOrder> {
    const { store } = this.#state
    const orders = readOrders(await this.#parties.bank(bank, bankRequests.withdrawals(), patience))
    await store.loadGroups()
    // An unknown certificate counts as this bank's: a restored wallet may not have heard of the newer ones yet.
    const arrivedFrom = (issuers: readonly Digest[], { publication }: ListedOrder): number =>
      Math.max(
        0,
        ...issuers
          .filter(issuer => (this.#home.members.bankOf(issuer)?.name ?? bank) === bank)
          .map(issuer => arrivedOf(store.group(issuer, publication))),
      )
    // If every order has arrived, the wallet need not read its whole journal.
    const before = await this.#issuers()
    if (orders.every(listed => arrivedFrom(before, listed) >= listed.count)) return
    const known = new Map<string, (number | undefined)[]>()
    for await (const entry of store.newest(Number.POSITIVE_INFINITY))
      if (entry.kind === 'withdrawal') known.set(entry.order, [...(known.get(entry.order) ?? []), entry.publication])
    const issuers = await this.#issuers()
    for (const listed of orders) {
      const { order, count, publication } = listed
      // Count tokens by their publication, because a backup holds tokens without the orders that brought them.
      const arrived = arrivedFrom(issuers, listed)
      const filled = known.get(order)
      if (arrived >= count || filled?.includes(undefined)) continue
      if (arrived === 0 && filled?.some(by => by === publication || publication === 0)) continue
      yield { ...listed, arrived, wasFilled: filled !== undefined }
    }
  }

  /** Returns the certificates under which the wallet has received tokens. */
  async #issuers(): Promise<Digest[]> {
    return [...new Set((await this.#state.store.groups()).map(({ group }) => group.bank))]
  }
}
