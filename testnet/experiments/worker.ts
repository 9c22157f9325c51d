// A worker process for simulated runs: receives trials, and answers with their results.
import { flushCompileCache } from 'node:module'
import { Worker } from 'node:worker_threads'
import { cacheCodeBeside, freshBuild } from '../../cli/built.js'
import { MupibError } from '../../proto/errors.ts'
import { printable } from '../../proto/formatting.ts'
import { answerTo, type Failure, type WorkAnswer, type WorkOrder } from './trials.ts'

// If the parent is killed, a thread ends this process, because a simulation that spins would never notice.
const watch = `setInterval(() => process.ppid === ${process.ppid} || process.kill(process.pid, 'SIGKILL'), 500)`
new Worker(watch, { eval: true, execArgv: [] }).unref()
// Ctrl-C reaches every process of the terminal. Ignore it here, because the parent ends its workers.
process.on('SIGINT', () => {})

// A worker does not inherit the compile cache of cli/mupib.js, and it loads the large libraries that draw a report.
const built = freshBuild('cli/main.ts')
if (built) cacheCodeBeside(built)

export default async function answer(order: WorkOrder): Promise<WorkAnswer | Failure> {
  const progress = (line: string): void => void (order.showsProgress && process.stderr.write(`${printable(line)}\n`))
  try {
    return await answerTo(order, { progress, signal: new AbortController().signal })
  } catch (error) {
    if (error instanceof MupibError) return { failure: error.toJSON() }
    throw error
  } finally {
    // Node would write the cache at the exit, but the parent kills its workers.
    flushCompileCache()
  }
}
