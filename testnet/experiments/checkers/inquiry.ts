// What all checkers share: counting observations, keeping the first few violations, and building a finding.

import { quorumOf } from '../../../proto/chain.ts'
import { type Graph, hasLink, reachedFrom } from '../../network/fault-proxy/topology.ts'
import { type InvariantId, invariants } from '../file/invariants.ts'
import type { Finding, HistoryEvent, Place, Run, Seen } from '../history.ts'

/** A finding lists this many violations, and only counts the rest. */
const evidenceMax = 5

/** Collects the observations and violations of one rule. */
export class Inquiry {
  readonly #invariant: InvariantId
  readonly #rule: string
  readonly #violations: string[] = []
  readonly #grounds: string[] = []
  #violationCount = 0
  #place: Place | undefined
  checked = 0

  /** A check of the search passes its own wording of the part of the rule that it checks. */
  constructor(invariant: InvariantId, rule: string = invariants[invariant][0]) {
    this.#invariant = invariant
    this.#rule = rule
  }

  /** Records a violation of the rule. */
  broken(text: string, place?: Place): void {
    if (this.#violationCount === 0) this.#place = place
    this.#violationCount += 1
    if (this.#violations.length < evidenceMax) this.#violations.push(text)
  }

  /** Records evidence that the finding shows if the rule holds. */
  restsOn(text: string): void {
    if (this.#grounds.length < evidenceMax) this.#grounds.push(text)
  }

  /** Returns the finding. Its verdict is `idle` if nothing was checked and no violation was recorded. */
  finding(): Finding {
    const head = { invariant: this.#invariant, rule: this.#rule, checked: this.checked }
    if (this.#violationCount > 0) {
      const more = this.#violationCount - this.#violations.length
      const evidence = [...this.#violations, ...(more > 0 ? [`and ${more} more`] : [])]
      return { ...head, verdict: 'broken', evidence, ...(this.#place && { place: this.#place }) }
    }
    return this.checked === 0
      ? { ...head, verdict: 'idle', evidence: [] }
      : { ...head, verdict: 'holds', evidence: this.#grounds }
  }
}

export type EventOf<Type extends Seen['type']> = Extract<HistoryEvent, { readonly type: Type }>

/** The events of one type, in their order. */
export function* eventsOf<Type extends Seen['type']>(run: Run, type: Type): Generator<EventOf<Type>> {
  for (const event of run.history) if (event.type === type) yield event as EventOf<Type>
}

/** Returns a checker's finding, or a broken one if the checker missed a violation that was detected inside a validator. */
export function withDetected(run: Run, finding: Finding): Finding {
  const bug = eventsOf(run, 'bug').find(({ shows }) => shows === finding.invariant)
  if (!bug || finding.verdict === 'broken') return finding
  const place = { nodes: [bug.node], views: bug.view === undefined ? [] : [bug.view] }
  return { ...finding, verdict: 'broken', evidence: [`at ${bug.node}: ${bug.text}`], place }
}

/** Returns the validators that are not adversaries. */
export const honestOf = ({ validators, adversaries }: Run): string[] =>
  validators.filter(name => !adversaries.includes(name))

/** Returns the graphs that hold at a moment. A link exists if all of them have it. */
export function graphsAt(run: Run, at: number): Graph[] {
  const latest = new Map<number, Graph | undefined>()
  for (const event of eventsOf(run, 'fault')) if (event.at <= at) latest.set(event.fault, event.graph)
  return [run.graph, ...latest.values()].filter(graph => graph !== undefined)
}

/**
 * Returns the sound validators: those that are honest and not `lost`. They must be healthy at the end of the run.
 * In a sparse graph, they must also have a path to a quorum, and only the epoch's sound validators count as relays.
 */
export function soundOf(run: Run, at = Number.POSITIVE_INFINITY, { validators } = epochAt(run, at)): string[] {
  const running = honestOf(run).filter(name => !run.lost.includes(name))
  const graphs = graphsAt(run, at)
  if (graphs.length === 0) return running
  const isLinked = (one: string, other: string): boolean => graphs.every(graph => hasLink(graph, one, other))
  const relays = running.filter(name => validators.includes(name))
  const parts = relays.map(name => reachedFrom(name, relays, isLinked))
  const quorum = parts.find(({ length }) => length >= quorumOf(validators.length)) ?? []
  return running.filter(name => quorum.some(relay => relay === name || isLinked(relay, name)))
}

/** Returns the epoch at a moment, with its validators in the order in which they lead. */
export const epochAt = (run: Run, at: number): Pick<EventOf<'epoch'>, 'epoch' | 'validators'> =>
  [...eventsOf(run, 'epoch')].findLast(event => event.at <= at) ?? { epoch: 0, validators: run.validators }

/** Blocks as honest validators made them final. */
export function honestFinals(run: Run): EventOf<'final'>[] {
  const honest = new Set(honestOf(run))
  return [...eventsOf(run, 'final')].filter(({ node }) => honest.has(node))
}

/** Returns each block once, at the time when the first honest validator made it final. */
export function firstFinals(run: Run): EventOf<'final'>[] {
  const heights = new Set<number>()
  return honestFinals(run).filter(({ height }) => {
    const isFirst = !heights.has(height)
    heights.add(height)
    return isFirst
  })
}

/** When a phase began; undefined if the run did not come to it. */
export function phaseAt(run: Run, phase: EventOf<'phase'>['phase']): number | undefined {
  for (const event of eventsOf(run, 'phase')) if (event.phase === phase) return event.at
  return undefined
}

/** Returns the time of the last event. */
export const endOf = ({ history }: Run): number => history.reduce((latest, { at }) => Math.max(latest, at), 0)

/** Shortens a digest for messages. */
export const brief = (digest: string): string => (digest.length > 10 ? digest.slice(0, 8) : digest)

/** Returns the members that a fault has revoked, and no later one has given a new key. */
export function revokedIn({ history }: Pick<Run, 'history'>): string[] {
  const revoked = new Set<string>()
  for (const event of history) {
    if (event.type !== 'fault' || event.edge !== 'begins') continue
    if (event.action === 'revoke') revoked.add(event.nodes[0]!)
    if (event.action === 'admit') revoked.delete(event.nodes[0]!)
  }
  // A revocation counts only if the ledger has confirmed it.
  return [...revoked].filter(name => history.some(event => event.type === 'revoked' && event.party === name))
}

/**
 * Returns the unfinished work that counts against a run. If a bank or an auditor stays revoked, only failed shutdowns
 * count.
 */
export const unexcusedIn = (run: Run): string[] =>
  [...eventsOf(run, 'unfinished')].flatMap(({ what, isShutdown }) => (isShutdown || !lacksMember(run) ? what : []))

export const lacksMember = (run: Run): boolean => revokedIn(run).some(name => /^(bank|auditor)/.test(name))

/** Returns the records that a thief has signed with a member's key. */
export const stolenIn = ({ history }: Pick<Run, 'history'>): ReadonlySet<string> =>
  new Set(history.flatMap(event => (event.type === 'stolen' ? [event.record] : [])))

/**
 * Returns the payments whose tokens may never reach a token block: an operator paid for them by hand, or they were
 * delivered on an approval that may be a thief's.
 */
export function doubtedIn({ history }: Pick<Run, 'history'>): ReadonlySet<string> {
  const liedAbout = liedAboutIn({ history })
  const paid = history.filter(event => event.type === 'doubted')
  const delivered = history
    .filter(event => event.type === 'payment')
    .filter(({ outcome, payment = '' }) => outcome === 'delivered' && liedAbout.has(payment))
  return new Set([...paid, ...delivered].map(({ payment }) => payment!))
}

/** Returns the payments about which a thief has answered in an auditor's place. */
export const liedAboutIn = ({ history }: Pick<Run, 'history'>): ReadonlySet<string> =>
  new Set(history.flatMap(event => (event.type === 'lie' ? event.payments : [])))
