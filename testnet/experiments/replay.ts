// Replays a report's run with the same experiment, engine and seed. A simulation must produce exactly the same trace.

import * as path from 'node:path'
import * as z from 'zod'
import { checkNotInput } from '../../cli/terminal/output-paths.ts'
import { readJson, statOf } from '../../node/common/runtime/files.ts'
import { MupibError } from '../../proto/errors.ts'
import { formatManifest } from './file/format.ts'
import type { Manifest } from './file/manifest.ts'
import { parseManifest } from './file/parse.ts'
import { runFiles } from './folder.ts'
import { type ExperimentReport, reportFormat } from './report.ts'
import { engineNames } from './support.ts'
import type { Trial } from './trial.ts'

/** What is needed of a report to run it again. */
const reportSchema = z.object({
  format: z.literal(reportFormat),
  engine: z.enum(engineNames),
  seed: z.number().int().min(0),
  outcome: z.enum(['pass', 'fail', 'unknown']),
  traceHash: z.string().optional(),
  command: z.string(),
  manifest: z.unknown(),
})

/** A run to be replayed, and its recorded outcome. */
export interface Recorded {
  /** The report's file. */
  readonly file: string
  readonly trial: Trial
  readonly outcome: ExperimentReport['outcome']
  readonly traceHash: string | undefined
}

/** Whether a run came out as the one before. */
export interface ReplayReport {
  readonly format: 'mupib-replay/1'
  readonly same: boolean
  readonly outcome: { readonly before: string; readonly now: string }
  readonly traceHash: { readonly before: string | undefined; readonly now: string | undefined }
  readonly report: ExperimentReport
}

/** Reads a report, or the one in the folder of a run. Throws `bad_input`. */
export function readRecorded(name: string): Recorded {
  const file = statOf(name)?.isDirectory() ? path.join(name, runFiles.report) : name
  const read = reportSchema.safeParse(readJson(file, 'bad_input', 'name a report.json, or the folder that it is in'))
  if (!read.success)
    throw new MupibError('bad_input', `${file} is no report of an experiment: ${z.prettifyError(read.error)}`, {
      hint: `its format is "${reportFormat}"`,
    })
  const { engine, seed, command, outcome, traceHash, manifest } = read.data
  const text = textOf(manifest, file)
  return {
    file,
    trial: { text, file: `${file} (its manifest)`, folder: path.dirname(file), engine, seed, command },
    outcome,
    traceHash,
  }
}

/** Converts a report's manifest back to the text of an experiment file, and validates it like any other file. */
function textOf(manifest: unknown, file: string): string {
  let text: string
  try {
    text = formatManifest(manifest as Manifest)
  } catch (error) {
    throw new MupibError('bad_input', `${file} holds no experiment: ${(error as Error).message}`)
  }
  parseManifest(text, `${file} (its manifest)`)
  return text
}

/** Throws `usage` unless the run's messages can be traced into the file `trace`. */
export function checkTraceable({ file, trial }: Recorded, trace: string): void {
  checkNotInput([trace], file)
  if (trial.engine === 'real')
    throw new MupibError('usage', 'only a simulated run can be traced', {
      hint: 'run the experiment with --simulated, and replay that',
    })
}

/** Compares a run with the one that it repeats: simulations by their trace, real ones by their outcome. */
export function compared({ trial, outcome, traceHash }: Recorded, report: ExperimentReport): ReplayReport {
  const isSame = trial.engine === 'simulated' ? traceHash === report.traceHash : outcome === report.outcome
  return {
    format: 'mupib-replay/1',
    same: isSame,
    outcome: { before: outcome, now: report.outcome },
    traceHash: { before: traceHash, now: report.traceHash },
    report,
  }
}
