// A sweep: one or two values of an experiment varied, each variant run with the same seeds. Reports of it as JSON and as CSV.

import { hash } from 'node:crypto'
import { quoted } from '../../../cli/terminal/advice.ts'
import { percentile, rounded } from '../../../cli/terminal/statistics.ts'
import { MupibError } from '../../../proto/errors.ts'
import { intervalOf, meanOf } from '../../paper/statistics.ts'
import { type Path, pathText } from '../file/schema.ts'
import { readSetting, type Setting } from '../file/settings.ts'
import { workFolders } from '../folder.ts'
import type { Experiment } from '../library.ts'
import { type RunResult, type RunsReport, runsOf, worstOf } from '../measures.ts'
import type { EngineName } from '../support.ts'
import { type Trial, trialOf } from '../trial.ts'
import { allQuantities, type Quantities, type Quantity } from './quantities.ts'

/** What is varied, and over which values. */
export interface Sweep {
  readonly path: Path
  readonly values: readonly string[]
}

export type Sweeps = readonly [Sweep] | readonly [Sweep, Sweep]

/** One variant of the experiment: a value of each swept key. */
export interface SweepPoint {
  readonly value: string
  readonly secondValue?: string
}

/** A mean over seeds, with its 95 % interval by Student's t. One seed gives no interval. */
export interface Mean {
  readonly mean: number
  readonly low: number | null
  readonly high: number | null
  readonly seeds: number
}

export type Means = SweepPoint & Readonly<Record<Quantity, Mean | null>>

export interface SweepReport extends RunsReport {
  readonly format: 'mupib-sweep/1'
  /** Path of the value in the experiment file. */
  readonly parameter: string
  readonly values: readonly string[]
  readonly secondValues?: readonly string[]
  readonly seeds: readonly number[]
  /** Over the seeds of each point; null if no seed gave one. */
  readonly medians: readonly (SweepPoint & Quantities)[]
  /** The same for means, without the runs whose outcome is unknown. */
  readonly means: readonly Means[]
  /** For each value but the first: the mean of what its runs measured, less what the first value's run of the same seed did. */
  readonly differences: readonly Means[]
}

const valuesMax = 64

/** Splits a text at the commas that stand outside of brackets. */
function splitValues(text: string): string[] {
  const values = ['']
  let depth = 0
  for (const character of text) {
    if ('[{'.includes(character)) depth += 1
    if (']}'.includes(character)) depth -= 1
    if (character === ',' && depth === 0) values.push('')
    else values[values.length - 1] += character
  }
  return values.map(value => value.trim())
}

/** Reads KEY=V1,V2,…. Throws `usage`. */
export function readSweep(text: string): Sweep {
  const { path, value } = readSetting(text)
  const values = splitValues(value)
  if (values.includes('') || values.length < 2 || values.length > valuesMax || new Set(values).size < values.length)
    throw new MupibError('usage', `"${text}" is no sweep`, {
      hint: `name 2 to ${valuesMax} different values, such as validators=4,7,10`,
    })
  return { path, values }
}

/** Returns the name of a value's folder. Different values get different names, and none leads out of its parent. */
export function valueFolder(value: string): string {
  const name = encodeURIComponent(value).replaceAll('%2B', '+').replace(/^\./, '%2E')
  // File systems take names of up to 255 bytes, which a list can exceed.
  return name.length <= 255 ? name : hash('sha256', value)
}

/** Returns where the files of one of many runs are kept, below the folder of all. */
export const keptFolder = ({ value, secondValue, seed }: Partial<SweepPoint> & { readonly seed: number }): string[] => [
  workFolders.kept,
  ...[value, secondValue].flatMap(one => (one === undefined ? [] : valueFolder(one))),
  String(seed),
]

const present = (values: readonly (number | null)[]): number[] => values.filter(value => value !== null)

/** Adds a sweep to those that a command line has named before. Throws `usage`. */
export function addSweep(text: string, before: Sweeps | undefined): Sweeps {
  const sweep = readSweep(text)
  if (!before) return [sweep]
  if (before[1])
    throw new MupibError('usage', 'two keys can be swept at a time', { hint: 'set the third one with --set' })
  if (pathText(before[0].path) === pathText(sweep.path))
    throw new MupibError('usage', `${pathText(sweep.path)} is swept twice`, { hint: 'list all its values at once' })
  return [before[0], sweep]
}

/** Returns every combination of values. The second key changes fastest. */
const pointsOf = ([first, second]: Sweeps): SweepPoint[] =>
  first.values.flatMap(value => second?.values.map(secondValue => ({ value, secondValue })) ?? [{ value }])

/** All runs of a sweep, point by point. Throws as withSettings does, and `usage` for a key that is set and swept. */
export function sweepTrials(
  experiment: Experiment,
  fixed: readonly Setting[],
  sweeps: Sweeps,
  engine: EngineName,
  seeds: readonly number[],
): Trial[] {
  const both = fixed.find(set => sweeps.some(({ path }) => pathText(path) === pathText(set.path)))
  if (both)
    throw new MupibError('usage', `${pathText(both.path)} is both set and swept`, { hint: 'leave its --set out' })
  return pointsOf(sweeps).flatMap(point => {
    const swept = sweeps.map(({ path }, at) => ({ path, value: at === 0 ? point.value : point.secondValue! }))
    return seeds.map(seed => ({ ...trialOf(experiment, [...fixed, ...swept], engine, seed), ...point }))
  })
}

