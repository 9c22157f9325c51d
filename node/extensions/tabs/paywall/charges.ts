// What the handler of one call with the price `upTo` has charged. tab-call.ts decides from this what the call costs.
import { MupibError } from '../../../../proto/errors.ts'
import type { Currency } from '../../../../proto/money.ts'
import { parseCharge } from '../../../../proto/tabs/price.ts'
import type { CallInfo, Price } from '../../paywall/seller/types.ts'
import type { Side } from '../seller/tab.ts'

/** What `charge` does for a call whose price is not `upTo`. */
export function refuseCharge(): never {
  throw new MupibError('usage', 'only a route with the price { upTo } can charge', { hint: "{ upTo: '0.05EUR' }" })
}

/** The property under which a call's `payment` has its charges. */
export const chargesKey = Symbol('charges')

/** Returns the charges of a call; undefined unless its price is `upTo`. */
export const chargesOf = (payment: CallInfo | undefined): Charges | undefined =>
  (payment as { [chargesKey]?: Charges } | undefined)?.[chargesKey]

export class Charges {
  /** In micros; undefined until the first charge. */
  sum: bigint | undefined
  /** True until the first charge. The proxy also sets it while it waits for a trailer that the upstream has announced. */
  isDue = true
  /** Who has ended the call early, if anybody has. */
  endedBy: Side | undefined
  /** The handler will charge no more, so a call that has ended early need not wait for it. */
  isComplete = false
  /** The call's cost is decided, and further charges change nothing. */
  isFinal = false
  /** Called when a call that has ended early can wait no longer. A charge that this adds still counts. */
  onLastChance: (() => void) | undefined
  /** Called once the cost is decided. */
  onFinal: (() => void) | undefined
  readonly #currency: Currency | undefined
  readonly #onChange: () => void

  constructor(currency: Currency | undefined, onChange: () => void) {
    this.#currency = currency
    this.#onChange = onChange
  }

  /** Throws `bad_input`. */
  add(price: Price, count: unknown = 1): void {
    this.sum = (this.sum ?? 0n) + parseCharge(String(price), count, this.#currency)
    this.isDue = false
    this.#onChange()
  }

  complete(): void {
    this.isComplete = true
    this.#onChange()
  }

  finalize(): void {
    this.isFinal = true
    this.onFinal?.()
  }
}
