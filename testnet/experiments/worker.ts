// A worker process for simulated runs: receives trials, and returns their measures.
import { MupibError } from '../../proto/errors.ts'
import { type RunResult, resultOf } from './measures.ts'
import { runInto, runTrial } from './run.ts'
import type { Trial } from './trial.ts'

export interface WorkOrder {
  readonly trial: Trial
  /** If set, the run's files are written to this folder. */
  readonly keepIn: string | undefined
  readonly keepsOnlyFailed: boolean
}

/** What a trial came to, or why it could not be run. */
export type WorkAnswer = { readonly result: RunResult } | { readonly failure: ReturnType<MupibError['toJSON']> }

// Ctrl-C reaches every process of the terminal. Ignore it here, because the parent ends its workers.
process.on('SIGINT', () => {})

export default async function answer({ trial, keepIn, keepsOnlyFailed }: WorkOrder): Promise<WorkAnswer> {
  try {
    // No folder is needed, because a simulation writes only to its own in-memory files.
    const options = { folder: '', progress: () => {}, signal: new AbortController().signal, keepsOnlyFailed }
    const report = await (keepIn === undefined
      ? runTrial(trial, options).then(record => record.report)
      : runInto(trial, { ...options, folder: keepIn }))
    return { result: resultOf(report) }
  } catch (error) {
    if (error instanceof MupibError) return { failure: error.toJSON() }
    throw error
  }
}
