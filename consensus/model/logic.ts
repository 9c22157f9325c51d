// The words in which the model is written. Given values, they compute. Given SMT-LIB terms, they return a larger term. So
// the solver, the counterexamples and the simulations all read the same rules.
export type Bool = boolean | string
/** A view or a block. */
export type Num = number | string
/** A set of views or blocks. */
export type NumSet = (member: Num) => Bool

const joined =
  (word: string, neutral: boolean) =>
  (...terms: Bool[]): Bool => {
    if (terms.includes(!neutral)) return !neutral
    const open = terms.filter(term => term !== neutral)
    return open.length > 1 ? `(${word} ${open.join(' ')})` : (open[0] ?? neutral)
  }

const compared =
  (word: string, compute: (a: number, b: number) => boolean) =>
  (a: Num, b: Num): Bool =>
    typeof a === 'number' && typeof b === 'number' ? compute(a, b) : `(${word} ${a} ${b})`

export const and = joined('and', true)
export const or = joined('or', false)
export const not = (a: Bool): Bool => (typeof a === 'boolean' ? !a : `(not ${a})`)
/** The first implies all others. */
export const implies = (a: Bool, ...b: Bool[]): Bool => or(not(a), and(...b))
export const eq = compared('=', (a, b) => a === b)
export const lt = compared('<', (a, b) => a < b)
export const le = compared('<=', (a, b) => a <= b)
export const next = (a: Num): Num => (typeof a === 'number' ? a + 1 : `(+ ${a} 1)`)
export const previous = (a: Num): Num => (typeof a === 'number' ? a - 1 : `(- ${a} 1)`)
export const either = (condition: Bool, a: Num, b: Num): Num =>
  typeof condition === 'string' ? `(ite ${condition} ${a} ${b})` : condition ? a : b
export const max = (a: Num, b: Num): Num => either(lt(a, b), b, a)

export function atLeast(count: number, terms: readonly Bool[]): Bool {
  const open = terms.filter(term => typeof term === 'string')
  const lacking = count - terms.filter(term => term === true).length
  if (lacking <= 0 || lacking > open.length) return lacking <= 0
  return `((_ at-least ${lacking}) ${open.join(' ')})`
}
