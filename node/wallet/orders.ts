// A wallet's orders of tokens: stored before they are sent, and repeated until their bank has filled or refused them.

import type { Digest } from '../../proto/crypto/hash.ts'
import { type ErrorCode, MupibError } from '../../proto/errors.ts'
import { FieldReader } from '../../proto/field-reader.ts'
import { limits } from '../../proto/limits.ts'
import { type CallLimits, silentMs } from '../common/http/client.ts'
import type { MemberNews } from '../common/party/members/member-news.ts'
import { toMupibError } from '../common/runtime/errors.ts'
import { Mutex } from '../common/runtime/mutex.ts'
import type { Counterparties } from './counterparties.ts'
import type { Withdrawal } from './entries.ts'
import { orderedAt, orderName } from './order-names.ts'
import type { WalletState } from './state.ts'
import type { WalletContext, WalletHome } from './wallet.ts'
import { arrivalOf, arrivedOf, checkWithdrawn } from './withdrawn.ts'

/** Errors with which a bank refuses an order for good. It also does so by saying that it has refunded one. */
const orderRefusals: ReadonlySet<ErrorCode> = new Set<ErrorCode>([
  'insufficient_funds',
  'blocked',
  'too_large',
  'bad_input',
])

interface ListedOrder {
  readonly order: string
  readonly count: number
  readonly publication: number
  /** The bank has lost its store and filled the order twice, so it lists these tokens under a name of its own. */
  readonly isRecovered: boolean
}

/** An order that is not open in the wallet, although it lacks tokens of it. */
interface MissingOrder extends ListedOrder {
  /** Number of its tokens that the wallet has received. */
  readonly arrived: number
  /** The wallet has finished an order of this name. */
  readonly wasFilled: boolean
}

/** What a former bank says that it has issued and the wallet lacks, or why it has not answered. */
export type LeftAtBank = { readonly bank: string } & ({ readonly tokens: number } | { readonly problem: MupibError })

/** Reads the bank's list of orders. Throws `malformed`. */
function readOrders(reply: unknown): ListedOrder[] {
  const listed = new FieldReader(reply, "the bank's orders", 'malformed').array('orders', Number.MAX_SAFE_INTEGER)
  return listed.map(value => {
    const fields = new FieldReader(value, 'an order', 'malformed')
    return {
      order: fields.hex('order', 16),
      count: fields.integer('count', 1, limits.publicationTokens),
      publication: fields.integer('publication', 0, Number.MAX_SAFE_INTEGER),
      isRecovered: fields.boolean('recovered', false),
    }
  })
}

export class Orders {
  readonly #home: WalletHome
  readonly #book: WalletState
  readonly #parties: Counterparties
  readonly #news: MemberNews
  /** Withdrawals are stored one after the other, so that each is compared with all before it. */
  readonly #receiving = new Mutex()
  readonly #finding = new Mutex()

  constructor({ home, book, parties, news }: WalletContext) {
    this.#home = home
    this.#book = book
    this.#parties = parties
    this.#news = news
  }

  /** Stores a new order for the wallet's present bank. */
  async begin(count: number): Promise<Withdrawal> {
    const { own, seed } = this.#home
    const time = Date.now()
    const heading = { kind: 'withdrawal', number: this.#book.nextNumber(), time, bank: own.bank } as const
    const entry = { ...heading, order: orderName(time, seed), count, publication: undefined }
    await this.#book.note(entry)
    return entry
  }

  /** Sends an order and receives its tokens. Throws why that failed; the order stays open unless that is for good. */
  async take(entry: Withdrawal, isNew = false): Promise<Withdrawal> {
    const [home, book] = [this.#home, this.#book]
    const { order, count } = entry
    const bank = book.bankOf(entry)
    if (!isNew && home.members.hasEnded('bank', bank)) {
      await book.drop(entry)
      throw new MupibError('certificate_dead', `${bank} was removed, and fills no order any more`)
    }
    let isUnsent = isNew
    try {
      // not for each repeat: a bank that stalls would hold up every one of them
      await this.#news.refresh(isNew ? { role: 'bank', name: bank } : undefined)
      home.members.current('bank', bank, Date.now())
      isUnsent = false
      const reply = await this.#parties.bank<Record<string, unknown>>(bank, 'POST', '/withdrawals', { order, count })
      const withdrawn = await this.#news.read(() => checkWithdrawn(reply, home, count, bank))
      const { publication, publishedAt } = withdrawn
      const done = { ...entry, publication }
      await this.#receiving.run(() => {
        // a bank can answer a new order with the tokens of an old one
        const as = book.surenessOf(Math.min(entry.time, publishedAt))
        const { tokens, kept } = arrivalOf(withdrawn, book)
        return book.note(done, { type: 'receive', tokens, as }, [book.store.putGroup(kept)])
      })
      return done
    } catch (error) {
      const { code, fields } = toMupibError(error)
      // a bank that has lost the account may have filled an earlier attempt, and charges for it once that is opened again
      const isRefused = orderRefusals.has(code) || (isNew && code === 'no_account')
      // A thief has listed it wrongly, or passed its tokens on for another order. `find` brings back whatever is missing.
      const isMisstated = !isNew && (fields.repeated === true || (code === 'conflict' && fields.field === 'count'))
      if (isUnsent || isRefused || isMisstated || fields.refunded === true) await book.drop(entry)
      throw error
    }
  }

