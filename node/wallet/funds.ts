// Gets a wallet the tokens that a payment needs: makes change at the bank (U13), and tops up from the account if the user
// allows that. mix.ts decides which tokens.

import { type ErrorCode, MupibError } from '../../proto/errors.ts'
import { FieldReader } from '../../proto/field-reader.ts'
import { limits } from '../../proto/limits.ts'
import { formatAmount } from '../../proto/money.ts'
import { denominationsOf } from '../../proto/payment/denominations.ts'
import { currencyOf } from '../party/currency.ts'
import { bankRequests } from '../party/requests/bank.ts'
import { toMupibError } from '../platform/runtime/errors.ts'
import { Mutex } from '../platform/runtime/mutex.ts'
import { atMost } from '../platform/runtime/timers.ts'
import { shortageOf } from './choice.ts'
import type { WalletContext, WalletRecoveryHooks } from './context.ts'
import { isShortReturn, type WalletEntry, type Withdrawal } from './entries.ts'
import type { Outcome } from './entry-runner.ts'
import type { Run } from './inventory.ts'
import { type Exchange, exchangeFor, fewestTokens, min, mixFor } from './mix.ts'
import type { Orders } from './orders.ts'
import { finishReturn, returnToBank, signReturn } from './returns.ts'
import { worthOf } from './rules.ts'
import { UnfitTokens } from './unfit-tokens.ts'

/** What a payment needs. Amounts in minor units. */
export interface Need {
  readonly price: bigint
  /** Milliseconds from the signature to the payment's deadline. */
  readonly deadlineMs: number
  /** What the wallet may withdraw if it holds too little; 0 for nothing. */
  readonly topUp: bigint
}

/** What the bank says now. Amounts in minor units. */
interface AtBank {
  /** The values that it issues, smallest first. */
  readonly values: readonly bigint[]
  readonly balance: bigint
}

/** The errors of a payment that other tokens would avoid. */
const shortages: readonly ErrorCode[] = ['insufficient_tokens', 'no_change', 'too_many']

/** A payment needs at most a top-up and then change. More rounds help only if other payments have taken its tokens. */
const roundsMax = 2

/** How long a payment that could do without change waits for the bank, and how long it goes by that answer or silence. */
const patienceMs = 3_000
const valuesKeptMs = 60_000

const isOfChange = (entry: WalletEntry): boolean =>
  entry.kind === 'return' ? entry.change !== undefined : entry.kind === 'withdrawal' && entry.isChange === true

export class Funds {
  readonly #context: WalletContext
  readonly #orders: Orders
  readonly #recovery: WalletRecoveryHooks
  readonly #unfit: UnfitTokens
  /** Payments that lack tokens take turns, so that one visit to the bank serves them all. Others do not wait. */
  readonly #refilling = new Mutex()
  /** The values that the bank issues, as `#canShorten` has last learnt them; undefined if the bank did not answer. */
  #issued: { readonly values: readonly bigint[] | undefined; readonly time: number } | undefined

  constructor(context: WalletContext, orders: Orders, recovery: WalletRecoveryHooks) {
    this.#context = context
    this.#orders = orders
    this.#recovery = recovery
    this.#unfit = new UnfitTokens(context, recovery)
  }

  /**
   * Calls `begin`, which signs a payment. If that lacks tokens, gets them and calls it again. Throws what `begin` throws,
   * `no_change`, and what a top-up throws.
   */
  async pay<T>(need: Need, begin: () => Promise<T>): Promise<T> {
    const { state } = this.#context
    if (state.hasHeldLarge) await this.#unfit.returnLate()
    const attempt = (): Promise<T | MupibError> =>
      this.payAsItIs(begin).catch(error => (shortages.includes(error?.code) ? error : Promise.reject(error)))
    const first = await attempt()
    if (!(first instanceof MupibError)) return first
    return this.#refilling.run(async () => {
      let result = await attempt()
      if (result instanceof MupibError && (await this.#finishEarlier(need))) result = await attempt()
      for (let rounds = 0; result instanceof MupibError; result = await attempt()) {
        if (rounds === roundsMax) throw result
        const { pledges } = state
        const isPartial = await this.#refill(need, result)
        rounds = isPartial || state.pledges > pledges ? 0 : rounds + 1
      }
      return result
    })
  }

  /** Like `pay`, but makes no change and no top-up. */
  payAsItIs<T>(begin: () => Promise<T>): Promise<T> {
    return this.#unfit.withoutUnsigned(begin)
  }

