// The rules that can be put on each direction of a link between validators, and helpers that build partitions from
// them.

import { groupBy } from '../../../node/platform/runtime/lists.ts'
import { MupibError } from '../../../proto/errors.ts'

/** One direction of a link: bytes that flow from a validator to another, whichever of the two dialled. */
export interface Direction {
  readonly from: string
  readonly to: string
}

/** The faults of one direction of a link. Rules can be combined, and `{}` is a healthy link. */
export interface LinkRules {
  /** Milliseconds that every byte takes longer. */
  readonly delayMs?: number
  /** Milliseconds by which that varies, up or down; the order of bytes is kept. */
  readonly jitterMs?: number
  readonly bytesPerSecond?: number
  /** Share of the packets that are lost: TCP sends them again, and everything behind them waits. */
  readonly lossRate?: number
  /** Both directions cut: connections are destroyed and new ones refused. One alone: its bytes wait, as if every packet were lost. */
  readonly cut?: boolean
  /**
   * Holds bytes back without closing the connection, and delivers them when the rule ends. In both directions this is a
   * half-open connection; in one, a one-way loss.
   */
  readonly stalled?: boolean
  /** Cut and mended by turns, for so many milliseconds each, beginning with the cut. */
  readonly flap?: { readonly downMs: number; readonly upMs: number }
}

/** The rules of one direction. */
export interface LinkRule extends Direction {
  readonly rules: LinkRules
}

/** One direction as the fault proxy tells of it. */
export interface LinkState extends LinkRule {
  /** Where `from` dials to reach `to`. */
  readonly port: number
  /** Open connections between the two, whoever dialled. */
  readonly connections: number
  /** Bytes handed on in this direction since the fault proxy started. */
  readonly bytes: number
}

/** All directions among these validators. */
export const directionsOf = (validators: readonly string[]): Direction[] =>
  validators.flatMap(from => validators.filter(to => to !== from).map(to => ({ from, to })))

/** Both directions of the links between two sets of validators. */
export const directionsBetween = (some: readonly string[], others: readonly string[]): Direction[] =>
  some.flatMap(one =>
    others
      .filter(other => other !== one)
      .flatMap(other => [
        { from: one, to: other },
        { from: other, to: one },
      ]),
  )

/** The same rules for each of these directions. */
export const ruleAll = (directions: readonly Direction[], rules: LinkRules): LinkRule[] =>
  directions.map(({ from, to }) => ({ from, to, rules }))

/**
 * Returns the cuts that split validators into groups; whoever is in no group is alone.
 * Throws `usage` for a name that is unknown or in two groups.
 */
export function partitionRules(validators: readonly string[], groups: readonly (readonly string[])[]): LinkRule[] {
  const groupOf = new Map<string, number>()
  for (const [index, group] of groups.entries())
    for (const name of group) {
      if (!validators.includes(name))
        throw new MupibError('usage', `no validator is called ${name}`, { hint: `there are: ${validators.join(', ')}` })
      if (groupOf.has(name)) throw new MupibError('usage', `${name} is named twice`)
      groupOf.set(name, index)
    }
  const isTogether = ({ from, to }: Direction): boolean => groupOf.has(from) && groupOf.get(from) === groupOf.get(to)
  return ruleAll(
    directionsOf(validators).filter(direction => !isTogether(direction)),
    { cut: true },
  )
}

const ruleTexts: Readonly<Record<keyof LinkRules, (rules: LinkRules) => string | undefined>> = {
  cut: ({ cut }) => (cut ? 'cut' : undefined),
  stalled: ({ stalled }) => (stalled ? 'open, but nothing comes through' : undefined),
  delayMs: ({ delayMs, jitterMs }) => `${delayMs} ms longer${jitterMs ? `, ± ${jitterMs} ms` : ''}`,
  jitterMs: () => undefined,
  bytesPerSecond: ({ bytesPerSecond }) => `at most ${bytesPerSecond! / 1_000} kB/s`,
  lossRate: ({ lossRate }) => `${Math.round(lossRate! * 100)} % of the packets lost`,
  flap: ({ flap }) => `${flap!.downMs} ms down and ${flap!.upMs} ms up by turns`,
}

/**
 * Says what is broken on which links, a line for each kind of it. Commands, the console and reports all use these words.
 * They name the validators, so that they stay true when others join.
 */
export function linksText(broken: readonly LinkRule[]): string[] {
  const byText = groupBy(broken, ({ rules }) => {
    const names = Object.keys(rules) as (keyof LinkRules)[]
    return names.flatMap(name => ruleTexts[name](rules) ?? []).join(', ')
  })
  return [...byText].map(([text, links]) => `${directionsText(links)}: ${text}`)
}

/** Names validators with the same peers together, and each link once, so that a partition reads as its sides. */
export function directionsText(links: readonly Direction[]): string {
  const names = [...new Set(links.flatMap(({ from, to }) => [from, to]))].sort(
    (a, b) => a.length - b.length || (a < b ? -1 : 1),
  )
  if (names.length > 2 && links.length === directionsOf(names).length) return `all links among ${names.join(' ')}`
  const untold = new Set(links.map(({ from, to }) => `${from} ${to}`))
  const parts = names.flatMap(first => {
    const peers = names.filter(to => untold.has(`${first} ${to}`))
    if (peers.length === 0) return []
    const sources = names.filter(from => peers.every(to => untold.has(`${from} ${to}`)))
    const isMutual = sources.every(from => peers.every(to => untold.has(`${to} ${from}`)))
    for (const { from, to } of directionsBetween(sources, peers))
      if (isMutual || sources.includes(from)) untold.delete(`${from} ${to}`)
    return `${sources.join(' ')} ${isMutual ? '–' : '→'} ${peers.join(' ')}`
  })
  return parts.join(', ')
}
