// Runs one trial: loads its engine, runs the experiment, checks the history and builds the report.

import { mkdirSync, rmSync } from 'node:fs'
import * as path from 'node:path'
import { removeIfEmpty, writeAtomic } from '../../node/common/runtime/files.ts'
import { unlessAborted } from '../../node/common/runtime/interrupt.ts'
import { ownExpectations } from './checkers/own.ts'
import type { Engine, EngineOptions } from './engine.ts'
import { withAdversaries } from './file/adversaries.ts'
import { withChecks } from './file/checks.ts'
import { formatManifest } from './file/format.ts'
import { parseManifest } from './file/parse.ts'
import { type RunRecord, runFiles, workFolders, writeRun } from './folder.ts'
import type { Check } from './history.ts'
import { drawDiagram } from './messages/diagram.ts'
import { consensusViolation, diagramOf } from './messages/violation.ts'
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
  /** Nobody will see the report unless the run fails. Any other run then gets no diagram and leaves no files. */
  readonly keepsOnlyFailed?: boolean
  readonly checks?: Readonly<Record<string, Check>> | undefined
}

/**
 * Runs a trial to its end. A simulation that fails runs a second time, so that its report says whether the seed repeats
 * the failure (I13). Throws `usage` if the engine cannot run the trial at all, `stopped` if the signal came.
 */
export async function runTrial(trial: Trial, given: RunTrialOptions): Promise<RunRecord> {
  const { keepsOnlyFailed = false, checks = {}, ...options } = given
  const bundled = await withAdversaries(parseManifest(trial.text, trial.file), trial.folder)
  const { manifest, code, checks: inFiles } = await withChecks(bundled, trial, options.signal)
  const engine = await engines[trial.engine]()
  const own = { ...options, seed: trial.seed, adversaryCode: bundled.code }
  const run = await engine(manifest, own)
  const ofChecks = {
    ownExpectations: await unlessAborted(options.signal, ownExpectations({ ...inFiles, ...checks }, run)),
  }
  let report = buildReport(manifest, run, trial.command, ofChecks)
  // Messages take much memory, so only the repeat of a run that needs a diagram keeps them.
  const isDrawn = (!keepsOnlyFailed || report.outcome === 'fail') && consensusViolation(run) !== undefined
  if (trial.engine === 'simulated' && (isDrawn || report.outcome === 'fail')) {
    options.progress(`the same seed runs again, to ${isDrawn ? 'draw the violation' : 'compare the traces'}`)
    const again = await engine(manifest, { ...own, progress: () => {}, keepsMessages: isDrawn })
    report = buildReport(manifest, { ...run, repeatedTraceHash: again.traceHash }, trial.command, ofChecks)
    if (again.messages) report = { ...report, diagram: diagramOf(again, again.messages) }
  }
  // With custom adversaries or checks, save the manifest that names their bundles, which are stored beside the report.
  const text = Object.keys(code).length === 0 ? trial.text : formatManifest(manifest)
  return { report, run, text, code }
}

/** Runs a trial and leaves everything of it in the folder. */
export async function recordInto(trial: Trial, { folder, ...options }: RunTrialOptions): Promise<RunRecord> {
  const own = path.join(folder, workFolders.run)
  mkdirSync(own, { recursive: true })
  const record = await runTrial(trial, { ...options, folder: own })
  if (options.keepsOnlyFailed && record.report.outcome !== 'fail') {
    rmSync(folder, { recursive: true })
    return record
  }
  removeIfEmpty(own)
  const { diagram } = record.report
  if (diagram) writeAtomic(path.join(folder, runFiles.diagram), drawDiagram(diagram))
  writeRun(folder, record, reportPage(record.report))
  return record
}

/** Does the same, and returns only the report. */
export const runInto = async (trial: Trial, options: RunTrialOptions): Promise<ExperimentReport> =>
  (await recordInto(trial, options)).report
