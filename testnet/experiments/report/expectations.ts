// Evaluates the `expect` section of an experiment file, apart from its invariants.

import { sum } from '../../../node/common/runtime/lists.ts'
import { decisionTimes, type Recovery, verdictBoundMs } from '../checkers/healing.ts'
import { endOf, eventsOf, phaseAt } from '../checkers/inquiry.ts'
import type { Manifest } from '../file/manifest.ts'
import type { Run } from '../history.ts'
import type { Expectation } from '../report.ts'
import { deliveries, loadFinals } from './series.ts'

/** When the fault phase began and ended; of a run without one, the whole of it. */
export function faultPhase(run: Run): readonly [number, number] {
  return [phaseAt(run, 'faults') ?? 0, phaseAt(run, 'healed') ?? endOf(run)]
}

/** The longest time in the fault phase in which no record was decided, in milliseconds. */
function longestStall(run: Run): number {
  const [from, to] = faultPhase(run)
  const times = [from, ...decisionTimes(run).filter(at => at >= from && at <= to), to]
  return times.slice(1).reduce((longest, at, before) => Math.max(longest, at - times[before]!), 0)
}

/** Returns the longest pause that f consecutive dead leaders can explain. A longer one is a stall. */
const stallMs = (run: Run): number =>
  verdictBoundMs(run, faultPhase(run)[0], Math.floor((run.validators.length - 1) / 3))

/** Tokens decided in each second of a stretch. */
function tokenRate(run: Run, from: number, to: number): number {
  const blocks = loadFinals(run).filter(({ at }) => at >= from && at < to)
  const tokens = sum(blocks.flatMap(({ verdicts }) => Object.values(verdicts)))
  return to <= from ? 0 : (tokens * 1_000) / (to - from)
}

const percent = (share: number): string => `${Math.round(share * 100)} %`

const atLeast = (least: number, what: string, count: number): Expectation => ({
  text: `at least ${least} ${what}: ${count}`,
  holds: count >= least,
})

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
    found.push(atLeast(least, `channels settled by ${by}`, settlements.filter(each => each.by === by).length))
  if (settledIn !== undefined) {
    const took = lastSettlementAt(run) - faultPhase(run)[1]
    const seen = Number.isFinite(took) ? `${Math.round(took)} ms` : 'not all were settled'
    found.push({ text: `every channel settled within ${settledIn} ms of healing: ${seen}`, holds: took <= settledIn })
  }
  if (contested !== undefined) {
    const count = settlements.filter(({ contestedAt }) => contestedAt !== undefined).length
    found.push(atLeast(contested, 'closes certified as contested', count))
  }
  for (const [code, least] of Object.entries(refused)) {
    const count = [...eventsOf(run, 'denied')].filter(each => each.code === code).length
    found.push(atLeast(least, `refusals with ${code}`, count))
  }
  if (served !== undefined) {
    const count = sum([...eventsOf(run, 'service')].map(({ arrived }) => arrived))
    found.push(atLeast(served, 'units that arrived', count))
  }
  if (reputation !== undefined) {
    const clients = new Set([...eventsOf(run, 'channel')].map(({ client }) => client))
    const told = [...eventsOf(run, 'account')].filter(({ party }) => clients.has(party))
    const reputations = told.map(each => each.reputation)
    const text = `the bank has every client at ${reputation}: ${reputations.join(', ') || 'it told of none'}`
    found.push({ text, holds: reputations.length > 0 && reputations.every(each => each === reputation) })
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
  const found: Expectation[] = []
  for (const [verdict, least] of Object.entries(expect.verdicts))
    found.push(atLeast(least, `tokens with verdict ${verdict}`, verdicts[verdict] ?? 0))
  if (expect.stalls !== undefined) {
    const longest = longestStall(run)
    const text = `${expect.stalls ? 'nothing is decided' : 'something is decided at least'} ${expect.stalls ? 'for more than' : 'every'} ${stallMs(run)} ms of the fault phase: at most ${Math.round(longest)} ms passed without a decision`
    found.push({ text, holds: longest > stallMs(run) === expect.stalls })
  }
  if (expect.delivered !== undefined)
    found.push(atLeast(expect.delivered, 'payments delivered', deliveries(run).length))
  if (expect.recoversIn !== undefined) {
    const took = recovery?.ms
    const text = `the next verdict within ${expect.recoversIn} ms of healing: ${took === undefined ? 'none was seen' : `${Math.round(took)} ms`}`
    found.push({ text, holds: took !== undefined && took <= expect.recoversIn })
  }
  if (expect.rateKept !== undefined) {
    const [from, to] = faultPhase(run)
    // The baseline is tokens spent in the warm-up, not tokens decided, because the auditors' queues are still filling
    // then.
    const paid = sum(deliveries(run).map(({ at, tokens }) => (at < from ? tokens : 0)))
    const kept = paid === 0 ? 0 : tokenRate(run, from, to) / ((paid * 1_000) / from)
    const seen = paid === 0 ? 'nothing was bought in the warm-up (lengthen phases.warmUp)' : percent(kept)
    found.push({
      text: `at least ${percent(expect.rateKept)} of the rate before the faults: ${seen}`,
      holds: kept >= expect.rateKept,
    })
  }
  return [...found, ...channelExpectations(manifest, run)]
}