  /**
   * Finishes the change that a crash or a silent bank has left open, and before a top-up all open orders: the account
   * may have paid for them already. Returns whether there was anything.
   */
  async #finishEarlier({ topUp }: Need): Promise<boolean> {
    const { state, home } = this.#context
    const isWanted = (entry: WalletEntry): boolean => isOfChange(entry) || (topUp > 0n && entry.kind === 'withdrawal')
    const open = () => state.openEntries.filter(entry => isWanted(entry) && state.bankOf(entry) === home.own.bank)
    const returns = await this.#recovery.resume(open().filter(({ kind }) => kind === 'return'))
    const outcomes = [...returns, ...(await this.#send(open(), false))]
    const stuck = outcomes.find(({ entry, problem, isRefused }) => problem && (!isRefused || isOfChange(entry)))
    if (stuck) throw isOfChange(stuck.entry) ? noChange(stuck) : stuck.problem
    return outcomes.length > 0
  }

  /** Tops up or makes change. Returns whether more change has to follow. Throws the shortage if neither can help. */
  async #refill(need: Need, shortage: MupibError): Promise<boolean> {
    const { price, topUp } = need
    if (shortage.code === 'insufficient_tokens' && topUp === 0n) throw shortage
    const { tokensMax } = shortage.fields
    if (typeof tokensMax === 'number' && !(await this.#canShorten(price, tokensMax))) throw shortage
    const bank = await this.#askBank().catch(error => {
      if (shortage.code === 'insufficient_tokens' || /^account_/.test(error?.code)) throw error
      throw shortage.code === 'too_many' ? shortage : noChange({ problem: toMupibError(error) })
    })
    const { values } = bank
    if (price / values.at(-1)! > limits.paymentTokens) throw shortage
    const held = this.#spendable(need)
    if (worthOf(held) < price) {
      await this.#topUp(need, bank)
      return false
    }
    const exchange = exchangeFor(held, { values, price })
    if (exchange) await this.#exchange(exchange)
    return exchange?.isPartial === true
  }

  /**
   * Returns whether the bank has tokens with which so few pay a price. Otherwise each payment with a long header would
   * wait for the bank, and for change that does not help.
   */
  async #canShorten(price: bigint, tokensMax: number): Promise<boolean> {
    if (!this.#issued || Math.abs(Date.now() - this.#issued.time) > valuesKeptMs) {
      const bank = await atMost(patienceMs, this.#askBank()).catch(() => undefined)
      this.#issued = { values: bank?.values, time: Date.now() }
    }
    const { values } = this.#issued
    return values !== undefined && fewestTokens({ price, values }) <= tokensMax
  }

