// A user who makes purchases. Subclasses decide what it pays with: a real wallet, or a purse that signs anything. It
// waits only for timers and services, so it also runs in virtual time.
import { setMaxListeners } from 'node:events'
import { basename, dirname } from 'node:path'
import type { Withdrawal } from '../../node/wallet/entries.ts'
import type { WalletHome } from '../../node/wallet/home.ts'
import { toHex } from '../../proto/bytes.ts'
import type { Digest } from '../../proto/crypto/hash.ts'
import { MupibError } from '../../proto/errors.ts'
import { limits } from '../../proto/limits.ts'
import { serialText } from '../../proto/payment/serial.ts'
import type { LooseToken } from '../../proto/token.ts'
import type { OwnCheat } from '../paper/cheat.ts'
import type { Purchase } from './trace/trace.ts'

/** The outcome of a purchase. */
export interface Outcome {
  /** The purchase as it was made, which can be more honest than planned. */
  readonly purchase: Purchase
  /** The tokens in the payment or, if none was signed, the price in base values. */
  readonly tokens: number
  /** Undefined if nothing was signed. */
  readonly payment: Digest | undefined
  /** `unsent`: nothing was signed. `unknown`: no final answer came before the shopper closed. */
  readonly result: 'delivered' | 'declined' | 'unsent' | 'unknown'
  /** Why it was declined or not sent. */
  readonly reason: string | undefined
  /** The message of the error for which it was not sent. */
  readonly error?: string
  /** Whether the auditor held it until the ledger had decided its token block. */
  readonly waited: boolean
  /** Milliseconds from the user's call to the final answer; 0 if nothing was signed. */
  readonly latencyMs: number
  /** Milliseconds from when it was due to that call: it may wait for earlier payments, or for tokens. */
  readonly lateMs: number
}

/**
 * Returns the milliseconds from a purchase's scheduled time to its answer. A stall thus counts against every purchase
 * that it delays.
 */
export const sinceDueMs = ({
  lateMs = 0,
  latencyMs,
}: {
  readonly lateMs?: number
  readonly latencyMs: number
}): number => lateMs + latencyMs

/** The outcome of a payment. */
export type Payment = Omit<Outcome, 'purchase' | 'lateMs'> & Partial<Pick<Outcome, 'purchase'>>

export interface ShopperOptions {
  /** How many tokens to order when fewer than a third of this many are left. By default the user orders none. */
  readonly order?: number
  /** True asks the bank for tokens of several values. All counts of tokens here then mean base values. */
  readonly denominations?: boolean
  /** How long after signing a payment may still be presented. */
  readonly deadlineMs: number
  /** Chooses how a user without a wallet pays, whatever its purchases plan. */
  readonly cheat?: OwnCheat | undefined
}

export type OpenOrder = Pick<Withdrawal, 'order' | 'count' | 'value'>

/** What became of tokens, by their serials. */
export interface TokensGone {
  /** Whether the ledger has consumed the token. */
  readonly isConsumed: (serial: string) => boolean
  /** Whether the token has expired, so that the bank keeps its value. */
  readonly isExpired: (serial: string) => boolean
}

/** Why the outcome of a payment is unknown although its auditor has approved it. */
export const noReceipt = 'no_receipt'

/** Why the outcome of a payment is unknown to a wallet that was restored from an earlier backup. */
export const notInBackup = 'not_in_backup'

/** Pause between two queries about an open payment, in milliseconds. */
export const againMs = 500
/** How long after a payment's deadline to wait for a final answer, in milliseconds. */
export const lastWordMs = 20_000

/** Rethrows bugs. Returns any other error, which may be transient. */
export function unlessBug(error: unknown): MupibError {
  if (error instanceof MupibError && error.code !== 'bug') return error
  throw error
}

/** Returns why a vendor refused a payment, or undefined for any other failure. */
export const refusalIn = (error: MupibError): string | undefined =>
  error.code === 'refused' ? `vendor: ${String(error.fields.reason ?? error.code)}` : undefined

/** Returns a token's serial as checkers write it. */
export const serialOf = ({ members }: WalletHome, { group, index }: Pick<LooseToken, 'group' | 'index'>): string =>
  serialText(members, group.bank, group.publication, index)

