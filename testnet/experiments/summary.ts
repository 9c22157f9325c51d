// What the experiment commands print for people.

import * as path from 'node:path'
import { type Column, pairs, table } from '../../cli/terminal/output.ts'
import { rounded } from '../../cli/terminal/statistics.ts'
import { counted } from '../../proto/formatting.ts'
import type { AllReport } from './all.ts'
import { hasProbes, isConsensusAlone } from './file/scope.ts'
import { runFiles } from './folder.ts'
import type { Experiment } from './library.ts'
import type { Measures, RunsReport } from './measures.ts'
import type { ReplayReport } from './replay.ts'
import { countText, loadText, probesNote, shortRunNote, slowestRecovery, warningsOf } from './report/text.ts'
import type { Expectation, ExperimentReport, LeaderFigures, Percentiles } from './report.ts'
import type { SeedsReport } from './seeds.ts'
import { quantities, trustQuantities } from './series/quantities.ts'
import {
  differencesTitle,
  figureText,
  type Mean,
  type Means,
  meanText,
  type SweepReport,
  sweptColumns,
} from './series/sweep.ts'
import { canRun, type EngineName, engineNames, enginesFor, leftOutBy } from './support.ts'

/** An experiment that ships, as `experiment list` shows it. */
export interface ListedExperiment {
  readonly name: string
  readonly title: string
  /** The engines that support all of its faults. */
  readonly engines: readonly EngineName[]
  /** For each other engine, the faults that it skips. */
  readonly leftOut: Readonly<Partial<Record<EngineName, readonly string[]>>>
}

export function listed({ reference, manifest }: Experiment): ListedExperiment {
  const engines = enginesFor(manifest)
  const leftOut = Object.fromEntries(
    engineNames
      .filter(engine => canRun(engine, manifest) && !engines.includes(engine))
      .map(engine => [engine, leftOutBy(engine, manifest)]),
  )
  return { name: reference, title: manifest.title, engines, leftOut }
}

const enginesText = ({ engines, leftOut }: ListedExperiment): string =>
  [...engines, ...Object.entries(leftOut).map(([engine, faults]) => `${engine} without ${faults.join(', ')}`)].join(
    ', ',
  )

export const listText = (experiments: readonly ListedExperiment[]): string =>
  table(experiments, [
    { head: 'name', cell: ({ name }) => name },
    { head: 'title', cell: ({ title }) => title },
    { head: 'engines', cell: enginesText },
  ])

const percentilesText = ({ mean, p50, p99, max, count }: Percentiles): string =>
  `${mean === undefined ? '' : `mean ${mean} ms, `}p50 ${rounded(p50)} ms, p99 ${rounded(p99)} ms, longest ${rounded(max)} ms, of ${count}`

function recoveryText(recovery: ExperimentReport['recovery']): string | undefined {
  if (!recovery) return undefined
  const allowed = `${rounded(recovery.boundMs)} ms allowed`
  return recovery.ms === undefined ? `no verdict came, ${allowed}` : `${rounded(recovery.ms)} ms, ${allowed}`
}

/** The page has all leaders that lost views, and the terminal those that cost most. */
const leadersShown = 5

const leaderText = ({ views, failed, skipped, slow, lostMs }: LeaderFigures): string =>
  `${counted(views, 'view')}: ${failed} failed, ${skipped} skipped, ${slow} slow; records waited ${countText(lostMs)} ms`

function consensusPairs({ consensus, manifest }: ExperimentReport): [string, string | undefined][] {
  if (!consensus) return []
  const { blocks, blockPeriodMs, finality, messagesPerBlock, bytesPerBlock = 0, leaders = [] } = consensus
  const sent = `${counted(String(messagesPerBlock), 'message')}, ${countText(bytesPerBlock)} bytes`
  return [
    [
      'block period',
      blockPeriodMs === undefined ? undefined : `${blockPeriodMs} ms, mean of ${counted(blocks, 'block')}`,
    ],
    ['final after', finality && percentilesText(finality)],
    ['for each block', messagesPerBlock === undefined ? undefined : sent],
    ...leaders
      .toSorted((a, b) => b.lostMs - a.lostMs)
      .slice(0, leadersShown)
      .map((one): [string, string] => [`led by ${one.leader}`, leaderText(one)]),
    ['note', hasProbes(manifest) ? probesNote : undefined],
  ]
}