/** The report of a sweep whose trials came to these results; `command` repeats the first seed without the sweep. */
export function sweepReport(
  experiment: Experiment,
  sweeps: Sweeps,
  trials: readonly Trial[],
  results: readonly RunResult[],
  command: string,
): SweepReport {
  const report = runsOf(experiment, trials, results)
  const [first, second] = sweeps
  const seeds = [...new Set(trials.map(({ seed }) => seed))]
  const [points, known] = [pointsOf(sweeps), report.runs.filter(run => !isUnknown(run))]
  const options = sweeps.map(({ path, values }) => `--sweep ${quoted(`${pathText(path)}=${values.join(',')}`)}`)
  return {
    format: 'mupib-sweep/1',
    ...report,
    // A sweep compares its values, so one inconclusive run makes the whole sweep inconclusive.
    outcome: worstOf(report.runs),
    parameter: pathText(first.path),
    values: first.values,
    ...(second && { secondParameter: pathText(second.path), secondValues: second.values }),
    seeds,
    command: `${command} --seeds ${seeds.length} ${options.join(' ')}`,
    medians: mediansOf(points, report.runs),
    // Student's interval can reach below zero, although times and counts cannot.
    means: byPoint(points, known, values => meanWithInterval(values, values.some(one => one < 0) ? -Infinity : 0)),
    differences: differencesOf(points, known),
  }
}

/** Pairs each run with the one that has the first value, and the same seed and second value. Sums up their differences. */
function differencesOf(points: readonly SweepPoint[], runs: RunsReport['runs']): Means[] {
  const isFirst = ({ value }: Partial<SweepPoint>): boolean => value === points[0]!.value
  const pairs = Map.groupBy(runs, ({ seed, secondValue }) => `${seed} ${secondValue}`).values()
  const differences = [...pairs].flatMap(paired => {
    const first = paired.find(isFirst)
    return first ? paired.map(run => ({ ...run, ...less(run, first) })) : []
  })
  return byPoint(
    points.filter(point => !isFirst(point)),
    differences,
    meanWithInterval,
  )
}

const less = (run: Quantities, other: Quantities): Partial<Quantities> =>
  Object.fromEntries(
    allQuantities.map(({ of }) => [of, run[of] === null || other[of] === null ? null : run[of] - other[of]]),
  )

/** Sums up each quantity over the runs of each point. */
const byPoint = <T>(
  points: readonly SweepPoint[],
  runs: RunsReport['runs'],
  sumUp: (values: readonly number[]) => T,
): (SweepPoint & Record<Quantity, T>)[] =>
  points.map(point => {
    const own = runs.filter(run => run.value === point.value && run.secondValue === point.secondValue)
    const entries = allQuantities.map(({ of }) => [of, sumUp(present(own.map(run => run[of])))])
    return { ...point, ...(Object.fromEntries(entries) as Record<Quantity, T>) }
  })

export const mediansOf = (points: readonly SweepPoint[], runs: RunsReport['runs']): SweepReport['medians'] =>
  byPoint(points, runs, values => percentile(values, 0.5) ?? null)

function meanWithInterval(values: readonly number[], floor = -Infinity): Mean | null {
  const [low = null, high = null] = intervalOf(values) ?? []
  return values.length === 0
    ? null
    : { mean: meanOf(values), low: low && Math.max(floor, low), high, seeds: values.length }
}

/** Rounds a figure for a table. Shares need more digits than the rest. */
export const figureText = (value: number | null): string =>
  value === null ? '' : String(rounded(value, Math.abs(value) < 1 ? 3 : 1))

/** Formats a mean with its interval, as in "39.5 ± 2.1". */
export const meanText = (of: Mean | null): string =>
  of === null ? '' : `${figureText(of.mean)}${of.high === null ? '' : ` ± ${figureText(of.high - of.mean)}`}`

export const differencesTitle = ({ parameter, values }: SweepReport): string =>
  `Differences from ${parameter}=${values[0]}, paired by seed, with 95 % intervals`

/** Charts draw a run whose outcome is unknown as a cross, and leave it out of their lines. */
export const isUnknown = ({ outcome }: RunsReport['runs'][number]): boolean => outcome === 'unknown'

export const unknownNote = ({ runs }: RunsReport): string =>
  runs.some(isUnknown) ? '; ×: outcome unknown, in no line' : ''

/** Returns a table's column for each swept key; none for a series of seeds. */
export const sweptColumns = ({ parameter, secondParameter }: RunsReport) =>
  [parameter, secondParameter].flatMap((head, at) =>
    head === undefined ? [] : { head, cell: (row: Partial<SweepPoint>) => (at === 0 ? row.value : row.secondValue)! },
  )

/** Returns a run's swept values as KEY=VALUE. */
export const pointText = (report: RunsReport, point: Partial<SweepPoint>): string[] =>
  sweptColumns(report).map(({ head, cell }) => `${head}=${cell(point)}`)
