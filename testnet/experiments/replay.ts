// Replays a report's run with the same experiment, engine and seed. A simulation must produce exactly the same trace.

import * as path from 'node:path'
import * as z from 'zod'
import { checkNotInput } from '../../cli/terminal/output-paths.ts'
import { readJson, statOf } from '../../node/platform/runtime/files.ts'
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
  environment: z.object({ mupib: z.string(), commit: z.string().optional() }).optional(),
  run: z.custom<ExperimentReport['run']>().optional(),
})

/** A run to be replayed, and its recorded outcome. */
export interface Recorded {
  /** The report's file. */
  readonly file: string
  readonly trial: Trial
  readonly outcome: ExperimentReport['outcome']
  readonly traceHash: string | undefined
  readonly version: string
  readonly run: ExperimentReport['run']
}

/** Whether a run came out as the one before. */
export interface ReplayReport {
  readonly format: 'mupib-replay/1'
  readonly same: boolean
  readonly outcome: { readonly before: string; readonly now: string }
  readonly traceHash: { readonly before: string | undefined; readonly now: string | undefined }
  /** Of the programs that made the two runs. Another version may send other messages, and so give another trace. */
  readonly version: { readonly before: string; readonly now: string }
  readonly report: ExperimentReport
}

const versionOf = ({ mupib, commit }: { readonly mupib: string; readonly commit?: string | undefined }): string =>
  commit === undefined ? mupib : `${mupib} (${commit.slice(0, 8)})`

/** Reads a report, or the one in the folder of a run. Throws `bad_input`. */
export function readRecorded(name: string): Recorded {
  const file = statOf(name)?.isDirectory() ? path.join(name, runFiles.report) : name
  const read = reportSchema.safeParse(readJson(file, 'bad_input', 'name a report.json, or the folder that it is in'))
  if (!read.success)
    throw new MupibError('bad_input', `${file} is no report of an experiment: ${z.prettifyError(read.error)}`, {
      hint: `its format is "${reportFormat}"`,
    })
  const { engine, seed, command, outcome, traceHash, manifest, run, environment = { mupib: 'unknown' } } = read.data
  const version = versionOf(environment)
  const text = textOf(manifest, file, version)
  return {
    file,
    trial: { text, file: `${file} (its manifest)`, folder: path.dirname(file), engine, seed, command },
    outcome,
    traceHash,
    version,
    run,
  }
}

/** Converts a report's manifest back to the text of an experiment file, and validates it like any other file. */
function textOf(manifest: unknown, file: string, version: string): string {
  let text: string
  try {
    text = formatManifest(manifest as Manifest)
  } catch (error) {
    throw new MupibError('bad_input', `${file} holds no experiment: ${(error as Error).message}`)
  }
  parseManifest(text, `${file} (its manifest, by mupib ${version})`)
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
export function compared({ trial, outcome, traceHash, version }: Recorded, report: ExperimentReport): ReplayReport {
  const isSame = trial.engine === 'simulated' ? traceHash === report.traceHash : outcome === report.outcome
  return {
    format: 'mupib-replay/1',
    same: isSame,
    outcome: { before: outcome, now: report.outcome },
    traceHash: { before: traceHash, now: report.traceHash },
    version: { before: version, now: versionOf(report.environment) },
    report,
  }
}
