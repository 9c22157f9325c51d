// Evaluates the `expect` section of an experiment file, apart from its invariants.

import { sum } from '../../../node/platform/runtime/lists.ts'
import { counted } from '../../../proto/formatting.ts'
import { decisionTimes, type Recovery, verdictBoundMs } from '../checkers/healing.ts'
import { endOf, eventsOf, phaseAt } from '../checkers/inquiry.ts'
import type { Manifest } from '../file/manifest.ts'
import type { Run } from '../history.ts'
import type { Expectation } from '../report.ts'
import { deliveries, loadFinals } from './series.ts'

/**
 * Returns when the fault phase began and when its faults were due to end; for a run without one, the whole run. The phase
 * `healed` begins later, once every process is back, and by then a stalled ledger may have decided again.
 */
export function faultPhase({ phases }: Manifest, run: Run): readonly [number, number] {
  const from = phaseAt(run, 'faults')
  return from === undefined || phases.faults === 0 ? [0, endOf(run)] : [from, from + phases.faults]
}

/** The longest time in the fault phase in which no record was decided, in milliseconds. */
function longestStall(run: Run, from: number, to: number): number {
  const times = [from, ...decisionTimes(run).filter(at => at >= from && at <= to), to]
  return times.slice(1).reduce((longest, at, before) => Math.max(longest, at - times[before]!), 0)
}

/** Tokens decided in each second of a stretch. */
function tokenRate(run: Run, from: number, to: number): number {
  const blocks = loadFinals(run).filter(({ at }) => at >= from && at < to)
  const tokens = sum(blocks.flatMap(({ verdicts }) => Object.values(verdicts)))
  return to <= from ? 0 : (tokens * 1_000) / (to - from)
}

const percent = (share: number): string => `${Math.round(share * 100)} %`

/** Says first what the file demands, and then what the run has shown. */
const judged = (wanted: string, seen: string, holds: boolean): Expectation => ({
  text: `${wanted}, ${holds ? 'and' : 'but'} ${seen}`,
  holds,
})

const atLeast = (least: number, noun: string, what: string, count: number): Expectation =>
  judged(`at least ${counted(least, noun)} ${what}`, `the run had ${count}`, count >= least)

/** Returns when the ledger settled the last of the channels that it has opened; infinity if one stays open, or none opened. */
function lastSettlementAt(run: Run): number {
  const finalAt = new Map([...eventsOf(run, 'final')].reverse().map(({ height, at }) => [height, at]))
  const settledAt = new Map<string, number>()
  for (const { channel: step, refusal, height } of eventsOf(run, 'record')) {
    if (!step || refusal !== undefined) continue
    const isSettled = step.form !== 'open' && step.form !== 'client'
    settledAt.set(step.channel, (isSettled ? finalAt.get(height) : undefined) ?? Number.POSITIVE_INFINITY)
  }
  return settledAt.size > 0 ? Math.max(...settledAt.values()) : Number.POSITIVE_INFINITY
}

/** What is expected of all channels together. */
function channelExpectations({ expect: { channels } }: Manifest, run: Run): Expectation[] {
  if (!channels) return []
  const { settled, settledIn, contested, refused, served, reputation } = channels
  const settlements = [...eventsOf(run, 'channelStatus')].filter(({ state }) => state === 'settled')
  const found: Expectation[] = []
  for (const [by, least] of Object.entries(settled))
    found.push(atLeast(least, 'channel', `settled by ${by}`, settlements.filter(each => each.by === by).length))
  if (settledIn !== undefined) {
    const took = lastSettlementAt(run) - (phaseAt(run, 'healed') ?? endOf(run))
    const seen = Number.isFinite(took) ? `the last took ${Math.round(took)} ms` : 'not all were settled'
    found.push(judged(`every channel settled within ${settledIn} ms of healing`, seen, took <= settledIn))
  }
  if (contested !== undefined) {
    const count = settlements.filter(({ contestedAt }) => contestedAt !== undefined).length
    found.push(atLeast(contested, 'close', 'certified as contested', count))
  }
  for (const [code, least] of Object.entries(refused)) {
    const count = [...eventsOf(run, 'denied')].filter(each => each.code === code).length
    found.push(atLeast(least, 'refusal', `with ${code}`, count))
  }
  if (served !== undefined) {
    const count = sum([...eventsOf(run, 'service')].map(({ arrived }) => arrived))
    found.push(atLeast(served, 'unit', 'that arrived', count))
  }
  if (reputation !== undefined) {
    const clients = new Set([...eventsOf(run, 'channel')].map(({ client }) => client))
    const told = [...eventsOf(run, 'account')].filter(({ party }) => clients.has(party))
    const reputations = told.map(each => each.reputation)
    const holds = reputations.length > 0 && reputations.every(each => each === reputation)
    found.push(
      judged(`every client at reputation ${reputation}`, `the bank told of ${reputations.join(', ') || 'none'}`, holds),
    )
  }
  return found
}

/** In the order of the file. */
export function expectationsOf(
  manifest: Manifest,
  run: Run,
  verdicts: Readonly<Record<string, number>>,
  recovery: Recovery | undefined,
): Expectation[] {
  const { expect } = manifest
  const [from, to] = faultPhase(manifest, run)
  const found: Expectation[] = []
  for (const [verdict, least] of Object.entries(expect.verdicts))
    found.push(atLeast(least, 'token', `with verdict ${verdict}`, verdicts[verdict] ?? 0))
  if (expect.stalls !== undefined) {
    const longest = longestStall(run, from, to)
    // A pause is a stall if f consecutive dead leaders cannot explain it.
    const stallMs = verdictBoundMs(run, from, Math.floor((run.validators.length - 1) / 3))
    const wanted = `${expect.stalls ? 'a' : 'no'} stall of more than ${stallMs} ms in the fault phase`
    const seen = `the longest time without a decision was ${Math.round(longest)} ms`
    found.push(judged(wanted, seen, longest > stallMs === expect.stalls))
  }
  if (expect.delivered !== undefined)
    found.push(atLeast(expect.delivered, 'payment', 'delivered', deliveries(run).length))
  if (expect.recoversIn !== undefined) {
    const took = recovery?.ms
    const seen = took === undefined ? 'none was seen' : `it took ${Math.round(took)} ms`
    const holds = took !== undefined && took <= expect.recoversIn
    found.push(judged(`the next verdict within ${expect.recoversIn} ms of healing`, seen, holds))
  }
  if (expect.rateKept !== undefined) {
    // The baseline is tokens spent in the warm-up, not tokens decided, because the auditors' queues are still filling
    // then.
    const paid = sum(deliveries(run).map(({ at, tokens }) => (at < from ? tokens : 0)))
    const kept = paid === 0 ? 0 : tokenRate(run, from, to) / ((paid * 1_000) / from)
    const seen =
      paid === 0 ? 'nothing was bought in the warm-up (lengthen phases.warmUp)' : `the run kept ${percent(kept)}`
    found.push(
      judged(`at least ${percent(expect.rateKept)} of the rate before the faults`, seen, kept >= expect.rateKept),
    )
  }
  return [...found, ...channelExpectations(manifest, run)]
}
