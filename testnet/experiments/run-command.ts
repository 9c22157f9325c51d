// The work of `experiment run`: one run, or a batch of them over seeds, a sweep or several experiments, with its report.
import { cpSync, lstatSync, mkdirSync, rmSync } from 'node:fs'
import * as path from 'node:path'
import type { Output } from '../../cli/terminal/output.ts'
import { checkNotInput, outputFile, writeOutput } from '../../cli/terminal/output-paths.ts'
import { statOf, writeAtomic } from '../../node/platform/runtime/files.ts'
import { MupibError } from '../../proto/errors.ts'
import { toJson } from '../../proto/formatting.ts'
import { allReport } from './all.ts'
import { codeDigest, type Finished, identityOf, inBatchFolder, interruptedIn, runBatch } from './batch.ts'
import type { BatchOptions, SeedRange } from './batch-options.ts'
import { parseManifest } from './file/parse.ts'
import { pathText } from './file/schema.ts'
import type { Setting } from './file/settings.ts'
import { inFolder, workFolders } from './folder.ts'
import { junitOf, type TestCase } from './junit.ts'
import { type Experiment, findExperiment, shippedExperiments } from './library.ts'
import { type Measures, outcomeOf, type RunResult, resultOf, worstOf } from './measures.ts'
import { warningsOf } from './report/text.ts'
import { seedsReport } from './seeds.ts'
import { keptFolder, type Sweeps, sweepReport, sweepTrials } from './series/sweep.ts'
import { runsCsv } from './series/tables.ts'
import { allText, reportText, seedsText, sweepText } from './summary.ts'
import { canRun, type EngineName } from './support.ts'
import { seedsFrom, type Trial, trialOf } from './trial.ts'
import { runAlone, runTrials, type WorkOrder } from './trials.ts'

export interface RunOptions extends BatchOptions {
  readonly all?: true
  readonly simulated?: true
  readonly real?: true
  readonly basePort?: number
  readonly seed?: number
  /** So many from `seed` on, or a range. */
  readonly seeds?: number | SeedRange
  readonly set: readonly Setting[]
  readonly sweep?: Sweeps
  readonly check: readonly string[]
  readonly keep?: true
  readonly junit?: string
}

/** What a command line asks for. */
interface Plan {
  readonly experiments: readonly Experiment[]
  readonly isSeveral: boolean
  readonly engine: EngineName
  readonly seeds: readonly number[]
  readonly options: RunOptions
  readonly output: Output
  readonly signal: AbortSignal
}

type Outcome = Measures['outcome']
type Planned = Trial & { readonly experiment: string }
type Done = Finished<Planned, RunResult>

/** Progress is reported after this many runs, and at the end. */
const toldEvery = 20

function refuse(message: string, hint: string): never {
  throw new MupibError('usage', message, { hint })
}

/** Checks the file of `--junit`, and removes it: if this command ends with an error, CI must not find an earlier result. */
function clearJunit(given: string, out: string | undefined, inputs: readonly string[]): void {
  const isInOut = out !== undefined && path.resolve(given).startsWith(path.resolve(out) + path.sep)
  // The command creates that folder, and `--out` has checked that it may.
  if (isInOut && !statOf(path.dirname(given))) return
  const file = outputFile(given)
  for (const input of inputs) checkNotInput([file], input)
  if (lstatSync(file, { throwIfNoEntry: false })?.isFile()) rmSync(file)
}

/** Runs what the command line asks for, prints the report, and returns its outcome. Throws `usage` and `bad_input`. */
export function runWanted(names: readonly string[], options: RunOptions, output: Output, signal: AbortSignal) {
  const { all = false, simulated, real, basePort, seed, seeds = 1, sweep, junit, out } = options
  if (junit !== undefined) clearJunit(junit, out, [...names, ...options.check])
  const isSeveral = all || names.length > 1
  if (names.length > 0 === all)
    refuse('name the experiments to run, or use --all for those that ship', 'mupib experiment list shows what there is')
  if (isSeveral && sweep) refuse('a sweep takes one experiment', 'run a command for each')
  if (basePort !== undefined && !real) refuse('a simulation uses no ports', 'leave --base-port out, or add --real')
  if (simulated && real) refuse('--simulated and --real exclude each other', 'run it twice')
  if (typeof seeds !== 'number' && seed !== undefined) refuse('a range of seeds names its first', 'leave --seed out')
  const engine = real ? 'real' : 'simulated'
  const experiments = (
    all ? shippedExperiments().filter(({ manifest }) => canRun(engine, manifest)) : names.map(findExperiment)
  ).map(one => ({ ...one, checks: options.check }))
  for (const [name, [first, second]] of Map.groupBy(experiments, ({ manifest }) => manifest.name))
    if (second) refuse(`${first!.reference} and ${second.reference} are both called ${name}`, 'give each its own name')
  const [first, count] = typeof seeds === 'number' ? [seed ?? 1, seeds] : [seeds.from, seeds.to - seeds.from + 1]
  const plan = { experiments, isSeveral, engine, seeds: seedsFrom(first, count), options, output, signal } as const
  return isSeveral || (options.seeds ?? sweep ?? options.shard ?? options.merge) ? runMany(plan) : runOnce(plan)
}

