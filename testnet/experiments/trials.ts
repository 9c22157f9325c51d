// Runs trials for a command. Real ones run one at a time, because each needs the whole machine. Simulated ones run in
// worker processes, even a single one: a simulation that spins would keep its own process from handling a signal.
import { rmSync } from 'node:fs'
import * as path from 'node:path'
import { type ErrorCode, MupibError } from '../../proto/errors.ts'
import { type CoreWork, streamOnCores } from '../shared/worker-pool.ts'
import { codeDigest } from './batch.ts'
import type { EngineOptions } from './engine.ts'
import { workFolders } from './folder.ts'
import { traceFile } from './messages/trace-events.ts'
import type { ExperimentReport } from './report.ts'
import type { EngineName } from './support.ts'
import type { Trial } from './trial.ts'

export interface WorkOrder {
  readonly trial: Trial
  /** The folder for the run's files. It need not exist. */
  readonly folder: string
  /** Only a run that fails leaves its files there. */
  readonly keepsOnlyFailed?: boolean
  readonly keepsMessages?: boolean
  readonly showsProgress?: boolean
  readonly basePort?: number | undefined
  /** For one of many runs: the `codeDigest` of the user's files when the command began. A run with other code is refused. */
  readonly inBatch?: { readonly code: string }
}

export interface WorkAnswer {
  readonly report: ExperimentReport
  /** With `keepsMessages`: how many there were, and their file for Perfetto. */
  readonly trace: { readonly messages: number; readonly content: Uint8Array } | undefined
}

/** Why a worker could not run a trial. */
export interface Failure {
  readonly failure: ReturnType<MupibError['toJSON']>
}

type Caller = Pick<EngineOptions, 'progress' | 'signal'>

/** Runs a trial in this process. */
export async function answerTo({ trial, inBatch, ...options }: WorkOrder, caller: Caller): Promise<WorkAnswer> {
  const { recordInto } = await import('./run.ts')
  const { report, run, code } = await recordInto(trial, { ...options, ...caller })
  if (inBatch && inBatch.code !== codeDigest(Object.values(code))) {
    rmSync(options.folder, { recursive: true, force: true })
    throw new MupibError('bad_input', 'a file of your own has changed while the runs were made', {
      hint: 'run the command again',
    })
  }
  return { report, trace: run.messages && { messages: run.messages.length, content: traceFile(run, run.messages) } }
}

/** Runs the trials that `work` hands out. Throws the error of a trial that cannot be run, and the signal's reason. */
export async function runTrials(
  engine: EngineName,
  work: CoreWork<WorkOrder, WorkAnswer>,
  caller: Caller,
): Promise<void> {
  if (engine === 'simulated') return onCores(work)
  for (let order = work.next(), number = 0; order; order = work.next()) {
    // The logs of an interrupted run must not pass for those of this one.
    rmSync(path.join(order.folder, workFolders.run), { recursive: true, force: true })
    if (order.inBatch) caller.progress(order.trial.command)
    work.onAnswer(await answerTo(order, caller), number++)
  }
}

function onCores(work: CoreWork<WorkOrder, WorkAnswer>): Promise<void> {
  const orders: WorkOrder[] = []
  return streamOnCores<WorkOrder, WorkAnswer | Failure>(new URL('./worker.ts', import.meta.url), {
    ...work,
    next: () => {
      const order = work.next()
      if (order) orders.push(order)
      return order
    },
    onAnswer: (answer, number) => {
      if (!('failure' in answer)) return work.onAnswer(answer, number)
      const { code, message, ...fields } = answer.failure
      const { inBatch, trial } = orders[number]!
      throw new MupibError(code as ErrorCode, inBatch ? `${message} (${trial.command})` : String(message), fields)
    },
  })
}

/** Runs a single trial. Throws as `runTrials` does. */
export async function runAlone(order: WorkOrder, caller: Caller): Promise<WorkAnswer> {
  const [orders, answers]: [WorkOrder[], WorkAnswer[]] = [[order], []]
  const onAnswer = (answer: WorkAnswer): void => void answers.push(answer)
  await runTrials(order.trial.engine, { jobs: 1, signal: caller.signal, next: () => orders.pop(), onAnswer }, caller)
  return answers[0]!
}