  #spendable({ deadlineMs }: Pick<Need, 'deadlineMs'>): Run[] {
    const deadline = Date.now() + deadlineMs
    return this.#context.state.runsIn('free').filter(({ group }) => group.payBy > deadline)
  }

  /** Throws what asking the bank throws, `malformed`, `account_closed` and `account_frozen`. */
  async #askBank(): Promise<AtBank> {
    const { home, parties, news } = this.#context
    // Learn of revocations first. Otherwise the thief of a revoked key could answer as the bank, and confirm a return.
    await news.refresh()
    const account = new FieldReader(
      await parties.bank(home.own.bank, bankRequests.account()),
      'the account',
      'malformed',
    )
    // The wallet must not return tokens for change then, because it could not withdraw their money again.
    for (const state of ['closed', 'frozen'] as const)
      if (account.has(state))
        throw new MupibError(`account_${state}`, `the account of ${home.name} is ${state}`, {
          hint: 'contact your bank',
        })
    const { tokenValue } = home.members.named('bank', home.own.bank)
    const valueMax = account.has('tokenValueMax') ? account.amount('tokenValueMax', limits.amount) : 0n
    const balance = account.text('balance')
    if (!/^-?\d{1,20}$/.test(balance)) account.fail('balance', 'an amount')
    return {
      values: valueMax > tokenValue ? denominationsOf(tokenValue, valueMax) : [tokenValue],
      balance: BigInt(balance),
    }
  }

  /** Withdraws what the user allows, or what the account has left, but at least what the payment lacks. */
  async #topUp(need: Need, bank: AtBank): Promise<void> {
    const { price, topUp } = need
    const { state } = this.#context
    const held = new Set(this.#spendable(need))
    const lacking = price - worthOf([...held])
    if (topUp === 0n)
      throw shortageOf(
        `the wallet lacks ${this.#shown(lacking)} for a price of ${this.#shown(price)}`,
        state.usable,
        Date.now() + need.deadlineMs,
      )
    // Tokens that are too old to pay would expire in a wallet that nobody looks after.
    const late = state.tokensOf(state.runsIn('free').filter(run => !held.has(run)))
    await returnToBank(this.#context, this.#recovery, late)
    const wasRefunded = await this.#unfit.finishUnsigned()
    const now = wasRefunded || late.length > 0 ? await this.#askBank() : bank
    const allowed = min(now.balance, topUp)
    await this.#withdraw(allowed > lacking ? allowed - (allowed % now.values[0]!) : lacking, now, need)
  }

  /** Withdraws a mix of tokens. Throws `bad_input`, `insufficient_funds`, `too_many`, and what an order throws. */
  async withdraw(amount: bigint): Promise<Withdrawal[]> {
    return this.#withdraw(amount, await this.#askBank(), { price: 0n, deadlineMs: 0, topUp: 0n })
  }

  async #withdraw(amount: bigint, { values, balance }: AtBank, need: Need): Promise<Withdrawal[]> {
    const base = this.#shown(values[0]!)
    if (amount <= 0n || amount % values[0]! !== 0n)
      throw new MupibError('bad_input', `${this.#shown(amount)} cannot be withdrawn in tokens worth ${base}`, {
        hint: `a multiple of ${base}, more than 0`,
        field: 'amount',
      })
    // The bank takes each order alone, so it would fill some of them and refuse the others.
    if (balance < amount)
      throw new MupibError(
        'insufficient_funds',
        `the account holds ${this.#shown(balance)}, not ${this.#shown(amount)}`,
      )
    const lots = mixFor(amount, this.#spendable(need), { values, price: need.price })
    if (lots.some(({ count }) => count > limits.publicationTokens))
      throw new MupibError(
        'too_many',
        `${this.#shown(amount)} takes more than ${limits.publicationTokens} tokens of this bank`,
        {
          hint: 'withdraw it in parts',
        },
      )
    const outcomes = await this.#send(await this.#orders.begin(lots), true)
    const failed = outcomes.find(({ problem }) => problem)
    if (failed) throw failed.problem
    return outcomes.map(({ entry }) => entry)
  }

  /** Sends the orders among these entries all at once. */
  #send(entries: readonly WalletEntry[], isNew: boolean): Promise<Outcome<Withdrawal>[]> {
    const orders = entries.filter(entry => entry.kind === 'withdrawal')
    return Promise.all(orders.map(order => this.#context.runner.run(order, () => this.#orders.send(order, isNew))))
  }

  /** The return is stored with the orders that follow it, so recovery can finish both. Throws `no_change`. */
  async #exchange({ returned, lots }: Exchange): Promise<void> {
    const { home, state, runner } = this.#context
    const entry = { ...signReturn(home, state.nextNumber(), state.tokensOf(returned), Date.now()), change: lots }
    await state.record(entry, { type: 'return', to: entry.digest, tokens: entry.payment.tokens })
    const outcome = await runner.run(entry, () => finishReturn(this.#context, this.#recovery, entry))
    if (outcome.problem) throw noChange(outcome)
    if (outcome.entry.digest !== entry.digest || isShortReturn(outcome.entry))
      throw new MupibError('no_change', 'the bank has not taken back all tokens that were to be changed', {
        hint: 'what it has refunded is in the account; mupib user recover checks the other tokens',
      })
    const failed = (await this.#send(state.openEntries.filter(isOfChange), false)).find(({ problem }) => problem)
    if (failed) throw noChange(failed)
  }

  #shown(amount: bigint): string {
    return formatAmount(amount, currencyOf(this.#context.home))
  }
}

/** Returns the error for change that has failed at this entry, or before anything was begun. */
function noChange({ entry, problem, isRefused }: Partial<Outcome>): MupibError {
  const hint = !entry
    ? 'nothing was begun; try again later'
    : isRefused
      ? 'the money of the returned tokens is in the account'
      : 'no money is lost: the next payment that needs it, or mupib user recover, finishes the change'
  return new MupibError('no_change', `the wallet needs change for this price, and got none: ${problem!.message}`, {
    hint,
    reason: problem!.code,
    cause: problem,
  })
}