function nameOf({ options: { sweep } }: Plan, { value, secondValue, seed }: Trial): string {
  const swept = (sweep ?? []).map(({ path: key }, at) => `${pathText(key)}=${at === 0 ? value : secondValue}`)
  return [...swept, `seed ${seed}`].join(', ')
}

/** Returns the runs as test cases, and writes them to the file of `--junit`. */
function writeCases(plan: Plan, done: readonly Done[]): TestCase[] {
  const cases = done.map(({ order, result: { measures, durationMs } }) => {
    const [{ experiment, command }, { outcome, reasons, warnings }] = [order, measures]
    return { experiment, name: nameOf(plan, order), outcome, reasons, warnings, command, durationMs }
  })
  const { junit } = plan.options
  if (junit) {
    mkdirSync(path.dirname(junit), { recursive: true })
    writeOutput(junit, junitOf(cases))
  }
  return cases
}

function trialsOf({ experiments, engine, seeds, options: { set, sweep } }: Plan): Planned[] {
  return experiments.flatMap(one =>
    (sweep ? sweepTrials(one, set, sweep, engine, seeds) : seeds.map(seed => trialOf(one, set, engine, seed))).map(
      trial => ({ ...trial, experiment: one.manifest.name }),
    ),
  )
}

function runOnce(plan: Plan): Promise<Outcome> {
  const { options, output, signal } = plan
  const trial = trialsOf(plan)[0]!
  return inFolder(options.out, `${trial.experiment}-${trial.engine}-${trial.seed}`, async folder => {
    const order = { trial, folder, basePort: options.basePort, showsProgress: !output.quiet }
    const { report } = await runAlone(order, { progress: output.progress, signal })
    // The text for people has the warnings, and the JSON does not.
    if (output.json) for (const warning of warningsOf(report)) output.progress(`warning: ${warning}`)
    output.progress(`the report is ${path.join(folder, 'report.html')}`)
    output.result(report, () => reportText(report, folder))
    writeCases(plan, [{ order: trial, result: resultOf(report) }])
    return report.outcome
  })
}

function folderNameOf({ experiments, isSeveral, engine, seeds, options: { sweep } }: Plan): string {
  if (isSeveral) return `all-${engine}`
  const keys = sweep?.map(({ path: key }) => pathText(key)).join(' ')
  return `${experiments[0]!.manifest.name}-${engine}-${keys?.replaceAll(/[^\w.]+/g, '-') ?? `${seeds[0]}-to-${seeds.at(-1)}`}`
}

/** Returns the digest of the user's code, by the text of each experiment that the trials run. */
async function codeOf(trials: readonly Trial[], signal: AbortSignal): Promise<Map<string, string>> {
  const { loadTrial } = await import('./run.ts')
  const digests = new Map<string, string>()
  for (const trial of trials)
    if (!digests.has(trial.text))
      digests.set(trial.text, codeDigest(Object.values((await loadTrial(trial, signal)).code)))
  return digests
}

