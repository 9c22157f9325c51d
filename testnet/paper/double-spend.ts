// Chooses the tokens that a double spend reuses, in simulations and replays alike. The candidates are tokens first
// spent in a delivered payment. The newest are taken first, and none twice in one payment.

/** Returns how many of a payment's `tokens` are reused, if `wanted` are asked for and there are `spent` candidates. */
export const spentAgainCount = (spent: number, wanted: number, tokens: number): number =>
  Math.min(spent, wanted, tokens)

/** Returns the tokens to reuse. `spent` lists the candidates, oldest first. */
export function tokensSpentAgain<T>(spent: readonly T[], wanted: number, tokens: number): readonly T[] {
  return spent.slice(spent.length - spentAgainCount(spent.length, wanted, tokens))
}
