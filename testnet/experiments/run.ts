// Runs one trial: loads its engine, runs the experiment, checks the history and builds the report.

import { mkdirSync, rmSync } from 'node:fs'
import * as path from 'node:path'
import { writeAtomic } from '../../node/platform/runtime/files.ts'
import { unlessAborted } from '../../node/platform/runtime/interrupt.ts'
import { ownExpectations } from './checkers/own.ts'
import type { Engine, EngineOptions } from './engine.ts'
import { withChecks } from './file/checks.ts'
import { formatManifest } from './file/format.ts'
import { withOwnCode } from './file/own-code.ts'
import { parseManifest } from './file/parse.ts'
import { type RunRecord, runFiles, workFolders, writeRun } from './folder.ts'
import type { Check } from './history.ts'
import { drawDiagram } from './messages/diagram.ts'
import { consensusViolation, diagramOf } from './messages/violation.ts'
import { buildReport } from './report/build.ts'
import { reportPage } from './report/page.ts'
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

/** Reads a trial's experiment. `code` has the bundles of all files of the user's own. Throws `bad_input`. */
export async function loadTrial(trial: Trial, signal: AbortSignal) {
  const bundled = await withOwnCode(parseManifest(trial.text, trial.file), trial.folder)
  return { ownCode: bundled.code, ...(await withChecks(bundled, trial, signal)) }
}

/**
 * Runs a trial to its end. A simulation that fails runs a second time, so that its report says whether the seed repeats
 * the failure (I13). Throws `usage` if the engine cannot run the trial at all, `stopped` if the signal came.
 */
export async function runTrial(trial: Trial, given: RunTrialOptions): Promise<RunRecord> {
  const { keepsOnlyFailed = false, checks = {}, ...options } = given
  const { ownCode, manifest, code, checks: inFiles } = await loadTrial(trial, options.signal)
  const engine = await engines[trial.engine]()
  const own = { ...options, seed: trial.seed, ownCode }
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

/** Runs a trial and leaves everything of it in the folder. It writes only at the end, so a run that is killed leaves nothing. */
export async function recordInto(trial: Trial, { folder, ...options }: RunTrialOptions): Promise<RunRecord> {
  const record = await runTrial(trial, { ...options, folder: path.join(folder, workFolders.run) })
  if (options.keepsOnlyFailed && record.report.outcome !== 'fail') {
    rmSync(folder, { recursive: true, force: true })
    return record
  }
  mkdirSync(folder, { recursive: true })
  const { diagram } = record.report
  if (diagram) writeAtomic(path.join(folder, runFiles.diagram), drawDiagram(diagram))
  writeRun(folder, record, reportPage(record.report))
  return record
}
