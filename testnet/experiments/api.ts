// `runExperiment` of the library: runs an experiment from a program or a test, with checks of the caller's own.
import * as path from 'node:path'
import { stringify } from 'yaml'
import { MupibError } from '../../proto/errors.ts'
import type { ExperimentFile } from './file/manifest.ts'
import { parseManifest } from './file/parse.ts'
import { readSetting } from './file/settings.ts'
import { inFolder, runFiles } from './folder.ts'
import type { Check, Run } from './history.ts'
import { type Experiment, findExperiment } from './library.ts'
import type { ExperimentReport } from './report.ts'
import { engineNames } from './support.ts'
import { seedMax, trialOf } from './trial.ts'

/**
 * How to run an experiment.
 * @example
 * const options: ExperimentOptions = { seed: 7, set: { validators: 7 }, out: './seven' }
 */
export interface ExperimentOptions {
  /** Whether the programs run in a simulation or as processes. Default `simulated`. */
  readonly engine?: 'simulated' | 'real'
  /** Everything that is drawn at random follows from it. Default 1. */
  readonly seed?: number
  /** Other values for parts of the experiment, as `--set` takes them. */
  readonly set?: Readonly<Record<string, string | number | boolean>>
  /**
   * Your own checks, each under the words for what it demands. They appear among the report's `expectations`. A check
   * that throws has failed. `mupib experiment replay` repeats only those that the experiment names as files.
   */
  readonly checks?: Readonly<Record<string, Check>>
  /** A new or empty folder for the report's files. By default nothing is kept. */
  readonly out?: string
  /** Gets each line of progress. */
  readonly progress?: (line: string) => void
  /** Ends the run, which then throws the signal's reason. */
  readonly signal?: AbortSignal
}

/**
 * The report of a run, and the run as checks see it.
 * @example
 * const { report, history }: ExperimentResult = await runExperiment('calm')
 */
export interface ExperimentResult extends Run {
  readonly report: ExperimentReport
}

function experimentOf(given: string | ExperimentFile, out = ''): Experiment {
  if (typeof given === 'string') return findExperiment(given)
  const [text, file] = [stringify(given, { aliasDuplicateObjects: false }), 'experiment']
  return { manifest: parseManifest(text, file), text, file, reference: path.join(out, runFiles.manifest) }
}

/** A process has one simulated world at a time, and a real run needs the whole machine. So runs take turns. */
let lastRun: Promise<unknown> = Promise.resolve()

/**
 * Runs an experiment: one that ships, a file, or an object with a file's keys. A failed run is a result too, so look at
 * `report.outcome`. Throws `bad_input` or `usage` for what cannot be run, and the signal's reason if that aborts.
 * The message names the first mistake of a file, and the error's `fields.problems` lists the others too.
 *
 * Runs in one process take turns. While a simulation runs, it takes every uncaught error of the process for its own.
 * @example
 * const { report } = await runExperiment('leader-crash', {
 *   checks: { 'nobody is accused': ({ history }) => history.every(event => event.type !== 'accused') },
 * })
 * assert.deepEqual(report.reasons, [])
 */
export async function runExperiment(
  experiment: string | ExperimentFile,
  options: ExperimentOptions = {},
): Promise<ExperimentResult> {
  const { engine = 'simulated', seed = 1, set = {}, checks, out } = options
  const { progress = () => {}, signal = new AbortController().signal } = options
  if (!engineNames.includes(engine))
    throw new MupibError('usage', `there is no engine "${engine}"`, { hint: `use ${engineNames.join(' or ')}` })
  if (!Number.isInteger(seed) || seed < 0 || seed > seedMax)
    throw new MupibError('usage', `${seed} is no seed`, { hint: `use a whole number from 0 to ${seedMax}` })
  const settings = Object.entries(set).map(([key, value]) => readSetting(`${key}=${value}`))
  const trial = trialOf(experimentOf(experiment, out), settings, engine, seed)
  const work = async (): Promise<ExperimentResult> => {
    const [{ recordInto, runTrial }, { inScratch }] = await Promise.all([
      import('./run.ts'),
      import('../network/scratch.ts'),
    ])
    const own = { progress, signal, checks }
    const { run, report } = await (out === undefined
      ? inScratch('run', folder => runTrial(trial, { ...own, folder }))
      : inFolder(out, '', folder => recordInto(trial, { ...own, folder })))
    return { report, ...report.run!, history: run.history }
  }
  const result = lastRun.then(work).catch(error => {
    throw signal.aborted ? signal.reason : error
  })
  lastRun = result.then(
    () => {},
    () => {},
  )
  return result
}
