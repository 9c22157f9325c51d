// Runs the paper's figures. Each setting runs once, even if several figures need it; each figure then gets its series
// and its judged statements.
import { csv } from '../../node/common/runtime/csv.ts'
import { runOnCores } from '../shared/worker-pool.ts'
import { earlyFigure, type Figure, type FigureName, figures } from './figures.ts'
import { type Measure, measures } from './measures.ts'
import { defaultSetting, type RunResult, type Setting } from './setting.ts'
import { type FigureSamples, type JudgedStatement, judge, type StatementOutcome } from './statements.ts'
import { intervalOf, meanOf } from './statistics.ts'
import type { RunOrder } from './worker.ts'

export interface FigurePoint {
  readonly x: number
  readonly mean: number
  /** Null if there is only one seed. */
  readonly ci95: readonly [number, number] | null
}

export interface FigureReport {
  readonly figure: FigureName
  readonly title: string
  readonly vary: Figure['vary']
  readonly seeds: number
  readonly slots: number
  /** What the figure holds fixed, unless a series says otherwise. */
  readonly setting: Setting
  /** The judged statements. The field keeps its released name in JSON. */
  readonly claims: readonly JudgedStatement[]
  readonly series: readonly {
    readonly name: string
    readonly label: string
    readonly panel: string | null
    readonly measure: Measure
    readonly setting: Partial<Setting>
    readonly points: readonly FigurePoint[]
  }[]
}

export interface FigureRun {
  /** Defaults to each figure's own number of seeds. */
  readonly seeds?: number
  readonly slots: number
  readonly onProgress?: (line: string) => void
  readonly signal?: AbortSignal
}

export const figureNamed = (name: FigureName): Figure =>
  [...figures, earlyFigure].find(({ figure }) => figure === name)!

/** Returns a figure and the figures that its statements compare it with. */
const withCompared = (figure: Figure): Figure[] => [
  figure,
  ...figure.statements.flatMap(statement => (statement.kind === 'below figure' ? [figureNamed(statement.figure)] : [])),
]

const settingsOf = ({ base, series, values, vary }: Figure): Setting[][] =>
  series.map(({ change }) => values.map(value => ({ ...defaultSetting, ...base, ...change, [vary]: value })))

/** Runs figures. The same seeds and slots give the same reports on every machine. */
export async function runFigures(wanted: readonly Figure[], run: FigureRun): Promise<FigureReport[]> {
  const orders = new Map<string, RunOrder>()
  for (const figure of wanted.flatMap(withCompared))
    for (const setting of settingsOf(figure).flat()) {
      const seeds = Math.max(run.seeds ?? figure.seeds, orders.get(keyOf(setting))?.seeds ?? 0)
      orders.set(keyOf(setting), { setting, slots: run.slots, seeds })
    }
  const keys = [...orders.keys()]
  const file = new URL('./worker.ts', import.meta.url)
  const onDone = (done: number): void => {
    if (done % 50 === 0 || done === keys.length) run.onProgress?.(`${done} of ${keys.length} settings run`)
  }
  const results = await runOnCores<RunOrder, RunResult[]>(file, [...orders.values()], onDone, run.signal)
  const byKey = new Map(keys.map((key, at) => [key, results[at]!]))
  const samplesOf = (figure: Figure): FigureSamples => ({
    xs: figure.values,
    series: settingsOf(figure).map((settings, at) => {
      const { of } = measures[measureOf(figure, at)]
      const valuesOf = (setting: Setting): number[] =>
        // Use only the first seeds, because another figure may have needed more of this setting.
        byKey
          .get(keyOf(setting))!
          .slice(0, run.seeds ?? figure.seeds)
          .map(of)
      return { name: figure.series[at]!.name, values: settings.map(valuesOf) }
    }),
  })
  return wanted.map(figure => reportOf(figure, run, samplesOf(figure), number => samplesOf(figureNamed(number))))
}

const measureOf = ({ series, measure }: Figure, at: number): Measure => series[at]!.measure ?? measure

const keyOf = (setting: Setting): string => JSON.stringify(setting)

function reportOf(
  figure: Figure,
  { seeds = figure.seeds, slots }: FigureRun,
  samples: FigureSamples,
  samplesOf: (figure: number) => FigureSamples,
): FigureReport {
  return {
    figure: figure.figure,
    title: figure.title,
    vary: figure.vary,
    seeds,
    slots,
    setting: { ...defaultSetting, ...figure.base },
    claims: figure.statements.map(statement => judge(statement, samples, samplesOf)),
    series: samples.series.map(({ name, values }, at) => ({
      name,
      label: figure.series[at]!.label ?? name,
      panel: figure.series[at]!.panel ?? null,
      measure: measureOf(figure, at),
      setting: figure.series[at]!.change,
      points: values.map((value, place) => ({
        x: figure.values[place]!,
        mean: meanOf(value),
        ci95: intervalOf(value),
      })),
    })),
  }
}

/** Counts the statements by outcome. */
export function countOutcomes(reports: readonly FigureReport[]): Record<StatementOutcome, number> {
  const counts: Record<StatementOutcome, number> = { holds: 0, 'does not hold': 0, 'not decided': 0 }
  for (const { outcome } of reports.flatMap(({ claims }) => claims)) counts[outcome]++
  return counts
}

/** The figure's data, one point a line. */
export const figureCsv = ({ figure, vary, series }: FigureReport): string =>
  csv(
    series.flatMap(({ name, measure, points }) =>
      points.map(({ x, mean, ci95 }) => {
        return { figure, series: name, measure, [vary]: x, mean, ci95_low: ci95?.[0], ci95_high: ci95?.[1] }
      }),
    ),
  )
