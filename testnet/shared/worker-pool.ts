// Spreads work over all cores, with one worker process for each. A worker answers every order that it receives.
import { type ChildProcess, type ForkOptions, fork } from 'node:child_process'
import * as os from 'node:os'
import { fileURLToPath } from 'node:url'
import { inspect } from 'node:util'
import { freshBuild, needsLoader } from '../../cli/built.js'
import { unlessAborted } from '../../node/common/runtime/interrupt.ts'
import { MupibError } from '../../proto/errors.ts'

const root = new URL('../..', import.meta.url)

/** Forks a TypeScript file with an IPC channel. Uses the file's build instead, if that is up to date. */
export function forkTypeScript(file: URL, args: readonly string[], options: ForkOptions): ChildProcess {
  const built = freshBuild(file.href.slice(root.href.length))
  if (built) return fork(fileURLToPath(built), [...args], options)
  const execArgv = [...(options.execArgv ?? []), ...(needsLoader ? ['--import', import.meta.resolve('tsx')] : [])]
  return fork(fileURLToPath(file), [...args], { ...options, execArgv })
}

// Flags for workers. All cores are busy, so GC helper threads would only compete for them. With a large young
// generation, most of a short task's objects die before they are copied, provided that V8 does not pretenure them.
const workerFlags = [
  '--single-threaded-gc',
  '--min-semi-space-size=64',
  '--max-semi-space-size=64',
  '--no-allocation-site-pretenuring',
]

const startWorker = (file: URL): ChildProcess =>
  forkTypeScript(file, [], {
    execArgv: workerFlags,
    serialization: 'advanced',
    stdio: ['ignore', 'ignore', 'inherit', 'ipc'],
  })

export interface CoreWork<Order, Answer> {
  /** The next order; undefined once there is none left. */
  next(): Order | undefined
  /** Called with each answer and the index of its order. */
  onAnswer(answer: Answer, number: number): void
  /** Processes at most; one for each core where left out. */
  readonly jobs?: number
  /** Ends all workers at once when it aborts. */
  readonly signal?: AbortSignal | undefined
}

/**
 * Hands out orders one by one to workers on all cores. `file` is a program that answers its `message` events. All
 * workers are killed when the promise settles. Rejects with the signal's reason if that aborts.
 */
export async function streamOnCores<Order, Answer>(file: URL, work: CoreWork<Order, Answer>): Promise<void> {
  const { jobs = os.availableParallelism(), signal } = work
  let given = 0
  const serve = (worker: ChildProcess, first: Order): Promise<void> =>
    new Promise((resolve, reject) => {
      let number = -1
      let order: Order | undefined
      const give = (next: Order | undefined): void => {
        order = next
        if (order === undefined) resolve()
        else {
          number = given++
          worker.send(order as object)
        }
      }
      worker.on('message', (answer: Answer) => {
        try {
          work.onAnswer(answer, number)
          give(work.next())
        } catch (error) {
          reject(error)
        }
      })
      worker.once('exit', (code, killedBy) => {
        const task = inspect(order, { breakLength: Number.POSITIVE_INFINITY }).slice(0, 300)
        const failure = new MupibError(
          'bug',
          `a working process ended with ${killedBy ?? `exit code ${code}`} at ${task}`,
        )
        reject(signal?.aborted ? signal.reason : failure)
      })
      worker.once('error', reject)
      give(first)
    })
  signal?.throwIfAborted()
  const firstOrders = Array.from({ length: jobs }, () => work.next()).filter(order => order !== undefined)
  const workers = firstOrders.map(() => startWorker(file))
  try {
    const served = Promise.all(workers.map((worker, at) => serve(worker, firstOrders[at]!)))
    await (signal ? unlessAborted(signal, served) : served)
  } finally {
    for (const worker of workers) {
      worker.removeAllListeners()
      worker.kill('SIGKILL')
    }
  }
}

/** Returns the answers in the order of `orders`, and reports the number done after each. See `streamOnCores`. */
export async function runOnCores<Order, Answer>(
  file: URL,
  orders: readonly Order[],
  onDone: (count: number) => void = () => {},
  signal?: AbortSignal,
): Promise<Answer[]> {
  const answers: Answer[] = []
  let next = 0
  let done = 0
  await streamOnCores<Order, Answer>(file, {
    signal,
    next: () => orders[next++],
    onAnswer: (answer, number) => {
      answers[number] = answer
      onDone(++done)
    },
  })
  return answers
}
