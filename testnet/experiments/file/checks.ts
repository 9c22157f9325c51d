// Loads the checks that a user has written as files. A run stores their bundles beside its report, so a replay finds them.
import * as path from 'node:path'
import { Worker } from 'node:worker_threads'
import { bundle } from '../../../cli/own-code/bundle.ts'
import { exportsName, hintFor, type OwnCode, urlName } from '../../../cli/own-code/load.ts'
import { unlessAborted } from '../../../node/platform/runtime/interrupt.ts'
import { MupibError } from '../../../proto/errors.ts'
import type { Check, Run } from '../history.ts'
import type { Trial } from '../trial.ts'
import type { Manifest } from './manifest.ts'

type Result = Awaited<ReturnType<Check>>
type Message = { readonly printed: string } | { readonly failure: string } | { readonly result: Result }

/**
 * What the thread runs. Node emits `beforeExit` when nothing is left that could settle the check's promise.
 * Up to 0.6.0, a run stored its checks as scripts, which leave their exports in a variable. A CommonJS file's
 * exports are the default export of its bundle.
 */
const program = `
const { parentPort, workerData: { code, url, run } } = require('node:worker_threads')
const tell = message => parentPort.postMessage(message)
process.stdout.write = process.stderr.write = printed => (tell({ printed }), true)
process.once('beforeExit', () => tell({ failure: 'the check never answered' }))
async function answer() {
  Object.assign(globalThis, { require: require('node:module').createRequire(url), ${urlName}: url })
  const source = code + '\\nexport const mupibScript = typeof ${exportsName} === "object" && ${exportsName}'
  const loaded = await import('data:text/javascript,' + encodeURIComponent(source))
  const exported = loaded.default ?? loaded.mupibScript
  const check = exported.default ?? exported
  if (typeof check !== 'function') throw new Error('its default export is no function')
  const result = run ? await check(run) : true
  tell({ result: typeof result === 'boolean' || Array.isArray(result) ? result : undefined })
}
answer().catch(error => tell({ failure: error instanceof Error ? error.message : String(error) }))`

/**
 * Runs the bundle of a check in a thread of its own. A check that exits, loops or prints therefore cannot end the
 * command, block its signals, or write into its JSON.
 * Returns what the check says of the run. Without a run, only loads it. Throws why it gave no answer, or the signal's reason.
 */
async function inThread(code: string, signal: AbortSignal, run?: Run): Promise<Result> {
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

interface Loaded {
  /** Each check, under the name of its file without the ending. */
  readonly checks: Readonly<Record<string, Check>>
  /** All bundles, by their file names. */
  readonly code: OwnCode
}

async function checkIn(code: string, file: string, signal: AbortSignal): Promise<Check> {
  try {
    await inThread(code, signal)
    return run => inThread(code, signal, run)
  } catch (error) {
    signal.throwIfAborted()
    throw new MupibError('bad_input', `the check in ${file} cannot be loaded: ${(error as Error).message}`, {
      hint: hintFor('check'),
    })
  }
}

/** Loads checks whose paths are relative to `folder`, and adds their bundles to `before`. Throws `bad_input`. */
export async function loadChecks(
  files: readonly string[],
  folder: string,
  signal: AbortSignal,
  before: OwnCode = {},
): Promise<Loaded> {
  const [checks, code]: [Record<string, Check>, Record<string, string>] = [{}, { ...before }]
  for (const file of files) {
    const built = await bundle('check', file, folder)
    const { name: plain } = path.parse(file)
    let name = plain
    for (let copy = 2; (code[`${name}.js`] ?? built) !== built; copy++) name = `${plain}-${copy}`
    code[`${name}.js`] = built
    checks[name] = await checkIn(built, file, signal)
  }
  return { checks, code }
}

/** Loads a trial's checks, and returns them with a manifest that names their bundles. Throws `bad_input`. */
export async function withChecks(
  { manifest, code }: { readonly manifest: Manifest; readonly code: OwnCode },
  { checks: added = [], folder }: Trial,
  signal: AbortSignal,
): Promise<Loaded & { readonly manifest: Manifest }> {
  const files = [...(manifest.expect.checks ?? []), ...added.map(file => path.resolve(file))]
  const loaded = await loadChecks(files, folder, signal, code)
  const checks = Object.keys(loaded.checks).map(name => `${name}.js`)
  return {
    ...loaded,
    manifest: files.length === 0 ? manifest : { ...manifest, expect: { ...manifest.expect, checks } },
  }
}
