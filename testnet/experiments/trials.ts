// Runs many trials: simulated ones on all cores, and real ones one at a time, because each needs the whole machine.
import { mkdirSync, rmSync } from 'node:fs'
import * as path from 'node:path'
import { type ErrorCode, MupibError } from '../../proto/errors.ts'
import { streamOnCores } from '../shared/worker-pool.ts'
import { type RunResult, resultOf } from './measures.ts'
import { runInto } from './run.ts'
import type { Trial } from './trial.ts'
import type { WorkAnswer, WorkOrder } from './worker.ts'

export interface TrialsOptions {
  /** An existing folder for scratch files, which are removed afterwards. */
  readonly folder: string
  readonly progress: (line: string) => void
  readonly signal: AbortSignal
  /** Stop at the first trial in the list that fails. It is the same one however many cores run the trials. */
  readonly endsAtFailure: boolean
  /** A folder for each trial's files. If absent, no files are kept. */
  readonly keepIn?: readonly string[] | undefined
  /** Only a run that fails leaves its files there. */
  readonly keepsOnlyFailed: boolean
  readonly basePort: number | undefined
}

const workerFile = new URL('./worker.ts', import.meta.url)
/** Progress is reported after this many runs, and at the end. */
const toldEvery = 20

/**
 * Returns the results in the order of the trials, or fewer if `endsAtFailure` stops early. All trials must use the same
 * engine.
 */
export async function runTrials(trials: readonly Trial[], options: TrialsOptions): Promise<RunResult[]> {
  if (trials[0]?.engine !== 'real') return onCores(trials, options)
  const scratch = path.join(options.folder, 'scratch')
  mkdirSync(scratch)
  try {
    return await inTurn(trials, scratch, options)
  } finally {
    rmSync(scratch, { recursive: true, force: true })
  }
}

async function onCores(trials: readonly Trial[], options: TrialsOptions): Promise<RunResult[]> {
  const { progress, signal, endsAtFailure, keepIn, keepsOnlyFailed } = options
  const answers: WorkAnswer[] = []
  let next = 0
  let done = 0
  // A failure lowers `end`. Trials start in order, so every trial before it still gets its result.
  let end = trials.length
  await streamOnCores<WorkOrder, WorkAnswer>(workerFile, {
    signal,
    next: () => {
      if (next >= end) return undefined
      const at = next++
      return { trial: trials[at]!, keepIn: keepIn?.[at], keepsOnlyFailed }
    },
    onAnswer: (answer, number) => {
      answers[number] = answer
      const isLast = 'failure' in answer || (endsAtFailure && answer.result.measures.outcome === 'fail')
      if (isLast) end = Math.min(end, number + 1)
      done += 1
      if (done % toldEvery === 0 || done === trials.length) progress(`${done} of ${trials.length} runs done`)
    },
  })
  return answers.slice(0, end).map((answer, at) => {
    if ('result' in answer) return answer.result
    const { code, message, ...fields } = answer.failure
    throw new MupibError(code as ErrorCode, `${message} (${trials[at]!.command})`, fields)
  })
}

async function inTurn(trials: readonly Trial[], scratch: string, options: TrialsOptions): Promise<RunResult[]> {
  const { progress, signal, endsAtFailure, keepIn, keepsOnlyFailed, basePort } = options
  const all: RunResult[] = []
  for (const [at, trial] of trials.entries()) {
    progress(`run ${at + 1} of ${trials.length}: ${trial.command}`)
    const report = await runInto(trial, {
      folder: keepIn?.[at] ?? path.join(scratch, String(at + 1)),
      progress,
      signal,
      keepsOnlyFailed,
      basePort,
    })
    all.push(resultOf(report))
    if (endsAtFailure && report.outcome === 'fail') break
  }
  return all
}