  /**
   * Stores orders that the wallet's bank knows and the wallet does not, as open ones. One that the wallet named itself
   * since its last restore shows that the store is an old copy, and so may a recovered one. Returns the number of tokens
   * that it leaves alone because somebody else has ordered them; a restored wallet takes all. Throws what asking throws.
   */
  find(): Promise<number> {
    return this.#finding.run(() => this.#find())
  }

  async #find(): Promise<number> {
    const book = this.#book
    const { own, seed } = this.#home
    const { bank } = own
    const reopen = (order: string, count: number, time: number): Promise<void> =>
      book.note({ kind: 'withdrawal', number: book.nextNumber(), time, bank, order, count, publication: undefined })
    let unordered = 0
    for await (const { order, count, isRecovered, arrived, wasFilled } of this.#missingAt(bank)) {
      const namedAt = orderedAt(order, seed) ?? 0
      // a thief has passed on only a part
      if (arrived > 0) {
        if (namedAt > 0 || book.restoration) await reopen(order, count, Date.now())
        else unordered += count - arrived
        continue
      }
      // whoever saw an order that the bank has refused or forgotten can send it again, so that one says nothing about the store
      const isReplayed = namedAt > 0 && (wasFilled || book.store.wasRefused(order))
      // the name of a recovered order no longer tells when it was made
      const isNewer = isRecovered || namedAt > (book.restoration?.restoredAt ?? 0)
      if (isNewer && !isReplayed && !wasFilled) await book.doubt(Date.now())
      const time = isReplayed ? namedAt : book.restoration?.restoredAt
      if (time === undefined) unordered += count
      else await reopen(order, count, time)
    }
    return unordered
  }

  /** Asks the other banks that have issued tokens to this wallet for any that it lacks. Their word changes nothing here (U8). */
  async leftAtFormerBanks(): Promise<LeftAtBank[]> {
    const { members, own } = this.#home
    // finding the issuers reads a row for every withdrawal
    if (members.all('bank').length === 1) return []
    const names = new Set((await this.#issuers()).flatMap(issuer => members.bankOf(issuer)?.name ?? []))
    const former = [...names].filter(bank => bank !== own.bank && !members.hasEnded('bank', bank))
    const leftAt = async (bank: string): Promise<LeftAtBank[]> => {
      try {
        let tokens = 0
        for await (const { count, arrived } of this.#missingAt(bank, { limitMs: silentMs })) tokens += count - arrived
        return tokens > 0 ? [{ bank, tokens }] : []
      } catch (error) {
        return [{ bank, problem: toMupibError(error) }]
      }
    }
    return (await Promise.all(former.map(leftAt))).flat()
  }

  /** Compares a bank's list of orders with the store. Throws what asking throws, and `malformed`. */
  async *#missingAt(bank: string, patience?: CallLimits): AsyncGenerator<MissingOrder> {
    const { store } = this.#book
    const orders = readOrders(await this.#parties.bank(bank, 'GET', '/withdrawals', undefined, patience))
    const known = new Map<string, (number | undefined)[]>()
    for await (const entry of store.newest(Number.POSITIVE_INFINITY))
      if (entry.kind === 'withdrawal') known.set(entry.order, [...(known.get(entry.order) ?? []), entry.publication])
    // a restored wallet may have tokens under a certificate of which it has not heard yet
    const issuers = (await this.#issuers()).filter(issuer => (this.#home.members.bankOf(issuer)?.name ?? bank) === bank)
    for (const listed of orders) {
      const { order, count, publication } = listed
      // a backup has tokens without the orders that brought them
      const arrived = Math.max(0, ...issuers.map(issuer => arrivedOf(store.group(issuer, publication))))
      const filled = known.get(order)
      if (arrived >= count || filled?.includes(undefined)) continue
      if (arrived === 0 && filled?.some(by => by === publication || publication === 0)) continue
      yield { ...listed, arrived, wasFilled: filled !== undefined }
    }
  }

  /** Returns the certificates under which the wallet has received tokens. */
  async #issuers(): Promise<Digest[]> {
    return [...new Set((await this.#book.store.groups()).map(({ group }) => group.bank))]
  }
}
