// Runs one trial: loads its engine, runs the experiment, checks the history and builds the report.

import { mkdirSync } from 'node:fs'
import * as path from 'node:path'
import { removeIfEmpty } from '../../node/common/runtime/files.ts'
import type { Engine, EngineOptions } from './engine.ts'
import { withAdversaries } from './file/adversaries.ts'
import { formatManifest } from './file/format.ts'
import { parseManifest } from './file/parse.ts'
import { type RunRecord, workFolders, writeRun } from './folder.ts'
import { buildReport } from './report/build.ts'
import { reportPage } from './report/page.ts'
import type { ExperimentReport } from './report.ts'
import type { EngineName } from './support.ts'
import type { Trial } from './trial.ts'

const engines: Readonly<Record<EngineName, () => Promise<Engine>>> = {
  simulated: async () => (await import('./simulated-engine.ts')).simulatedEngine,
  real: async () => (await import('./runner/engine.ts')).realEngine,
}

interface RunTrialOptions extends Omit<EngineOptions, 'seed'> {
  /** Run a simulation twice, and have the report say whether its trace was the same (I13). */
  readonly isRepeated: boolean
}

/** Runs a trial to its end. Throws `usage` if the engine cannot run it at all, `stopped` if the signal came. */
export async function runTrial(trial: Trial, { isRepeated, ...options }: RunTrialOptions): Promise<RunRecord> {
  const { manifest, code } = await withAdversaries(parseManifest(trial.text, trial.file), trial.folder)
  const engine = await engines[trial.engine]()
  const own = { ...options, seed: trial.seed, adversaryCode: code }
  const run = await engine(manifest, own)
  const runsAgain = isRepeated && trial.engine === 'simulated'
  if (runsAgain) options.progress('the same seed runs again, to compare the traces')
  const again = runsAgain ? await engine(manifest, { ...own, progress: () => {} }) : undefined
  const report = buildReport(manifest, { ...run, repeatedTraceHash: again?.traceHash }, trial.command)
  // With custom adversaries, save the manifest that names their bundles, which are stored beside the report.
  const text = Object.keys(code).length === 0 ? trial.text : formatManifest(manifest)
  return { report, history: run.history, text, code }
}

/** Runs a trial and leaves everything of it in the folder. */
export async function runInto(trial: Trial, { folder, ...options }: RunTrialOptions): Promise<ExperimentReport> {
  const own = path.join(folder, workFolders.run)
  mkdirSync(own, { recursive: true })
  const record = await runTrial(trial, { ...options, folder: own })
  removeIfEmpty(own)
  writeRun(folder, record, reportPage(record.report))
  return record.report
}
