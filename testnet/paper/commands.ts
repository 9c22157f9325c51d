// `simulate`: the first paper's simulations on the auditor's own code. One setting with `run`, the paper's figures with `figure`.

import { mkdirSync } from 'node:fs'
import * as path from 'node:path'
import { InvalidArgumentError, Option } from 'commander'
import { type OwnCode, type OwnFile, ownFileOf } from '../../cli/own-code/load.ts'
import { modelOption } from '../../cli/own-code/trust-function.ts'
import { type Output, pairs, table } from '../../cli/terminal/output.ts'
import { outputFolder, writeOutput } from '../../cli/terminal/output-paths.ts'
import { type Command, wholeNumber } from '../../cli/terminal/program.ts'
import { rounded } from '../../cli/terminal/statistics.ts'
import { interruptible } from '../../node/platform/runtime/interrupt.ts'
import { counted, toJson } from '../../proto/formatting.ts'
import { limits } from '../../proto/limits.ts'
import { environment } from '../shared/environment.ts'
import { countOutcomes, type FigureReport, figureCsv, figureNamed, runFigures } from './figure.ts'
import { type FigureName, figures } from './figures.ts'
import { costsOf, perOption, tokenCounts, upToOne } from './options.ts'
import { type RunReport, runReport } from './report.ts'
import { defaultSetting, type Setting } from './setting.ts'

const slotsDefault = 1_000
const runSeeds = 200
const slotsMax = 1_000_000
const seedsMax = 10_000

const cheatOption = (): Option =>
  new Option('--cheat <file>', 'a cheat of your own for all users, as FILE or FILE,KEY=VALUE,…').argParser(ownFileOf)

async function ownCodeOf({ model, cheat }: Partial<Setting>): Promise<OwnCode> {
  const { codeOf } = await import('../../cli/own-code/bundle.ts')
  return { ...(await codeOf('trust function', model)), ...(await codeOf('cheat', cheat)) }
}

interface RunOptions extends Pick<Setting, 'model' | 'cheat'> {
  readonly w0: number
  readonly frequency: number
  readonly cost: readonly number[]
  readonly q: number
  readonly per: Setting['per']
  readonly users: number
  readonly vendors?: number
  readonly sharing: Setting['sharing']
  readonly withholding: number
  readonly early: number
  readonly slots: number
  readonly seeds: number
}

const settingOf = (options: RunOptions): Setting => ({
  model: options.model,
  ...(options.cheat && { cheat: options.cheat }),
  initialBlockSize: options.w0,
  frequency: options.frequency,
  costs: costsOf(options.cost, options.vendors),
  doubleSpendRate: options.q,
  per: options.per,
  users: options.users,
  sharing: options.sharing,
  withholdingBp: options.withholding,
  earlyBp: options.early,
})

const interval = (ci95: readonly [number, number] | null): string =>
  ci95 === null ? '' : ` (95 %: ${rounded(ci95[0], 3)} to ${rounded(ci95[1], 3)})`

const runText = (report: RunReport): string =>
  pairs([
    ['mean W per slot', `${rounded(report.meanBlockSize, 3)}${interval(report.ci95)}`],
    ['mean risk of a block', `${rounded(report.meanRisk, 3)}${interval(report.riskCi95)}`],
    ['risk of a run', rounded(report.totalRisk, 2)],
    ['paid for invalid tokens', rounded(report.grossLoss, 2)],
    ['largest exposure', `${counted(rounded(report.largestExposure, 1), 'token')} delivered and not yet decided`],
    ['token blocks', rounded(report.blocks, 1)],
    ['purchases', rounded(report.purchases, 1)],
    ['delivered at once', rounded(report.deliveredAtOnce, 1)],
    ['delivered after waiting', rounded(report.deliveredAfterWaiting, 1)],
    ['declined', `${rounded(report.rejected, 1)}, ${rounded(report.blocked, 1)} of them because W was 0`],
    ['that wait', `${rounded(100 * report.waitedShare, 2)} %`],
    ['means over', `${counted(report.seeds, 'seed')} of ${counted(report.slots, 'slot')}`],
  ])

function addRun(simulate: Command): void {
  const { initialBlockSize, frequency, costs, doubleSpendRate, users, withholdingBp, earlyBp } = defaultSetting
  simulate
    .command('run')
    .description('one setting over several seeds')
    .addOption(modelOption().default(defaultSetting.model))
    .addOption(cheatOption())
    .option('--w0 <tokens>', 'block size to begin with', wholeNumber(1, limits.blockTokens), initialBlockSize)
    .option('--frequency <f>', 'probability that a user buys in a slot', upToOne, frequency)
    .option('--cost <tokens>', "tokens of a product, or a list with each vendor's", tokenCounts, [...costs])
    .option('--q <rate>', 'probability of a double spend', upToOne, doubleSpendRate)
    .addOption(perOption('what q counts').default(defaultSetting.per))
    .option('--users <n>', 'how many users', wholeNumber(1, 10_000), users)
    .addOption(
      new Option('--sharing <how>', 'each user with a W of its own, or all with one')
        .choices(['own', 'shared'])
        .default(defaultSetting.sharing),
    )
    .option('--vendors <n>', 'how many vendors (default: one for each cost)', wholeNumber(1, 10_000))
    .option('--withholding <bp>', "the auditor's fee ρ, in basis points", wholeNumber(0, 10_000), withholdingBp)
    .option('--early <bp>', 'check a queue at this share of W, in basis points', wholeNumber(1, 10_000), earlyBp)
    .option('--slots <n>', 'slots of time', wholeNumber(1, slotsMax), slotsDefault)
    .option('--seeds <n>', 'seeds 1 to n', wholeNumber(1, seedsMax), runSeeds)
    .examples(
      'mupib simulate run --model pessimistic --w0 100 --frequency 0.4 --cost 5 --q 0.05',
      'mupib simulate run --model optimistic --q 0.2 --per transaction --vendors 2 --cost 10,20 --json',
      'mupib simulate run --model ./logistic.ts --cheat ./watchful.ts,keeps=0.8',
    )
    .does(async (output, options: RunOptions) => {
      output.result(runReport(settingOf(options), options, await ownCodeOf(options)), runText)
    })
}

