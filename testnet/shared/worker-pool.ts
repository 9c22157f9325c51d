// Spreads work over all cores, with one worker process for each. A worker's default export answers an order.
import { type ChildProcess, type ForkOptions, fork } from 'node:child_process'
import * as os from 'node:os'
import { fileURLToPath } from 'node:url'
import { inspect } from 'node:util'
import { Tinypool } from 'tinypool'
import { freshBuild } from '../../cli/built.js'
import { unlessAborted } from '../../node/platform/runtime/interrupt.ts'
import { MupibError } from '../../proto/errors.ts'

const root = new URL('../..', import.meta.url)

/** Returns the file that Node has to run for a TypeScript file. That is the file's build, if it is up to date. */
const runnable = (file: URL): string => fileURLToPath(freshBuild(file.href.slice(root.href.length)) ?? file)

/** A shell sends SIGHUP to all processes of a job. The parent decides whether that ends the work. */
const outliveHangUp = "--import=data:text/javascript,process.on('SIGHUP',()=>{})"

/** Forks a TypeScript file with an IPC channel. */
export function forkTypeScript(file: URL, args: readonly string[], options: ForkOptions): ChildProcess {
  return fork(runnable(file), args, { ...options, execArgv: [outliveHangUp] })
}

// Flags for workers. All cores are busy, so GC helper threads would only compete for them. With a large young
// generation, most of a short task's objects die before they are copied, provided that V8 does not pretenure them.
// The old generation grows in large steps, as that of a validator does.
const workerFlags = [
  '--single-threaded-gc',
  '--min-semi-space-size=64',
  '--max-semi-space-size=64',
  '--no-allocation-site-pretenuring',
  '--heap-growing-percent=300',
]

/** How long a worker may idle between two orders, and how long it may take to end on a busy machine. */
const patienceMs = 60_000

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

/** A worker that somebody has killed shows no bug. One that crashes, as with SIGABRT, does. */
function failureOf(task: string, cause: Error & { readonly signal?: NodeJS.Signals | null }): MupibError {
  const { signal, message } = cause
  if (signal === 'SIGKILL' || signal === 'SIGTERM')
    return new MupibError('stopped', `a working process was ended by ${signal}`, {
      hint: 'repeat the command; if the system has run out of memory, use fewer processes or a smaller network',
      cause,
    })
  return new MupibError('bug', `a working process has failed at ${task}: ${signal ?? message}`, { cause })
}

/**
 * Hands out orders one by one to workers on all cores. All workers have ended when the promise settles. Rejects with the
 * signal's reason if that aborts.
 */
export async function streamOnCores<Order, Answer>(file: URL, work: CoreWork<Order, Answer>): Promise<void> {
  const { jobs = os.availableParallelism(), signal } = work
  signal?.throwIfAborted()
  const pool = new Tinypool({
    filename: runnable(file),
    runtime: 'child_process',
    serialization: 'advanced',
    execArgv: [...workerFlags, outliveHangUp],
    env: process.env as Record<string, string>,
    minThreads: 0,
    maxThreads: jobs,
    idleTimeout: patienceMs,
    terminateTimeout: patienceMs,
  })
  const watched = new WeakSet<object>()
  /** Runs an order. Tinypool's error for a dead worker lacks the signal, so each new worker gets a listener that adds it. */
  const run = (order: Order): Promise<Answer> => {
    const answer = pool.run(order)
    for (const worker of pool.threads.filter(one => !watched.has(one))) {
      const child = (worker as unknown as { process: ChildProcess }).process
      child.prependOnceListener('error', error => Object.assign(error, { signal: child.signalCode }))
      watched.add(worker)
    }
    return answer
  }
  let given = 0
  const serve = async (): Promise<void> => {
    for (let order = work.next(); order !== undefined; order = work.next()) {
      const number = given++
      const answer = await run(order).catch(cause => {
        throw failureOf(inspect(order, { breakLength: Number.POSITIVE_INFINITY }).slice(0, 300), cause)
      })
      work.onAnswer(answer, number)
    }
  }
  try {
    // The pool emits an error if a worker dies before it has taken an order.
    const served = new Promise((resolve, reject) => {
      pool.on('error', cause => reject(failureOf('its start', cause)))
      Promise.all(Array.from({ length: jobs }, serve)).then(resolve, reject)
    })
    await (signal ? unlessAborted(signal, served) : served)
  } finally {
    await pool.destroy()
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
