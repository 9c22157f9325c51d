// Builds the report of a run: checks the run against the rules and the file's expectations, and decides its outcome.

import { sum } from '../../../node/platform/runtime/lists.ts'
import { applyBlock, initialTrust, type TrustState } from '../../../proto/trust/trust.ts'
import { sinceDueMs } from '../../load/shopper.ts'
import { environment } from '../../shared/environment.ts'
import { recoveryOf } from '../checkers/healing.ts'
import { check, sameTrace } from '../checkers/index.ts'
import { type EventOf, endOf, eventsOf, firstFinals, phaseAt, unexcusedIn, withDetected } from '../checkers/inquiry.ts'
import { factsOf } from '../checkers/own.ts'
import type { EngineRun } from '../engine.ts'
import { hasSizeZero } from '../file/effects.ts'
import { type Manifest, namedModelOf } from '../file/manifest.ts'
import { auditorSettingsOf } from '../file/passed-on.ts'
import type { Finding, Run } from '../history.ts'
import {
  type Expectation,
  type ExperimentReport,
  type Percentiles,
  type PurchaseCounts,
  type ReportedFault,
  reportFormat,
  type TrustFigures,
} from '../report.ts'
import { leftOutBy } from '../support.ts'
import { plannedMs } from '../timeline.ts'
import { consensusOf } from './consensus.ts'
import { expectationsOf, faultPhase } from './expectations.ts'
import { faultsOf } from './faults.ts'
import { nodesOf } from './nodes.ts'
import { deliveries, loadFinals, percentilesOf, seriesOf } from './series.ts'
import { shortened, warningsOf } from './text.ts'

/** Returns the buyer's W at the end of each purchase. W follows from the tokens that the ledger has charged by then. */
function blockSizesOf(manifest: Manifest, run: EngineRun): number[] {
  const { rounding } = auditorSettingsOf(manifest.network.auditorConfig).terms
  const terms = { w0: manifest.load.blockSize, model: namedModelOf(manifest), rounding, curve: run.trustCurve }
  const names = new Map([...eventsOf(run, 'user')].map(({ key, user }) => [key, user]))
  const states = new Map<string | undefined, TrustState>()
  const stateOf = (user: string | undefined): TrustState => states.get(user) ?? initialTrust(terms)
  const sizes: number[] = []
  for (const event of run.history) {
    if (event.type === 'payment' && event.outcome !== 'unsent') sizes.push(stateOf(event.user).blockSize)
    if (event.type !== 'record' || !event.block) continue
    const user = names.get(event.user!)
    states.set(user, applyBlock(terms, stateOf(user), event.block.gammaAfter - event.block.gammaBefore))
  }
  return sizes
}

/** The first paper's figures of a run: the users' block size W, and how long they wait for verdicts. */
function trustFiguresOf(manifest: Manifest, run: EngineRun): TrustFigures | undefined {
  const taken = [...eventsOf(run, 'payment')].filter(one => one.outcome !== 'unsent' && one.reason !== 'blocked')
  if (taken.length === 0) return undefined
  const waits = taken.filter(({ waited }) => waited).map(({ latencyMs }) => latencyMs)
  const sizes = blockSizesOf(manifest, run)
  return {
    meanBlockSize: sum(sizes) / sizes.length,
    waitedShare: waits.length / taken.length,
    meanWaitMs: sum(waits) / taken.length,
  }
}

/** Returns the findings in the order of the rules, including the comparison of traces (I13) and what validators detected. */
function findingsOf(run: EngineRun): Finding[] {
  const findings = check(run).map(finding => withDetected(run, finding))
  findings.splice(
    findings.findIndex(({ invariant }) => invariant === 'I15'),
    0,
    sameTrace([run.traceHash, run.repeatedTraceHash]),
  )
  return findings
}

/** Returns a reason for each rule that the experiment expects to break, but that did not break. */
const unbroken = ({ expect }: Manifest, findings: readonly Finding[]): string[] =>
  findings
    .filter(({ invariant, verdict }) => verdict !== 'broken' && expect.broken.includes(invariant))
    .map(
      ({ invariant, verdict }) =>
        `${invariant} was to be broken, and ${verdict === 'holds' ? 'holds' : 'was not put to the test'}`,
    )

/**
 * Returns why the run fails. A rule that was expected to break and did not is a failure too, unless the engine left out
 * part of the experiment.
 */
function failures(
  manifest: Manifest,
  run: Run,
  findings: readonly Finding[],
  expectations: readonly Expectation[],
): string[] {
  const reasons: string[] = []
  for (const { invariant, verdict, rule, evidence } of findings) {
    const isAllowed = manifest.expect.broken.includes(invariant) || manifest.expect.mayBreak?.includes(invariant)
    if (verdict === 'broken' && !isAllowed) reasons.push(`${invariant} is broken (${rule}): ${evidence[0] ?? ''}`)
  }
  if (leftOutBy(run.engine, manifest).length === 0) reasons.push(...unbroken(manifest, findings))
  for (const { text, holds } of expectations) if (!holds) reasons.push(`expected: ${text}`)
  for (const { node, text, shows } of eventsOf(run, 'bug'))
    if (shows === undefined) reasons.push(`${node} had a bug: ${text}`)
  return reasons
}

/**
 * Returns whether a block with records was both proposed and made final in the fault phase. A block that was already under
 * way when the faults began says nothing about them. If a fault sets a clock wrong, a block's time does not tell which it is.
 */