const verdictsText = ({ verdicts }: ExperimentReport): string =>
  ['11', '01', '10', '00'].map(verdict => `${verdict}: ${verdicts[verdict] ?? 0}`).join(', ')

const skippedText = ({ faults }: ExperimentReport): string | undefined => {
  const skipped = faults.filter(fault => fault.skipped !== undefined)
  return skipped.length === 0 ? undefined : skipped.map(({ action, skipped: why }) => `${action} (${why})`).join('; ')
}

export const expectationText = ({ text, holds }: Expectation): string => `${holds ? 'holds ' : 'FAILS '} ${text}`

/** Formats a report for a terminal. `folder` holds the full report. */
export function reportText(report: ExperimentReport, folder: string | undefined): string {
  const {
    manifest,
    engine,
    seed,
    outcome,
    reasons,
    findings,
    expectations,
    load,
    latency,
    waiting,
    verdictLatency,
    traceHash,
  } = report
  const rules = table(findings, [
    { head: 'rule', cell: ({ invariant }) => invariant },
    { head: 'verdict', cell: ({ verdict }) => verdict },
    { head: 'looked at', cell: ({ checked }) => checked, right: true },
    { head: '', cell: ({ rule }) => rule },
  ])
  const hopes = expectations.map(one => `  ${expectationText(one)}`)
  return [
    `${manifest.name}: ${manifest.title} (${engine}, seed ${seed})`,
    '',
    rules,
    ...(hopes.length === 0 ? [] : ['', 'expected', ...hopes]),
    '',
    pairs([
      ['verdicts', isConsensusAlone(manifest) ? undefined : verdictsText(report)],
      ['purchases', load && loadText(load)],
      ['latency', latency && percentilesText(latency)],
      ['with a wait', waiting && percentilesText(waiting)],
      ['verdict after', verdictLatency && percentilesText(verdictLatency)],
      ...consensusPairs(report),
      ['note', shortRunNote(report)],
      ['after links healed', recoveryText(slowestRecovery(report.faults))],
      ['after the fault phase', recoveryText(report.recovery)],
      ['no effect', skippedText(report)],
      ['trace', traceHash],
      ['diagram', folder && report.diagram && path.join(folder, runFiles.diagram)],
      ['report', folder],
      ['again', report.command],
    ]),
    '',
    ...warningsOf(report).flatMap(warning => [warning, '']),
    ...[outcomeLine(outcome), ...reasons.map(reason => `  ${reason}`)],
  ].join('\n')
}

const outcomeLine = (outcome: Measures['outcome']): string => outcome.toUpperCase()

/**
 * Returns one line with the number of runs that have warnings, and the first run's warnings. Empty if no run has any.
 */
function warningLines({ runs }: RunsReport): string[] {
  const warned = runs.filter(({ warnings }) => warnings.length > 0)
  const [first] = warned
  return first
    ? [`warnings in ${warned.length} of ${runs.length} runs: ${first.warnings.join('; ')}: ${first.command}`]
    : []
}

export function seedsText(report: SeedsReport): string {
  const { experiment, engine, outcome, seeds, counts, firstFailure, command } = report
  return [
    pairs(
      [
        ['experiment', `${experiment} (${engine})`],
        ['seeds', `${seeds.first} to ${seeds.first + seeds.ran - 1}`],
        ['passed', counts.pass],
        ['failed', counts.fail],
        ['unknown', counts.unknown],
        ['first failure', firstFailure && `seed ${firstFailure.seed}: ${firstFailure.reasons.join('; ')}`],
        ['repeats it', firstFailure?.command],
        ['again', command],
      ].map(([name, value]) => [name as string, value ?? undefined]),
    ),
    '',
    ...warningLines(report),
    outcomeLine(outcome),
  ].join('\n')
}

