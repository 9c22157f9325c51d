// A sweep: one value of an experiment varied, each variant run with the same seeds. Reports of it as JSON and as CSV.

import { quoted } from '../../../cli/terminal/advice.ts'
import { percentile } from '../../../cli/terminal/statistics.ts'
import { MupibError } from '../../../proto/errors.ts'
import { type Path, pathText } from '../file/schema.ts'
import { readSetting, type Setting } from '../file/settings.ts'
import type { Experiment } from '../library.ts'
import { type RunResult, type RunsReport, runsOf } from '../measures.ts'
import type { EngineName } from '../support.ts'
import { type Trial, trialOf } from '../trial.ts'
import { type Quantities, type Quantity, quantities } from './quantities.ts'

/** What is varied, and over which values. */
export interface Sweep {
  readonly path: Path
  readonly values: readonly string[]
}

export interface SweepReport extends RunsReport {
  readonly format: 'mupib-sweep/1'
  /** Path of the value in the experiment file. */
  readonly parameter: string
  readonly values: readonly string[]
  readonly seeds: readonly number[]
  /** Over the seeds of each value; null if no seed gave one. */
  readonly medians: readonly ({ readonly value: string } & Quantities)[]
}

const valuesMax = 64

/** Reads KEY=V1,V2,…. Throws `usage`. */
export function readSweep(text: string): Sweep {
  const { path, value } = readSetting(text)
  const values = value.split(',').map(one => one.trim())
  if (values.includes('') || values.length < 2 || values.length > valuesMax || new Set(values).size < values.length)
    throw new MupibError('usage', `"${text}" is no sweep`, {
      hint: `name 2 to ${valuesMax} different values, such as validators=4,7,10`,
    })
  return { path, values }
}

/** Returns the name of a value's folder. Different values get different names, and none leads out of its parent. */
export const valueFolder = (value: string): string =>
  encodeURIComponent(value).replaceAll('%2B', '+').replace(/^\./, '%2E')

const present = (values: readonly (number | null)[]): number[] => values.filter(value => value !== null)

/** All runs of a sweep, value by value. Throws as withSettings does. */
export const sweepTrials = (
  experiment: Experiment,
  fixed: readonly Setting[],
  { path, values }: Sweep,
  engine: EngineName,
  seeds: readonly number[],
): Trial[] =>
  values.flatMap(value => {
    const settings = [...fixed, { path, value }]
    return seeds.map(seed => ({ ...trialOf(experiment, settings, engine, seed), value }))
  })

/** The report of a sweep whose trials came to these results; `command` repeats the first seed without the sweep. */
export function sweepReport(
  experiment: Experiment,
  { path, values }: Sweep,
  trials: readonly Trial[],
  results: readonly RunResult[],
  command: string,
): SweepReport {
  const report = runsOf(experiment, trials, results)
  const parameter = pathText(path)
  const seeds = [...new Set(trials.map(({ seed }) => seed))]
  return {
    format: 'mupib-sweep/1',
    ...report,
    outcome: worstOf(report.runs),
    parameter,
    values,
    seeds,
    command: `${command} --seeds ${seeds.length} --sweep ${quoted(`${parameter}=${values.join(',')}`)}`,
    medians: mediansOf(values, report.runs),
  }
}

/** A sweep compares its values, so one inconclusive run makes the whole sweep inconclusive. */
const worstOf = (runs: RunsReport['runs']): RunsReport['outcome'] =>
  (['fail', 'unknown'] as const).find(bad => runs.some(({ outcome }) => outcome === bad)) ?? 'pass'

/** Medians of the runs, value by value. */
const mediansOf = (values: readonly string[], runs: RunsReport['runs']): SweepReport['medians'] =>
  values.map(value => {
    const own = runs.filter(run => run.value === value)
    const median = (of: Quantity): number | null => percentile(present(own.map(run => run[of])), 0.5) ?? null
    return { value, ...(Object.fromEntries(quantities.map(({ of }) => [of, median(of)])) as Quantities) }
  })
