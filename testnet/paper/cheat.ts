// A cheat in a file of the user's own, for simulations and experiments alike: what it sees, and what it may choose.
import { inspect } from 'node:util'
import { blaming, madeBy, type OwnCode, type OwnFile } from '../../cli/own-code/load.ts'
import { SeededRandom } from '../shared/random.ts'

/**
 * How a user pays. `double-spend` reuses as many tokens as it can. `altered` and `forged` make one token invalid.
 * @example
 * const behaviour: CheatBehaviour = 'double-spend'
 */
export type CheatBehaviour = 'honest' | 'double-spend' | 'altered' | 'forged'

/**
 * What a user knows just before a purchase.
 * @example
 * const isTrusted = ({ blockSize, w0 }: CheatView) => blockSize > w0 / 2
 */
export interface CheatView {
  /** W and γ, as the auditor last told them. */
  readonly blockSize: number
  readonly gamma: number
  readonly w0: number
  /** The price, in tokens. */
  readonly tokens: number
  /** How many of them the first paper's cheater would spend again, drawn with q. */
  readonly doubleSpends: number
  /** The user's purchases that have their answer, oldest first, each with the behaviour that it really had. */
  readonly outcomes: readonly {
    readonly behaviour: CheatBehaviour
    readonly tokens: number
    readonly isDelivered: boolean
    readonly waited: boolean
  }[]
  /** Returns a number from 0 up to 1, which follows from the seed. */
  readonly random: () => number
}

/**
 * The default export of a cheat's file. It is called once for each user, with the file's settings, and returns the
 * function that chooses how to pay for each purchase.
 * @example
 * const rare: Cheat = () => ({ random }) => (random() < 0.1 ? { doubleSpends: 1 } : 'honest')
 */
export type Cheat<Settings = object> = (
  settings: Settings,
) => (view: CheatView) => CheatBehaviour | { readonly doubleSpends: number }

interface Choice {
  readonly behaviour: CheatBehaviour
  readonly doubleSpends: number
}

/** One user's cheat. Its constructor and `choose` throw `bad_input` if the file's code fails. */
export class OwnCheat {
  readonly outcomes: CheatView['outcomes'][number][] = []
  readonly w0: number
  readonly #file: string
  readonly #choose: ReturnType<Cheat>
  readonly #random: SeededRandom

  /** `seed` is that of the user's purchases. The cheat draws other numbers, so that its draws change no purchase. */
  constructor({ file, ...settings }: OwnFile, code: OwnCode, w0: number, seed: number) {
    this.w0 = w0
    this.#file = file
    this.#choose = blaming('cheat', file, () => madeBy(code[file]!, settings))
    this.#random = new SeededRandom(~seed)
  }

  choose(known: Omit<CheatView, 'w0' | 'outcomes' | 'random'>): Choice {
    return blaming('cheat', this.#file, () => {
      const chosen = this.#choose({
        ...known,
        w0: this.w0,
        outcomes: this.outcomes,
        random: () => this.#random.fraction(),
      })
      if (chosen === 'honest' || chosen === 'altered' || chosen === 'forged')
        return { behaviour: chosen, doubleSpends: 0 }
      const doubleSpends = chosen === 'double-spend' ? known.tokens : chosen?.doubleSpends
      if (Number.isInteger(doubleSpends) && doubleSpends >= 0 && doubleSpends <= known.tokens)
        return { behaviour: doubleSpends > 0 ? 'double-spend' : 'honest', doubleSpends }
      const allowed = `'honest', 'double-spend', 'altered', 'forged' or { doubleSpends: 0 to ${known.tokens} }`
      throw new Error(`it chose ${inspect(chosen)}, and may choose ${allowed}`)
    })
  }
}
