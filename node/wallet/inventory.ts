// Which tokens a wallet holds, and their states, without their signatures. The tokens of a withdrawal have consecutive
// indices and are spent in that order, so one run describes all that are left of it.
//
// Limit: A wallet's work grows with the withdrawals from which it still holds tokens, and with its open payments. It does
// not grow with the number of tokens in a withdrawal.

import { byAge, type OwnToken, type TokenChange, type TokenId, type TokenState } from './rules.ts'

/** So many tokens of a group from `index` on, which are all in one state. */
export interface Run<State = TokenState> extends TokenId {
  readonly count: number
  readonly state: State
}

/** A run to store, or one to delete if it has no state. It replaces the stored run that has the same end. */
export type RunChange = Run<TokenState | undefined>

/** Returns the first index after a run. */
export const endOf = ({ index, count }: RunChange): number => index + count

export const countOf = (runs: readonly Run[]): number => runs.reduce((sum, { count }) => sum + count, 0)

/** Returns each token of these runs. */
export const placesIn = (runs: readonly Run[]): Omit<OwnToken, 'signature'>[] =>
  runs.flatMap(({ group, index, count, state }) =>
    Array.from({ length: count }, (_, at) => ({ group, index: index + at, state })),
  )

/** Returns the runs of so many of the oldest tokens, sorted. */
export function oldestOf(runs: readonly Run[], count: number): Run[] {
  const oldest: Run[] = []
  let left = count
  for (const run of count > 0 ? runs.toSorted(byAge) : []) {
    oldest.push({ ...run, count: Math.min(run.count, left) })
    left -= run.count
    if (left <= 0) break
  }
  return oldest
}

const groupName = ({ group }: TokenId): string => `${group.bank}-${group.publication}`

const ownerOf = (state: TokenState | undefined): string | undefined => (state && 'to' in state ? state.to : undefined)

/** Returns whether `next` continues `run`. */
const continues = (run: RunChange, next: RunChange): boolean =>
  endOf(run) === next.index &&
  run.group.publication === next.group.publication &&
  run.group.bank === next.group.bank &&
  run.state?.kind === next.state?.kind &&
  ownerOf(run.state) === ownerOf(next.state)

/** Makes one run of each series in which every run continues the one before it. */
function joined<T extends RunChange>(runs: readonly T[]): T[] {
  const all: T[] = []
  for (const run of runs) {
    const last = all.at(-1)
    if (last && continues(last, run)) all[all.length - 1] = { ...last, count: last.count + run.count }
    else all.push(run)
  }
  return all
}

/** Returns the runs of changed tokens. They are fewest if the tokens of each group come in order. */
export const runsOf = (changes: readonly TokenChange[]): RunChange[] =>
  joined(changes.map(({ token: { group, index }, state }) => ({ group, index, count: 1, state })))

export class Inventory {
  /** The runs of each group, sorted by index. None continues another, and the store has one row for each. */
  readonly #groups = new Map<string, Run[]>()

  constructor(runs: readonly RunChange[] = []) {
    for (const run of runs) {
      // Most withdrawals have one run, and a command should not pay for splicing each.
      const name = groupName(run)
      if (run.state && !this.#groups.has(name)) this.#groups.set(name, [run as Run])
      else this.set(run)
    }
  }

  get runs(): Run[] {
    const all: Run[] = []
    for (const runs of this.#groups.values()) for (const run of runs) all.push(run)
    return all
  }

  /** The number of tokens. */
  get size(): number {
    return countOf(this.runs)
  }

  /** Returns undefined if the wallet does not hold the token. */
  stateOf(token: TokenId): TokenState | undefined {
    const run = this.#groups.get(groupName(token))?.findLast(({ index }) => index <= token.index)
    return run && token.index < endOf(run) ? run.state : undefined
  }

  has(token: TokenId): boolean {
    return this.stateOf(token) !== undefined
  }

  /** Gives these tokens a state, or removes them. Returns what the store has to change, in this order. */
  set(change: RunChange): RunChange[] {
    const name = groupName(change)
    const runs = this.#groups.get(name) ?? []
    const { index, state } = change
    const end = endOf(change)
    const from = runs.findLastIndex(run => endOf(run) <= index && !continues(run, change)) + 1
    const to = runs.findLastIndex(run => run.index < end || continues(change, run)) + 1
    const old = runs.slice(from, to)
    const [first, last] = [old[0], old.at(-1)]
    const parts = joined([
      ...(first && first.index < index ? [{ ...first, count: index - first.index }] : []),
      ...(state ? [{ group: (runs[0] ?? change).group, index, count: change.count, state }] : []),
      ...(last && endOf(last) > end ? [{ ...last, index: end, count: endOf(last) - end }] : []),
    ])
    runs.splice(from, to - from, ...parts)
    if (runs.length > 0) this.#groups.set(name, runs)
    else this.#groups.delete(name)
    const gone = old.filter(run => !parts.some(part => endOf(part) === endOf(run)))
    return [...gone.map(run => ({ ...run, state: undefined })), ...parts]
  }
}
