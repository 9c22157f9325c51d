// Runs the bundle of a check in a thread of its own. A check that exits, loops or prints therefore cannot end the
// command, block its signals, or write into its JSON.
import { Worker } from 'node:worker_threads'
import { unlessAborted } from '../../../node/common/runtime/interrupt.ts'
import { exportsName, urlName } from '../../network/byzantine/custom.ts'
import type { Check, Run } from '../history.ts'

type Result = Awaited<ReturnType<Check>>
type Message = { readonly printed: string } | { readonly failure: string } | { readonly result: Result }

/** What the thread runs. Node emits `beforeExit` when nothing is left that could settle the check's promise. */
const program = `
const { parentPort, workerData: { code, url, run } } = require('node:worker_threads')
const tell = message => parentPort.postMessage(message)
process.stdout.write = process.stderr.write = printed => (tell({ printed }), true)
process.once('beforeExit', () => tell({ failure: 'the check never answered' }))
async function answer() {
  const load = require('node:vm').compileFunction(code + '\\nreturn ${exportsName}?.default', ['require', '${urlName}'])
  const check = load(require('node:module').createRequire(url), url)
  if (typeof check !== 'function') throw new Error('its default export is no function')
  const result = run ? await check(run) : true
  tell({ result: typeof result === 'boolean' || Array.isArray(result) ? result : undefined })
}
answer().catch(error => tell({ failure: error instanceof Error ? error.message : String(error) }))`

/** Returns what the check says of the run. Without a run, only loads it. Throws why it gave no answer, or the signal's reason. */
export async function inThread(code: string, signal: AbortSignal, run?: Run): Promise<Result> {
  const thread = new Worker(program, { eval: true, execArgv: [], workerData: { code, url: import.meta.url, run } })
  const answer = new Promise<Result>((resolve, reject) => {
    thread.on('message', (message: Message) => {
      if ('printed' in message) process.stderr.write(message.printed)
      else if ('failure' in message) reject(new Error(message.failure))
      else resolve(message.result)
    })
    thread.on('error', reject)
    thread.on('exit', exitCode => reject(new Error(`the check called process.exit(${exitCode}) before it answered`)))
  })
  try {
    return await unlessAborted(signal, answer)
  } finally {
    await thread.terminate()
  }
}
