// Runs the paper's figures. Each setting runs once, even if several figures need it; each figure then gets its series
// and its judged statements.
import { type OwnCode, type OwnFile, ownText } from '../../cli/own-code/load.ts'
import { termsOf } from '../../cli/own-code/trust-function.ts'
import { csv } from '../../node/platform/runtime/csv.ts'
import { MupibError } from '../../proto/errors.ts'
import { trustOf } from '../../proto/trust/trust.ts'
import { runOnCores } from '../shared/worker-pool.ts'
import { earlyFigure, type Figure, type FigureName, figures, type Plotted } from './figures.ts'
import { measures } from './measures.ts'
import { defaultSetting, type Setting } from './setting.ts'
import { type FigureSamples, type JudgedStatement, judge, type StatementOutcome } from './statements.ts'
import { intervalOf, meanOf } from './statistics.ts'
import type { RunAnswer, RunOrder } from './worker.ts'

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
    readonly measure: Plotted
    readonly setting: Partial<Setting>
    readonly points: readonly FigurePoint[]
  }[]
}

export interface FigureRun {
  /** Defaults to each figure's own number of seeds. */
  readonly seeds?: number
  readonly slots: number
  /** Files of the user's own, and their bundles. */
  readonly model?: OwnFile
  readonly cheat?: OwnFile
  readonly code?: OwnCode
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

/** Gives all users the cheat. The model stands beside the paper's three, or replaces a figure's only model. */
function withOwn(figure: Figure, { model, cheat }: FigureRun): Figure {
  const base = { ...figure.base, ...(cheat && { cheat }) }
  if (!model) return { ...figure, base }
  const label = ownText(model)
  const added = figure.series
    .filter(({ change }) => change.model === 'neutral')
    .map(one => ({ ...one, name: one.name.replace('neutral', () => label), label, change: { ...one.change, model } }))
  return { ...figure, base: added.length > 0 ? base : { ...base, model }, series: [...figure.series, ...added] }
}

/** Runs figures. The same seeds and slots give the same reports on every machine. Throws `bad_input`. */
export async function runFigures(wanted: readonly Figure[], run: FigureRun): Promise<FigureReport[]> {
  const own = (figure: Figure): Figure => withOwn(figure, run)
  const orders = new Map<string, RunOrder>()
  for (const figure of wanted
    .flatMap(withCompared)
    .map(own)
    .filter(({ measure }) => measure !== 'trust'))
    for (const setting of settingsOf(figure).flat()) {
      const seeds = Math.max(run.seeds ?? figure.seeds, orders.get(keyOf(setting))?.seeds ?? 0)
      orders.set(keyOf(setting), { setting, slots: run.slots, seeds, code: run.code })
    }
  const keys = [...orders.keys()]
  const file = new URL('./worker.ts', import.meta.url)
  const onDone = (done: number): void => {
    if (done % 50 === 0 || done === keys.length) run.onProgress?.(`${done} of ${keys.length} settings run`)
  }
  const answers = await runOnCores<RunOrder, RunAnswer>(file, [...orders.values()], onDone, run.signal)
  const results = answers.map(answer => {
    if (Array.isArray(answer)) return answer
    throw new MupibError('bad_input', answer.refusal, { hint: answer.hint })
  })
  const byKey = new Map(keys.map((key, at) => [key, results[at]!]))
  const samplesOf = (figure: Figure): FigureSamples => ({
    xs: figure.values,
    series: settingsOf(figure).map((settings, at) => {
      const measure = measureOf(figure, at)
      const valuesOf = (setting: Setting, place: number): number[] => {
        if (measure === 'trust') {
          const terms = termsOf(setting.model, run.code ?? {}, setting.initialBlockSize, 'floor')
          return [Number(trustOf(terms, figure.values[place]!))]
        }
        // Use only the first seeds, because another figure may have needed more of this setting.
        return byKey
          .get(keyOf(setting))!
          .slice(0, run.seeds ?? figure.seeds)
          .map(measures[measure].of)
      }
      return { name: figure.series[at]!.name, values: settings.map(valuesOf) }
    }),
  })
  return wanted
    .map(own)
    .map(figure => reportOf(figure, run, samplesOf(figure), number => samplesOf(own(figureNamed(number)))))
}

const measureOf = ({ series, measure }: Figure, at: number): Plotted => series[at]!.measure ?? measure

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

const snakeCase = (name: string): string => name.replace(/[A-Z]/g, letter => `_${letter.toLowerCase()}`)

/** The figure's data, one point a line. */
export const figureCsv = ({ figure, vary, series }: FigureReport): string =>
  csv(
    series.flatMap(({ name, measure, points }) =>
      points.map(({ x, mean, ci95 }) => {
        return {
          figure,
          series: name,
          measure: snakeCase(measure),
          [snakeCase(vary)]: x,
          mean,
          ci95_low: ci95?.[0],
          ci95_high: ci95?.[1],
        }
      }),
    ),
  )