async function runMany(plan: Plan): Promise<Outcome> {
  const { experiments, isSeveral, engine, seeds, options, output, signal } = plan
  const { set, sweep, keep, keepGoing, out, shard, basePort } = options
  const trials = trialsOf(plan)
  const code = await codeOf(trials, signal)
  const identity = identityOf(
    [engine, seeds, set, sweep, keep],
    [experiments.map(({ text }) => text), ...code.values()],
  )
  const keptIn = (folder: string, trial: Planned): string =>
    path.join(folder, ...keptFolder(isSeveral ? { value: trial.experiment, seed: trial.seed } : trial))
  const due = shard ? trials.filter((_, at) => (at + 1 - shard.index) % shard.count === 0).length : trials.length
  return inBatchFolder(out, folderNameOf(plan), identity, async folder => {
    const orderOf = (trial: Planned | undefined): WorkOrder | undefined =>
      trial && {
        trial,
        folder: keptIn(folder, trial),
        keepsOnlyFailed: !keep,
        basePort,
        inBatch: { code: code.get(trial.text)! },
      }
    let count = 0
    const done = await runBatch<Planned, RunResult>(
      {
        store: { folder, identity },
        orders: trials,
        run: ({ next, onAnswer, ...work }) =>
          runTrials(
            engine,
            { ...work, next: () => orderOf(next()), onAnswer: ({ report }, at) => onAnswer(resultOf(report), at) },
            { progress: output.progress, signal },
          ),
        isLast: ({ measures }) => measures.outcome === 'fail' && !(isSeveral || sweep || keepGoing),
        nameOf: trial => `${trial.experiment}, ${nameOf(plan, trial)}`,
        onResult: ({ order }, from) => {
          count += 1
          if (from === undefined && (count % toldEvery === 0 || count === due))
            output.progress(`${count} of ${due} runs done`)
          if (from !== undefined && from !== folder) copyRun(keptIn(from, order), keptIn(folder, order))
        },
      },
      options,
      output,
      signal,
    )
    if (signal.aborted) {
      // No report is written, because it could pass for that of all runs.
      if (!isSeveral && done.length > 0)
        writeAtomic(path.join(folder, 'runs.csv'), runsCsv(seriesReport(plan, ...columnsOf(done))))
      throw interruptedIn(folder, done.length, signal)
    }
    const cases = writeCases(plan, done)
    if (shard) return reportShard(plan, folder, cases)
    const outcome = await (isSeveral ? reportSeveral : reportSeries)(plan, folder, trials, columnsOf(done)[1])
    // Without its journals the folder is not taken up again, so the same command begins anew in another one.
    if (out === undefined) rmSync(path.join(folder, workFolders.finished), { recursive: true, force: true })
    return outcome
  })
}

/** Copies the files of a run, if it has kept any. */
function copyRun(from: string, to: string): void {
  if (statOf(from)) cpSync(from, to, { recursive: true })
}

function reportShard({ options: { shard, sweep }, output }: Plan, folder: string, runs: readonly TestCase[]): Outcome {
  // With more shards than runs, some have nothing to do.
  const outcome = runs.length === 0 || sweep ? worstOf(runs) : outcomeOf(runs)
  const others = runs.filter(run => run.outcome !== 'pass')
  output.result({ format: 'mupib-shard/1', shard, outcome, folder, runs }, () =>
    [
      ...others.map(run => `${run.outcome}: ${run.reasons.join('; ')}: ${run.command}`),
      `shard ${shard!.index}/${shard!.count}: ${runs.length} runs are in ${folder}; --merge reports on all shards`,
      outcome.toUpperCase(),
    ].join('\n'),
  )
  return outcome
}

function reportSeveral({ experiments, output }: Plan, folder: string, trials: Trial[], results: RunResult[]): Outcome {
  const report = allReport(experiments, trials, results)
  writeAtomic(path.join(folder, 'all.json'), `${toJson(report, 2)}\n`)
  output.progress(`the results are in ${folder}`)
  output.result(report, allText)
  return report.outcome
}

const columnsOf = (done: readonly Done[]) => [done.map(({ order }) => order), done.map(({ result }) => result)] as const

function seriesReport(
  { experiments: [experiment], engine, seeds, options }: Plan,
  trials: Trial[],
  results: RunResult[],
) {
  const { set, sweep, keepGoing } = options
  if (sweep)
    return sweepReport(experiment!, sweep, trials, results, trialOf(experiment!, set, engine, seeds[0]!).command)
  const report = seedsReport(experiment!, trials, results)
  return keepGoing ? { ...report, command: `${report.command} --keep-going` } : report
}

async function reportSeries(plan: Plan, folder: string, trials: Trial[], results: RunResult[]): Promise<Outcome> {
  const { seeds, options, output } = plan
  const report = seriesReport(plan, trials, results)
  if ('firstFailure' in report && report.firstFailure)
    copyRun(path.join(folder, ...keptFolder(report.firstFailure)), folder)
  const { writeRuns } = await import('./series/runs-folder.ts')
  const manifests = trials.filter(({ seed }) => seed === seeds[0]).map(({ text, file }) => parseManifest(text, file))
  writeRuns(folder, manifests, report, results)
  const page = path.join(folder, options.sweep ? 'sweep.html' : 'seeds.html')
  output.progress(`the results are in ${folder}; look at ${page}`)
  output.result(report, () => ('medians' in report ? sweepText(report, folder) : seedsText(report)))
  return report.outcome
}