const figureNames: readonly FigureName[] = [...figures.map(({ figure }) => figure), 'early']

function readFigures(text: string): FigureName[] {
  if (text === 'all') return figures.map(({ figure }) => figure)
  const found = figureNames.find(name => String(name) === text)
  if (found === undefined) throw new InvalidArgumentError(`One of ${figureNames.join(', ')}, all.`)
  return [found]
}

function figureText(report: FigureReport): string {
  const values = table(report.series, [
    { head: report.vary, cell: ({ name }) => name },
    ...(report.series[0]?.points ?? []).map(({ x }, at) => ({
      head: String(x),
      cell: ({ points }: FigureReport['series'][number]) => String(rounded(points[at]!.mean, 2)),
      right: true,
    })),
  ])
  const statements = report.claims.map(({ text, outcome, weakest }) =>
    outcome === 'holds' ? `  holds          ${text}` : `  ${outcome.padEnd(13)}  ${text}: ${weakest.where}`,
  )
  const name = report.figure === 'early' ? '' : `Figure ${report.figure}: `
  return `${name}${report.title}\n${values}\n${statements.join('\n')}\n`
}

async function writeFigures(reports: readonly FigureReport[], dir: string): Promise<void> {
  const [{ drawChart }, { chartOf }] = await Promise.all([import('../shared/chart.ts'), import('./picture.ts')])
  mkdirSync(dir, { recursive: true })
  for (const report of reports) {
    const name = report.figure === 'early' ? 'early' : `figure-${report.figure}`
    writeOutput(path.join(dir, `${name}.json`), `${toJson({ ...report, environment: environment() }, 2)}\n`)
    writeOutput(path.join(dir, `${name}.csv`), figureCsv(report))
    writeOutput(path.join(dir, `${name}.svg`), drawChart(chartOf(report)))
  }
}

async function figure(names: readonly FigureName[], options: FigureOptions, output: Output): Promise<void> {
  const { out, ...run } = options
  const code = await ownCodeOf(options)
  const reports = await interruptible(signal =>
    runFigures(names.map(figureNamed), { ...run, code, signal, onProgress: line => output.progress(line) }),
  )
  if (out !== undefined) {
    await writeFigures(reports, out)
    output.progress(`data and pictures are in ${path.resolve(out)}`)
  }
  const [only] = reports
  if (names.length === 1) return output.result(only!, figureText)
  const { holds, ...others } = countOutcomes(reports)
  output.result({ figures: reports }, () =>
    [
      ...reports.map(figureText),
      `${holds} statements hold, ${others['does not hold']} do not, ${others['not decided']} are not decided by these seeds`,
    ].join('\n'),
  )
}

interface FigureOptions {
  readonly model?: OwnFile
  readonly cheat?: OwnFile
  readonly seeds?: number
  readonly slots: number
  readonly out?: string
}

function addFigure(simulate: Command): void {
  simulate
    .command('figure')
    .argument('<which>', `${figureNames.join(', ')} or all (2 to 12)`, readFigures)
    .description("the paper's figures: data, pictures, and whether each of its statements holds")
    .option('--seeds <n>', 'seeds 1 to n (default: 20 to 200, by figure)', wholeNumber(1, seedsMax))
    .option('--slots <n>', 'slots of time', wholeNumber(1, slotsMax), slotsDefault)
    .option(
      '--model <file>',
      "a trust function of your own, beside the three models or in place of a figure's only one",
      ownFileOf,
    )
    .addOption(cheatOption())
    .option('--out <dir>', 'write CSV, JSON and SVG there', outputFolder)
    .examples(
      'mupib simulate figure 3',
      'mupib simulate figure all --seeds 40 --out ./figures',
      'mupib simulate figure early',
      'mupib simulate figure 3 --model ./logistic.ts,middle=0.2',
    )
    .does((output, names: readonly FigureName[], options: FigureOptions) => figure(names, options, output))
}

/** Adds `simulate` with its subcommands. */
export function addSimulateCommands(program: Command): void {
  const simulate = program.command('simulate').description("the paper's simulations, on the auditor's own rules")
  addRun(simulate)
  addFigure(simulate)
}