function decidesUnderFaults(manifest: Manifest, run: Run): boolean {
  const [from, to] = faultPhase(manifest, run)
  const zeroTime = manifest.faults.some(({ action }) => action.startsWith('clock')) ? undefined : run.zeroTime
  return firstFinals(run).some(
    ({ at, time, records }) =>
      records.length > 0 && at <= to && (zeroTime === undefined ? at : time - zeroTime) >= from,
  )
}

/** Returns why the run is inconclusive, even though nothing failed. */
function doubts(
  manifest: Manifest,
  run: Run,
  findings: readonly Finding[],
  faults: readonly ReportedFault[],
): string[] {
  const leftOut = leftOutBy(run.engine, manifest).join(', ')
  const reasons =
    leftOut === ''
      ? []
      : unbroken(manifest, findings).map(text => `${text}: a ${run.engine} run gives ${leftOut} in part`)
  if (!decidesUnderFaults(manifest, run) && manifest.expect.stalls !== true)
    reasons.push(`nothing was decided${phaseAt(run, 'faults') === undefined ? '' : ' in the fault phase'}`)
  // Unfinished work may only mean an overloaded machine. It is no pass either, because the money has not been counted.
  if (manifest.expect.broken.length === 0) reasons.push(...unexcusedIn(run).map(shortened))
  // probes keep the ledger busy even if no user can pay
  if (loadOf(run)?.sent === 0) reasons.push('no purchase was sent')
  if (findings.every(({ verdict }) => verdict === 'idle')) reasons.push('no rule was put to the test')
  const skipped = new Set(faults.filter(fault => fault.skipped !== undefined).map(({ fault }) => fault))
  const given = new Set(faults.filter(fault => fault.skipped === undefined).map(({ fault }) => fault))
  // A file whose faults all have size zero asks for a baseline, which is judged like a run without faults.
  if (!manifest.faults.every(hasSizeZero) && given.size === 0 && run.adversaries.length === 0)
    reasons.push(
      skipped.size === manifest.faults.length
        ? 'none of its faults had an effect'
        : 'none of its faults was seen to begin',
    )
  return reasons
}

function loadOf(run: Run): PurchaseCounts | undefined {
  const payments = [...eventsOf(run, 'payment')]
  if (payments.length === 0) return undefined
  const count = (...outcomes: readonly EventOf<'payment'>['outcome'][]): number =>
    payments.filter(({ outcome }) => outcomes.includes(outcome)).length
  return {
    offered: payments.length,
    sent: payments.length - count('unsent'),
    delivered: count('delivered'),
    declined: count('declined'),
    unanswered: count('unknown'),
  }
}

const latencyOf = (events: Iterable<{ readonly latencyMs: number }>): Percentiles | undefined =>
  percentilesOf([...events].map(sinceDueMs))

interface ReportOptions {
  readonly isByHand?: boolean
  /** The results of the caller's own checks. */
  readonly ownExpectations?: readonly Expectation[]
}

/** `command` repeats the run. */
export function buildReport(
  manifest: Manifest,
  run: EngineRun,
  command: string,
  { isByHand = false, ownExpectations = [] }: ReportOptions = {},
): ExperimentReport {
  const findings = findingsOf(run)
  const recovery = recoveryOf(run)
  const verdicts: Record<string, number> = { '11': 0, '01': 0, '10': 0, '00': 0 }
  for (const block of loadFinals(run))
    for (const [verdict, tokens] of Object.entries(block.verdicts))
      verdicts[verdict] = (verdicts[verdict] ?? 0) + tokens
  const expectations = [...expectationsOf(manifest, run, verdicts, recovery), ...ownExpectations]
  const faults = faultsOf(manifest, run)
  const failed = failures(manifest, run, findings, expectations)
  const unknown = failed.length > 0 ? [] : doubts(manifest, run, findings, faults)
  const report: ExperimentReport = {
    format: reportFormat,
    engine: run.engine,
    seed: run.seed,
    outcome: failed.length > 0 ? 'fail' : unknown.length > 0 ? 'unknown' : 'pass',
    reasons: [...failed, ...unknown],
    manifest,
    ...(isByHand && { isByHand }),
    command,
    startedAt: run.startedAt,
    durationMs: run.durationMs,
    environment: environment(),
    traceHash: run.traceHash,
    run: factsOf(run),
    findings,
    unfinished: [...eventsOf(run, 'unfinished')].map(({ what }) => what),
    leftProof: [...eventsOf(run, 'leftProof')].map(({ node, text }) => `${node} ${text}`)[0],
    expectations,
    phases: [...eventsOf(run, 'phase')].map(({ phase, at }) => ({ phase, atMs: at })),
    faults,
    nodes: nodesOf(run),
    series: seriesOf(run, isByHand ? endOf(run) : plannedMs(manifest)),
    load: loadOf(run),
    latency: latencyOf(deliveries(run)),
    waiting: latencyOf([...eventsOf(run, 'payment')].filter(({ waited }) => waited)),
    verdictLatency: latencyOf(eventsOf(run, 'verdict')),
    consensus: consensusOf(run),
    verdicts,
    trust: trustFiguresOf(manifest, run),
    insurance: [...eventsOf(run, 'insurance')].map(({ auditor, loss, withheld, deficit }) => ({
      auditor,
      loss,
      withheld,
      deficit,
    })),
    recovery,
  }
  return { ...report, warnings: warningsOf(report) }
}