/** Returns how many tokens a price takes. Throws `bad_input` if it is not a multiple of a token's value. */
export function tokensFor({ price, item }: Purchase, tokenValue: bigint): number {
  if (price % tokenValue !== 0n)
    throw new MupibError('bad_input', `the price ${price} of ${item} is no multiple of ${tokenValue}`, {
      hint: `a token of this bank is worth ${tokenValue}`,
    })
  return Number(price / tokenValue)
}

export abstract class Shopper {
  readonly home: WalletHome
  /** Public key in hex. */
  readonly key: string
  protected readonly options: ShopperOptions
  protected readonly leaving = new AbortController()
  #ordering: Promise<void> | undefined

  constructor(home: WalletHome, options: ShopperOptions) {
    this.home = home
    this.key = toHex(home.key.publicKey)
    this.options = options
    // every wait and every call adds a listener
    setMaxListeners(0, this.leaving.signal)
  }

  /** The name of the wallet's folder. A user that gets a new key has a second folder. */
  get name(): string {
    return basename(dirname(this.home.store))
  }

  /** In minor units. */
  protected get baseValue(): bigint {
    return this.home.members.named('bank', this.home.own.bank).tokenValue
  }

  /** Orders whose tokens it has not got. The bank may have filled them. */
  abstract readonly openOrders: readonly OpenOrder[]
  /** How many tokens it can spend now. */
  protected abstract readonly free: number
  /** Withdraws tokens, at most as many as one publication holds unless they are a mix. */
  protected abstract order(count: number, until: number): Promise<void>
  protected abstract pay(purchase: Purchase, tokens: number): Promise<Payment>
  /** Returns a token to the bank. Resolves when that is decided or the shopper closes. */
  abstract giveBack(): Promise<void>
  /**
   * Counts the tokens that are neither consumed nor expired: those free to spend, and those in open payments or
   * returns.
   */
  abstract held(gone: TokensGone): { readonly free: number; readonly pledged: number }

  /** Withdraws tokens. Repeats an unanswered order until the given time (ms since 1970): the bank may have filled it. */
  async withdraw(count: number, until = 0): Promise<void> {
    const most = this.options.denominations ? count : limits.publicationTokens
    for (let left = count; left > 0; left -= most) await this.order(Math.min(left, most), until)
  }

  /** Makes a purchase and waits for the final answer. `dueAt` is a time of performance.now(). */
  async buy(purchase: Purchase, dueAt = performance.now()): Promise<Outcome> {
    const tokens = this.#tokensFor(purchase)
    await this.#stock(tokens)
    const lateMs = Math.max(0, performance.now() - dueAt)
    try {
      return { purchase, lateMs, ...(await this.pay(purchase, tokens)) }
    } catch (error) {
      const { code, message } = unlessBug(error)
      return { ...this.leaveOut(purchase, code), error: message }
    }
  }

  /** Returns the outcome of a purchase that was not made. */
  leaveOut(purchase: Purchase, reason = 'busy'): Outcome {
    const tokens = this.#tokensFor(purchase)
    return { purchase, tokens, payment: undefined, result: 'unsent', reason, waited: false, latencyMs: 0, lateMs: 0 }
  }

  #tokensFor(purchase: Purchase): number {
    return tokensFor(purchase, this.baseValue)
  }

  /** Orders tokens before they run out, and waits for them only if they are needed now. */
  async #stock(needed: number): Promise<void> {
    const { order } = this.options
    const { free } = this
    if (order === undefined || free >= Math.max(needed, order / 3)) return
    // a failed order is repeated at the next purchase
    this.#ordering ??= this.withdraw(Math.max(order, needed), Date.now() + lastWordMs)
      .catch((error: unknown) => void unlessBug(error))
      .finally(() => {
        this.#ordering = undefined
      })
    if (free < needed) await this.#ordering
  }

  /** Stops all waits, also later ones: open payments become `unknown`. */
  stopWaiting(): void {
    this.leaving.abort()
  }

  async close(): Promise<void> {
    this.stopWaiting()
  }
}
