// One core's worker for many simulated runs: takes trials, gives what they are compared by.
import { MupibError } from '../../proto/errors.ts'
import { type RunResult, resultOf } from './measures.ts'
import { runInto, runTrial } from './run.ts'
import type { Trial } from './trial.ts'

export interface WorkOrder {
  readonly trial: Trial
  /** Everything of the run is left there. */
  readonly keepIn: string | undefined
}

/** What a trial came to, or why it could not be run. */
export type WorkAnswer = { readonly result: RunResult } | { readonly failure: ReturnType<MupibError['toJSON']> }

// a Ctrl-C goes to all processes of a terminal; whoever gave the orders ends this one
for (const name of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) process.on(name, () => {})

async function answer({ trial, keepIn }: WorkOrder): Promise<WorkAnswer> {
  try {
    // a simulation writes only into its own world
    const options = { folder: '', progress: () => {}, signal: new AbortController().signal, isRepeated: false }
    const report = await (keepIn === undefined
      ? runTrial(trial, options).then(record => record.report)
      : runInto(trial, { ...options, folder: keepIn }))
    return { result: resultOf(report) }
  } catch (error) {
    if (error instanceof MupibError) return { failure: error.toJSON() }
    throw error
  }
}

process.on('message', (order: WorkOrder) => {
  void answer(order).then(done => process.send!(done))
})
