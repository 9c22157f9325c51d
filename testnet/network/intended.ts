// The intended state of every process, clock, disk and link: one pure function of the time and the active faults.
// A fault that holds a state neither does nor undoes anything. Whoever injects faults changes the set of active ones,
// and applies the difference between the states before and after.
import { groupBy } from '../../node/platform/runtime/lists.ts'
import type { LinkRule, LinkRules } from './fault-proxy/rules.ts'

/** What is wrong with a process, its clock and its disk. `{}` is a healthy one. */
export interface NodeState {
  readonly isDown?: boolean
  /** Means nothing while the process is down. */
  readonly isPaused?: boolean
  /** The share of the time in which the process runs. */
  readonly cpuShare?: number
  readonly heapMegabytes?: number
  readonly descriptors?: number
  /** Milliseconds that the clock is ahead, or behind if below 0. */
  readonly offsetMs?: number
  /** At 0.01, the clock gains 10 ms each second. */
  readonly driftRate?: number
  readonly isDiskFull?: boolean
  readonly isDiskFailing?: boolean
  /** The longest wait of a write, in milliseconds. */
  readonly diskWaitMs?: number
}

/** A fault that holds a state, as plain JSON. Its targets were fixed when it began. */
export interface ActiveFault {
  /** When it began, in milliseconds on the clock of `intendedAt`. */
  readonly sinceMs: number
  readonly nodes?: readonly string[]
  /** What it asks of each of `nodes`. */
  readonly state?: NodeState
  readonly links?: readonly LinkRule[]
}

export interface Intended {
  /** The processes that some fault names. All others are healthy. */
  readonly nodes: ReadonlyMap<string, NodeState>
  /** One rule for each direction that some fault names. All others are healthy. */
  readonly links: readonly LinkRule[]
}

type Merges<State> = { readonly [Key in keyof State]-?: (a: Required<State>[Key], b: Required<State>[Key]) => unknown }

const sum = (a: number, b: number): number => a + b
const either = (a: boolean, b: boolean): boolean => a || b

// Where faults meet, delays and the errors of clocks add up. Otherwise the more severe setting wins.
const ofNodes: Merges<NodeState> = {
  isDown: either,
  isPaused: either,
  cpuShare: Math.min,
  heapMegabytes: Math.min,
  descriptors: Math.min,
  offsetMs: sum,
  driftRate: sum,
  isDiskFull: either,
  isDiskFailing: either,
  diskWaitMs: Math.max,
}

const ofLinks: Merges<LinkRules> = {
  delayMs: sum,
  jitterMs: sum,
  bytesPerSecond: Math.min,
  lossRate: Math.max,
  cut: either,
  stalled: either,
  flap: (_, later) => later,
}

/** Leaves out settings that are 0 or false, and gives the others in the order of `merges`, so equal states have equal JSON. */
function merged<State extends object>(merges: Merges<State>, asked: readonly State[]): State {
  const entries = Object.entries(merges as Record<string, (a: unknown, b: unknown) => unknown>).map(([key, merge]) => {
    const values = asked.flatMap((state): unknown => state[key as keyof State] ?? [])
    return [key, values.length > 0 && values.reduce((a, b) => merge(a, b))]
  })
  return Object.fromEntries(entries.filter(([, value]) => value))
}

const directionOf = ({ from, to }: LinkRule): string => `${from} ${to}`

/** Returns what these faults, in the order of their beginnings, ask for at `atMs`. Only a drifting clock depends on the time. */
export function intendedAt(atMs: number, faults: readonly ActiveFault[]): Intended {
  const asked = faults.flatMap(({ sinceMs, nodes = [], state = {} }) => {
    const offsetMs = (state.offsetMs ?? 0) + (state.driftRate ?? 0) * (atMs - sinceMs)
    return nodes.map(name => ({ name, ...state, offsetMs }))
  })
  const rules = faults.flatMap(({ links = [] }) => links)
  return {
    nodes: new Map([...groupBy(asked, ({ name }) => name)].map(([name, own]) => [name, merged(ofNodes, own)])),
    links: [...groupBy(rules, directionOf).values()].map(same => {
      const all = same.map(({ rules }) => rules)
      return { ...same[0], rules: merged(ofLinks, all) }
    }),
  }
}

/** Returns the rules that turn the links of one state into those of another. A direction that is healthy again gets `{}`. */
export function changedLinks(before: readonly LinkRule[], after: readonly LinkRule[]): LinkRule[] {
  const had = new Map(before.map(rule => [directionOf(rule), JSON.stringify(rule.rules)]))
  const all = new Map(
    [...before.map(rule => ({ ...rule, rules: {} })), ...after].map(rule => [directionOf(rule), rule]),
  )
  return [...all].flatMap(([direction, rule]) =>
    JSON.stringify(rule.rules) === (had.get(direction) ?? '{}') ? [] : rule,
  )
}