/** A line for each experiment that ships. */
export function allText({ engine, outcome, experiments }: AllReport): string {
  return [
    table(experiments, [
      { head: `experiment (${engine})`, cell: ({ experiment }) => experiment },
      { head: 'outcome', cell: ({ outcome }) => outcome },
      { head: 'passed', cell: ({ counts, seeds }) => `${counts.pass} of ${seeds.ran}`, right: true },
      { head: 'left out', cell: ({ leftOut }) => leftOut.join(', ') },
      { head: 'what did not hold', cell: ({ reasons }) => reasons.join('; ') },
    ]),
    '',
    ...experiments.flatMap(warningLines),
    outcomeLine(outcome),
  ].join('\n')
}

/** A sweep's means, as in its charts and in means.csv, and what did not pass. */
export function sweepText(report: SweepReport, folder: string): string {
  const { experiment, title, engine, means, runs, seeds, outcome, command } = report
  const keys = sweptColumns(report)
  const measured = (text: (mean: Mean | null) => string): Column<Means>[] =>
    quantities
      .filter(({ of }) => means.some(row => row[of] !== null))
      .map(({ of, shortHead }) => ({ head: shortHead, cell: row => text(row[of]), right: true }))
  const passedAt = ({ value, secondValue }: Means): string =>
    `${runs.filter(run => run.value === value && run.secondValue === secondValue && run.outcome === 'pass').length} of ${seeds.length}`
  const ofTrust = trustQuantities.map(
    ({ of, head }): Column<Means> => ({ head, cell: row => meanText(row[of]), right: true }),
  )
  const trust = (heading: string[], rows: readonly Means[]): string[] =>
    runs.some(run => run.meanBlockSize !== null) ? [...heading, table(rows, [...keys, ...ofTrust]), ''] : []
  const failures = runs.filter(run => run.outcome !== 'pass')
  return [
    `${experiment}: ${title} (${engine}, seeds ${seeds[0]} to ${seeds.at(-1)}; means)`,
    '',
    table(means, [
      ...keys,
      ...measured(one => figureText(one?.mean ?? null)),
      { head: 'passed', cell: passedAt, right: true },
    ]),
    '',
    ...trust(['Means, with 95 % intervals'], means),
    differencesTitle(report),
    table(report.differences, [...keys, ...measured(meanText)]),
    '',
    ...trust([], report.differences),
    ...(report.hasProbes ? [probesNote] : []),
    ...failures.map(run => `${run.outcome}: ${run.reasons.join('; ')}: ${run.command}`),
    ...warningLines(report),
    pairs([
      ['report', folder],
      ['again', command],
    ]),
    '',
    outcomeLine(outcome),
  ].join('\n')
}

export function replayText({ same, outcome, traceHash, version, report }: ReplayReport): string {
  const isSimulated = report.engine === 'simulated'
  return [
    pairs([
      ['experiment', `${report.manifest.name} (${report.engine}, seed ${report.seed})`],
      ['outcome', `${outcome.before} before, ${outcome.now} now`],
      ['trace', isSimulated ? `${traceHash.before} before, ${traceHash.now} now` : undefined],
    ]),
    '',
    same ? 'the same' : 'NOT THE SAME',
    ...(same && outcome.before !== outcome.now
      ? ['the outcome differs: a replay runs only those checks of your own that are files']
      : []),
    ...(!same && version.before !== version.now
      ? [
          `the report is of mupib ${version.before}, and this is ${version.now}: replay it with the program that made it`,
        ]
      : []),
  ].join('\n')
}
